//! A message about alerts, before a channel formats it.

use crate::foreign_text::plain;
use netguard_core::{
    alert::{Alert, Concern, Headline, Problem},
    event::Severity,
    plural::counted,
    time::Timestamp,
};
use netguard_proto::json::{Report, format_iso};
use serde::Serialize;
use std::{cmp::Reverse, fmt::Write as _};

/// Maximum number of alerts in a message.
const MAX_ALERTS: usize = 1_000;
/// Maximum number of alerts that a text describes.
const MAX_DESCRIBED: usize = 20;

/// A message about alerts of one kind. Webhooks receive it as JSON.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Notice {
    /// The same for each attempt to send the message.
    pub(super) id: String,
    pub(super) cluster: String,
    /// Distinguishes the cluster from others of the same name. Empty until a coordinator has named it.
    pub(super) installation: String,
    pub(super) kind: String,
    /// The highest severity of its alerts.
    pub(super) severity: Severity,
    pub(super) title: String,
    /// What happened and where, in the words of people. `None`: the title says it.
    #[serde(skip)]
    pub(super) subject: Option<String>,
    pub(super) text: String,
    /// The page of the alerts in the web console. Empty if its address is unknown.
    pub(super) link: String,
    /// What to do about alerts of this kind. Empty for attacks.
    pub(super) remedy: &'static str,
    /// Number of open alerts of this kind that the channel has received, including those in this message.
    pub(super) open: usize,
    /// The alerts that are new or have changed, the most severe first.
    pub(super) alerts: Vec<NoticeAlert>,
    /// Number of further alerts that have changed.
    pub(super) unlisted: usize,
    /// The numbers, if the message is a report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) report: Option<Box<Report>>,
    #[serde(rename = "test")]
    pub(super) is_test: bool,
    #[serde(skip)]
    pub(super) at: Timestamp,
    /// Identifies the incident, for channels that combine several messages into one.
    #[serde(skip)]
    pub(super) incident: String,
}

/// An alert in a message. No program turns its texts into links or formats them.
#[derive(Debug, Clone, Serialize)]
pub(super) struct NoticeAlert {
    pub(super) id: u64,
    pub(super) severity: Severity,
    /// Empty if it concerns a group of hosts or the cluster.
    pub(super) host: String,
    pub(super) group: String,
    #[serde(rename = "over")]
    pub(super) is_over: bool,
    pub(super) summary: String,
    /// Number of attackers, and some of them.
    pub(super) sources: u64,
    pub(super) named_sources: Vec<String>,
    pub(super) first_at: String,
    pub(super) last_at: String,
}

impl NoticeAlert {
    pub(super) fn new(alert: &Alert, is_over: bool) -> Self {
        let (host, group) = match &alert.concern {
            Concern::Host(host) => (plain(host), String::new()),
            Concern::Group(group) => (String::new(), plain(group)),
            Concern::Cluster => (String::new(), String::new()),
        };
        let time = |at: Timestamp| format_iso(at.as_micros()).unwrap_or_default();
        Self {
            id: alert.id.0,
            severity: alert.severity,
            host,
            group,
            is_over,
            summary: plain(&alert.summary),
            sources: alert.sources,
            named_sources: alert.named_sources.iter().map(|source| plain(source)).collect(),
            first_at: time(alert.first_at),
            last_at: time(alert.last_at),
        }
    }
}

impl Notice {
    /// Creates a message with the standard text. `name` identifies it within the cluster.
    pub(super) fn new(
        (cluster, kind, name): (&str, &str, &str),
        severity: Severity,
        mut alerts: Vec<NoticeAlert>,
        open: usize,
        at: Timestamp,
    ) -> Self {
        alerts.sort_by_key(|alert| Reverse((!alert.is_over, alert.severity, alert.id)));
        let unlisted = alerts.len().saturating_sub(MAX_ALERTS);
        alerts.truncate(MAX_ALERTS);
        let mut notice = Self {
            id: identifier(&format!("{cluster}.{name}")),
            cluster: cluster.to_owned(),
            installation: String::new(),
            kind: plain(kind),
            severity,
            title: String::new(),
            subject: None,
            text: String::new(),
            link: String::new(),
            remedy: Problem::of_kind(kind).map_or("", |problem| problem.remedy),
            open,
            alerts,
            unlisted,
            report: None,
            is_test: false,
            at,
            incident: format!("{cluster}/{kind}"),
        };
        notice.title = title(&notice);
        notice.subject = subject(&notice);
        notice.text = body(&notice);
        notice
    }

    /// Creates a message with which an admin tests a channel.
    pub(super) fn test(channel: &str, at: Timestamp) -> Self {
        Self {
            id: identifier(&format!("test.{channel}.{}", at.as_micros())),
            cluster: "netguard".to_owned(),
            installation: String::new(),
            kind: "test".to_owned(),
            severity: Severity::Notice,
            title: "NetGuard: test message".to_owned(),
            subject: None,
            text: format!("This message tests the channel {channel}. There is no alert."),
            link: String::new(),
            remedy: "",
            open: 1,
            alerts: Vec::new(),
            unlisted: 0,
            report: None,
            is_test: true,
            at,
            incident: format!("test/{channel}"),
        }
    }

    /// Returns the message with ids that no other installation uses.
    pub(super) fn of_installation(self, installation: &str) -> Self {
        if installation.is_empty() {
            return self;
        }
        Self {
            id: identifier(&format!("{installation}.{}", self.id)),
            incident: format!("{installation}/{}", self.incident),
            installation: installation.to_owned(),
            ..self
        }
    }

    /// Returns the message with a title that names the host, which may be empty, unless it does so already.
    pub(super) fn on_host(mut self, host: &str) -> Self {
        let place = format!(" on {}", plain(host));
        if !host.is_empty() && !self.title.ends_with(&place) {
            self.title.push_str(&place);
        }
        if let Some(subject) =
            self.subject.as_mut().filter(|it| !host.is_empty() && !it.contains(&plain(host)))
        {
            subject.push_str(&format!(" ({})", plain(host)));
        }
        self
    }

    /// Returns the message with a link to the console at this address, which may be empty.
    pub(super) fn in_console(self, url: &str) -> Self {
        let link = match self.alerts.as_slice() {
            _ if url.is_empty() => String::new(),
            [alert] => format!("{url}/ui/alerts?id={}", alert.id),
            _ => format!("{url}/ui/alerts"),
        };
        Self { link, ..self }
    }

    /// Returns a text with the link on a further line, if there is one.
    pub(super) fn with_link(&self, text: &str) -> String {
        if self.link.is_empty() { text.to_owned() } else { format!("{text}\n{}", self.link) }
    }

    /// Returns the source of the most severe alert.
    pub(super) fn source(&self) -> &str {
        let concern = self.alerts.first().map_or("", |alert| {
            if alert.host.is_empty() { alert.group.as_str() } else { alert.host.as_str() }
        });
        if concern.is_empty() { &self.cluster } else { concern }
    }
}

/// Returns the text without characters that headers of HTTP and mail must not contain.
fn identifier(text: &str) -> String {
    let is_allowed =
        |character: char| character.is_ascii_alphanumeric() || matches!(character, '.' | '-' | '_');
    text.chars().map(|character| if is_allowed(character) { character } else { '-' }).collect()
}

/// Returns the title, such as `prod: warning: port_scan on web-1`.
fn title(notice: &Notice) -> String {
    let concern = match notice.alerts.as_slice() {
        [alert] => match (alert.host.as_str(), alert.group.as_str()) {
            ("", "") => String::new(),
            ("", group) => format!(" in group {group}"),
            (host, _) => format!(" on {host}"),
        },
        alerts => format!(", {} alerts", alerts.len() + notice.unlisted),
    };
    format!("{}: {}: {}{concern}", notice.cluster, state(notice), notice.kind)
}

fn state(notice: &Notice) -> &'static str {
    if notice.alerts.iter().all(|alert| alert.is_over) { "over" } else { notice.severity.name() }
}

/// Returns the subject of a mail, such as `prod: warning: Port scan on web-1 from 203.0.113.7`. It begins like the title, by which
/// people filter their mail.
fn subject(notice: &Notice) -> Option<String> {
    let first = notice.alerts.first()?;
    let place =
        if first.group.is_empty() { first.host.clone() } else { format!("hosts {}-…", first.group) };
    let headline = Headline {
        kind: &notice.kind,
        summary: &first.summary,
        place: &place,
        sources: first.sources,
        named_sources: &first.named_sources,
    };
    let more = match notice.alerts.len() + notice.unlisted {
        1 => String::new(),
        all => format!(", and {} more", all - 1),
    };
    Some(format!("{}: {}: {}{more}", notice.cluster, state(notice), headline.sentence()))
}

/// Returns the text of a message without a template.
fn body(notice: &Notice) -> String {
    let mut text = String::new();
    for alert in notice.alerts.iter().take(MAX_DESCRIBED) {
        describe(&mut text, alert);
    }
    let more = notice.alerts.len().saturating_sub(MAX_DESCRIBED) + notice.unlisted;
    // Writing to a string cannot fail.
    if more > 0 {
        let _ = writeln!(text, "{more} more: netguard alerts");
    }
    if let Some(open) = notice.alerts.iter().find(|alert| !alert.is_over) {
        if !notice.remedy.is_empty() {
            let _ = writeln!(text, "What to do: {}", notice.remedy);
        }
        let _ = write!(text, "To take care of it: netguard alerts acknowledge {} --for 4h", open.id);
    }
    text
}

fn describe(text: &mut String, alert: &NoticeAlert) {
    let concern = match (alert.host.as_str(), alert.group.as_str()) {
        ("", "") => "cluster".to_owned(),
        ("", group) => format!("group {group}"),
        (host, _) => host.to_owned(),
    };
    let over = if alert.is_over { "over: " } else { "" };
    let summary = alert.summary.strip_prefix(&format!("{concern}: ")).unwrap_or(&alert.summary);
    let _ = writeln!(text, "{over}{concern}: {summary}");
    if alert.sources > 0 {
        let others = if alert.sources > alert.named_sources.len() as u64 { " and others" } else { "" };
        let attackers = counted(alert.sources, "attacker");
        let _ = writeln!(text, "  {attackers}: {}{others}", alert.named_sources.join(", "));
    }
    let _ = writeln!(text, "  alert {}, since {}", alert.id, alert.first_at);
}

#[cfg(test)]
mod tests {
    use super::{super::tests::problem, *};

    #[test]
    fn a_message_about_an_open_problem_says_what_to_do() {
        let has_remedy = |kind: &str, is_over: bool| {
            let alert = problem(7, kind, "x");
            let alerts = vec![NoticeAlert::new(&alert, is_over)];
            let notice = Notice::new(("prod", kind, "1"), alert.severity, alerts, 1, alert.last_at);
            notice.text.contains("What to do: ")
        };
        assert!(has_remedy("clock.off", false));
        assert!(!has_remedy("clock.off", true) && !has_remedy("port_scan", false));
    }
}
