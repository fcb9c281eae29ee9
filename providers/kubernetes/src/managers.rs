//! Whose a field is. The API server gives each field to whoever changes it. If that stayed `tune`, the owner's next
//! server-side apply would fail with a conflict, and a field that it drops would stay. So after a write, every field goes back
//! to whoever had it.

use serde_json::{Value as Json, json};

/// The name under which `tune` writes.
pub(crate) const TUNE: &str = "tune";

/// Returns the entries of an object's `managedFields`.
pub(crate) fn of(object: &Json) -> &[Json] {
    object["metadata"]["managedFields"].as_array().map_or(&[], Vec::as_slice)
}

/// Returns what `managedFields` is to be, given what it was before a write of ours, just after it, and now. Who has written
/// since keeps what it has.
pub(crate) fn given_back(before: &[Json], written: &[Json], now: &[Json]) -> Vec<Json> {
    let mut all: Vec<Json> = now.iter().filter(|entry| entry["manager"] != TUNE).cloned().collect();
    for earlier in without_ours(before, written) {
        let is_it = |entry: &Json| {
            ["manager", "operation", "apiVersion", "subresource"].iter().all(|it| entry[it] == earlier[it])
        };
        match (written.iter().find(|it| is_it(it)), all.iter_mut().find(|it| is_it(it))) {
            (Some(then), Some(now)) if then == now => *now = earlier,
            // We had taken all that it had.
            (None, None) => all.push(earlier),
            _ => {}
        }
    }
    all
}

/// A killed run or an earlier version may have kept fields. Nobody knows whose they were, so each goes to whoever has the
/// nearest ones.
fn without_ours(before: &[Json], written: &[Json]) -> Vec<Json> {
    let ours = |entries: &[Json]| -> Vec<Vec<String>> {
        entries.iter().filter(|entry| entry["manager"] == TUNE).flat_map(|entry| paths(&entry["fieldsV1"])).collect()
    };
    let mut others: Vec<Json> = before.iter().filter(|entry| entry["manager"] != TUNE).cloned().collect();
    let left = ours(written);
    for path in ours(before).into_iter().filter(|path| left.contains(path) && path[0] != "f:metadata") {
        let nearness = |entry: &Json| {
            let shared = path.iter().scan(&entry["fieldsV1"], |set, step| set.get(step).map(|inner| *set = inner));
            (shared.count(), entry["operation"] == "Apply")
        };
        if let Some(heir) =
            others.iter_mut().filter(|entry| entry["subresource"].is_null()).max_by_key(|it| nearness(it))
        {
            let field = path.iter().fold(&mut heir["fieldsV1"], |set, step| &mut set[step]);
            if field.is_null() {
                *field = json!({});
            }
        }
    }
    others
}

/// Returns the way to each field of a set.
fn paths(set: &Json) -> Vec<Vec<String>> {
    let below = |(step, inner): (&String, &Json)| {
        let rests = Some(paths(inner)).filter(|rests| !rests.is_empty()).unwrap_or_else(|| vec![Vec::new()]);
        rests.into_iter().map(|rest| [vec![step.clone()], rest].concat()).collect::<Vec<_>>()
    };
    set.as_object().into_iter().flatten().flat_map(below).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn has(manager: &str, part: &str, fields: &[&str]) -> Json {
        let fields: serde_json::Map<_, _> = fields.iter().map(|name| (format!("f:{name}"), json!({}))).collect();
        json!({ "manager": manager, "fieldsV1": { format!("f:{part}"): fields } })
    }

    #[test]
    fn a_field_goes_back_unless_its_owner_has_written_since() {
        let before = [has("helm", "spec", &["a", "b"]), has("hpa", "spec", &["c"])];
        let written = [has("helm", "spec", &["a"]), has(TUNE, "spec", &["b", "c", "new"])];
        assert_eq!(given_back(&before, &written, &written), before);
        let now = [has("helm", "spec", &["d"]), written[1].clone()];
        assert_eq!(given_back(&before, &written, &now), [now[0].clone(), before[1].clone()]);
    }

    #[test]
    fn what_was_kept_goes_to_its_neighbour_if_it_is_still_there() {
        let with = |ours: &[&str]| [has("helm", "spec", &["a"]), has("other", "data", &["b"]), has(TUNE, "spec", ours)];
        let back = given_back(&with(&["b", "new"]), &with(&["b"]), &with(&["b"]));
        assert_eq!(back, [has("helm", "spec", &["a", "b"]), has("other", "data", &["b"])]);
    }
}
