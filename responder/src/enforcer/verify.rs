//! Verifies that the firewall holds what it should, and repairs it.

use super::{Enforcer, READ_ALL_FROM, Verified, drift};
use crate::backend::{Backend, BackendError};
use netguard_core::{
    plan::{Action, EXPIRY_TOLERANCE, Element, Layout, Scope},
    time::Timestamp,
};
use std::collections::BTreeSet;

impl<B: Backend> Enforcer<B> {
    /// Compares the whole firewall with the wanted state, and repairs it. `connected`: whether the cluster
    /// can be reached.
    pub async fn verify(&mut self, connected: bool, clock: impl Fn() -> Timestamp) -> Verified {
        let mut drift = match self.survey(clock()).await {
            Ok(repaired) => repaired,
            Err(error) => {
                tracing::error!(%error, "the firewall cannot be verified");
                return self.record_error(&error, clock());
            }
        };
        let is_resumed = std::mem::take(&mut self.was_switched_off);
        if is_resumed {
            drift.clear();
        }
        let Some(revision) = self.mirror.position().map(|position| position.revision) else {
            return Verified { drift, is_restored: true };
        };
        // Blocks that were withheld may be allowed now.
        self.check_blast_radius(clock());
        self.update_forward_auth(clock());
        let now = clock();
        let layout = self.plan(now, Scope::All);
        if let Err(error) = self.read_missing(&layout, now).await {
            tracing::error!(%error, "the firewall cannot be verified");
            return self.record_error(&error, now);
        }
        let soon = now.saturating_add(EXPIRY_TOLERANCE);
        let actions = layout.diff(&self.actual);
        // Elements that expire within the tolerance are no drift.
        let wrong = actions.iter().filter(|action| match action {
            Action::Add { expires_at, .. } => *expires_at > soon,
            Action::Extend { .. } | Action::SetThrottle { .. } => true,
            Action::Remove { element } => self.actual.elements.get(element).is_some_and(|held| *held > soon),
        });
        // A difference has another explanation if changes are waiting, or if a part of the firewall was
        // missing.
        if drift.is_empty() && !self.is_pending() && !is_resumed {
            drift = drift::describe_drift(wrong);
        }
        if !drift.is_empty() {
            self.metrics.drifted();
            tracing::warn!(what = drift.join("; "), "another program changed the firewall: repaired");
        }
        let mut held = true;
        if connected && actions.is_empty() && !self.is_pending() {
            // The firewall is in the wanted state. Planning again would double the time for a million
            // elements.
            self.record_applied(&layout, &[]).await;
            self.effective = Some((revision, now));
        } else if connected {
            drop((layout, actions));
            self.plans_all = true;
            held = self.enforce(clock).await;
        } else if !actions.is_empty() {
            // Restores what was decided before and has not expired. There are no newer decisions without the
            // cluster.
            let restored = async {
                self.apply(&actions, clock()).await?;
                self.read_back(actions, clock()).await
            };
            if let Err(error) = restored.await {
                tracing::warn!(%error, "the firewall refused to restore its elements");
                self.metrics.failed();
                self.plans_all = true;
                held = false;
            }
        }
        Verified { drift, is_restored: held }
    }

    /// Reads missing elements by name before they are reported as missing. A survey may skip elements while
    /// the kernel frees expired ones, without any error.
    pub(super) async fn read_missing(&mut self, layout: &Layout, now: Timestamp) -> Result<(), BackendError> {
        let missing: BTreeSet<Element> = layout.missing(&self.actual).take(READ_ALL_FROM).collect();
        // This many elements are not missing by chance.
        if !missing.is_empty() && missing.len() < READ_ALL_FROM {
            let held = self.backend.read(&missing, now).await?;
            self.actual.elements.extend(held);
        }
        Ok(())
    }

    fn record_error(&mut self, error: &BackendError, now: Timestamp) -> Verified {
        self.metrics.failed();
        self.plans_all = true;
        self.record_refusal(&error.to_string(), now);
        // `panic` is a condition of the host, and no change by another program.
        self.was_switched_off = matches!(error, BackendError::SwitchedOff);
        let drift = (!self.was_switched_off).then(|| error.to_string());
        Verified { drift: Vec::from_iter(drift), is_restored: false }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        backend::{Memory, Survey},
        conformance::{block, desired, now, seconds_from_now},
        metrics::ResponderMetrics,
    };
    use netguard_proto::convert::SnapshotPart;
    use std::collections::BTreeMap;

    /// A firewall whose surveys skip the elements in `misses`.
    struct IncompleteFirewall {
        inner: Memory,
        skipped: Vec<Element>,
    }

    impl Backend for IncompleteFirewall {
        fn name(&self) -> &'static str {
            "hasty"
        }

        async fn survey(&mut self, now: Timestamp) -> Result<Survey, BackendError> {
            let mut survey = self.inner.survey(now).await?;
            survey.actual.elements.retain(|element, _| !self.skipped.contains(element));
            Ok(survey)
        }

        async fn apply(&mut self, actions: &[Action], now: Timestamp) -> Result<(), BackendError> {
            self.inner.apply(actions, now).await
        }

        async fn read(
            &mut self,
            elements: &BTreeSet<Element>,
            now: Timestamp,
        ) -> Result<BTreeMap<Element, Timestamp>, BackendError> {
            self.inner.read(elements, now).await
        }

        async fn find_ineffective(&mut self, _: &[Element]) -> Vec<(Element, String)> {
            Vec::new()
        }

        async fn changed_by_others(&mut self) -> bool {
            false
        }

        async fn flush(&mut self) -> Result<(), BackendError> {
            self.inner.flush().await
        }
    }

    #[tokio::test]
    async fn elements_that_a_survey_skips_are_no_drift() {
        let [kept, removed] = [block("192.0.2.1"), block("192.0.2.2")];
        let backend = IncompleteFirewall { inner: Memory::default(), skipped: vec![kept, removed] };
        let mut enforcer = Enforcer::new(backend, ResponderMetrics::default());
        let wanted = desired(&[(kept, seconds_from_now(60)), (removed, seconds_from_now(60))]);
        let entries = wanted.entries().collect();
        let part = SnapshotPart { ledger_id: "one".into(), entries, last: true, ..SnapshotPart::default() };
        enforcer.mirror.add_snapshot_part(part).unwrap();
        enforcer.mark_all_changed();
        assert!(enforcer.enforce(now).await);
        assert_eq!(enforcer.verify(true, now).await, Verified { drift: Vec::new(), is_restored: true });

        enforcer.backend_mut().inner.apply(&[Action::Remove { element: removed }], now()).await.unwrap();
        let verified = enforcer.verify(true, now).await;
        assert_eq!(
            verified,
            Verified { drift: vec!["block 192.0.2.2 was missing".into()], is_restored: true }
        );

        // What `panic` has removed is no drift either.
        enforcer.backend_mut().inner.apply(&[Action::Remove { element: removed }], now()).await.unwrap();
        enforcer.record_error(&BackendError::SwitchedOff, now());
        assert_eq!(enforcer.verify(true, now).await, Verified { drift: Vec::new(), is_restored: true });
    }
}
