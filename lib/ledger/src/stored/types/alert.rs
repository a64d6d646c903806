//! Alerts, silences, and the messages that were sent to channels.

use crate::{AlertCommand, BegunMessage, alerts::AlertState, stored::standard::Map};
use netguard_core::{
    alert::{
        Acknowledgement, Alert, AlertChange, AlertEnd, AlertId, AlertNews, AlertSent, Alerts, Basis, Concern,
        Delivery, MessageAlert, MessageResult, MessageState, Resolution, Route, SentMessage, SentMessages,
        Sighting, Silence, SilenceId, SilenceMatch, Silences, Verdict,
    },
    event::Severity,
    net::Prefix,
    time::Timestamp,
};
use std::time::Duration;

stored! { struct AlertId(u64) }
stored! { struct SilenceId(u64) }
stored! { enum Severity { Informational, Notice, Warning, Error, Critical } }
stored! { enum Concern { Host(name: String), Group(name: String), Cluster } }
stored! { enum Basis { Decisions, Condition, Occurrence } }
stored! { enum Verdict { Real, FalseAlarm, Harmless } }

stored! {
    enum AlertCommand {
        Record { read_from: String, read_to: String, changes: Vec<AlertChange> },
        Acknowledge { id: AlertId, for_seconds: Option<u64> },
        Resolve { id: AlertId, verdict: Verdict },
        Silence { matches: SilenceMatch, for_seconds: u64, reason: String },
        Unsilence { id: SilenceId },
        Routes { holder: String, routes: Vec<Route> },
        Begin(message: BegunMessage),
        Finish { holder: String, channel: String, kind: String, number: u64, result: MessageResult },
    }
}

stored! { struct AlertChange { kind: String, concern: Concern, news: AlertNews } }
stored! { enum AlertNews { Seen(seen: Sighting), Over } }

stored! {
    struct Sighting {
        severity: Severity,
        summary: String,
        sources: u64,
        new_sources: u64,
        named_sources: Vec<String>,
        first_at: Timestamp,
        last_at: Timestamp,
        basis: Basis,
        ends_at: Option<Timestamp>,
        is_silenced: bool,
    }
}

stored! {
    struct BegunMessage {
        holder: String,
        channel: String,
        kind: String,
        number: u64,
        severity: Severity,
        alerts: Vec<MessageAlert>,
        continues: bool,
    }
}

stored! {
    struct Route {
        channel: String,
        severity: Severity,
        kinds: Vec<String>,
        hosts: Vec<String>,
        after: Duration,
    }
}

stored! { struct MessageAlert { id: AlertId, version: u64, is_over: bool } }

stored! {
    enum MessageResult {
        Delivered,
        Failed { retry_after_seconds: u64 },
        Unclear { retry_after_seconds: u64 },
    }
}

stored! { struct SilenceMatch { kind: Option<String>, source: Option<Prefix>, host: Option<String> } }

stored! {
    struct AlertState {
        alerts: Alerts,
        silences: Silences,
        sent: SentMessages,
        read_to: String,
        routes: Vec<Route>,
        changes: u64,
    }
}

stored! {
    struct Alerts { by_id: Map<AlertId, Alert>, made_so_far: u64 }
    derived { latest }
}

stored! {
    struct Alert {
        id: AlertId,
        kind: String,
        concern: Concern,
        severity: Severity,
        summary: String,
        sources: u64,
        named_sources: Vec<String>,
        first_at: Timestamp,
        last_at: Timestamp,
        basis: Basis,
        ends_at: Option<Timestamp>,
        version: u64,
        audible_version: u64,
        acknowledged: Option<Acknowledgement>,
        ended: Option<AlertEnd>,
    }
}

stored! { struct Acknowledgement { by: String, at: Timestamp, until: Option<Timestamp>, severity: Severity } }
stored! { struct AlertEnd { at: Timestamp, resolved: Option<Resolution> } }
stored! { struct Resolution { by: String, verdict: Verdict } }
stored! { struct Silences { by_id: Map<SilenceId, Silence>, made_so_far: u64 } }

stored! {
    struct Silence {
        id: SilenceId,
        matches: SilenceMatch,
        reason: String,
        by: String,
        at: Timestamp,
        until: Timestamp,
    }
}

stored! {
    struct SentMessages {
        messages: Map<(String, String), SentMessage>,
        alerts: Map<(AlertId, String), AlertSent>,
    }
}

stored! {
    struct SentMessage {
        number: u64,
        severity: Severity,
        at: Timestamp,
        state: MessageState,
        delivery: Option<Delivery>,
    }
}

stored! { struct Delivery { at: Timestamp, severity: Severity } }
stored! { enum MessageState { Begun, Delivered, Failed { retry_at: Timestamp } } }

stored! {
    struct AlertSent { first_at: Timestamp, delivered: Option<MessageAlert>, pending: Option<MessageAlert> }
}
