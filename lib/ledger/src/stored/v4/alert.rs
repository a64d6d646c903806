//! Alerts, silences, and what channels were sent.

use crate as ledger;
use crate::{
    parts,
    stored::{
        Map,
        v3::{Prefix, Timestamp},
    },
};
use netguard_core::{alert, event};
use std::time::Duration;

stored! { pub struct AlertId(u64) for alert::AlertId }
stored! { pub struct SilenceId(u64) for alert::SilenceId }

stored! {
    pub enum Severity for event::Severity { Informational, Notice, Warning, Error, Critical }
}

stored! {
    pub enum Concern for alert::Concern { Host(name: String), Group(name: String), Cluster }
}

stored! {
    pub enum Basis for alert::Basis { Decisions, Condition, Occurrence }
}

stored! {
    pub enum Verdict for alert::Verdict { Real, FalseAlarm, Harmless }
}

stored! {
    pub enum AlertCommand for ledger::AlertCommand {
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

stored! {
    pub struct AlertChange for alert::AlertChange { kind: String, concern: Concern, news: AlertNews }
}

stored! {
    pub enum AlertNews for alert::AlertNews { Seen(seen: Sighting), Over }
}

stored! {
    pub struct Sighting for alert::Sighting {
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
    pub struct BegunMessage for ledger::BegunMessage {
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
    pub struct Route for alert::Route {
        channel: String,
        severity: Severity,
        kinds: Vec<String>,
        hosts: Vec<String>,
        after: Duration,
    }
}

stored! {
    pub struct MessageAlert for alert::MessageAlert { id: AlertId, version: u64, is_over: bool }
}

stored! {
    pub enum MessageResult for alert::MessageResult {
        Delivered,
        Failed { retry_after_seconds: u64 },
        Unclear { retry_after_seconds: u64 },
    }
}

stored! {
    pub struct SilenceMatch for alert::SilenceMatch {
        kind: Option<String>,
        source: Option<Prefix>,
        host: Option<String>,
    }
}

stored! {
    pub(crate) struct AlertState for parts::AlertState {
        alerts: Alerts,
        silences: Silences,
        sent: SentMessages,
        read_to: String,
        routes: Vec<Route>,
        changes: u64,
    }
}

stored! {
    pub(crate) struct Alerts for alert::Alerts { by_id: Map<AlertId, Alert>, made_so_far: u64 }
    derived { latest }
}

stored! {
    pub(crate) struct Alert for alert::Alert {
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

stored! {
    pub(crate) struct Acknowledgement for alert::Acknowledgement {
        by: String,
        at: Timestamp,
        until: Option<Timestamp>,
        severity: Severity,
    }
}

stored! {
    pub(crate) struct AlertEnd for alert::AlertEnd { at: Timestamp, resolved: Option<Resolution> }
}

stored! {
    pub(crate) struct Resolution for alert::Resolution { by: String, verdict: Verdict }
}

stored! {
    pub(crate) struct Silences for alert::Silences { by_id: Map<SilenceId, Silence>, made_so_far: u64 }
}

stored! {
    pub(crate) struct Silence for alert::Silence {
        id: SilenceId,
        matches: SilenceMatch,
        reason: String,
        by: String,
        at: Timestamp,
        until: Timestamp,
    }
}

stored! {
    pub(crate) struct SentMessages for alert::SentMessages {
        messages: Map<(String, String), SentMessage>,
        alerts: Map<(AlertId, String), AlertSent>,
    }
}

stored! {
    pub(crate) struct SentMessage for alert::SentMessage {
        number: u64,
        severity: Severity,
        at: Timestamp,
        state: MessageState,
        delivery: Option<Delivery>,
    }
}

stored! {
    pub(crate) struct Delivery for alert::Delivery { at: Timestamp, severity: Severity }
}

stored! {
    pub(crate) enum MessageState for alert::MessageState { Begun, Delivered, Failed { retry_at: Timestamp } }
}

stored! {
    pub(crate) struct AlertSent for alert::AlertSent {
        first_at: Timestamp,
        delivered: Option<MessageAlert>,
        pending: Option<MessageAlert>,
    }
}
