//! What a plan demands where a value is a secret: that the configuration says so, and that its original can be kept.

use std::collections::{BTreeMap, BTreeSet};

use super::{Adopted, ItemPlan, LOST_SECRET, Mistake, Step};
use crate::address::Address;
use crate::contract::{Desired, DesiredItem, Keeping, Kind, Kinds};
use crate::item::Raw;
use crate::problem::Problem;
use crate::reading::Unreadable;
use crate::resource::{Consent, Resource};
use crate::state::{Original, Record, State};
use crate::text::visible;

/// Returns a mistake for each secret that stands in the configuration like any other value. What is applied already passes,
/// because the next apply must be able to clean what an earlier version recorded of it.
pub(super) fn in_the_clear(
    kinds: &Kinds,
    resources: &BTreeMap<Address, Resource>,
    desired: &BTreeMap<Address, Desired>,
    state: &State,
) -> Vec<Mistake> {
    let applied: BTreeSet<&Raw> = state.items.values().map(|it| &it.applied).filter(|raw| raw.is_secret()).collect();
    let mut mistakes = Vec::new();
    for (address, desired) in desired {
        let resource = &resources[address];
        let Some(kind) = kinds.get(desired.kind_of_items(&address.kind)) else { continue };
        let is_clear = |item: &&DesiredItem| {
            item.want.is_secret()
                && !resource.is_sensitive(&item.path)
                && !applied.contains(&item.want)
                && !kind.secrets(&item.key, &item.want).is_empty()
        };
        for item in desired.items.iter().filter(is_clear) {
            let message = format!("`{}` may hold a secret", visible(&kind.label(&item.key), 200));
            let problem = Problem::new(kind.secret_code(), item.path.clone(), message, "it is not marked as one")
                .with_help("take it from a variable with `sensitive = true`, or write `sensitive(…)` around it");
            mistakes.push(Mistake { address: address.clone(), problem, related: None });
        }
    }
    mistakes
}

/// Returns why a secret is not written or overwritten. A danger that the user has accepted is noted in the item.
pub(super) fn obstacle(
    kind: &dyn Kind,
    item: &mut ItemPlan,
    record: Option<&Record>,
    accepted: &BTreeSet<Consent>,
) -> Option<Problem> {
    let change = item.step.change()?;
    let original = match (record.map(|record| &record.original), &item.adopt) {
        (Some(Original::Known { raw, .. }), _)
        | (_, Some(Adopted::Read { raw, .. } | Adopted::Recovered(Some(raw)))) => {
            Some(raw).filter(|raw| raw.is_secret())
        }
        _ => None,
    };
    if original.is_none() && !change.after.is_secret() {
        return None;
    }
    let label = visible(&kind.label(&item.id.key), 200);
    let problem = |message: String, mark: &str| Problem::new(kind.secret_code(), item.path.clone(), message, mark);
    match kind.keeping(&item.id.key) {
        Keeping::OnHost => None,
        Keeping::NeedsKey => {
            let message = format!("`{label}` holds a secret, and there is no key to seal it with");
            Some(problem(message, "what undoes this is kept where others read").with_help("give a key in `TUNE_KEY`"))
        }
        Keeping::Sealed(key) => {
            original?;
            let danger = format!(
                "`{label}` holds a secret: its original is sealed with {key}, and cannot be restored without the key"
            );
            if accepted.contains(&Consent::Secret) {
                item.accepted.insert(Consent::Secret, danger);
                return None;
            }
            Some(problem(danger, "not done without your consent").with_help(Consent::Secret.how_to_accept()))
        }
    }
}

/// Why a secret is not put back.
pub(super) fn lost() -> Unreadable {
    Unreadable {
        code: LOST_SECRET,
        message: "the value from before is a secret that no key here opens, or that is kept no more".to_owned(),
        help: Some("give its key in `TUNE_KEY` or `TUNE_OLD_KEY`; `tune state rm` gives it up".to_owned()),
    }
}

/// Leaves all of a resource as it is where one of its secrets is lost: the old user with the new password logs in nowhere.
pub(super) fn hold_back(items: &mut [ItemPlan]) {
    if !items.iter().any(|item| matches!(&item.step, Step::Unreadable(why) if why.code == LOST_SECRET)) {
        return;
    }
    for item in items.iter_mut().filter(|item| matches!(item.step, Step::Revert(_))) {
        let message = "it stays as it is until the secret beside it can be put back".to_owned();
        item.step = Step::Unreadable(Unreadable { message, ..lost() });
        item.activations.clear();
    }
}
