//! The alerts of the cluster, and the messages that follow from them for each channel.

use super::notice::{Notice, NoticeAlert};
use netguard_core::{
    alert::{
        Alert, AlertId, DueMessage, MessageState, Route, Schedule, SentMessages, Silence, Silences, due,
    },
    event::Severity,
    time::Timestamp,
};
use netguard_proto::{
    convert::{ConvertError, read_alert_sent, read_sent_message},
    v1::{AlertUpdate, SilenceList},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};
use tokio::time::Instant;

/// Time for which an update is valid. There is one every 5 s.
const VALID: Duration = Duration::from_secs(12);
/// Maximum number of alerts in one message that repeats them.
const MAX_REPEATED: usize = 500;

/// The alerts of the cluster as a coordinator sent them, with the messages that each channel has received.
#[derive(Debug, Default)]
pub(super) struct Known {
    alerts: BTreeMap<AlertId, Alert>,
    silences: Silences,
    sent: SentMessages,
    cluster: String,
    installation: String,
    /// The name of the host, if the cluster is a single one.
    single_host: String,
    /// Whether this relay has the lease, the coordinator has a leader, and the update is complete.
    may_send: bool,
    /// The cluster's time when the last update arrived.
    time: Option<(Timestamp, Instant)>,
}

/// The messages that the cluster has recorded at a time, and its names.
#[derive(Debug, Clone)]
pub(super) struct Records {
    pub(super) sent: SentMessages,
    pub(super) now: Timestamp,
    pub(super) cluster: String,
    pub(super) installation: String,
    pub(super) single_host: String,
}

impl Known {
    pub(super) fn apply(&mut self, update: AlertUpdate) {
        if update.is_first {
            *self = Self::default();
        }
        for id in update.removed {
            self.alerts.remove(&AlertId(id));
            self.sent.forget(AlertId(id));
        }
        let alerts: Vec<Alert> = valid(update.alerts.into_iter().map(Alert::try_from));
        self.alerts.extend(alerts.into_iter().map(|alert| (alert.id, alert)));
        let messages = valid(update.messages.into_iter().map(read_sent_message));
        self.sent.update(messages, valid(update.sent.into_iter().map(read_alert_sent)));
        if let Some(SilenceList { silences }) = update.silences {
            self.silences = valid(silences.into_iter().map(Silence::try_from)).into_iter().collect();
        }
        self.cluster = update.cluster;
        self.installation = update.installation;
        self.single_host = update.single_host;
        self.may_send = update.sends && update.is_current && !update.has_more;
        self.time = Some((Timestamp::from_micros(update.now), Instant::now()));
    }

    pub(super) fn may_send(&self) -> bool {
        self.may_send && self.time.is_some_and(|(_, at)| at.elapsed() < VALID)
    }

    /// Returns `None` unless this relay may send.
    pub(super) fn records(&self) -> Option<Records> {
        self.may_send().then(|| Records {
            sent: self.sent.clone(),
            now: self.now(),
            cluster: self.cluster.clone(),
            installation: self.installation.clone(),
            single_host: self.single_host.clone(),
        })
    }

    /// Returns the cluster's time.
    pub(super) fn now(&self) -> Timestamp {
        self.time.map(|(time, at)| time.saturating_add(at.elapsed())).unwrap_or_default()
    }

    /// Iterates over the recorded messages without a result: channel, kind and number.
    pub(super) fn begun(&self) -> impl Iterator<Item = ((String, String), u64)> {
        let begun = self.sent.messages().filter(|(_, _, message)| message.state == MessageState::Begun);
        begun.map(|(channel, kind, message)| ((channel.to_owned(), kind.to_owned()), message.number))
    }

    pub(super) fn due(&self, routes: &[Route]) -> Schedule {
        due(self.alerts.values(), &self.silences, &self.sent, routes, self.now())
    }

    /// Returns the content of a message that is due.
    pub(super) fn notice(&self, message: &DueMessage) -> Notice {
        let DueMessage { channel, kind, number, severity, alerts, .. } = message;
        let listed = alerts.iter().filter_map(|news| {
            let alert = self.alerts.get(&news.id)?;
            Some(NoticeAlert::new(alert, news.is_over))
        });
        let listed: Vec<NoticeAlert> = listed.collect();
        let news: BTreeSet<AlertId> = alerts.iter().map(|news| news.id).collect();
        let is_before = |alert: &&Alert| alert.kind == *kind && !news.contains(&alert.id);
        let open_before = self.open(channel).filter(is_before).count();
        let open = open_before + listed.iter().filter(|alert| !alert.is_over).count();
        let name = format!("{channel}.{kind}.{number}");
        Notice::new((&self.cluster, kind, &name), *severity, listed, open, self.now())
            .of_installation(&self.installation)
            .on_host(&self.single_host)
    }

    /// Iterates over the open alerts that a channel has received.
    fn open(&self, channel: &str) -> impl Iterator<Item = &Alert> {
        let now = self.now();
        self.alerts.values().filter(move |alert| {
            let delivered = self.sent.about(alert.id, channel).and_then(|sent| sent.delivered);
            alert.is_open(now) && delivered.is_some_and(|delivered| !delivered.is_over)
        })
    }

    /// Returns messages that repeat the open alerts that a channel has received.
    pub(super) fn repeated(&self, channel: &str) -> Vec<Notice> {
        let mut kinds: BTreeMap<&str, Vec<NoticeAlert>> = BTreeMap::new();
        for alert in self.open(channel) {
            kinds.entry(&alert.kind).or_default().push(NoticeAlert::new(alert, false));
        }
        let mut notices = Vec::new();
        for (kind, alerts) in kinds {
            for part in alerts.chunks(MAX_REPEATED) {
                let severity = part.iter().map(|alert| alert.severity).max().unwrap_or(Severity::Warning);
                let names = (self.cluster.as_str(), kind, channel);
                let notice = Notice::new(names, severity, part.to_vec(), part.len(), self.now());
                notices.push(notice.of_installation(&self.installation));
            }
        }
        notices
    }
}

/// Returns the items that could be parsed. The others come from a newer version, and are logged.
fn valid<T>(read: impl Iterator<Item = Result<T, ConvertError>>) -> Vec<T> {
    let valid = read.filter_map(|item| {
        item.inspect_err(|error| tracing::warn!(%error, "a part of the alerts cannot be read")).ok()
    });
    valid.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::alert::{now, tests::problem};
    use netguard_proto::v1;
    use std::slice;

    fn update(alerts: &[Alert]) -> AlertUpdate {
        AlertUpdate {
            alerts: alerts.iter().map(Into::into).collect(),
            now: now().as_micros(),
            sends: true,
            is_current: true,
            cluster: "prod".to_owned(),
            ..AlertUpdate::default()
        }
    }

    #[test]
    fn updates_are_added_up_and_no_message_is_due_before_the_last_part() {
        let route = Route {
            channel: "mail".to_owned(),
            severity: Severity::Warning,
            kinds: Vec::new(),
            hosts: Vec::new(),
            after: Duration::ZERO,
        };
        let mut known = Known::default();
        let first = problem(1, "agent_gone", "a");
        known.apply(AlertUpdate { is_first: true, has_more: true, ..update(slice::from_ref(&first)) });
        assert!(!known.may_send());
        known.apply(update(&[problem(2, "agent_gone", "b")]));
        assert!(known.may_send());
        let due = known.due(slice::from_ref(&route)).messages.remove(0);
        let notice = known.notice(&due);
        assert_eq!((due.alerts.len(), notice.open, notice.id.as_str()), (2, 2, "prod.mail.agent_gone.1"));

        // The channel has the first one, which is then over.
        let delivered = Some(v1::MessageAlert { id: 1, version: 1, is_over: false });
        let sent =
            v1::AlertSent { alert: 1, channel: "mail".to_owned(), first_at: 1, delivered, pending: None };
        known.apply(AlertUpdate { sent: vec![sent], removed: vec![2], ..update(&[]) });
        assert!(known.due(slice::from_ref(&route)).messages.is_empty());
        assert_eq!(known.repeated("mail").len(), 1);
        known.apply(update(&[Alert { ends_at: Some(first.first_at), version: 2, ..first }]));
        let due = known.due(slice::from_ref(&route)).messages.remove(0);
        let notice = known.notice(&due);
        assert!(notice.alerts[0].is_over && notice.open == 0, "{notice:?}");
        assert!(known.repeated("mail").is_empty());
    }

    #[test]
    fn a_message_names_its_installation_and_a_single_host() {
        let route = Route {
            channel: "mail".to_owned(),
            severity: Severity::Warning,
            kinds: Vec::new(),
            hosts: Vec::new(),
            after: Duration::ZERO,
        };
        let of_host = problem(1, "breaker", "a");
        for alert in [Alert { concern: netguard_core::alert::Concern::Cluster, ..of_host.clone() }, of_host] {
            let mut known = Known::default();
            let (installation, single_host) = ("5f3a".to_owned(), "web-1".to_owned());
            known.apply(AlertUpdate { installation, single_host, ..update(&[alert]) });
            let notice = known.notice(&known.due(slice::from_ref(&route)).messages[0]);
            assert_eq!(
                [notice.id, notice.incident, notice.title],
                ["5f3a.prod.mail.breaker.1", "5f3a/prod/breaker", "prod: warning: breaker on web-1"]
            );
        }
    }
}
