//! Carrying out a [remount](super::remount). Whatever happens, what was stopped is started again.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde_json::Value as Json;
use tokio::time::Instant;
use tune_api::{Failure as _, Meaning};
use tune_core::contract::{ActivationRequest, ConnectionError, UNIT_FAILED};
use tune_core::text::visible;

use super::volume::{User, Volume};
use crate::collection::Collection;
use crate::failure::Failure;
use crate::objects::{Live, not_sent};
use crate::workload::progress::{Progress, Step};

/// How long programs stay stopped while nothing goes on. A dead NAS keeps a share mounted for ever, and the time that an
/// activation has must be enough to start them again.
const PATIENCE: Duration = Duration::from_mins(4);

/// What this process knows of its remounts, by the subject of their activation.
#[derive(Debug, Default)]
pub(crate) struct Remounts(Mutex<BTreeMap<String, Remount>>);

#[derive(Debug, Default)]
struct Remount {
    /// How often an order found nothing to do.
    idle: u32,
    /// Since when programs are stopped and there is no step to take.
    waits_since: Option<Instant>,
    /// Whether it has failed: the next order is the undo.
    has_failed: bool,
}

impl Remounts {
    fn with<T>(&self, subject: &str, work: impl FnOnce(&mut Remount) -> T) -> T {
        work(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(subject.to_owned()).or_default())
    }

    /// Returns what the present start is called.
    pub(crate) fn mark(&self, subject: &str, volume: &Volume) -> String {
        format!("{} {}", volume.mark(), self.with(subject, |remount| remount.idle))
    }

    /// Ends a wait that stopped programs must not pay for any longer.
    pub(crate) fn limit(&self, subject: &str, volume: &Volume, progress: &mut Progress) {
        let down: Vec<_> = volume.users.iter().filter(|user| user.is_stopped()).map(|user| user.id.clone()).collect();
        let waits = !down.is_empty() && progress.step.is_none() && progress.failed.is_none();
        let since = self.with(subject, |remount| {
            remount.waits_since = waits.then(|| remount.waits_since.unwrap_or_else(Instant::now));
            remount.waits_since
        });
        let Some(is_late) = since.map(|since| since.elapsed() > PATIENCE) else { return };
        let what = progress.waits_for.as_deref().unwrap_or_default();
        match (volume.working().is_empty(), volume.nobodys.keys().next()) {
            (true, Some(pod)) => {
                *progress = Progress::fails(format!("pod `{}` keeps the share mounted", visible(pod, 120)));
            }
            (true, None) if is_late => *progress = Progress::fails(format!("it waited in vain for {what}")),
            (false, _) if is_late => progress.step = Some(Step::Start(down)),
            _ => {}
        }
    }
}

impl Live {
    /// Stops workloads that use a volume, or starts them again.
    pub(crate) async fn remount(
        &self,
        (volume, stored): (&Volume, &Json),
        progress: Progress,
        order: &ActivationRequest,
    ) -> Result<(), ConnectionError> {
        let subject = &order.activation.subject;
        let is_undo = self.remounts.with(subject, |remount| remount.has_failed);
        let is_first = order.mark.starts_with(&volume.mark());
        let fail = |why: String| {
            self.remounts.with(subject, |remount| remount.has_failed = true);
            not_sent(visible(&why, 400))
        };
        if let Some(why) = progress.failed {
            // Whoever puts the options back begins anew.
            let refused = volume.users.iter().filter_map(|user| user.refused.as_ref());
            let refused = refused.map(|refused| (refused.pod.clone(), refused.count));
            self.cluster.told.lock().unwrap_or_else(PoisonError::into_inner).extend(refused);
            // Where the first one cannot mount the share, the others wait for the undo.
            if is_undo || volume.working().is_empty() {
                self.scale(volume, User::started, |_| true).await?;
            }
            return Err(fail(why));
        }
        let stop = |user: &User| Some(user.stopped());
        match progress.step {
            // They have started since, and stopping them once more would change nothing.
            Some(Step::Stop(_)) if !is_first && !volume.is_disturbed() => {
                let other = |(node, settings): (&str, Vec<&str>)| format!("{} on {node}", settings.join(", "));
                let other: Vec<String> = volume.stale(stored).into_iter().map(other).collect();
                let why = format!("the share is mounted anew, and still not as the volume says: {}", other.join("; "));
                self.scale(volume, User::started, |_| true).await?;
                // Everything runs.
                Err(ConnectionError { code: UNIT_FAILED, ..fail(why) })
            }
            Some(Step::Stop(ids)) => self.scale(volume, stop, |user| ids.contains(&user.id)).await,
            Some(Step::Start(ids)) => self.scale(volume, User::started, |user| ids.contains(&user.id)).await,
            // The mark says that there was nothing to do, where nothing else would.
            None if is_undo || (is_first && progress.waits_for.is_none() && volume.working().is_empty()) => {
                self.remounts.with(subject, |remount| remount.idle += 1);
                Ok(())
            }
            // Not every option can be seen in a mount table.
            None if is_first && progress.waits_for.is_none() => {
                self.scale(volume, stop, |user| user.stored["spec"]["replicas"] != 0).await
            }
            _ => Ok(()),
        }
    }

    /// Stops or starts some of the workloads. Their controllers write them all the time, so one may have to be read again.
    async fn scale(
        &self,
        volume: &Volume,
        how: fn(&User) -> Option<Json>,
        is_meant: impl Fn(&User) -> bool,
    ) -> Result<(), ConnectionError> {
        let failed = |failure: Failure| failure.error(&self.cluster.name);
        for user in &volume.users {
            let of = Collection::new("apps", "v1", user.id.sort.resource());
            let mut user = user.clone();
            while let Some(wanted) = how(&user).filter(|_| is_meant(&user)) {
                match self.cluster.change(&of, &user.stored, &wanted).await {
                    Err(failure) if failure.meaning() == Meaning::Outdated => {
                        user.stored = self.cluster.get(&of, &user.id.namespace, &user.id.name).await.map_err(failed)?;
                    }
                    Err(failure) if failure.meaning() != Meaning::Gone => return Err(failed(failure)),
                    _ => break,
                }
            }
        }
        Ok(())
    }
}
