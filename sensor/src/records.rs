//! Writes records of flows, application transactions and evidence for other tools: as EVE JSON or Zeek's conn.log, to
//! files, standard output or unix sockets.
//!
//! Invariants: a capture thread hands its records over and never waits; records that do not fit into the queue are
//! counted and reported; one writer thread formats and writes everything; captured text is escaped for the format of an
//! output; without outputs no records are built at all.

mod escaping;
mod eve;
mod identifiers;
mod outputs;
mod queue;
mod renderer;
mod settings;
mod sink;
mod time;
mod writer;
mod zeek;

pub use eve::{EveFlow, evidence_event, transaction_event};
pub use identifiers::FlowIdentifiers;
pub use outputs::{RecordOutput, RecordOutputs};
pub use queue::{RecordBatch, RecordQueue};
pub use renderer::RecordRenderer;
pub use settings::{Destination, MAX_OUTPUTS, RecordFormat, RecordType, RecordsConfig, check, check_types};
pub use sink::{
    FileSink, Framing, LineSink, Rotation, SocketKind, SocketSink, StdoutSink, Unframed, WriteOutcome,
};
pub use time::eve_time;
pub use writer::{ReadNetworks, RecordWriter, RecordsMetrics};
pub use zeek::{ConnLog, ConnRow};

use netguard_core::{evidence::EvidenceRecord, time::Timestamp};
use netguard_detect::{
    application::{ApplicationProtocol, Fields, Transaction},
    flow::FlowSummary,
};
use std::net::IpAddr;

/// A record to be written.
#[derive(Debug, Clone)]
pub enum Record {
    Flow(Box<FlowRecord>),
    /// With the time at which the evidence was sent to the coordinators.
    Evidence(Timestamp, Box<EvidenceRecord>),
    Transaction(Box<Transaction>),
}

/// A flow with further data for its record.
#[derive(Debug, Clone)]
pub struct FlowRecord {
    pub summary: FlowSummary,
    /// The application protocol, by Zeek's name.
    pub service: Option<&'static str>,
}

impl Record {
    #[must_use]
    pub fn from_flow(summary: FlowSummary) -> Self {
        let service = summary.application.and_then(|application| application.service);
        Self::Flow(Box::new(FlowRecord { summary, service: service.map(ApplicationProtocol::name) }))
    }

    #[must_use]
    pub fn record_type(&self) -> RecordType {
        match self {
            Self::Flow(_) => RecordType::Flow,
            Self::Evidence(..) => RecordType::Evidence,
            Self::Transaction(transaction) => match &transaction.fields {
                Fields::Http(_) => RecordType::Http,
                Fields::Dns(_) => RecordType::Dns,
                Fields::Tls(_) => RecordType::Tls,
                Fields::Ssh(_) => RecordType::Ssh,
                Fields::Login(_) => RecordType::Login,
                Fields::Dhcp(_) => RecordType::Dhcp,
                Fields::Arp(_) => RecordType::Arp,
                Fields::Anomaly(_) | Fields::FtpBounce(_) => RecordType::Anomaly,
            },
        }
    }

    /// Returns the approximate size in memory.
    #[must_use]
    pub fn memory_size(&self) -> usize {
        let content = match self {
            Self::Flow(_) => size_of::<FlowRecord>(),
            // Texts beyond the transaction's own size: at most a target and four fields.
            Self::Transaction(_) => size_of::<Transaction>() + 1_024,
            // A sketch of distinct values has 2 KiB, but most records have none.
            Self::Evidence(_, record) => size_of::<EvidenceRecord>() + 512 + record.shapes.len() * 32,
        };
        size_of::<Self>() + content
    }
}

/// Further data that a format needs.
#[derive(Debug, Clone, Copy)]
pub struct RecordContext<'a> {
    pub identifiers: FlowIdentifiers,
    /// Name of the interface; empty for a capture file.
    pub interface: &'a str,
    /// Whether an address is on a monitored network.
    pub is_local: &'a dyn IsLocal,
}

/// Knows which addresses are on monitored networks.
pub trait IsLocal: std::fmt::Debug {
    /// Whether the address is; `None` if the networks are not known.
    fn is_local(&self, address: IpAddr) -> Option<bool>;
}

/// No networks are known, as for a capture file.
#[derive(Debug, Clone, Copy)]
pub struct NoNetworks;

impl IsLocal for NoNetworks {
    fn is_local(&self, _: IpAddr) -> Option<bool> {
        None
    }
}

/// The monitored networks.
#[derive(Debug, Clone, Default)]
pub struct LocalNetworks(pub Vec<netguard_core::net::Prefix>);

impl IsLocal for LocalNetworks {
    fn is_local(&self, address: IpAddr) -> Option<bool> {
        (!self.0.is_empty()).then(|| self.0.iter().any(|network| network.contains(address)))
    }
}

#[cfg(test)]
mod tests;
