//! How much the engine does at once, and for how long.

use std::time::Duration;

use tune_core::contract::time_for;
use tune_core::retry::{Backoff, Retry};

/// Bounds on what the engine does; providers have none of their own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    /// Hosts that are written to side by side.
    pub parallelism: usize,
    /// Hosts that are read side by side.
    pub reads: usize,
    /// How long one read may take, beside what its items add.
    pub read_deadline: Duration,
    /// How long a host may work on one batch before it must stop by itself, beside what its items add.
    pub batch_deadline: Duration,
    /// How long a fence waits on the host for what was sent earlier, beside what its items add. Invariant: longer than
    /// [`Limits::batch_deadline`] and [`Limits::restore_after`], because until then an earlier script may be running.
    pub fence_patience: Duration,
    /// How long a fenced look is tried again while a host cannot be reached.
    pub look_within: Duration,
    /// How long a host waits for confirmation of a change that may have cut the connection.
    pub restore_after: Duration,
    /// How often a request is tried in all, where it may be repeated.
    pub attempts: u32,
    /// The first pause between two attempts; each further one is twice as long.
    pub back_off: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            parallelism: 10,
            reads: 32,
            read_deadline: Duration::from_mins(1),
            batch_deadline: Duration::from_mins(1),
            fence_patience: Duration::from_secs(90),
            look_within: Duration::from_mins(2),
            restore_after: Duration::from_secs(45),
            attempts: 3,
            back_off: Duration::from_millis(500),
        }
    }
}

impl Limits {
    /// Returns how long a host may work on a batch of so many items.
    pub(crate) fn batch(&self, items: usize) -> Duration {
        self.batch_deadline + time_for(items)
    }

    /// Returns how long a read of so many items may take.
    pub(crate) fn read(&self, items: usize) -> Duration {
        self.read_deadline + time_for(items)
    }

    /// Returns how long a fence waits for batches that held no more than so many items.
    pub(crate) fn patience(&self, items: usize) -> Duration {
        self.fence_patience + time_for(items)
    }

    /// Returns how a request is tried again that may arrive twice.
    pub(crate) fn retry(&self) -> Retry {
        let backoff = Backoff { first: self.back_off, factor: 2.0, longest: Duration::from_secs(10) };
        Retry { is_idempotent: true, tries: self.attempts, within: Duration::MAX, backoff }
    }

    /// Returns how such a request is tried again for some time, however often that is.
    pub(crate) fn retry_within(&self, within: Duration) -> Retry {
        Retry { tries: u32::MAX, within, ..self.retry() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fence_outlasts_what_it_waits_for() {
        let limits = Limits::default();
        assert!(limits.fence_patience > limits.restore_after);
        for items in [0, 1, 10_000] {
            assert!(limits.patience(items) > limits.batch(items));
        }
    }

    #[test]
    fn ten_thousand_items_get_the_time_that_they_take() {
        let limits = Limits::default();
        // A slow host needs 20 ms for each, and ten times that while it is busy.
        assert!(limits.batch(10_000) > Duration::from_millis(200) * 10_000);
        assert!(limits.read(10_000) > Duration::from_millis(200) * 10_000);
    }
}
