//! What a ledger that cannot be read means to a state. Evidence that is missing is never taken for "nothing to do".

use super::{Asked, Wanted};
use crate::identity::Kinship;
use crate::item::ItemId;
use crate::ledger::{BESIDE, Unusable};
use crate::state::State;

/// Whose loss it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Damage {
    /// The state knows all that it said, and writes it anew.
    Known,
    /// It is another configuration's.
    Foreign,
    /// It is this configuration's, and said more than the state knows.
    Own,
    /// Nobody can tell.
    Unclear,
}

pub(super) fn damage(state: &State, wanted: &Wanted, asked: &Asked, unusable: &Unusable) -> Damage {
    let Unusable { lineage, object, remains, .. } = unusable;
    let items = asked.record.iter().flat_map(|id| state.items_on(id));
    let known: Vec<_> =
        items.filter(|(id, _)| id.key.0.starts_with(object)).map(|(id, _)| (id.kind.clone(), id.key.clone())).collect();
    let mark = asked.record.as_ref().and_then(|id| state.hosts.get(id)?.ledger.as_ref());
    let mut lineages = mark.map(|mark| &mark.lineage).into_iter().chain([&state.lineage]);
    let is_written_here = lineages.any(|own| !own.is_empty() && own.trim_end_matches(BESIDE) == lineage);
    let kinship = state.identity.kinship(&remains.ledger.identity);
    if (is_written_here || !remains.ledger.entries.is_empty()) && remains.is_covered_by(&known) {
        return Damage::Known;
    }
    if is_written_here || kinship == Kinship::Same {
        return Damage::Own;
    }
    let mut claimed =
        wanted.claimed.keys().filter(|(on, _, key)| *on == asked.host.address && key.0.starts_with(object));
    let has_its_own = !known.is_empty()
        && claimed.all(|(_, kind, key)| {
            let id = asked.record.clone().map(|host| ItemId { host, kind: kind.clone(), key: key.clone() });
            id.is_some_and(|id| state.items.contains_key(&id))
        });
    if has_its_own || state.identity.is_certainly_not(&remains.ledger.identity) {
        Damage::Foreign
    } else {
        Damage::Unclear
    }
}
