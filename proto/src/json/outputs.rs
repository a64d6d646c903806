//! Outputs of the relay.

use super::format_iso;
use crate::v1::{self, output_activity::State};
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Output from output: v1::Output where {
        let activity = output.activity.unwrap_or_default();
        let state = match activity.state() {
            State::Unspecified => "unknown",
            State::Sending => "sending",
            State::Waiting => "waiting",
            State::Paused => "paused",
        };
    } {
        pub name: String,
        /// `sending`, `waiting` for its target, `paused` until a person acts, or `unknown` if only newer versions know it.
        pub state: &'static str = state,
        /// Why it does not send; otherwise empty.
        pub why: String = activity.why,
        pub delivered: u64,
        /// Events that have happened and that the target does not have yet.
        pub waiting: u64,
        pub oldest_waiting: Option<String> = format_iso(output.oldest_waiting),
        pub oldest_waiting_us: u64 = output.oldest_waiting,
        pub refused: u32,
        pub reported_at: Option<String> = format_iso(output.reported_at),
        pub reported_at_us: u64 = output.reported_at,
    }
}

shown! {
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct Outputs from list: v1::ListOutputsResponse {
        pub outputs: Vec<Output> = list.outputs.into_iter().map(Output::from).collect(),
        /// The relay that sends.
        pub relay: Option<String> = Some(list.relay).filter(|relay| !relay.is_empty()),
    }
}

shown! {
    /// An event that the target of an output refused.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct RefusedEvent from event: v1::RefusedEvent {
        pub id: String,
        pub reason: String,
        pub at: Option<String> = format_iso(event.at),
        pub at_us: u64 = event.at,
    }
}

shown! {
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct RefusedEvents from list: v1::ListRefusedEventsResponse {
        pub events: Vec<RefusedEvent> = list.events.into_iter().map(Into::into).collect(),
    }
}

/// A relay that has enrolled.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Relay {
    pub id: String,
    /// Whether it is the one that sends now.
    pub sends: bool,
    pub revoked: bool,
    /// Whether its last certificate has expired.
    pub gone: bool,
    pub enrolled_at: Option<String>,
    pub enrolled_at_us: u64,
    pub certificate_expires_at: Option<String>,
    pub certificate_expires_at_us: u64,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Relays {
    pub relays: Vec<Relay>,
}

impl Relays {
    /// `sending`: the name of the relay that sends.
    #[must_use]
    pub fn new(enrolled: v1::ListAgentsResponse, sending: &str) -> Self {
        let relays = enrolled.agents.into_iter().map(|agent| Relay {
            sends: agent.id == sending,
            id: agent.id,
            revoked: agent.revoked,
            gone: agent.gone,
            enrolled_at: format_iso(agent.enrolled_at),
            enrolled_at_us: agent.enrolled_at,
            certificate_expires_at: format_iso(agent.certificate_expires_at),
            certificate_expires_at_us: agent.certificate_expires_at,
        });
        Self { relays: relays.collect() }
    }
}
