//! Alerts, and what silences them.

use super::format_iso;
use crate::v1;
use netguard_core::{alert::Problem, kind::Kind};
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    /// A problem that people should know of.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Alert from alert: v1::Alert where {
        let severity = crate::convert::severity(alert.severity());
        let acknowledged = alert.acknowledged.unwrap_or_default();
        // Without an end of its own, an alert is over when its last decision has ended.
        let is_over = matches!(alert.state.as_str(), "over" | "resolved");
        let ended = alert.ended.unwrap_or_default();
        let ended_at = match ended.at {
            0 if is_over => alert.ends_at,
            at => at,
        };
    } {
        pub id: u64,
        /// `open`, `acknowledged`, `over` or `resolved`.
        pub state: String,
        pub severity: String = severity.map(|severity| severity.name().to_owned()).unwrap_or_default(),
        pub kind: String,
        /// What of ours it concerns: a host, a group of hosts, or neither for the cluster.
        pub host: Option<String> = given(alert.host),
        pub group: Option<String> = given(alert.group),
        pub summary: String,
        /// Number of attackers, and some of them.
        pub sources: u64,
        pub named_sources: Vec<String>,
        pub first_at: Option<String> = format_iso(alert.first_at),
        pub first_at_us: u64 = alert.first_at,
        pub last_at: Option<String> = format_iso(alert.last_at),
        pub last_at_us: u64 = alert.last_at,
        pub ended_at: Option<String> = format_iso(ended_at),
        pub ended_at_us: u64 = ended_at,
        pub resolved_by: Option<String> = given(ended.by),
        /// `real`, `false-alarm` or `harmless`.
        pub verdict: Option<String> = given(ended.verdict),
        pub acknowledged_by: Option<String> = given(acknowledged.by),
        /// Null if the acknowledgement lasts until the alert is over.
        pub acknowledged_until: Option<String> = format_iso(acknowledged.until),
        pub acknowledged_until_us: u64 = acknowledged.until,
        /// The silence because of which nobody is notified.
        pub silenced_by: Option<u64> = Some(alert.silenced_by).filter(|silence| *silence > 0),
    }
}

impl Alert {
    /// Returns whether it only records an attack that NetGuard deals with, and ends by itself.
    #[must_use]
    pub fn needs_nobody(&self) -> bool {
        let is_for_people = Problem::of_kind(&self.kind).is_some()
            || matches!(Kind::built_in(&self.kind), Some(Kind::Model | Kind::UnknownLogin));
        self.state == "open" && matches!(self.severity.as_str(), "notice" | "informational") && !is_for_people
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Alerts from listed: v1::ListAlertsResponse {
        /// The most severe first, then the newest.
        pub alerts: Vec<Alert> = listed.alerts.into_iter().map(Alert::from).collect(),
        /// The number of those that match, including what is not listed.
        pub count: u32,
    }
}

/// An alert with the channels that got it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct AlertDetails {
    #[serde(flatten)]
    pub alert: Option<Alert>,
    pub channels: Vec<ChannelNotice>,
}

shown! {
    /// What a channel was sent about an alert.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct ChannelNotice from sent: v1::AlertSent {
        pub channel: String,
        /// When the first message was sent.
        pub first_at: Option<String> = format_iso(sent.first_at),
        pub first_at_us: u64 = sent.first_at,
        /// Whether the channel has a message about it.
        pub delivered: bool = sent.delivered.is_some_and(|delivered| delivered.version > 0),
        /// Whether it has the message that the alert is over.
        pub end_delivered: bool = sent.delivered.is_some_and(|delivered| delivered.is_over),
    }
}

shown! {
    /// Alerts that are recorded, and about which nobody is notified.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Silence from silence: v1::Silence {
        pub id: u64,
        pub kind: Option<String> = given(silence.kind),
        pub source: Option<String> = given(silence.source),
        pub host: Option<String> = given(silence.host),
        pub reason: String,
        pub by: String,
        pub at: Option<String> = format_iso(silence.at),
        pub at_us: u64 = silence.at,
        pub until: Option<String> = format_iso(silence.until),
        pub until_us: u64 = silence.until,
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Silences from listed: v1::ListSilencesResponse {
        pub silences: Vec<Silence> = listed.silences.into_iter().map(Silence::from).collect(),
    }
}

fn given(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

impl From<v1::ListAlertsResponse> for AlertDetails {
    fn from(listed: v1::ListAlertsResponse) -> Self {
        let mut alert = listed.alerts.into_iter().next();
        let sent = alert.as_mut().map(|alert| std::mem::take(&mut alert.sent)).unwrap_or_default();
        Self { alert: alert.map(Alert::from), channels: sent.into_iter().map(ChannelNotice::from).collect() }
    }
}
