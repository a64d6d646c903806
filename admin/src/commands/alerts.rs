//! `alerts`: lists and handles the problems that people are notified of.

use super::change;
use crate::{
    Failure,
    args::{AlertCommand, SilenceArgs},
    cluster::{Client, Cluster, Retry},
    moment::{ago, format_utc, time_left},
    output::{Output, View, pairs, table},
};
use clap::ValueEnum as _;
use netguard_client::progress::Progress;
use netguard_core::alert::Problem;
use netguard_core::pod::PodName;
use netguard_proto::{
    json::{Alert, AlertDetails, Alerts, ChannelNotice, Channels, Silences, WriteResult},
    report::REPORT_PREFIX,
    v1::{
        AcknowledgeAlertRequest, EndSilenceRequest, ListAlertsRequest, ListChannelsRequest,
        ListSilencesRequest, RemoveChannelRequest, ResolveAlertRequest, SilenceAlertsRequest,
        TestChannelRequest, preview_request::Change,
    },
};
use std::time::Duration;

/// How long to wait for the answer to a test message. The coordinator waits for the relay, which waits for the channel.
const TEST_TIMEOUT: Duration = Duration::from_secs(50);

/// Returns the hosts that an alert concerns.
fn concern(alert: &Alert) -> String {
    let group = alert.group.as_ref().map(|group| format!("group {group}"));
    alert.host.clone().or(group).unwrap_or_else(|| "cluster".to_owned())
}

fn state(alert: &Alert) -> String {
    match alert.silenced_by {
        Some(silence) if alert.state == "open" => format!("silenced by {silence}"),
        _ if alert.needs_nobody() => "noted".to_owned(),
        _ => alert.state.clone(),
    }
}

/// Returns the number of attackers, with some of their names.
fn sources(alert: &Alert) -> String {
    match (alert.sources, alert.named_sources.join(" ")) {
        (0, _) => String::new(),
        (count, named) if named.is_empty() => count.to_string(),
        (count, named) if count > alert.named_sources.len() as u64 => format!("{count}: {named} …"),
        (_, named) => named,
    }
}

impl View for Alerts {
    fn text(&self, now: u64) -> String {
        let rows = self.alerts.iter().map(|alert| {
            [
                alert.id.to_string(),
                state(alert),
                alert.severity.clone(),
                alert.kind.clone(),
                concern(alert),
                alert.sources.to_string(),
                ago(alert.last_at_us, now),
                alert.summary.clone(),
            ]
        });
        let header = ["ID", "STATE", "SEVERITY", "KIND", "CONCERNS", "SOURCES", "LAST", "SUMMARY"];
        let table = table(header, rows);
        let hidden = usize::try_from(self.count).unwrap_or(usize::MAX).saturating_sub(self.alerts.len());
        if hidden == 0 { table } else { format!("{table}\n{hidden} more: see --limit") }
    }
}

impl View for AlertDetails {
    fn text(&self, now: u64) -> String {
        let Some(alert) = &self.alert else { return "(none)".to_owned() };
        let by = |who: Option<&str>, how: String| who.map(|who| format!("{who}, {how}")).unwrap_or_default();
        let acknowledged = match alert.acknowledged_until_us {
            0 => "until it is over".to_owned(),
            until => format!("for another {}", time_left(until, now)),
        };
        let verdict = format!("as {}", alert.verdict.as_deref().unwrap_or_default());
        let remedy = Problem::of_kind(&alert.kind).map(|problem| ("what to do", problem.remedy.to_owned()));
        let remedy = remedy.or_else(|| {
            if let (Some(host), "compromised") = (&alert.host, alert.kind.as_str()) {
                if let Some(PodName { namespace, name, .. }) = PodName::parse(host) {
                    let command = format!("kubectl describe pod -n {namespace} {name}");
                    return Some(("what to do", format!("`{command}` shows what this pod runs")));
                }
                return Some((
                    "what to do",
                    format!("`netguard suspects --host {host}` shows all indicators"),
                ));
            }
            let host = alert.host.as_ref().filter(|_| alert.kind == "intel")?;
            Some((
                "what to do",
                format!("this is the newest match; `netguard report --host {host}` lists all"),
            ))
        });
        let details = [
            ("id", alert.id.to_string()),
            ("state", state(alert)),
            ("severity", alert.severity.clone()),
            ("kind", alert.kind.clone()),
            ("concerns", concern(alert)),
            ("summary", alert.summary.clone()),
            ("sources", sources(alert)),
            ("first", format_utc(alert.first_at_us).unwrap_or_default()),
            ("last", format_utc(alert.last_at_us).unwrap_or_default()),
            ("ended", format_utc(alert.ended_at_us).unwrap_or_default()),
            ("acknowledged", by(alert.acknowledged_by.as_deref(), acknowledged)),
            ("resolved", by(alert.resolved_by.as_deref(), verdict)),
        ];
        let details = pairs(&details.into_iter().chain(remedy).collect::<Vec<_>>());
        if self.channels.is_empty() {
            return format!("{details}\n\nNo channel has been notified.");
        }
        let message = |notice: &ChannelNotice| match (notice.end_delivered, notice.delivered) {
            (true, _) => "knows that it is over",
            (false, true) => "notified",
            (false, false) => "not reached yet",
        };
        let rows = self
            .channels
            .iter()
            .map(|notice| [notice.channel.clone(), ago(notice.first_at_us, now), message(notice).to_owned()]);
        format!("{details}\n\n{}", table(["CHANNEL", "FIRST MESSAGE", "STATE"], rows))
    }
}

impl View for Channels {
    fn text(&self, _: u64) -> String {
        let all_or = |names: &[String]| if names.is_empty() { "all".to_owned() } else { names.join(" ") };
        let rows = self.channels.iter().map(|channel| {
            [
                channel.name.clone(),
                channel.severity.clone(),
                all_or(&channel.kinds),
                all_or(&channel.hosts),
                channel.added_by.clone().unwrap_or_else(|| "the setting `alerts`".to_owned()),
            ]
        });
        let mut lines = vec![table(["NAME", "AT LEAST", "KINDS", "HOSTS", "ADDED BY"], rows)];
        let failed = self.channels.iter().filter_map(|it| Some((&it.name, it.failed_test.as_ref()?)));
        lines.extend(
            failed.map(|(name, why)| {
                format!("the last test of {name} failed: {}", crate::escape::one_line(why))
            }),
        );
        lines.extend(self.waiting.iter().map(|name| format!("{name} gets nothing until a relay takes it")));
        lines.join("\n")
    }
}

impl View for Silences {
    fn text(&self, now: u64) -> String {
        let rows = self.silences.iter().map(|silence| {
            [
                silence.id.to_string(),
                silence.kind.clone().unwrap_or_default(),
                silence.source.clone().unwrap_or_default(),
                silence.host.clone().unwrap_or_default(),
                time_left(silence.until_us, now),
                silence.by.clone(),
                silence.reason.clone(),
            ]
        });
        table(["ID", "KIND", "SOURCE", "HOST", "LEFT", "BY", "REASON"], rows)
    }
}

pub(super) async fn execute(
    command: Option<AlertCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command.unwrap_or(AlertCommand::List { all: false, limit: 0, source: None }) {
        AlertCommand::List { all, limit, source } => {
            let request =
                ListAlertsRequest { id: 0, with_ended: all, limit, source: source.unwrap_or_default() };
            let listed = cluster
                .call(Retry::Safe, async |mut client| client.list_alerts(request.clone()).await)
                .await?;
            let more = listed.count as usize > listed.alerts.len();
            output.show_list(&Alerts::from(listed), more, "`alerts list --limit 2000` shows all")
        }
        AlertCommand::Show { id } => {
            let request = ListAlertsRequest { id, with_ended: true, ..ListAlertsRequest::default() };
            let listed = cluster
                .call(Retry::Safe, async |mut client| client.list_alerts(request.clone()).await)
                .await?;
            output.show(&AlertDetails::from(listed))
        }
        AlertCommand::Silences => {
            let listed = cluster
                .call(Retry::Safe, async |mut client| client.list_silences(ListSilencesRequest {}).await)
                .await?;
            output.show(&Silences::from(listed))
        }
        // A second acknowledgement only changes the end of the first one.
        AlertCommand::Acknowledge { id, period } => {
            let request = AcknowledgeAlertRequest { id, for_seconds: period.unwrap_or_default() };
            change::make(Retry::Safe, Change::AcknowledgeAlert(request), cluster, output).await
        }
        AlertCommand::Resolve { id, verdict, technique } => {
            let verdict = verdict.and_then(|verdict| verdict.to_possible_value());
            let verdict = verdict.as_ref().map_or("real", |value| value.get_name()).to_owned();
            let request = ResolveAlertRequest { id, verdict, technique: technique.unwrap_or_default() };
            change::make(Retry::Never, Change::ResolveAlert(request), cluster, output).await
        }
        AlertCommand::Silence(SilenceArgs { kind, source, host, period, reason }) => {
            let request = SilenceAlertsRequest {
                kind: kind.unwrap_or_default(),
                source: source.unwrap_or_default(),
                host: host.unwrap_or_default(),
                for_seconds: period,
                reason,
            };
            change::make(Retry::Never, Change::SilenceAlerts(request), cluster, output).await
        }
        AlertCommand::Unsilence { id } => {
            let request = EndSilenceRequest { id };
            change::make(Retry::Never, Change::EndSilence(request), cluster, output).await
        }
        AlertCommand::Channels => {
            let listed = cluster
                .call(Retry::Safe, async |mut client| client.list_channels(ListChannelsRequest {}).await)
                .await?;
            output.show(&Channels::from(listed))
        }
        AlertCommand::RemoveChannel { name } => {
            change::make(Retry::Never, Change::RemoveChannel(RemoveChannelRequest { name }), cluster, output)
                .await
        }
        AlertCommand::Test { name, report } => {
            let name = if report { format!("{REPORT_PREFIX}{name}") } else { name };
            let request = TestChannelRequest { name };
            let test = async |mut client: Client| client.test_channel(request.clone()).await;
            output.show(&WriteResult::from(
                Progress::during(
                    "testing the channel",
                    cluster.call_within(TEST_TIMEOUT, Retry::Never, test),
                )
                .await?,
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1;

    const AT: u64 = 1_700_000_000_000_000;

    #[test]
    fn an_alert_is_shown_with_everything_that_people_did() {
        let alert = v1::Alert {
            id: 7,
            kind: "port_scan".into(),
            host: "web-1".into(),
            summary: "34 ports\u{1b}[2J".into(),
            sources: 100_000,
            named_sources: vec!["192.0.2.7".into(), "192.0.2.8".into()],
            last_at: AT - 5_000_000,
            state: "open".into(),
            silenced_by: 3,
            ..v1::Alert::default()
        };
        let listed = v1::ListAlertsResponse { alerts: vec![alert.clone()], count: 9 };
        let table = Alerts::from(listed).text(AT);
        assert!(table.contains("silenced by 3") && table.contains("5s ago"), "{table}");
        assert!(table.ends_with("8 more: see --limit") && !table.contains('\u{1b}'), "{table}");

        let acknowledged = v1::Acknowledgement { by: "alice".into(), ..Default::default() };
        let sent = v1::AlertSent { channel: "pager".into(), first_at: AT, ..v1::AlertSent::default() };
        let alert = v1::Alert {
            kind: "version.old".into(),
            state: "acknowledged".into(),
            acknowledged: Some(acknowledged),
            sent: vec![sent],
            ..alert
        };
        let text = AlertDetails::from(v1::ListAlertsResponse { alerts: vec![alert], count: 1 }).text(AT);
        for part in
            ["100000: 192.0.2.7 192.0.2.8 …", "alice, until it is over", "not reached yet", "upgrade it"]
        {
            assert!(text.contains(part), "{text}");
        }
    }
}
