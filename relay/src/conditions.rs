//! What does not work in this relay now. Each report to the cluster contains all of it.

use crate::engine::shortened;
use netguard_daemon::metrics;
use netguard_proto::v1::RelayCondition;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// Begins the key of a condition that the server of a channel has.
pub(crate) const SERVER_OF: &str = "server of ";
/// Begins the key of a condition that the last test of a channel has found.
const TEST_OF: &str = "test of ";

/// The conditions of a relay. Clones share the same state.
#[derive(Debug, Clone, Default)]
pub(crate) struct Conditions(Arc<Mutex<BTreeMap<String, (&'static str, String)>>>);

impl Conditions {
    /// Records why a component has the condition `name`, or with `None` that it works. Returns whether that is a change.
    pub(crate) fn set(&self, component: &str, name: &'static str, what: Option<String>) -> bool {
        match what {
            Some(what) => self.known().insert(component.to_owned(), (name, what)).is_none(),
            None => self.known().remove(component).is_some(),
        }
    }

    /// Records why the test of a channel has failed, or with `None` that it has accepted a message.
    pub(crate) fn set_tested(&self, channel: &str, failure: Option<&String>) {
        let remedy = format!("mend that, and run `netguard alerts test {channel}`");
        let what = failure.map(|why| format!("its last test has failed ({remedy}): {why}"));
        self.set(&format!("{TEST_OF}{channel}"), "channel.failing", what);
    }

    /// Returns the conditions that were recorded, and those of ports for metrics.
    pub(crate) fn current(&self) -> Vec<RelayCondition> {
        let mut known = BTreeMap::new();
        // A channel has one condition. That of its files comes first, since it is the cause of the other.
        for (component, found) in self.known().clone() {
            let channel = [SERVER_OF, TEST_OF].iter().find_map(|key| component.strip_prefix(key));
            let channel = channel.map(|name| format!("channel {name}"));
            known.entry(channel.unwrap_or(component)).or_insert(found);
        }
        let recorded = known.into_iter().map(|(component, (name, what))| condition(component, name, &what));
        recorded.chain(of_metrics()).collect()
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<String, (&'static str, String)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(crate) fn condition(component: String, name: &str, what: &str) -> RelayCondition {
    RelayCondition { component, name: name.to_owned(), what: shortened(what) }
}

/// Returns the conditions of the ports for metrics that this process cannot open.
#[must_use]
pub fn of_metrics() -> Vec<RelayCondition> {
    let remedy = "stop the program that has the port, or choose another one";
    let closed = metrics::unserved().into_iter();
    closed
        .map(|(address, why)| {
            condition(format!("port {address}"), "metrics.failing", &format!("{why}: {remedy}"))
        })
        .collect()
}
