//! Which addresses communicated.

use super::format_iso;
use crate::{convert::address, v1};
use netguard_core::net::Protocol;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;

shown! {
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct Flows from list: v1::ListFlowsResponse where {
        let volume = |wire: Option<v1::Conversation>| wire.as_ref().map(Volume::from).unwrap_or_default();
    } {
        pub conversations: Vec<Conversation> = list.conversations.into_iter().map(Conversation::from).collect(),
        /// Flows that match the query and are not listed here.
        pub rest: Volume = volume(list.rest),
        /// Flows that sensors counted without their addresses, since their tables were full.
        pub other: Volume = volume(list.other),
        /// The time of the oldest flows that the coordinators still have.
        pub since: Option<String> = format_iso(list.since),
        pub since_us: u64 = list.since,
        /// Coordinators that did not answer.
        pub silent: Vec<u64>,
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Conversation from row: v1::SensorConversation where {
        let wire = row.conversation.unwrap_or_default();
        let format_address =
            |bytes: &[u8]| address("address", bytes).map_or_else(|_| "?".to_owned(), |ip| ip.to_string());
        let protocol = u8::try_from(wire.protocol).map(Protocol);
    } {
        pub sensor: String,
        pub source: String = format_address(&wire.source),
        pub destination: String = format_address(&wire.destination),
        pub destination_port: u32 = wire.destination_port,
        pub protocol: String = protocol.map_or_else(|_| "?".to_owned(), |protocol| protocol.to_string()),
        pub service: String = wire.service.clone(),
        #[serde(flatten)]
        pub volume: Volume = Volume::from(&wire),
        pub first: Option<String> = format_iso(wire.first),
        pub first_us: u64 = wire.first,
        pub last: Option<String> = format_iso(wire.last),
        pub last_us: u64 = wire.last,
        /// Number of flows in each of Zeek's connection states.
        pub states: BTreeMap<String, u64> = wire.states.into_iter().collect(),
    }
}

shown! {
    #[derive(Debug, Clone, Default, Serialize, JsonSchema)]
    pub struct Volume from wire: &v1::Conversation {
        pub flows: u64,
        pub packets_to_server: u64,
        pub packets_to_client: u64,
        pub bytes_to_server: u64,
        pub bytes_to_client: u64,
    }
}

impl Volume {
    /// Returns the bytes in both directions.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes_to_server.saturating_add(self.bytes_to_client)
    }
}
