//! A wrapper that keeps a backend's elements over a reboot: it stores them in a [`Schedule`] on disk.
//!
//! Invariants: only elements that the firewall accepted are stored, and only those that have not expired are
//! restored. `flush` deletes the schedule first, so that removed elements never return.

use super::{Backend, BackendError, Survey, schedule::Schedule};
use crate::probe::is_probe_action;
use netguard_core::{plan::Action, time::Timestamp};
use std::{path::Path, time::Duration};

/// An element that ends this much before its time has met the longest timeout of the kernel. Smaller differences come
/// from the clock.
const EARLY: Duration = Duration::from_secs(60);

/// Backend `B`, which gets missing elements back from the schedule.
#[derive(Debug)]
pub struct Persistent<B> {
    firewall: B,
    schedule: Schedule,
    /// Whether the firewall was compared with the schedule since this process started.
    is_compared: bool,
}

impl<B: Backend> Persistent<B> {
    /// Stores the schedule in `state_dir`.
    pub(crate) fn new(firewall: B, state_dir: &Path) -> Self {
        Self { firewall, schedule: Schedule::in_directory(state_dir), is_compared: false }
    }

    /// Restores the elements that are in the schedule but not in the firewall, and renews those that would end early
    /// there. Returns the actions.
    async fn restore(&mut self, held: &Survey, now: Timestamp) -> Result<Vec<Action>, BackendError> {
        let restored = |(element, expires_at)| match held.actual.elements.get(&element) {
            None => self
                .firewall
                .unsupported_reason(&element)
                .is_none()
                .then_some(Action::Add { element, expires_at }),
            Some(end) => {
                (end.saturating_add(EARLY) < expires_at).then_some(Action::Extend { element, expires_at })
            }
        };
        let actions: Vec<Action> = self.schedule.load(now).into_iter().filter_map(restored).collect();
        if !actions.is_empty() {
            self.firewall.apply(&actions, now).await?;
        }
        Ok(actions)
    }
}

impl<B: Backend> super::Layer for Persistent<B> {
    type Inner = B;

    fn inner(&self) -> &B {
        &self.firewall
    }

    fn inner_mut(&mut self) -> &mut B {
        &mut self.firewall
    }

    async fn survey(&mut self, now: Timestamp) -> Result<Survey, BackendError> {
        let mut survey = self.firewall.survey(now).await?;
        if self.is_compared && survey.repaired.is_empty() {
            return Ok(survey);
        }
        let actions = self.restore(&survey, now).await?;
        if !actions.is_empty() {
            survey.actual = self.firewall.survey(now).await?.actual;
        }
        let refilled = actions.iter().filter(|action| matches!(action, Action::Add { .. })).count();
        if refilled > 0 {
            survey.repaired.push(format!("{refilled} missing elements were restored from the schedule"));
        }
        self.is_compared = true;
        Ok(survey)
    }

    async fn apply(&mut self, actions: &[Action], now: Timestamp) -> Result<(), BackendError> {
        self.firewall.apply(actions, now).await?;
        if !actions.iter().all(is_probe_action) {
            self.schedule.record(actions, now);
        }
        Ok(())
    }

    async fn flush(&mut self) -> Result<(), BackendError> {
        let forgotten = self.schedule.clear();
        self.firewall.flush().await?;
        forgotten.map_err(|source| BackendError::File { path: self.schedule.path().to_owned(), source })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backend::Memory;
    use netguard_core::plan::Element;

    fn add(prefix: &str, secs: u64) -> Action {
        Action::Add {
            element: Element::block(prefix.parse().unwrap()),
            expires_at: Timestamp::from_secs(secs),
        }
    }

    #[tokio::test]
    async fn a_restart_renews_an_element_that_the_kernel_would_end_early() {
        let directory = tempfile::tempdir().unwrap();
        let now = Timestamp::from_secs(1000);
        let mut before = Persistent::new(Memory::default(), directory.path());
        before.apply(&[add("192.0.2.1", 9_000_000)], now).await.unwrap();
        let wanted = before.firewall.contents().clone();
        before.firewall.apply(&[add("192.0.2.1", 2_000_000)], now).await.unwrap();

        let survey = Persistent::new(before.firewall, directory.path()).survey(now).await.unwrap();
        assert_eq!((survey.actual.elements, survey.repaired), (wanted.elements, Vec::new()));
    }

    #[tokio::test]
    async fn a_reboot_loses_only_expired_elements() {
        let directory = tempfile::tempdir().unwrap();
        let now = Timestamp::from_secs(1000);
        let mut before = Persistent::new(Memory::default(), directory.path());
        before.survey(now).await.unwrap();
        before
            .apply(&[add("192.0.2.1", 2000), add("192.0.2.2", 1500), add("192.0.2.3", 2000)], now)
            .await
            .unwrap();
        before
            .apply(&[Action::Remove { element: Element::block("192.0.2.3".parse().unwrap()) }], now)
            .await
            .unwrap();

        // The kernel's sets are empty after a reboot.
        let mut after = Persistent::new(Memory::default(), directory.path());
        let survey = after.survey(Timestamp::from_secs(1600)).await.unwrap();
        let held = [(Element::block("192.0.2.1".parse().unwrap()), Timestamp::from_secs(2000))];
        assert_eq!(survey.actual.elements, held.into());
        assert_eq!(survey.repaired, ["1 missing elements were restored from the schedule"]);
        assert!(after.survey(Timestamp::from_secs(1600)).await.unwrap().repaired.is_empty());

        after.flush().await.unwrap();
        let mut flushed = Persistent::new(Memory::default(), directory.path());
        assert!(flushed.survey(Timestamp::from_secs(1600)).await.unwrap().actual.elements.is_empty());
    }
}
