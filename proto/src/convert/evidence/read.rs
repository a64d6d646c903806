//! Reads evidence directly from its bytes. Decoding protobuf messages first would take a dozen allocations
//! for each record, and a coordinator receives hundreds of thousands of records a second.

use super::{
    Batch, MAX_CONDITIONS, MAX_COUNTERS, MAX_LABEL_BYTES, MAX_LOSSES, MAX_RECORDS,
    fields::{Fields, Value},
};
use crate::{
    convert::{
        ConvertError, MAX_EVENTS, MAX_FLOW_ID_BYTES, at_most,
        enumerations::proof,
        known_time,
        net::{address, port, protocol, subject_name},
        optional_time, required,
        scalar::{short_text, visible},
    },
    v1,
};
use netguard_core::{
    decision::MAX_SAMPLE_FLOWS,
    evidence::{Distinct, EvidenceRecord, Fact},
    net::{Prefix, Protocol, ServicePort},
    subject::{Service, Subject},
    time::Timestamp,
    trace::TraceParent,
};
use prost::Message;
use std::net::{IpAddr, Ipv4Addr};

impl Batch {
    /// Reads an encoded [`v1::EvidenceBatch`].
    ///
    /// Errors: [`ConvertError::Malformed`] if the bytes are not such a message, others if the whole batch is
    /// invalid.
    pub fn read(bytes: &[u8]) -> Result<Self, ConvertError> {
        let (mut batch, mut cut_at, mut sent_at) = (Self::default(), 0, 0);
        let (mut losses, mut conditions) = (0, 0);
        let records = Fields::new(bytes).count_of(3)?;
        at_most("batch.records", records, MAX_RECORDS)?;
        batch.records.reserve_exact(records);
        let (mut fields, mut buffer) = (Fields::new(bytes), Vec::new());
        while let Some(field) = fields.next()? {
            match field {
                (1, Value::Number(sequence)) => batch.sequence = sequence,
                (2, Value::Number(micros)) => cut_at = micros,
                (3, Value::Bytes(record)) => match read_record(record, &mut buffer) {
                    Ok(record) => batch.records.push(record),
                    Err(ConvertError::Malformed) => return Err(ConvertError::Malformed),
                    Err(error) => {
                        batch.refused += 1;
                        batch.first_refusal.get_or_insert(error);
                    }
                },
                (4, Value::Bytes(trace)) => batch.trace = TraceParent::parse(text(trace)?),
                (5, Value::Bytes(entry)) => {
                    count("batch.losses", &mut losses, MAX_LOSSES)?;
                    let (name, lost) = counter(entry)?;
                    batch.losses.insert(visible("batch.losses", name.to_owned(), MAX_LABEL_BYTES)?, lost);
                }
                (6, Value::Number(again)) => batch.again = again != 0,
                (7, Value::Number(micros)) => sent_at = micros,
                (8, Value::Bytes(name)) => {
                    let field = "batch.conditions";
                    count(field, &mut conditions, MAX_CONDITIONS)?;
                    batch.conditions.insert(visible(field, text(name)?.to_owned(), MAX_LABEL_BYTES)?);
                }
                (9, Value::Bytes(event)) => {
                    at_most("batch.events", batch.events.len() + 1, MAX_EVENTS)?;
                    batch.events.push(event.to_vec());
                }
                _ => {}
            }
        }
        if batch.sequence == 0 {
            return Err(ConvertError::Missing { field: "batch.sequence" });
        }
        batch.cut_at = known_time("batch.cut_at", cut_at)?;
        batch.sent_at = optional_time("batch.sent_at", sent_at)?;
        Ok(batch)
    }

    /// Returns the sequence number of a batch that cannot be read as a whole.
    #[must_use]
    pub fn sequence_of(bytes: &[u8]) -> Option<u64> {
        let mut fields = Fields::new(bytes);
        while let Some(field) = fields.next().ok()? {
            if let (1, Value::Number(sequence)) = field {
                return Some(sequence);
            }
        }
        None
    }
}

/// Returns a record as a coordinator gets it: written as sensors write it, and read again.
///
/// Errors: why a coordinator would refuse it.
pub fn as_received(record: &EvidenceRecord) -> Result<EvidenceRecord, ConvertError> {
    let mut bytes = Vec::new();
    super::write_records(std::slice::from_ref(record), &mut bytes);
    match Fields::new(&bytes).next()? {
        Some((_, Value::Bytes(written))) => read_record(written, &mut Vec::new()),
        _ => Err(ConvertError::Malformed),
    }
}

impl TryFrom<v1::EvidenceBatch> for Batch {
    type Error = ConvertError;

    fn try_from(wire: v1::EvidenceBatch) -> Result<Self, ConvertError> {
        Self::read(&wire.encode_to_vec())
    }
}

impl TryFrom<v1::EvidenceRecord> for EvidenceRecord {
    type Error = ConvertError;

    fn try_from(wire: v1::EvidenceRecord) -> Result<Self, ConvertError> {
        read_record(&wire.encode_to_vec(), &mut Vec::new())
    }
}

/// Reads an encoded [`v1::EvidenceRecord`]. `buffer` is used again for the values of each [`Distinct`].
///
/// Errors: [`ConvertError::Malformed`] if the bytes are not such a message, others if the record is invalid.
fn read_record(bytes: &[u8], buffer: &mut Vec<u64>) -> Result<EvidenceRecord, ConvertError> {
    let (mut subject, mut times, mut known_proof, mut contacts, mut signs) = (None, [0; 4], 0, 0, 0);
    let (mut counters, mut objects, mut shapes, mut streams, mut shares) = (0, 0, 0, 0, 0);
    let (mut flows, mut destinations, mut rules, mut seen_from, mut logs) = (0, 0, 0, 0, 0);
    let mut entries = 0;
    // The subject is set at the end, since its field may be the last one.
    let nobody = Subject::Source(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
    let mut record = EvidenceRecord::new(nobody, Timestamp::default(), Timestamp::default());
    let [start, end, first_packet, last_packet] = &mut times;
    let mut fields = Fields::new(bytes);
    while let Some(field) = fields.next()? {
        match field {
            (1, Value::Bytes(bytes)) => subject = read_subject(bytes)?,
            (2, Value::Number(micros)) => *start = micros,
            (3, Value::Number(micros)) => *end = micros,
            (4, Value::Bytes(entry)) => {
                count("record.counters", &mut counters, MAX_COUNTERS)?;
                let (name, count) = counter(entry)?;
                // Facts of later versions are left out. The others have the same meaning without them.
                if let Some(fact) = Fact::from_name(name) {
                    record.counters.add(fact, count);
                }
            }
            (5, Value::Bytes(bytes)) => record.failed_ports = distinct("record.failed_ports", bytes, buffer)?,
            (6, Value::Bytes(bytes)) => record.failed_hosts = distinct("record.failed_hosts", bytes, buffer)?,
            (7, Value::Bytes(bytes)) => record.touched = distinct("record.touched", bytes, buffer)?,
            (8, Value::Bytes(bytes)) => {
                count("record.shapes", &mut shapes, EvidenceRecord::MAX_SHAPES)?;
                record.add_shape(message::<v1::PortShape>(bytes)?.try_into()?);
            }
            (9, Value::Bytes(bytes)) => record.sources = distinct("record.sources", bytes, buffer)?,
            (10, Value::Number(micros)) => *first_packet = micros,
            (11, Value::Number(micros)) => *last_packet = micros,
            (12, Value::Bytes(flow)) => {
                count("flows", &mut flows, MAX_SAMPLE_FLOWS)?;
                record.flows.push(visible("flows", text(flow)?.to_owned(), MAX_FLOW_ID_BYTES)?);
            }
            (13, Value::Number(number)) => known_proof = i32::try_from(number).unwrap_or(i32::MAX),
            (14, Value::Bytes(destination)) => {
                count("record.destinations", &mut destinations, EvidenceRecord::MAX_DESTINATIONS)?;
                record.add_destination(address("record.destinations", destination)?);
            }
            (15, Value::Bytes(bytes)) => record.looked_for = distinct("record.looked_for", bytes, buffer)?,
            (16, Value::Bytes(peer)) if !peer.is_empty() => {
                record.peer = short_text("record.peer", text(peer)?.to_owned(), EvidenceRecord::MAX_PEER)?;
            }
            (17, Value::Bytes(entry)) => {
                count("record.objects", &mut objects, MAX_COUNTERS)?;
                let (name, value) = named(entry)?;
                if let (Some(fact), Value::Bytes(bytes)) = (Fact::from_name(name), value) {
                    *record.objects_mut(fact) = distinct("record.objects", bytes, buffer)?;
                }
            }
            (18, Value::Bytes(bytes)) => {
                count("record.streams", &mut streams, EvidenceRecord::MAX_STREAMS)?;
                record.add_stream(message::<v1::Stream>(bytes)?.try_into()?);
            }
            (19, Value::Bytes(bytes)) => {
                count("record.shares", &mut shares, EvidenceRecord::MAX_SHARES)?;
                record.add_share(message::<v1::Share>(bytes)?.try_into()?);
            }
            (20, Value::Bytes(bytes)) => {
                count("record.rules", &mut rules, EvidenceRecord::MAX_RULES)?;
                record.add_rule_matches(message::<v1::RuleMatches>(bytes)?.try_into()?);
            }
            (21, Value::Bytes(bytes)) => {
                count("record.seen_from", &mut seen_from, EvidenceRecord::MAX_DESTINATIONS)?;
                record.add_seen_from(address("record.seen_from", bytes)?);
            }
            (22, Value::Bytes(bytes)) => {
                count("record.logs", &mut logs, EvidenceRecord::MAX_LOGS)?;
                record.add_log(message::<v1::LogSummary>(bytes)?.try_into()?);
            }
            (23, Value::Number(number)) => {
                let [.., protocol, high, low] = number.to_be_bytes();
                record.attacked = ServicePort::new(Protocol(protocol), u16::from_be_bytes([high, low]));
            }
            (24, Value::Bytes(contact)) => {
                let (field, contact) = ("record.contacts", text(contact)?.to_owned());
                count(field, &mut contacts, EvidenceRecord::MAX_CONTACTS)?;
                record.add_contact(short_text(field, contact, EvidenceRecord::MAX_CONTACT)?);
            }
            (26, Value::Bytes(bytes)) => {
                count("record.signs", &mut signs, EvidenceRecord::MAX_SIGNS)?;
                crate::convert::sign::read(message(bytes)?)?
                    .into_iter()
                    .for_each(|sign| record.add_sign(sign));
            }
            (27, Value::Bytes(bytes)) => {
                count("record.entries", &mut entries, EvidenceRecord::MAX_ENTRIES)?;
                if let Some(entry) = super::read_entry(&message(bytes)?)? {
                    record.add_entry(entry);
                }
            }
            (25, Value::Bytes(client)) if !client.is_empty() => {
                record.client =
                    visible("record.client", text(client)?.to_owned(), EvidenceRecord::MAX_CLIENT)?;
            }
            _ => {}
        }
    }
    record.subject = required("record.subject", subject)?;
    record.start = known_time("record.start", *start)?;
    record.end = known_time("record.end", *end)?;
    record.first_packet = known_time("record.first_packet", *first_packet)?;
    record.last_packet = known_time("record.last_packet", *last_packet)?;
    record.proof = proof(known_proof)?;
    if record.end < record.start {
        return Err(ConvertError::Order { field: "record.end", other: "record.start" });
    }
    if record.last_packet < record.first_packet {
        return Err(ConvertError::Order { field: "record.last_packet", other: "record.first_packet" });
    }
    Ok(record)
}

/// Reads an encoded [`v1::Subject`]. Returns `None` for a type of subject that this version does not know.
fn read_subject(bytes: &[u8]) -> Result<Option<Subject>, ConvertError> {
    let (mut subject, mut fields) = (None, Fields::new(bytes));
    while let Some(field) = fields.next()? {
        subject = match field {
            (1, Value::Bytes(bytes)) => Some(Subject::Source(address("subject.source", bytes)?)),
            (2, Value::Bytes(bytes)) => Some(Subject::Service(read_service(bytes)?)),
            (3, Value::Bytes(bytes)) => Some(Subject::from(Prefix::try_from(message::<v1::Prefix>(bytes)?)?)),
            (4, Value::Bytes(name)) => Some(Subject::Account(subject_name("subject.account", text(name)?)?)),
            (5, Value::Bytes(name)) => Some(Subject::Host(subject_name("subject.host", text(name)?)?)),
            _ => subject,
        };
    }
    Ok(subject)
}

fn read_service(bytes: &[u8]) -> Result<Service, ConvertError> {
    let (mut octets, mut protocol_number, mut port_number, mut fields) = (&[][..], 0, 0, Fields::new(bytes));
    while let Some(field) = fields.next()? {
        match field {
            (1, Value::Bytes(bytes)) => octets = bytes,
            (2, Value::Number(number)) => protocol_number = u32::try_from(number).unwrap_or(u32::MAX),
            (3, Value::Number(number)) => port_number = u32::try_from(number).unwrap_or(u32::MAX),
            _ => {}
        }
    }
    Ok(Service {
        address: address("service.address", octets)?,
        protocol: protocol("service.protocol", protocol_number)?,
        port: port("service.port", port_number)?,
    })
}

/// Reads an encoded [`v1::Distinct`]. `exact` is a buffer for its values.
fn distinct(field: &'static str, bytes: &[u8], exact: &mut Vec<u64>) -> Result<Distinct, ConvertError> {
    exact.clear();
    let (mut sketch, mut fields) = (&[][..], Fields::new(bytes));
    while let Some(value) = fields.next()? {
        match value {
            (1, Value::Fixed(value)) => exact.push(value),
            (1, Value::Bytes(packed)) => {
                let (values, []) = packed.as_chunks::<8>() else { return Err(ConvertError::Malformed) };
                exact.extend(values.iter().copied().map(u64::from_le_bytes));
            }
            (2, Value::Bytes(bytes)) => sketch = bytes,
            _ => {}
        }
    }
    Distinct::from_wire(exact, sketch).map_err(|error| ConvertError::Distinct { field, error })
}

/// Reads an encoded entry of a `map<string, uint64>`.
fn counter(entry: &[u8]) -> Result<(&str, u64), ConvertError> {
    let (name, value) = named(entry)?;
    Ok((name, if let Value::Number(count) = value { count } else { 0 }))
}

/// Reads an encoded entry of a map with names as keys. A missing value is 0 or empty.
fn named(entry: &[u8]) -> Result<(&str, Value<'_>), ConvertError> {
    let (mut name, mut value, mut fields) = ("", Value::Bytes(&[]), Fields::new(entry));
    while let Some(field) = fields.next()? {
        match field {
            (1, Value::Bytes(bytes)) => name = text(bytes)?,
            (2, found) => value = found,
            _ => {}
        }
    }
    Ok((name, value))
}

fn text(bytes: &[u8]) -> Result<&str, ConvertError> {
    std::str::from_utf8(bytes).map_err(|_| ConvertError::Malformed)
}

fn message<M: Message + Default>(bytes: &[u8]) -> Result<M, ConvertError> {
    M::decode(bytes).map_err(|_| ConvertError::Malformed)
}

/// Counts an element of a list, which may have at most `max`.
fn count(field: &'static str, before: &mut usize, max: usize) -> Result<(), ConvertError> {
    *before += 1;
    at_most(field, *before, max)
}
