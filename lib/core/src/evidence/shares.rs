//! The share that each service has of its host's load.

use super::PacketPattern;
use crate::net::Protocol;
use serde::{Deserialize, Serialize};

/// One service's share of its host's load, in the units of the host's load, see [`super::Fact::is_load`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadShare {
    pub protocol: Protocol,
    pub port: u16,
    pub packets: u64,
    pub kilobytes: u64,
    pub syns: u64,
    pub flows: u64,
    /// Handshakes completed with the service. They distinguish its clients from forged sources.
    pub handshakes: u64,
    /// For UDP: patterns of its last packets, ordered by source port.
    pub streams: Vec<PacketPattern>,
}

impl LoadShare {
    /// Creates an empty share.
    #[must_use]
    pub const fn new(protocol: Protocol, port: u16) -> Self {
        let (packets, kilobytes, syns, flows, handshakes) = (0, 0, 0, 0, 0);
        Self { protocol, port, packets, kilobytes, syns, flows, handshakes, streams: Vec::new() }
    }

    pub fn add_stream(&mut self, stream: PacketPattern) {
        add_pattern(&mut self.streams, stream);
    }

    pub fn merge(&mut self, other: &Self) {
        for (mine, theirs) in [
            (&mut self.packets, other.packets),
            (&mut self.kilobytes, other.kilobytes),
            (&mut self.syns, other.syns),
            (&mut self.flows, other.flows),
            (&mut self.handshakes, other.handshakes),
        ] {
            *mine = mine.saturating_add(theirs);
        }
        other.streams.iter().for_each(|stream| self.add_stream(*stream));
    }
}

/// Source ports that a record distinguishes: twice the number that one sensor finds.
pub const MAX_STREAMS: usize = 16;

/// Adds a pattern to a list that is ordered by source port.
pub fn add_pattern(streams: &mut Vec<PacketPattern>, stream: PacketPattern) {
    match streams.binary_search_by_key(&stream.source_port, |known| known.source_port) {
        Ok(at) => {
            if let Some(mine) = streams.get_mut(at) {
                mine.merge(&stream);
            }
        }
        Err(at) => {
            streams.insert(at, stream);
            streams.truncate(MAX_STREAMS);
        }
    }
}
