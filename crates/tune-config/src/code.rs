//! The stable code of every mistake in a configuration, each with its page of the manual.

use tune_core::problem::{Code, Explanation};

/// Declares each code once, together with its explanation, so that neither can exist without the other.
macro_rules! codes {
    ($($name:ident = $code:literal, $title:literal, $text:literal;)*) => {
        $(
            #[doc = $title]
            pub(crate) const $name: Code = Code($code);
        )*

        /// The manual's entry for every code that this crate gives.
        pub const EXPLANATIONS: &[Explanation] = &[
            $(Explanation { code: $name, title: $title, text: $text },)*
        ];
    };
}

codes! {
    ASSERTION = "tune::config::assertion", "an assertion of a test does not hold",
        "The condition of an `assert` block is false, or something that the test expects to fail did not fail. The \
         message comes from the test. Below it are the values of each part of the condition. `tune test -verbose` \
         shows the whole plan.";
    TEST = "tune::config::test", "a test file is not valid",
        "A test file ends in `.tunetest.hcl`. It contains `run \"NAME\" { … }` blocks, and before them at most one \
         `test` block and one `variables` block that apply to every run. A run takes `command = plan`, `recording`, \
         and the blocks `variables`, `plan_options`, `assert` and the attribute `expect_failures`. A test never \
         applies anything.";
    ANSWER = "tune::config::answer", "a source gave an unexpected answer",
        "The attributes of every answer are declared, so that a configuration can be checked before anything is read. \
         This answer does not have them. It is a bug in the source, not a mistake in your configuration.";
    ARGUMENT = "tune::config::argument", "an argument of a function is wrong",
        "A function was called with an argument that it cannot use: of the wrong type, out of range, or one too many \
         or too few. The message names the function and the argument.";
    BLOCK = "tune::config::unknown_block", "unknown block type",
        "A configuration consists of the blocks `tune`, `variable`, `locals`, `host`, `provider`, `resource`, `data`, \
         `module`, `check`, `rollout` and `output`. A resource of one kind takes the attributes and the blocks of its kind and \
         the block `lifecycle`.\n\n\
         Check the spelling. A map is written with an equals sign: `settings = { … }`.";
    BUDGET = "tune::config::budget", "the configuration is too expensive to evaluate",
        "Evaluation is limited, so that a mistake such as `range(1e9)` ends with a message and not with a machine out \
         of memory. The limits are on the number of evaluation steps, on the size of one value and on how deeply \
         values are nested.\n\n\
         Split the value, or build it from fewer parts.";
    CHECK = "tune::config::check", "a check fails while planning",
        "A condition of the check is already false for data or for the configuration itself. This is a warning, \
         because a check stops nothing unless it is a gate of a rollout. To stop a plan, use a `precondition`.";
    CONDITION = "tune::config::condition", "a precondition or a postcondition does not hold",
        "A condition that the configuration sets for a resource, a `data` block or an output is false. The message \
         comes from the block. In a postcondition, `self` is the block.";
    CYCLE = "tune::config::cycle", "there is a dependency cycle",
        "The marked references depend on each other, so none can be evaluated first. `depends_on` counts like a \
         reference in an expression.\n\n\
         Remove one of the marked references, or move what both sides need into a local value.";
    DUPLICATE = "tune::config::duplicate", "declared twice",
        "A name can be declared only once in a configuration, in whichever file, and an attribute only once in its \
         block. The second label shows the first declaration.";
    EXPRESSION = "tune::config::expression", "an expression cannot be evaluated",
        "An operator or a template got a value of a type that it cannot use, or something was divided by zero. The \
         label shows which part.";
    FILE = "tune::config::file", "a file cannot be read",
        "The file does not exist, is not UTF-8 text, or is outside the configuration's folder. Nothing outside that \
         folder can be read, so that somebody else's configuration cannot read the files of the machine that plans it. \
         `-module-root` names a wider folder.\n\n\
         As a warning, this code names a file of values that Terraform would read and `tune` does not.";
    INDEX = "tune::config::index", "there is no such element",
        "The list has no such index, or the map or object has no such key or attribute. Indices start at 0.";
    INSTANCES = "tune::config::instances", "`for_each` or `count` cannot be used",
        "`for_each` takes a map, a set of strings, or a block with instances such as `host.k3s`; `count` takes a whole \
         number. Neither takes `null` or a secret, because the keys become part of names, and names are shown.\n\n\
         Make a set from a list with `toset(…)`, or a map with `{ for x in … : x.name => x }`.";
    INVALID = "tune::config::invalid_value", "a value is of the right type, but not allowed here",
        "Some attributes take only certain values: `connection` is `\"ssh\"` or `\"local\"`, `become` is `\"sudo\"`, a \
         port is between 1 and 65535, and an address for ssh must not start with a dash or contain spaces, because ssh \
         would take it for an option. A duration is a whole number with a unit: `\"30s\"`, `\"10m\"`, `\"24h\"`.";
    MISPLACED = "tune::config::misplaced", "not available here",
        "`each` exists only in a block with `for_each`, `count` only in a block with `count`, `probe` only in the \
         assertions of the check that it stands in, `self` only in a postcondition, `plan` only in a policy \
         or a test, and `check` only in the gates of a rollout. Defaults of variables and files with variable values take plain values only, no references.";
    MISSING_ATTRIBUTE = "tune::config::missing_attribute", "a required attribute is missing",
        "The block needs an attribute that was not written, or that was set to `null`, which means the same.";
    MISSING_VARIABLE = "tune::config::missing_variable", "a variable has no value",
        "The variable has no default and got no value. Values come from these places, and later ones win: the \
         environment (`TUNE_VAR_name`), `tune.vars.hcl`, `*.auto.vars.hcl` in the order of their names (or the same \
         with `.json`), and `-var` and `-var-file` in the order of the command line. On a terminal `plan` and `apply` \
         ask.";
    MODULE = "tune::config::module", "a module cannot be called",
        "A `module` block calls a folder of the configuration: `source = \"./modules/x\"`. The folder must hold files \
         whose names end in `.tune.hcl`, and must be in the folder of the configuration, or in the one that the user \
         names with `-module-root`. Copy modules from elsewhere into that folder: then everybody sees what they do, \
         and nothing is downloaded while planning.";
    NAME = "tune::config::name", "not a valid name",
        "The name of a block starts with a letter or an underscore, followed by letters, digits, underscores and \
         dashes. Each type of block takes a fixed number of names.";
    NO_FILES = "tune::config::no_files", "no configuration was found",
        "`tune` reads the files whose names end in `.tune.hcl` in one folder, by default the current one. Use \
         `-chdir=FOLDER` to name another.";
    POLICY = "tune::config::policy", "a policy does not allow the plan",
        "A `policy` block of the configuration says what must hold of every plan, and it does not hold of this one. The \
         message is the one that the policy gives, and the label says what was found. Nothing was changed, and `tune` ends \
         with 6.\n\n\
         A condition that asks for `plan.time` stops only an apply: what is planned at noon may be applied at night. It is \
         looked at before the first change, and not again while a run lasts. A condition that cannot be evaluated allows \
         nothing.";
    PROVIDER = "tune::config::provider", "a provider is missing or does not fit",
        "Resources and data that live in an API need a `provider` block that says where the API is. By default this is \
         the block without an alias; `provider = NAME.ALIAS` picks another one. Kinds that live on hosts take no \
         provider.";
    ROLLOUT = "tune::config::rollout", "the members of a rollout are not valid",
        "`members` is a list of hosts, which keeps its order, or a map of hosts, which is sorted by its keys. It needs \
         at least one host, and no host twice.";
    SENSITIVE_OUTPUT = "tune::config::sensitive_output", "an output would show a secret",
        "The value is made from a variable with `sensitive = true` or with `sensitive(…)`. Outputs are printed and \
         recorded, so the output must say that it is a secret, too.\n\n\
         Write `sensitive = true` in the output, or use `nonsensitive(…)` if the result really is no secret.";
    SENSITIVE_VALUE = "tune::config::sensitive_value", "a secret may not be used here",
        "How a host is reached and what a source is asked are shown in plans and recorded. So a value that comes from a \
         variable with `sensitive = true` or from `sensitive(…)` is refused there. The settings of a resource take \
         it.\n\n\
         Use `nonsensitive(…)` if the result really is no secret.";
    SYNTAX = "tune::config::syntax", "the text is not valid HCL",
        "The file cannot be parsed beyond the marked place. Only the first syntax error of each file is reported; the \
         other files are still checked.";
    TYPE = "tune::config::type", "a value of the wrong type",
        "The value cannot be converted to what is needed. A string that contains a number can be used as a number, and \
         numbers and bools can be used as strings. Everything else must match.";
    UNKNOWN_ATTRIBUTE = "tune::config::unknown_attribute", "unknown attribute",
        "The block has no attribute of this name. Check the spelling.";
    UNKNOWN_FUNCTION = "tune::config::unknown_function", "unknown function",
        "There is no function of this name. Check the spelling; the functions are those of Terraform.\n\n\
         Functions whose result depends on the time or on the machine are left out, because an apply would then differ \
         from its plan: `timestamp`, `plantimestamp`, `uuid`, `bcrypt`, `abspath`, `pathexpand` and `base64gzip`. The \
         message says what to do instead: give such a value as a variable, or write `uuidv5(…)`.";
    UNKNOWN_KIND = "tune::config::unknown_kind", "unknown kind",
        "The first name of a `resource` block is its kind, that of a `data` or `probe` block the kind of source that \
         is asked, and that of a `provider` block the provider. This version of `tune` knows none of this name. Some \
         sources can be asked in a `probe` only, because they run a command that a person wrote.";
    UNKNOWN_NAME = "tune::config::unknown_name", "a reference to something that is not declared",
        "Nothing of this name is declared in the configuration. References are written `var.x`, `local.x`, `host.x`, \
         `KIND.x`, `data.KIND.x`, `module.x`, `path.module`, `each.key`, `each.value` and `count.index`; within a \
         check `probe.KIND.x`, in a policy `plan.x`, and as a gate of a rollout `check.x`. A string needs quotes.";
    UNKNOWN_VARIABLE = "tune::config::unknown_variable", "a value for a variable that is not declared",
        "A value was given for a variable, but no `variable` block declares it.";
    VALIDATION = "tune::config::validation", "a validation rule refused the value of a variable",
        "The condition of a `validation` block of the variable is false. The message comes from that block.";
    VERSION = "tune::config::version", "this version of `tune` is not the one the configuration asks for",
        "`required_version` in the `tune` block takes constraints such as `\">= 0.2, < 1.0\"` or `\"~> 0.2\"`, \
         separated by commas; all of them must hold.";
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_distinct_and_belong_to_this_crate() {
        let mut codes: Vec<&str> = EXPLANATIONS.iter().map(|explanation| explanation.code.0).collect();
        assert!(codes.iter().all(|code| code.starts_with("tune::config::")));
        let all = codes.len();
        codes.sort_unstable();
        codes.dedup();
        assert_eq!(codes.len(), all);
    }
}
