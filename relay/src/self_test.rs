//! Implements `netguard-relay run --test`, which checks the settings, the secrets and the targets. Sends no event.

use crate::{
    alert::{self, ChannelConfig, HeartbeatConfig},
    config::{OutputConfig, RelayConfig},
    target_checks::{check_channel, check_output},
};
use anyhow::Context as _;
use netguard_daemon::{identity::Identity, ownership, self_test::SelfTestReport};
use std::time::{Duration, SystemTime};
use tokio::{task::JoinSet, time::timeout};

/// Time limit for the answer of a target.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Checks everything that `run` needs.
pub async fn run(config: &RelayConfig) -> SelfTestReport {
    let mut findings = SelfTestReport::default();
    let (outputs, channels) = (config.outputs.len(), config.alerts.len());
    let settings =
        config.check_settings().map(|_| format!("{outputs} outputs, {channels} channels for alerts"));
    findings.add("configuration", settings);
    let identity = Identity::load(&config.data_dir.join("identity"))
        .context("this host is not enrolled: run `netguard relay enroll --server HOST:7443`");
    findings.add_identity("identity", identity, SystemTime::now());
    findings.add(
        "data directory",
        ownership::check_access(&config.data_dir).map(|()| config.data_dir.display().to_string()),
    );
    targets(&config.outputs, &config.alerts, &mut findings).await;
    heartbeat(config.heartbeat.as_ref(), &mut findings).await;
    findings
}

/// Checks whether the server of the heartbeat can be reached.
pub async fn heartbeat(config: Option<&HeartbeatConfig>, findings: &mut SelfTestReport) {
    let Some(config) = config else { return };
    match alert::reach_heartbeat(config).await {
        Ok(checked) => findings.add("heartbeat", Ok(checked)),
        Err(error) => findings.warn("heartbeat", &format!("{error:#}")),
    }
}

/// Checks whether the targets of events and alerts answer. One that does not, or whose files cannot be read, is a
/// warning, since events and alerts wait for it.
pub async fn targets(outputs: &[OutputConfig], channels: &[ChannelConfig], findings: &mut SelfTestReport) {
    let mut checks = JoinSet::new();
    for (index, output) in outputs.iter().cloned().enumerate() {
        let part = format!("output {}", output.name());
        for name in output.unknown_types() {
            findings.warn(&part, &format!("there are no events of the type `{name}`: correct `types`"));
        }
        let test = format!("outputs test {}", output.name());
        checks.spawn(async move { (index, part, test, in_time(check(&output)).await) });
    }
    for (index, channel) in channels.iter().cloned().enumerate() {
        let (index, part) = (outputs.len() + index, format!("channel {}", channel.name()));
        for kind in channel.unknown_kinds() {
            findings.warn(&part, &format!("there are no alerts of the kind `{kind}`: correct `kinds`"));
        }
        let test = format!("alerts test {}", channel.name());
        checks.spawn(async move { (index, part, test, in_time(reach(&channel)).await) });
    }
    let mut checked = checks.join_all().await;
    checked.sort_unstable_by_key(|(index, ..)| *index);
    for (_, part, test, result) in checked {
        match result {
            Ok(()) => {
                findings.add(&part, Ok(format!("the target answers; `netguard {test}` tries a delivery")))
            }
            Err(why) => findings.warn(&part, &why),
        }
    }
}

async fn reach(channel: &ChannelConfig) -> Result<(), String> {
    check_channel(channel)?;
    alert::reach(channel).await
}

async fn check(output: &OutputConfig) -> Result<(), String> {
    check_output(output)?;
    let mut sink = output.target.output().connect().map_err(|error| format!("{error:#}"))?;
    sink.check().await
}

async fn in_time(check: impl Future<Output = Result<(), String>>) -> Result<(), String> {
    timeout(ANSWER_TIMEOUT, check)
        .await
        .unwrap_or_else(|_| Err(format!("the target did not answer within {} s", ANSWER_TIMEOUT.as_secs())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{MailServer, Response, Server};
    use serde_json::json;

    #[tokio::test]
    async fn targets_are_contacted_but_get_no_event_and_no_message() {
        let hook = Server::start(|_| Some(Response::status(405))).await;
        let mail = MailServer::start(|_| "250 ok").await;
        let outputs = crate::testing::settings(json!([
            { "to": "webhook", "url": hook.url("/"), "types": ["decision", "dezision"] },
        ]));
        let channels = crate::testing::settings(json!([
            { "to": "email", "server": format!("smtp://{}", mail.address), "starttls": false, "from": "a@example.org",
              "recipients": ["b@example.org"] },
            { "to": "alertmanager", "url": format!("http://{}", mail.address) },
            { "to": "webhook", "url": hook.url("/"), "kinds": ["port_scan", "agent_gone", "portscan"] },
        ]));
        let (outputs, channels): (Vec<OutputConfig>, Vec<ChannelConfig>) =
            (outputs.unwrap(), channels.unwrap());
        let mut report = SelfTestReport::default();
        targets(&outputs, &channels, &mut report).await;
        let text = report.text();
        let lines: Vec<_> = text.lines().collect();
        assert_eq!(lines.len(), 6, "{text}");
        assert!(
            lines[0].starts_with("warn   output webhook: there are no events of the type `dezision`"),
            "{text}"
        );
        assert_eq!(
            lines[1],
            "warn   channel webhook: there are no alerts of the kind `portscan`: correct `kinds`"
        );
        assert_eq!(
            lines[2],
            "ok     output webhook: the target answers; `netguard outputs test webhook` tries a delivery"
        );
        assert_eq!(
            lines[3],
            "ok     channel email: the target answers; `netguard alerts test email` tries a delivery"
        );
        assert!(lines[4].starts_with("warn   channel alertmanager: the connection failed"), "{text}");
        assert_eq!(
            lines[5],
            "ok     channel webhook: the target answers; `netguard alerts test webhook` tries a delivery"
        );
        assert!(mail.mails().is_empty());
        assert!(hook.received().iter().all(|request| request.line.starts_with("HEAD ")));
    }
}
