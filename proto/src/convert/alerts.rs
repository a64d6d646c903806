//! Converts alerts, silences, and the messages of channels.

use super::{ConvertError, known_time, optional_time, required, text, wire_time};
use crate::v1::{self, sent_message::State};
use netguard_core::{
    alert::{
        Acknowledgement, Alert, AlertEnd, AlertId, AlertSent, Basis, Concern, Delivery, MAX_NAMED_SOURCES,
        MessageAlert, MessageResult, MessageState, Resolution, Route, SentMessage, Silence, SilenceId,
        SilenceMatch,
    },
    event::Severity,
    net::Prefix,
};
use std::time::Duration;

/// Converts a severity that must be known.
fn severity(field: &'static str, wire: v1::Severity) -> Result<Severity, ConvertError> {
    required(field, super::severity(wire))
}

/// The caller adds the state and the messages of channels.
impl From<&Alert> for v1::Alert {
    fn from(alert: &Alert) -> Self {
        let (host, group) = match &alert.concern {
            Concern::Host(host) => (host.clone(), String::new()),
            Concern::Group(group) => (String::new(), group.clone()),
            Concern::Cluster => (String::new(), String::new()),
        };
        Self {
            id: alert.id.0,
            kind: alert.kind.clone(),
            host,
            group,
            severity: v1::Severity::from(alert.severity).into(),
            summary: alert.summary.clone(),
            sources: alert.sources,
            named_sources: alert.named_sources.clone(),
            first_at: alert.first_at.as_micros(),
            last_at: alert.last_at.as_micros(),
            ends_at: wire_time(alert.ends_at),
            version: alert.version,
            audible_version: alert.audible_version,
            acknowledged: alert.acknowledged.as_ref().map(Into::into),
            ended: alert.ended.as_ref().map(Into::into),
            state: String::new(),
            silenced_by: 0,
            sent: Vec::new(),
        }
    }
}

/// Reads an alert for the relay, which does not need to know what ends it.
impl TryFrom<v1::Alert> for Alert {
    type Error = ConvertError;

    fn try_from(wire: v1::Alert) -> Result<Self, ConvertError> {
        let severity = severity("alert.severity", wire.severity())?;
        let named = wire.named_sources.into_iter().take(MAX_NAMED_SOURCES);
        Ok(Self {
            id: AlertId(wire.id),
            kind: text("alert.kind", wire.kind)?,
            concern: match (wire.host, wire.group) {
                (host, _) if !host.is_empty() => Concern::Host(text("alert.host", host)?),
                (_, group) if !group.is_empty() => Concern::Group(text("alert.group", group)?),
                _ => Concern::Cluster,
            },
            severity,
            summary: text("alert.summary", wire.summary)?,
            sources: wire.sources,
            named_sources: named
                .map(|source| text("alert.named_sources", source))
                .collect::<Result<_, _>>()?,
            first_at: known_time("alert.first_at", wire.first_at)?,
            last_at: known_time("alert.last_at", wire.last_at)?,
            basis: Basis::Condition,
            ends_at: optional_time("alert.ends_at", wire.ends_at)?,
            version: wire.version,
            audible_version: wire.audible_version,
            acknowledged: wire.acknowledged.map(Acknowledgement::try_from).transpose()?,
            ended: wire.ended.map(AlertEnd::try_from).transpose()?,
        })
    }
}

impl From<&Acknowledgement> for v1::Acknowledgement {
    fn from(acknowledged: &Acknowledgement) -> Self {
        Self {
            by: acknowledged.by.clone(),
            at: acknowledged.at.as_micros(),
            until: wire_time(acknowledged.until),
            severity: v1::Severity::from(acknowledged.severity).into(),
        }
    }
}

impl TryFrom<v1::Acknowledgement> for Acknowledgement {
    type Error = ConvertError;

    fn try_from(wire: v1::Acknowledgement) -> Result<Self, ConvertError> {
        let severity = severity("acknowledged.severity", wire.severity())?;
        Ok(Self {
            by: text("acknowledged.by", wire.by)?,
            at: known_time("acknowledged.at", wire.at)?,
            until: optional_time("acknowledged.until", wire.until)?,
            severity,
        })
    }
}

impl From<&AlertEnd> for v1::AlertEnd {
    fn from(end: &AlertEnd) -> Self {
        let resolved = end.resolved.as_ref();
        Self {
            at: end.at.as_micros(),
            by: resolved.map(|resolved| resolved.by.clone()).unwrap_or_default(),
            verdict: resolved.map(|resolved| resolved.verdict.name().to_owned()).unwrap_or_default(),
        }
    }
}

impl TryFrom<v1::AlertEnd> for AlertEnd {
    type Error = ConvertError;

    fn try_from(wire: v1::AlertEnd) -> Result<Self, ConvertError> {
        let by = text("ended.by", wire.by)?;
        // An unknown verdict of a newer version is ignored, so that the alert is not lost.
        let verdict = wire.verdict.parse().ok();
        Ok(Self {
            at: known_time("ended.at", wire.at)?,
            resolved: verdict.map(|verdict| Resolution { by, verdict }),
        })
    }
}

impl From<MessageAlert> for v1::MessageAlert {
    fn from(alert: MessageAlert) -> Self {
        Self { id: alert.id.0, version: alert.version, is_over: alert.is_over }
    }
}

impl From<v1::MessageAlert> for MessageAlert {
    fn from(wire: v1::MessageAlert) -> Self {
        Self { id: AlertId(wire.id), version: wire.version, is_over: wire.is_over }
    }
}

/// The caller adds the message.
impl From<MessageResult> for v1::FinishMessageRequest {
    fn from(result: MessageResult) -> Self {
        let request = Self::default();
        match result {
            MessageResult::Delivered => Self { is_delivered: true, ..request },
            MessageResult::Failed { retry_after_seconds } => Self { retry_after_seconds, ..request },
            MessageResult::Unclear { retry_after_seconds } => {
                Self { retry_after_seconds, is_unclear: true, ..request }
            }
        }
    }
}

impl From<&v1::FinishMessageRequest> for MessageResult {
    fn from(wire: &v1::FinishMessageRequest) -> Self {
        let retry_after_seconds = wire.retry_after_seconds;
        match (wire.is_delivered, wire.is_unclear) {
            (true, _) => Self::Delivered,
            (false, true) => Self::Unclear { retry_after_seconds },
            (false, false) => Self::Failed { retry_after_seconds },
        }
    }
}

impl From<&Route> for v1::AlertRoute {
    fn from(route: &Route) -> Self {
        Self {
            channel: route.channel.clone(),
            severity: v1::Severity::from(route.severity).into(),
            kinds: route.kinds.clone(),
            hosts: route.hosts.clone(),
            after: u64::try_from(route.after.as_micros()).unwrap_or(u64::MAX),
        }
    }
}

impl TryFrom<v1::AlertRoute> for Route {
    type Error = ConvertError;

    fn try_from(wire: v1::AlertRoute) -> Result<Self, ConvertError> {
        let severity = severity("route.severity", wire.severity())?;
        let texts = |field, list: Vec<String>| {
            list.into_iter().map(|item| text(field, item)).collect::<Result<_, ConvertError>>()
        };
        Ok(Self {
            channel: text("route.channel", wire.channel)?,
            severity,
            kinds: texts("route.kinds", wire.kinds)?,
            hosts: texts("route.hosts", wire.hosts)?,
            after: Duration::from_micros(wire.after),
        })
    }
}

/// Converts the record of the messages that a channel was sent about an alert.
#[must_use]
pub fn write_alert_sent(alert: AlertId, channel: &str, sent: &AlertSent) -> v1::AlertSent {
    v1::AlertSent {
        alert: alert.0,
        channel: channel.to_owned(),
        first_at: sent.first_at.as_micros(),
        delivered: sent.delivered.map(Into::into),
        pending: sent.pending.map(Into::into),
    }
}

/// Reads what [`write_alert_sent`] wrote.
///
/// Errors: an invalid time.
pub fn read_alert_sent(wire: v1::AlertSent) -> Result<((AlertId, String), AlertSent), ConvertError> {
    let sent = AlertSent {
        first_at: known_time("sent.first_at", wire.first_at)?,
        delivered: wire.delivered.map(Into::into),
        pending: wire.pending.map(Into::into),
    };
    Ok(((AlertId(wire.alert), text("sent.channel", wire.channel)?), sent))
}

/// Converts the last message that a channel was sent about a kind of alert.
#[must_use]
pub fn write_sent_message(channel: &str, kind: &str, message: &SentMessage) -> v1::SentMessage {
    let (state, retry_at) = match message.state {
        MessageState::Begun => (State::Begun, None),
        MessageState::Delivered => (State::Delivered, None),
        MessageState::Failed { retry_at } => (State::Failed, Some(retry_at)),
    };
    let severity = |severity| i32::from(v1::Severity::from(severity));
    v1::SentMessage {
        channel: channel.to_owned(),
        kind: kind.to_owned(),
        number: message.number,
        severity: severity(message.severity),
        at: message.at.as_micros(),
        state: state.into(),
        retry_at: wire_time(retry_at),
        delivered_at: wire_time(message.delivery.map(|delivery| delivery.at)),
        delivered_severity: message.delivery.map_or(0, |delivery| severity(delivery.severity)),
    }
}

/// Reads what [`write_sent_message`] wrote.
///
/// Errors: an invalid time, severity or state.
pub fn read_sent_message(wire: v1::SentMessage) -> Result<((String, String), SentMessage), ConvertError> {
    let state = match wire.state() {
        State::Unspecified => return Err(ConvertError::Missing { field: "message.state" }),
        State::Begun => MessageState::Begun,
        State::Delivered => MessageState::Delivered,
        State::Failed => MessageState::Failed { retry_at: known_time("message.retry_at", wire.retry_at)? },
    };
    let delivery = match optional_time("message.delivered_at", wire.delivered_at)? {
        None => None,
        Some(at) => {
            let severity = severity("message.delivered_severity", wire.delivered_severity())?;
            Some(Delivery { at, severity })
        }
    };
    let message = SentMessage {
        number: wire.number,
        severity: severity("message.severity", wire.severity())?,
        at: known_time("message.at", wire.at)?,
        state,
        delivery,
    };
    Ok(((text("message.channel", wire.channel)?, text("message.kind", wire.kind)?), message))
}

impl From<&Silence> for v1::Silence {
    fn from(silence: &Silence) -> Self {
        let SilenceMatch { kind, source, host } = &silence.matches;
        Self {
            id: silence.id.0,
            kind: kind.clone().unwrap_or_default(),
            source: source.map(|source| source.to_string()).unwrap_or_default(),
            host: host.clone().unwrap_or_default(),
            reason: silence.reason.clone(),
            by: silence.by.clone(),
            at: silence.at.as_micros(),
            until: silence.until.as_micros(),
        }
    }
}

impl TryFrom<v1::Silence> for Silence {
    type Error = ConvertError;

    fn try_from(wire: v1::Silence) -> Result<Self, ConvertError> {
        let given = |field, value: String| {
            if value.is_empty() { Ok(None) } else { text(field, value).map(Some) }
        };
        let source = given("silence.source", wire.source)?;
        let source = source.map(|source| {
            source.parse::<Prefix>().map_err(|error| ConvertError::Prefix { field: "silence.source", error })
        });
        Ok(Self {
            id: SilenceId(wire.id),
            matches: SilenceMatch {
                kind: given("silence.kind", wire.kind)?,
                source: source.transpose()?,
                host: given("silence.host", wire.host)?,
            },
            reason: text("silence.reason", wire.reason)?,
            by: text("silence.by", wire.by)?,
            at: known_time("silence.at", wire.at)?,
            until: known_time("silence.until", wire.until)?,
        })
    }
}

/// Reads the severity of a message that a relay sends.
///
/// Errors: it is missing.
pub fn message_severity(wire: v1::Severity) -> Result<Severity, ConvertError> {
    severity("message.severity", wire)
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{alert::Verdict, time::Timestamp};

    fn at(seconds: u64) -> Timestamp {
        Timestamp::from_secs(seconds)
    }

    #[test]
    fn an_alert_is_read_as_it_was_written() {
        let resolution = Resolution { by: "alice".into(), verdict: Verdict::Harmless };
        let alert = Alert {
            id: AlertId(7),
            kind: "port_scan".into(),
            concern: Concern::Group("web".into()),
            severity: Severity::Warning,
            summary: "34 ports".into(),
            sources: 3,
            named_sources: vec!["192.0.2.7".into()],
            first_at: at(1),
            last_at: at(2),
            basis: Basis::Condition,
            ends_at: Some(at(9)),
            version: 4,
            audible_version: 3,
            acknowledged: Some(Acknowledgement {
                by: "bob".into(),
                at: at(3),
                until: None,
                severity: Severity::Notice,
            }),
            ended: Some(AlertEnd { at: at(5), resolved: Some(resolution) }),
        };
        assert_eq!(Alert::try_from(v1::Alert::from(&alert)), Ok(alert.clone()));
        let hostile = v1::Alert { summary: "a\u{1b}[2J\r\nb\u{202e}".into(), ..(&alert).into() };
        let read = Alert::try_from(hostile).unwrap();
        assert!(!read.summary.contains(['\u{1b}', '\n', '\u{202e}']), "{}", read.summary);
        assert!(Alert::try_from(v1::Alert { severity: 0, ..(&alert).into() }).is_err());
    }

    #[test]
    fn sent_messages_are_read_as_they_were_written() {
        let delivery = Some(Delivery { at: at(2), severity: Severity::Notice });
        for state in [MessageState::Begun, MessageState::Delivered, MessageState::Failed { retry_at: at(90) }]
        {
            let message = SentMessage { number: 3, severity: Severity::Error, at: at(5), state, delivery };
            let key = ("mail".to_owned(), "breaker".to_owned());
            assert_eq!(
                read_sent_message(write_sent_message("mail", "breaker", &message)),
                Ok((key, message))
            );
        }
        let delivered = Some(MessageAlert { id: AlertId(7), version: 2, is_over: true });
        let sent = AlertSent { first_at: at(1), delivered, pending: None };
        let read = read_alert_sent(write_alert_sent(AlertId(7), "mail", &sent));
        assert_eq!(read, Ok(((AlertId(7), "mail".to_owned()), sent)));
    }

    #[test]
    fn the_result_of_a_message_is_read_as_it_was_written() {
        let retry_after_seconds = 7;
        for result in [
            MessageResult::Delivered,
            MessageResult::Failed { retry_after_seconds },
            MessageResult::Unclear { retry_after_seconds },
        ] {
            assert_eq!(MessageResult::from(&v1::FinishMessageRequest::from(result)), result);
        }
    }

    #[test]
    fn a_route_is_read_as_it_was_written() {
        let route = Route {
            channel: "mail".to_owned(),
            severity: Severity::Error,
            kinds: vec!["breaker".to_owned()],
            hosts: vec!["web".to_owned()],
            after: Duration::from_millis(90_500),
        };
        assert_eq!(Route::try_from(v1::AlertRoute::from(&route)), Ok(route));
    }

    #[test]
    fn a_silence_is_read_as_it_was_written() {
        let source = Some("198.51.100.0/24".parse().unwrap());
        let matches = SilenceMatch { kind: Some("port_scan".into()), source, host: None };
        let (reason, by) = ("a test".to_owned(), "alice".to_owned());
        let silence = Silence { id: SilenceId(3), matches, reason, by, at: at(1), until: at(9) };
        assert_eq!(Silence::try_from(v1::Silence::from(&silence)), Ok(silence.clone()));
        let wrong = v1::Silence { source: "198.51.100.7/24".into(), ..(&silence).into() };
        assert!(matches!(Silence::try_from(wrong), Err(ConvertError::Prefix { .. })));
    }
}
