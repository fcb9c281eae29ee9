use proptest::prelude::*;
use serde_json::json;

use super::*;

#[test]
fn whole_words_of_a_name_count() {
    for name in "PASSWORD PGPASSWORD DB_PASS password2 apiToken --api-key SECRET_KEY_BASE Authorization X-Auth-Token \
                 presharedKey jointoken TOKEN_PROD AWS_SECRET_ACCESS_KEY aescbcEncryptionSecret client-key-data"
        .split(' ')
    {
        assert!(is_secret(name, "canary"), "{name}");
    }
    for name in "MAX_TOKENS TOKENIZERS_PARALLELISM --token-ttl PASSWORD_FILE secretName --authorization-mode bypass \
                 --pass-host-header topologyKey publicKey --token-auth-file AWS_ACCESS_KEY_ID key"
        .split(' ')
    {
        assert!(!is_secret(name, "canary"), "{name}");
    }
}

#[test]
fn numbers_switches_paths_and_references_are_no_secrets() {
    for value in ["4096", "-1", "0.5", "true", "False", "1h30m", "", "$(TOKEN)", "/run/secrets/token"] {
        assert!(!is_secret("TOKEN", value), "{value}");
    }
    assert!(is_secret("TOKEN", "/Kq3xZ09b/Qe") && is_secret("key", "0123456789abcdef0123"));
}

#[test]
fn a_secret_is_found_by_its_form_or_behind_its_name() {
    for text in [
        "postgres://u:CANARY@db/x",
        "redis://:CANARY@cache",
        "http://a:2379,https://u:CANARY@b:2379",
        "u:CANARY@proxy:3128",
        "u:CANARY@tcp(db)/x",
        "https://x/?a=b&jointoken=CANARY",
        "https://hooks.slack.com/services/CANARY",
        "Authorization: CANARY",
        "-H 'X-Who: Bearer CANARY'",
        "curl -u me:CANARY x",
        "vers=3,password=CANARY,uid=1",
        "user=me%CANARY,uid=1",
        "-Ddb.password=CANARY -Xmx1g",
        "run --api-key CANARY --fast",
        r#"["--password", "CANARY"]"#,
        r#"{"name":"DB_PASSWORD","value":"CANARY"}"#,
        r#"{\"token\":\"CANARY\"}"#,
        r#"core.EnvVar{Name:"API_TOKEN", Value:"CANARY"}"#,
        "auth:\n  password: CANARY\n  user: me",
        "Environment=\"K3S_TOKEN=CANARY\"",
        "-object secret,id=s0,data=CANARY -cpu host",
        "net.ipv6.conf.all.stable_secret = CANARY",
        "-----BEGIN EC PRIVATE KEY-----CANARY-----END EC PRIVATE KEY-----",
    ] {
        assert_eq!(redacted(&text.replace("CANARY", "hünter-2")), text.replace("CANARY", MASK));
    }
    assert_eq!(redacted("x LS0tLS1CRUdJTiBFRDI1NTE5IFBSSVZBVEUgS0VZLS0tLS0KTUM0Q0FR"), "x ***");
    assert_eq!(redacted("eyJhbGciOiJub25lIn0.eyJzdWIiOiJhIn0.c2ln"), "***");
    assert_eq!(masked_forms("\"https://root:hun:t@er2@pve:8006\" x"), "\"https://root:*********@pve:8006\" x");
    assert_eq!(masked_forms("at https://x/?a=b&api_token=c=d&e=f, x"), "at https://x/?a=b&api_token=***&e=f, x");
}

#[test]
fn settings_are_left_as_they_are() {
    for text in [
        "ssh://root@pve and https://pve:8006/users/root@pam",
        "ghcr.io/a/b:v1@sha256:0123 nginx:1.27@sha256:0123",
        "UPID:pve:0001:0002:6789:qmstart:107:root@pam:",
        "postgres://u:$(DB_PASSWORD)@db/x",
        "credentials=/etc/nas.cred,uid=1000",
        "--max-num-batched-tokens=8192 --token-ttl 1h --use-token --fast",
        "open /var/run/token: no such file",
        "a Bearer token is wanted, see tune::talos::secret",
        "mailto:me@example.com a@b:c :// x://a:b https://x?",
        "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----",
    ] {
        assert_eq!(redacted(text), text);
    }
}

#[test]
fn what_was_seen_is_recognised_without_its_name_escaped_and_cut_off() {
    let mut known = KnownSecrets::in_json(&json!({ "args": ["--token", "first-canary", "serve"] }));
    known.extend(["a\"b\nsecond".to_owned(), "42".to_owned()]);
    assert_eq!(
        known.redacted("bad first-canary, `first-c...`; serve first-class"),
        "bad ***, `***...`; serve first-class"
    );
    assert_eq!(known.redacted(r#"a\"b\nsecond, 42 of 1420"#), "***, *** of 1420");
    let document = json!({ "cipassword": { "current": "x" }, "pods": 42 }).to_string();
    assert_eq!(known.redacted_document(&document), document.replace('x', MASK));
}

proptest! {
    #[test]
    fn masking_keeps_every_position(
        text in "(password|user|name|value|-u |--token|://|-----BEGIN |-----|PRIVATE KEY|Bearer |[=:@%?&\"'\\\\ ,\näx]){0,24}",
    ) {
        let shown = masked(&text, find(&text));
        prop_assert_eq!((shown.len(), shown.lines().count()), (text.len(), text.lines().count()));
    }
}
