//! A value that an interrupted run wrote and never saw in effect is nothing to fall back on.

use crate::contract::Kind;
use crate::plan::ItemPlan;
use crate::state::RunRecord;

/// Gives the items of one resource what was there before the runs that left it half-way.
pub(super) fn find_fallbacks(kind: &dyn Kind, runs: &[RunRecord], items: &mut [ItemPlan]) {
    let is_pending = |item: &&ItemPlan| item.running.value.is_some() && item.running.value != item.next_start.value;
    let needs: Vec<_> = items.iter().filter(is_pending).flat_map(|item| item.activations.clone()).collect();
    let left_it_open = |run: &&RunRecord| {
        let last = run.activations.iter().rfind(|it| needs.iter().any(|need| it.activation.covers(need)));
        last.is_some_and(|it| it.seconds.is_none())
    };
    for run in runs.iter().rev().take_while(left_it_open) {
        for item in &mut *items {
            let (Some(it), Some(now)) = (run.changes.get(&item.id), item.fallback.as_ref().or(item.live.as_ref()))
            else {
                continue;
            };
            if item.applied.is_some()
                && kind.same(&item.id.key, now, &it.change.after)
                && !kind.is_lost(&it.change.before)
            {
                item.fallback = Some(it.change.before.clone());
            }
        }
    }
    // Whoever asks for the earlier value again has nothing else to fall back on.
    for item in items {
        let wanted = item.step.change().map(|change| &change.after).or(item.live.as_ref());
        item.fallback.take_if(|raw| wanted.is_some_and(|wanted| kind.same(&item.id.key, raw, wanted)));
    }
}
