//! Checks that outputs and channels can be used, and records their faults as conditions.

use crate::{
    alert::{self, ChannelConfig},
    conditions::{Conditions, SERVER_OF},
    config::{OutputConfig, check_targets},
};
use std::{slice, sync::Arc, time::Duration};
use tokio::{task::spawn_blocking, time::sleep};

/// Interval at which the files of outputs and channels are read, and the interval while one of them cannot be used.
const CHECK_EVERY: Duration = Duration::from_secs(20);
const RETRY_EVERY: Duration = Duration::from_secs(2);
/// Intervals at which the server of a channel is contacted: at first and while it fails, and while it answers.
const PING_AGAIN: Duration = Duration::from_secs(30);
const PING_EVERY: Duration = Duration::from_secs(300);

/// Reads the secrets and certificates of all outputs and channels regularly, so that a fault is known before they are needed.
pub(crate) async fn check_files(
    conditions: Conditions,
    outputs: Vec<OutputConfig>,
    channels: Vec<ChannelConfig>,
) {
    let targets = Arc::new((outputs, channels));
    loop {
        let (conditions, targets) = (conditions.clone(), targets.clone());
        let are_usable = spawn_blocking(move || check(&conditions, &targets.0, &targets.1)).await;
        sleep(if are_usable.unwrap_or(true) { CHECK_EVERY } else { RETRY_EVERY }).await;
    }
}

/// Contacts the server of a channel regularly, so that its outage is known before an alert is due. Two failures in a row
/// are a condition.
pub(crate) async fn check_server(conditions: Conditions, channel: ChannelConfig) {
    let (component, mut pause, mut has_failed) =
        (format!("{SERVER_OF}{}", channel.name()), PING_AGAIN, false);
    loop {
        sleep(pause).await;
        let failure = alert::ping(&channel).await.err();
        pause = if failure.is_some() { PING_AGAIN } else { PING_EVERY };
        let failed_before = std::mem::replace(&mut has_failed, failure.is_some());
        let what = failure.filter(|_| failed_before).map(|why| format!("nobody would get its alerts: {why}"));
        conditions.set(&component, "channel.failing", what);
    }
}

/// Returns whether all outputs and channels can be used.
fn check(conditions: &Conditions, outputs: &[OutputConfig], channels: &[ChannelConfig]) -> bool {
    let outputs =
        outputs.iter().map(|it| (format!("output {}", it.name()), "output.paused", check_output(it)));
    let channels =
        channels.iter().map(|it| (format!("channel {}", it.name()), "channel.failing", check_channel(it)));
    let mut are_usable = true;
    for (component, name, checked) in outputs.chain(channels) {
        are_usable &= checked.is_ok();
        conditions.set(&component, name, checked.err().map(|why| format!("it sends nothing: {why}")));
    }
    are_usable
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
            check(&conditions, &outputs, &channels);
            conditions.current().into_iter().map(|condition| condition.component).collect::<Vec<_>>()
        };
        assert_eq!(failing(), ["channel email", "channel slack", "output webhook"]);
        fs::set_permissions(&url, fs::Permissions::from_mode(0o600)).unwrap();
        assert_eq!(failing(), ["channel email", "output webhook"]);
    }
}
