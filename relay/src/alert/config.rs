//! The settings `alerts` and `heartbeat` in `relay.yaml`.

use super::{
    AlertmanagerConfig, ChatConfig, EmailConfig, PagerDutyConfig,
    channel::{Channel, SLACK, TEAMS},
    schedule::{ReportInterval, Schedule},
    template::Template,
};
use crate::{address::Address, output::WebhookConfig, secret::unreadable_secret, tls::TlsConfig};
use anyhow::Context as _;
use netguard_core::{
    alert::{Route, is_known_kind},
    event::Severity,
    identity::is_name,
};
use netguard_daemon::config::HumanDuration;
use schemars::JsonSchema;
use serde::Deserialize;
use std::{collections::BTreeSet, path::PathBuf, sync::Arc};

/// Maximum number of channels. The cluster stores for each alert which of them have received it.
const MAX_CHANNELS: usize = netguard_core::alert::MAX_CHANNELS;
/// The kind of the alert that a relay creates itself when it cannot reach the cluster.
pub(super) const UNREACHABLE_KIND: &str = "cluster_unreachable";

/// A channel through which people are notified, and of what. A channel that fails for a minute passes its alerts on to the
/// next one in the list.
// The reader of settings passes all other keys to `target`, which refuses unknown ones.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct ChannelConfig {
    /// The name in commands, by default the value of `to`. The cluster stores sent messages under this name.
    #[serde(default)]
    pub name: Option<String>,
    /// The lowest severity that this channel gets. By default it gets warnings, and the daily notice of activity to review.
    #[serde(default)]
    pub severity: Option<Severity>,
    /// Kinds of alerts, such as `port_scan`; all by default.
    #[serde(default)]
    pub kinds: Vec<String>,
    /// Hosts and groups of hosts; all by default.
    #[serde(default)]
    pub hosts: Vec<String>,
    /// Only alerts that nobody has acknowledged for this time; by default all at once.
    #[serde(default)]
    pub after: Option<HumanDuration>,
    /// Template of the text, in the language of Jinja.
    #[serde(default)]
    pub template: Option<String>,
    /// Also send the report of each day or week. Not for PagerDuty and Alertmanager.
    #[serde(default)]
    pub report: Option<ReportInterval>,
    /// The time of day in UTC at which the report is sent, `08:00` by default. The weekly one is sent on Monday.
    #[serde(default)]
    pub report_at: Option<String>,
    /// Whether the channel gets alerts. Without them, it gets only the report.
    #[serde(default = "default_alerts")]
    pub alerts: bool,
    #[serde(rename = "to")]
    #[schemars(flatten)]
    pub target: Target,
}

const fn default_alerts() -> bool {
    true
}

/// The kind of a channel, with its settings.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(tag = "to")]
pub enum Target {
    /// Mail by SMTP.
    Email(EmailConfig),
    /// A Slack channel, through an incoming webhook.
    Slack(ChatConfig),
    /// A channel or chat of Microsoft Teams, through a workflow.
    Teams(ChatConfig),
    /// PagerDuty, through the Events API v2.
    PagerDuty(PagerDutyConfig),
    /// The Alertmanager of Prometheus.
    Alertmanager(AlertmanagerConfig),
    /// A web server that receives alerts as JSON.
    Webhook(WebhookConfig),
}

impl Target {
    /// Returns the value of `to`.
    #[must_use]
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Email(_) => "email",
            Self::Slack(_) => "slack",
            Self::Teams(_) => "teams",
            Self::PagerDuty(_) => "pagerduty",
            Self::Alertmanager(_) => "alertmanager",
            Self::Webhook(_) => "webhook",
        }
    }

    /// Errors: the service would open an incident for each report.
    pub(super) fn check_takes_reports(&self) -> anyhow::Result<()> {
        anyhow::ensure!(
            !matches!(self, Self::PagerDuty(_) | Self::Alertmanager(_)),
            "{} takes no reports, only incidents: use `report` with email, slack, teams or webhook",
            self.kind()
        );
        Ok(())
    }

    /// Returns the channel. It reads its secrets for each message.
    ///
    /// Errors: what to correct in the settings.
    pub(super) fn channel(&self) -> anyhow::Result<Arc<dyn Channel>> {
        let channel: Arc<dyn Channel> = match self {
            Self::Email(config) => Arc::new(config.channel()?),
            Self::Slack(config) => Arc::new(config.channel(SLACK)?),
            Self::Teams(config) => Arc::new(config.channel(TEAMS)?),
            Self::PagerDuty(config) => Arc::new(config.channel()?),
            Self::Alertmanager(config) => Arc::new(config.channel()?),
            Self::Webhook(config) => Arc::new(config.receiver()?),
        };
        Ok(channel)
    }
}

impl ChannelConfig {
    #[must_use]
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or(self.target.kind())
    }

    /// Returns the selected kinds that are unknown to this version: those of newer coordinators, or mistakes.
    pub fn unknown_kinds(&self) -> impl Iterator<Item = &str> {
        self.kinds.iter().map(String::as_str).filter(|kind| !is_known_kind(kind) && *kind != UNREACHABLE_KIND)
    }

    /// Returns when the channel gets reports, if it does.
    ///
    /// Errors: what to correct in the settings.
    pub(super) fn schedule(&self) -> anyhow::Result<Option<Schedule>> {
        let Some(interval) = self.report else {
            anyhow::ensure!(
                self.alerts && self.report_at.is_none(),
                "`report_at` and `alerts: false` need `report: daily` or `report: weekly`"
            );
            return Ok(None);
        };
        self.target.check_takes_reports()?;
        Schedule::new(interval, self.report_at.as_deref()).map(Some)
    }

    /// Whether the channel gets the daily notice of activity to review, which must not open an incident.
    pub(super) fn takes_reviews(&self) -> bool {
        self.target.check_takes_reports().is_ok() && self.severity.is_none_or(|it| it <= Severity::Notice)
    }

    /// Returns the selection of alerts for the channel.
    pub(super) fn route(&self) -> Route {
        Route {
            channel: self.name().to_owned(),
            severity: self.severity.unwrap_or(Severity::Warning),
            kinds: self.kinds.clone(),
            hosts: self.hosts.clone(),
            after: self.after.unwrap_or_default().0,
        }
    }
}

/// Calls a web address every minute while the relay reaches the cluster, so that an external service detects an
/// outage of the whole cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct HeartbeatConfig {
    /// The address. If it contains a credential, use `url_file` or `url_env` instead.
    pub url: Option<String>,
    /// File with the address.
    pub url_file: Option<PathBuf>,
    /// Environment variable with the address.
    pub url_env: Option<String>,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl HeartbeatConfig {
    pub(super) fn address(&self) -> anyhow::Result<Address> {
        let (file, variable) = (self.url_file.as_deref(), self.url_env.as_deref());
        Address::from_settings("`heartbeat`", self.url.as_deref(), file, variable)
    }
}

/// Checks all channels with their templates, and reads their secrets. Returns why secrets cannot be read.
///
/// Errors: the first channel that cannot be used, and how to correct it.
pub fn validate(
    channels: &[ChannelConfig],
    heartbeat: Option<&HeartbeatConfig>,
) -> anyhow::Result<Vec<anyhow::Error>> {
    let count = channels.len();
    anyhow::ensure!(
        count <= MAX_CHANNELS,
        "there are {count} channels for alerts, at most {MAX_CHANNELS} are possible"
    );
    let (mut names, mut unreadable) = (BTreeSet::new(), Vec::new());
    for channel in channels {
        let name = channel.name();
        anyhow::ensure!(
            is_name(name),
            "the name of a channel takes 1 to 63 of a-z, 0-9, '.', '_', '-', starting with a letter or digit"
        );
        anyhow::ensure!(
            names.insert(name),
            "two channels have the name {name}: give one of them another `name`"
        );
        channel.schedule().with_context(|| format!("the channel {name}"))?;
        let checked =
            Template::new(channel.template.as_deref()).and_then(|_| channel.target.channel()?.check());
        unreadable.extend(unreadable_secret(checked.with_context(|| format!("the channel {name}")))?);
    }
    if let Some(heartbeat) = heartbeat {
        let checked = heartbeat.address()?.get().and_then(|_| heartbeat.tls.load());
        unreadable.extend(unreadable_secret(checked.map(drop).context("heartbeat"))?);
    }
    Ok(unreadable)
}
