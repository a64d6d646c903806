//! What does not work in this relay now. Each report to the cluster contains all of it.

use crate::{
    alert::{self, ChannelConfig},
    config::{OutputConfig, check_targets},
    engine::shortened,
};
use netguard_daemon::metrics;
use netguard_proto::v1::RelayCondition;
use std::{
    collections::BTreeMap,
    slice,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{task::spawn_blocking, time::sleep};

/// Interval at which the files of outputs and channels are read, and the interval while one of them cannot be used.
const CHECK_EVERY: Duration = Duration::from_secs(20);
const RETRY_EVERY: Duration = Duration::from_secs(2);
/// Intervals at which the server of a channel is contacted: at first and while it fails, and while it answers.
const PING_AGAIN: Duration = Duration::from_secs(30);
const PING_EVERY: Duration = Duration::from_secs(300);
/// Begins the key of a condition that the server of a channel has.
const SERVER_OF: &str = "server of ";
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
        let remedy = format!("mend that, and run `netguard-admin alerts test {channel}`");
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

    /// Reads the secrets and certificates of all outputs and channels regularly, so that a fault is known before they are needed.
    pub(crate) async fn check_files(self, outputs: Vec<OutputConfig>, channels: Vec<ChannelConfig>) {
        let targets = Arc::new((outputs, channels));
        loop {
            let (conditions, targets) = (self.clone(), targets.clone());
            let are_usable = spawn_blocking(move || conditions.check(&targets.0, &targets.1)).await;
            sleep(if are_usable.unwrap_or(true) { CHECK_EVERY } else { RETRY_EVERY }).await;
        }
    }

    /// Contacts the server of a channel regularly, so that its outage is known before an alert is due. Two failures in a row
    /// are a condition.
    pub(crate) async fn check_server(self, channel: ChannelConfig) {
        let (component, mut pause, mut has_failed) =
            (format!("{SERVER_OF}{}", channel.name()), PING_AGAIN, false);
        loop {
            sleep(pause).await;
            let failure = alert::ping(&channel).await.err();
            pause = if failure.is_some() { PING_AGAIN } else { PING_EVERY };
            let failed_before = std::mem::replace(&mut has_failed, failure.is_some());
            let what =
                failure.filter(|_| failed_before).map(|why| format!("nobody would get its alerts: {why}"));
            self.set(&component, "channel.failing", what);
        }
    }

    /// Returns whether all outputs and channels can be used.
    fn check(&self, outputs: &[OutputConfig], channels: &[ChannelConfig]) -> bool {
        let outputs =
            outputs.iter().map(|it| (format!("output {}", it.name()), "output.paused", check_output(it)));
        let channels = channels
            .iter()
            .map(|it| (format!("channel {}", it.name()), "channel.failing", check_channel(it)));
        let mut are_usable = true;
        for (component, name, checked) in outputs.chain(channels) {
            are_usable &= checked.is_ok();
            self.set(&component, name, checked.err().map(|why| format!("it sends nothing: {why}")));
        }
        are_usable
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

/// Errors: a secret or a certificate of the output cannot be used now.
pub(crate) fn check_output(output: &OutputConfig) -> Result<(), String> {
    first_fault(check_targets(slice::from_ref(output), &[], None))
}

/// Errors: a secret or a certificate of the channel cannot be used now.
pub(crate) fn check_channel(channel: &ChannelConfig) -> Result<(), String> {
    first_fault(check_targets(&[], slice::from_ref(channel), None))
}

/// Returns the causes of the first error, without the name of the target in front of them.
fn first_fault(checked: anyhow::Result<Vec<anyhow::Error>>) -> Result<(), String> {
    let Some(error) = checked.map_or_else(Some, |faults| faults.into_iter().next()) else { return Ok(()) };
    let causes: Vec<String> = error.chain().skip(1).map(ToString::to_string).collect();
    Err(if causes.is_empty() { error.to_string() } else { causes.join(": ") })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use std::{fs, os::unix::fs::PermissionsExt as _};

    #[test]
    fn a_file_that_cannot_be_used_is_a_condition_of_its_target_until_it_can() {
        let directory = tempfile::tempdir().unwrap();
        let (url, gone) = (directory.path().join("url"), directory.path().join("gone.pem"));
        fs::write(&url, "https://hooks.example/a").unwrap();
        fs::set_permissions(&url, fs::Permissions::from_mode(0o644)).unwrap();
        let outputs = json!([{ "to": "webhook", "url": "https://a.example", "tls": { "ca_file": gone } }]);
        let channels = json!([
            { "to": "slack", "url_file": url },
            { "to": "email", "server": "smtp://mail.example", "ca_file": gone, "recipients": ["a@example.org"] },
        ]);
        let outputs: Vec<OutputConfig> = crate::testing::settings(outputs).unwrap();
        let channels: Vec<ChannelConfig> = crate::testing::settings(channels).unwrap();
        assert_eq!(check_targets(&outputs, &channels, None).unwrap().len(), 3, "the relay starts");

        let conditions = Conditions::default();
        let failing = || {
            conditions.check(&outputs, &channels);
            conditions.current().into_iter().map(|condition| condition.component).collect::<Vec<_>>()
        };
        assert_eq!(failing(), ["channel email", "channel slack", "output webhook"]);
        fs::set_permissions(&url, fs::Permissions::from_mode(0o600)).unwrap();
        assert_eq!(failing(), ["channel email", "output webhook"]);
    }
}
