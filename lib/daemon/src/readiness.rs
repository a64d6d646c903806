//! Readiness of a process: it is ready when nothing blocks it.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio::sync::watch;

/// Shared by all components of a process. A component that is not ready holds a [`Blocker`], and drops it when it is.
#[derive(Clone, Default)]
pub struct Readiness {
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    blockers: Mutex<BTreeMap<&'static str, usize>>,
    changed: watch::Sender<()>,
}

impl Shared {
    fn blockers(&self) -> MutexGuard<'_, BTreeMap<&'static str, usize>> {
        // A panic elsewhere cannot leave the counts inconsistent.
        self.blockers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Readiness {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes the process not ready until the returned guard is dropped. `/readyz` shows `name`.
    #[must_use = "dropping the blocker means ready"]
    pub fn block(&self, name: &'static str) -> Blocker {
        *self.shared.blockers().entry(name).or_default() += 1;
        self.shared.changed.send_replace(());
        Blocker { name, shared: self.shared.clone() }
    }

    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.shared.blockers().is_empty()
    }

    /// Returns the names of everything that is not ready yet.
    #[must_use]
    pub fn waiting_for(&self) -> Vec<&'static str> {
        self.shared.blockers().keys().copied().collect()
    }

    /// Returns a receiver that is notified when [`waiting_for`](Self::waiting_for) changes.
    #[must_use]
    pub fn changes(&self) -> watch::Receiver<()> {
        self.shared.changed.subscribe()
    }

    /// Waits until the process is ready.
    pub async fn ready(&self) {
        let mut changed = self.shared.changed.subscribe();
        while !self.is_ready() {
            // The sender lives in `self`, so this cannot fail.
            let _ = changed.changed().await;
        }
    }
}

impl fmt::Debug for Readiness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Readiness").field("waiting_for", &self.waiting_for()).finish()
    }
}

/// A guard that keeps the process from being ready.
pub struct Blocker {
    name: &'static str,
    shared: Arc<Shared>,
}

impl Drop for Blocker {
    fn drop(&mut self) {
        let mut blockers = self.shared.blockers();
        if let Some(count) = blockers.get_mut(self.name) {
            *count -= 1;
            if *count == 0 {
                blockers.remove(self.name);
            }
        }
        drop(blockers);
        self.shared.changed.send_replace(());
    }
}

impl fmt::Debug for Blocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Blocker").field(&self.name).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[tokio::test]
    async fn the_process_is_ready_when_the_last_blocker_is_dropped() {
        let readiness = Readiness::new();
        let (raft, first, second) =
            (readiness.block("raft"), readiness.block("push"), readiness.block("push"));
        assert_eq!(readiness.waiting_for(), ["push", "raft"]);
        let waiting = tokio::spawn({
            let readiness = readiness.clone();
            async move { readiness.ready().await }
        });
        drop(first);
        assert_eq!(readiness.waiting_for(), ["push", "raft"]);
        drop(second);
        drop(raft);
        assert!(readiness.is_ready());
        tokio::time::timeout(Duration::from_secs(60), waiting).await.unwrap().unwrap();
        let again = readiness.block("raft");
        assert!(!readiness.is_ready());
        drop(again);
    }
}
