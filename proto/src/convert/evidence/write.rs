//! Writes evidence directly as bytes, without protobuf messages in between: a coordinator stores all that it
//! receives and forwards most of it.

use super::wire_distinct;
use crate::v1;
use netguard_core::{
    evidence::EvidenceRecord, net::canonical, subject::Subject, time::Timestamp, trace::TraceParent,
};
use prost::{
    Message,
    encoding::{WireType, encode_key, encode_varint},
};
use std::net::IpAddr;

/// The capacity with which the buffer of a record starts, in bytes. Most records are smaller.
const RECORD_BYTES: usize = 256;

/// Encodes a [`v1::EvidenceBatch`] that was completed and sent at `at`.
#[must_use]
pub fn write_batch(sequence: u64, at: Timestamp, trace: &TraceParent, records: &[EvidenceRecord]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(RECORD_BYTES * (records.len() + 1));
    write_number(1, sequence, &mut bytes);
    write_number(2, at.as_micros(), &mut bytes);
    write_records(records, &mut bytes);
    write_bytes(4, trace.as_str().as_bytes(), &mut bytes);
    write_number(7, at.as_micros(), &mut bytes);
    bytes
}

/// Appends records to an encoded [`v1::EvidenceBatch`].
pub fn write_records(records: &[EvidenceRecord], bytes: &mut Vec<u8>) {
    let (mut encoded, mut entry) = (Vec::with_capacity(RECORD_BYTES), Vec::new());
    for record in records {
        encoded.clear();
        write_record(record, &mut encoded, &mut entry);
        write_bytes(3, &encoded, bytes);
    }
}

/// Appends an encoded [`v1::EvidenceRecord`]. `entry` is a buffer for the fields that contain messages.
fn write_record(record: &EvidenceRecord, bytes: &mut Vec<u8>, entry: &mut Vec<u8>) {
    entry.clear();
    match &record.subject {
        Subject::Source(source) => write_address(1, *source, entry),
        Subject::Service(service) => write_message(2, &v1::Service::from(*service), entry),
        Subject::Network(network) => write_message(3, &v1::Prefix::from(*network), entry),
        Subject::Account(name) => write_bytes(4, name.as_str().as_bytes(), entry),
        Subject::Host(name) => write_bytes(5, name.as_str().as_bytes(), entry),
    }
    write_bytes(1, entry, bytes);
    write_number(2, record.start.as_micros(), bytes);
    write_number(3, record.end.as_micros(), bytes);
    for (fact, count) in record.counters.iter() {
        entry.clear();
        write_bytes(1, fact.name().as_bytes(), entry);
        write_number(2, count, entry);
        write_bytes(4, entry, bytes);
    }
    for (number, distinct) in [
        (5, &record.failed_ports),
        (6, &record.failed_hosts),
        (7, &record.touched),
        (9, &record.sources),
        (15, &record.looked_for),
    ] {
        if let Some(distinct) = wire_distinct(distinct) {
            write_message(number, &distinct, bytes);
        }
    }
    record.shapes.iter().for_each(|shape| write_message(8, &v1::PortShape::from(*shape), bytes));
    write_number(10, record.first_packet.as_micros(), bytes);
    write_number(11, record.last_packet.as_micros(), bytes);
    record.flows.iter().for_each(|flow| write_bytes(12, flow.as_bytes(), bytes));
    write_number(13, u64::from(v1::Proof::from(record.proof) as u32), bytes);
    record.destinations.iter().for_each(|destination| write_address(14, *destination, bytes));
    if !record.peer.is_empty() {
        write_bytes(16, record.peer.as_bytes(), bytes);
    }
    for (fact, objects) in &record.objects {
        entry.clear();
        write_bytes(1, fact.name().as_bytes(), entry);
        write_message(2, &v1::Distinct::from(objects), entry);
        write_bytes(17, entry, bytes);
    }
    record.streams.iter().for_each(|stream| write_message(18, &v1::Stream::from(*stream), bytes));
    record.shares.iter().for_each(|share| write_message(19, &v1::Share::from(share.clone()), bytes));
    record.rules.iter().for_each(|rule| write_message(20, &v1::RuleMatches::from(rule.clone()), bytes));
    record.seen_from.iter().for_each(|address| write_address(21, *address, bytes));
    record.logs.iter().for_each(|summary| write_message(22, &v1::LogSummary::from(summary.clone()), bytes));
    if let Some(service) = record.attacked {
        write_number(23, super::wire_service(service).into(), bytes);
    }
    record.contacts.iter().for_each(|contact| write_bytes(24, contact.as_bytes(), bytes));
    if !record.client.is_empty() {
        write_bytes(25, record.client.as_bytes(), bytes);
    }
    record.signs.iter().for_each(|sign| write_message(26, &v1::Sign::from(sign.clone()), bytes));
    record.entries.iter().for_each(|entry| write_message(27, &v1::BalanceEntry::from(*entry), bytes));
}

fn write_number(tag: u32, value: u64, bytes: &mut Vec<u8>) {
    encode_key(tag, WireType::Varint, bytes);
    encode_varint(value, bytes);
}

fn write_bytes(tag: u32, part: &[u8], bytes: &mut Vec<u8>) {
    encode_key(tag, WireType::LengthDelimited, bytes);
    encode_varint(part.len() as u64, bytes);
    bytes.extend_from_slice(part);
}

fn write_address(tag: u32, address: IpAddr, bytes: &mut Vec<u8>) {
    match canonical(address) {
        IpAddr::V4(address) => write_bytes(tag, &address.octets(), bytes),
        IpAddr::V6(address) => write_bytes(tag, &address.octets(), bytes),
    }
}

fn write_message(tag: u32, message: &impl Message, bytes: &mut Vec<u8>) {
    encode_key(tag, WireType::LengthDelimited, bytes);
    // The buffer grows as needed, so that this cannot fail.
    let _ = message.encode_length_delimited(bytes);
}
