//! A firewall in memory, for tests and dry runs. It is also the specification of how a backend has to behave.

use super::{Backend, BackendError, Survey, check_targets};
use netguard_core::{
    plan::{Action, Actual, Element},
    time::Timestamp,
};
use std::collections::{BTreeMap, BTreeSet};

/// As strict as the kernel: it applies a transaction completely or not at all, and removes expired elements.
#[derive(Debug, Clone, Default)]
pub struct Memory {
    held: Actual,
    changed_by_others: bool,
}

impl Memory {
    /// Returns the current contents.
    #[must_use]
    pub fn contents(&self) -> &Actual {
        &self.held
    }

    /// Changes the contents as another program would do in a kernel's firewall.
    pub fn tamper(&mut self, change: impl FnOnce(&mut Actual)) {
        change(&mut self.held);
        self.changed_by_others = true;
    }

    fn expire(&mut self, now: Timestamp) {
        self.held.elements.retain(|_, expires_at| *expires_at > now);
    }
}

impl Backend for Memory {
    fn name(&self) -> &'static str {
        "memory"
    }

    async fn survey(&mut self, now: Timestamp) -> Result<Survey, BackendError> {
        self.expire(now);
        self.changed_by_others = false;
        Ok(Survey { actual: self.held.clone(), ..Survey::default() })
    }

    async fn apply(&mut self, actions: &[Action], now: Timestamp) -> Result<(), BackendError> {
        self.expire(now);
        check_targets(actions)?;
        for action in actions {
            match *action {
                Action::SetThrottle { per_minute } => self.held.throttle_per_minute = Some(per_minute),
                Action::Add { element, expires_at } | Action::Extend { element, expires_at } => {
                    self.held.elements.insert(element, expires_at);
                }
                Action::Remove { element } => {
                    self.held.elements.remove(&element);
                }
            }
        }
        Ok(())
    }

    async fn read(
        &mut self,
        elements: &BTreeSet<Element>,
        now: Timestamp,
    ) -> Result<BTreeMap<Element, Timestamp>, BackendError> {
        self.expire(now);
        Ok(elements
            .iter()
            .filter_map(|element| Some((*element, *self.held.elements.get(element)?)))
            .collect())
    }

    async fn find_ineffective(&mut self, _: &[Element]) -> Vec<(Element, String)> {
        Vec::new()
    }

    async fn changed_by_others(&mut self) -> bool {
        self.changed_by_others
    }

    async fn flush(&mut self) -> Result<(), BackendError> {
        self.held = Actual::default();
        Ok(())
    }
}
