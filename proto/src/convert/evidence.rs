//! Evidence from sensors.

mod fields;
mod read;
mod write;

pub use read::as_received;
pub use write::{write_batch, write_records};

use super::{
    ConvertError, at_most, known_time, name,
    net::{address, address_bytes, port, protocol},
    scalar::{short_text, visible},
    text, wire_time,
};
use crate::v1;
use netguard_core::{
    balance::{Class, Entry},
    evidence::{
        Distinct, EvidenceRecord, LoadShare, LogSummary, LoginShape, MatchCell, PacketPattern, RuleMatches,
    },
    kind::MAX_RULE_NAME,
    net::Prefix,
    time::Timestamp,
    trace::TraceParent,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

/// Most records in one batch: the largest message, 4 MiB, with some 500 bytes a record.
pub const MAX_RECORDS: usize = 8192;
/// Most loss counters in one batch. There is one for each stage and reason, and a sensor has some dozens.
pub const MAX_LOSSES: usize = 256;
/// Most conditions that a sensor reports at a time. There is one for each stage and name, a handful.
pub const MAX_CONDITIONS: usize = 32;
/// Most networks that a sensor reports as its own.
pub const MAX_NETWORKS: usize = 4096;
/// Most interfaces on which a sensor captures.
pub const MAX_INTERFACES: usize = 4096;
/// Longest name of a counter, a loss or an interface, in bytes.
const MAX_LABEL_BYTES: usize = 64;
/// Most counters in one record: those that this version knows, with space for later ones.
const MAX_COUNTERS: usize = 256;

/// The first message of a sensor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hello {
    pub sensor_id: String,
    pub epoch: u64,
    pub version: String,
    pub networks: Vec<Prefix>,
    /// The host's own addresses on these interfaces.
    pub addresses: Vec<IpAddr>,
    /// Other hosts whose logs the sensor receives.
    pub log_hosts: Vec<IpAddr>,
    pub interfaces: Vec<String>,
    /// The conditions at the sensor, as in [`Batch`].
    pub conditions: BTreeSet<String>,
}

/// A batch of evidence. Invalid records are only counted.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Batch {
    pub sequence: u64,
    /// When the batch was completed and when it was sent, by the sensor's clock.
    pub cut_at: Timestamp,
    pub sent_at: Option<Timestamp>,
    pub records: Vec<EvidenceRecord>,
    /// The number of invalid records, and the error of the first one.
    pub refused: u64,
    pub first_refusal: Option<ConvertError>,
    pub trace: TraceParent,
    pub losses: BTreeMap<String, u64>,
    pub again: bool,
    /// Encoded events, for [`super::AgentEvent::read`].
    pub events: Vec<Vec<u8>>,
    /// The conditions at the sensor when it sent the batch, as "stage.condition".
    pub conditions: BTreeSet<String>,
}

impl TryFrom<v1::SensorHello> for Hello {
    type Error = ConvertError;

    fn try_from(wire: v1::SensorHello) -> Result<Self, ConvertError> {
        at_most("hello.networks", wire.networks.len(), MAX_NETWORKS)?;
        at_most("hello.addresses", wire.addresses.len(), MAX_NETWORKS)?;
        at_most("hello.log_hosts", wire.log_hosts.len(), MAX_NETWORKS)?;
        at_most("hello.interfaces", wire.interfaces.len(), MAX_INTERFACES)?;
        Ok(Self {
            sensor_id: name("hello.sensor_id", wire.sensor_id)?,
            epoch: wire.epoch,
            version: text("hello.version", wire.version)?,
            networks: wire.networks.into_iter().map(Prefix::try_from).collect::<Result<_, _>>()?,
            addresses: wire
                .addresses
                .iter()
                .map(|bytes| address("hello.addresses", bytes))
                .collect::<Result<_, _>>()?,
            log_hosts: wire
                .log_hosts
                .iter()
                .map(|bytes| address("hello.log_hosts", bytes))
                .collect::<Result<_, _>>()?,
            interfaces: wire
                .interfaces
                .into_iter()
                .map(|interface| visible("hello.interfaces", interface, MAX_LABEL_BYTES))
                .collect::<Result<_, _>>()?,
            conditions: conditions("hello.conditions", wire.conditions)?,
        })
    }
}

impl From<Hello> for v1::SensorHello {
    fn from(hello: Hello) -> Self {
        Self {
            sensor_id: hello.sensor_id,
            epoch: hello.epoch,
            version: hello.version,
            networks: hello.networks.into_iter().map(Into::into).collect(),
            interfaces: hello.interfaces,
            conditions: hello.conditions.into_iter().collect(),
            addresses: hello.addresses.into_iter().map(address_bytes).collect(),
            log_hosts: hello.log_hosts.into_iter().map(address_bytes).collect(),
            reads_content: true,
            reads_honeytokens: true,
            reads_models: true,
            reads_standing: true,
            reads_services: false,
            service_addresses: Vec::new(),
            settled: Some(0),
        }
    }
}

impl From<Batch> for v1::EvidenceBatch {
    fn from(batch: Batch) -> Self {
        Self {
            sequence: batch.sequence,
            cut_at: batch.cut_at.as_micros(),
            records: batch.records.into_iter().map(Into::into).collect(),
            traceparent: batch.trace.as_str().to_owned(),
            losses: batch.losses.into_iter().collect(),
            again: batch.again,
            events: batch
                .events
                .iter()
                .filter_map(|event| prost::Message::decode(event.as_slice()).ok())
                .collect(),
            sent_at: wire_time(batch.sent_at),
            conditions: batch.conditions.into_iter().collect(),
        }
    }
}

impl From<EvidenceRecord> for v1::EvidenceRecord {
    fn from(record: EvidenceRecord) -> Self {
        Self {
            subject: Some(record.subject.into()),
            start: record.start.as_micros(),
            end: record.end.as_micros(),
            counters: record.counters.iter().map(|(fact, count)| (fact.name().to_owned(), count)).collect(),
            failed_ports: wire_distinct(&record.failed_ports),
            failed_hosts: wire_distinct(&record.failed_hosts),
            touched: wire_distinct(&record.touched),
            looked_for: wire_distinct(&record.looked_for),
            peer: record.peer,
            objects: record
                .objects
                .iter()
                .map(|(fact, objects)| (fact.name().to_owned(), objects.into()))
                .collect(),
            shapes: record.shapes.into_iter().map(Into::into).collect(),
            sources: wire_distinct(&record.sources),
            first_packet: record.first_packet.as_micros(),
            last_packet: record.last_packet.as_micros(),
            flows: record.flows,
            proof: v1::Proof::from(record.proof).into(),
            destinations: record.destinations.into_iter().map(address_bytes).collect(),
            streams: record.streams.into_iter().map(Into::into).collect(),
            shares: record.shares.into_iter().map(Into::into).collect(),
            rules: record.rules.into_iter().map(Into::into).collect(),
            seen_from: record.seen_from.into_iter().map(address_bytes).collect(),
            logs: record.logs.into_iter().map(Into::into).collect(),
            attacked: record.attacked.map_or(0, wire_service),
            contacts: record.contacts,
            signs: record.signs.into_iter().map(Into::into).collect(),
            entries: record.entries.into_iter().map(Into::into).collect(),
            client: record.client,
        }
    }
}

impl From<Entry> for v1::BalanceEntry {
    fn from(entry: Entry) -> Self {
        Self {
            class: entry.class.price().name.to_owned(),
            port: entry.port.into(),
            object: entry.object,
            count: entry.count.into(),
        }
    }
}

/// Returns `None` for a class of a later version.
fn read_entry(wire: &v1::BalanceEntry) -> Result<Option<Entry>, ConvertError> {
    let port = port("entry.port", wire.port)?;
    let count = u16::try_from(wire.count).unwrap_or(u16::MAX);
    Ok(Class::from_name(&wire.class).map(|class| Entry { class, port, object: wire.object, count }))
}

fn wire_service(service: netguard_core::net::ServicePort) -> u32 {
    (u32::from(service.protocol.0) << 16) | u32::from(service.port)
}

impl TryFrom<v1::LogSummary> for LogSummary {
    type Error = ConvertError;

    fn try_from(wire: v1::LogSummary) -> Result<Self, ConvertError> {
        at_most("log.samples", wire.samples.len(), Self::MAX_SAMPLES)?;
        let mut summary = Self {
            log: short_text("log.log", wire.log, Self::MAX_LOG_BYTES)?.into(),
            rule: visible("log.rule", wire.rule, MAX_RULE_NAME)?.into(),
            lines: wire.lines,
            last: known_time("log.last", wire.last)?,
            workload: short_text("log.workload", wire.workload, Self::MAX_WORKLOAD_BYTES)?.into(),
            served_by: (!wire.served_by.is_empty())
                .then(|| address("log.served_by", &wire.served_by))
                .transpose()?,
            samples: Vec::new(),
        };
        for sample in wire.samples {
            summary.add_sample(&short_text("log.samples", sample, Self::MAX_SAMPLE_BYTES)?);
        }
        Ok(summary)
    }
}

impl From<LogSummary> for v1::LogSummary {
    fn from(summary: LogSummary) -> Self {
        Self {
            log: summary.log.into(),
            rule: summary.rule.into(),
            lines: summary.lines,
            workload: summary.workload.into(),
            served_by: summary.served_by.map(address_bytes).unwrap_or_default(),
            last: summary.last.as_micros(),
            samples: summary.samples.into_iter().map(Into::into).collect(),
        }
    }
}

impl TryFrom<v1::RuleMatches> for RuleMatches {
    type Error = ConvertError;

    fn try_from(wire: v1::RuleMatches) -> Result<Self, ConvertError> {
        at_most("rules.cells", wire.cells.len(), Self::MAX_CELLS)?;
        let mut matches = Self {
            rule: visible("rules.rule", wire.rule, MAX_RULE_NAME)?.into(),
            is_proven: wire.proven,
            count: wire.matches,
            values: wire.values.map(Distinct::try_from).transpose()?.unwrap_or_default(),
            cells: Vec::new(),
        };
        for cell in wire.cells {
            let v1::MatchCell { second, matches: count, values } = cell;
            at_most("rules.cells.values", values.len(), MatchCell::MAX_VALUES)?;
            matches.add_cell(&MatchCell { second, count, values });
        }
        Ok(matches)
    }
}

impl From<RuleMatches> for v1::RuleMatches {
    fn from(matches: RuleMatches) -> Self {
        Self {
            rule: matches.rule.into(),
            proven: matches.is_proven,
            matches: matches.count,
            values: wire_distinct(&matches.values),
            cells: matches
                .cells
                .into_iter()
                .map(|MatchCell { second, count, values }| v1::MatchCell { second, matches: count, values })
                .collect(),
        }
    }
}

impl TryFrom<v1::Share> for LoadShare {
    type Error = ConvertError;

    fn try_from(wire: v1::Share) -> Result<Self, ConvertError> {
        at_most("share.streams", wire.streams.len(), EvidenceRecord::MAX_STREAMS)?;
        let mut share = Self::new(protocol("share.protocol", wire.protocol)?, port("share.port", wire.port)?);
        (share.packets, share.kilobytes) = (wire.packets, wire.kilobytes);
        (share.syns, share.flows, share.handshakes) = (wire.syns, wire.flows, wire.handshakes);
        for stream in wire.streams {
            share.add_stream(stream.try_into()?);
        }
        Ok(share)
    }
}

impl From<LoadShare> for v1::Share {
    fn from(share: LoadShare) -> Self {
        Self {
            protocol: u32::from(share.protocol.0),
            port: u32::from(share.port),
            packets: share.packets,
            kilobytes: share.kilobytes,
            syns: share.syns,
            flows: share.flows,
            handshakes: share.handshakes,
            streams: share.streams.into_iter().map(Into::into).collect(),
        }
    }
}

impl TryFrom<v1::Stream> for PacketPattern {
    type Error = ConvertError;

    fn try_from(wire: v1::Stream) -> Result<Self, ConvertError> {
        Ok(Self {
            source_port: port("stream.source_port", wire.source_port)?,
            shortest: port("stream.shortest", wire.shortest)?,
            longest: port("stream.longest", wire.longest)?,
            packets: wire.packets,
        })
    }
}

impl From<PacketPattern> for v1::Stream {
    fn from(stream: PacketPattern) -> Self {
        Self {
            source_port: stream.source_port.into(),
            shortest: stream.shortest.into(),
            longest: stream.longest.into(),
            packets: stream.packets,
        }
    }
}

/// Checks the totals of a sensor.
///
/// Errors: too many reasons, or one that is no short name.
pub fn evidence_totals(wire: v1::EvidenceTotals) -> Result<v1::EvidenceTotals, ConvertError> {
    conditions("totals.shed", wire.shed.keys().cloned().collect())?;
    Ok(wire)
}

fn conditions(field: &'static str, wire: Vec<String>) -> Result<BTreeSet<String>, ConvertError> {
    at_most(field, wire.len(), MAX_CONDITIONS)?;
    wire.into_iter().map(|name| visible(field, name, MAX_LABEL_BYTES)).collect()
}

fn wire_distinct(distinct: &Distinct) -> Option<v1::Distinct> {
    (!distinct.is_empty()).then(|| distinct.into())
}

impl TryFrom<v1::Distinct> for Distinct {
    type Error = ConvertError;

    fn try_from(wire: v1::Distinct) -> Result<Self, ConvertError> {
        Distinct::from_wire(&wire.exact, &wire.sketch)
            .map_err(|error| ConvertError::Distinct { field: "distinct", error })
    }
}

impl From<&Distinct> for v1::Distinct {
    fn from(distinct: &Distinct) -> Self {
        Self { exact: distinct.exact_values(), sketch: distinct.sketch_bytes() }
    }
}

impl TryFrom<v1::PortShape> for LoginShape {
    type Error = ConvertError;

    fn try_from(wire: v1::PortShape) -> Result<Self, ConvertError> {
        Ok(Self {
            port: port("shape.port", wire.port)?,
            sessions: wire.sessions,
            short_sessions: wire.short_sessions,
            long_sessions: wire.long_sessions,
        })
    }
}

impl From<LoginShape> for v1::PortShape {
    fn from(shape: LoginShape) -> Self {
        Self {
            port: u32::from(shape.port),
            sessions: shape.sessions,
            short_sessions: shape.short_sessions,
            long_sessions: shape.long_sessions,
        }
    }
}
