//! InfluxDB's line protocol.

use super::{Encode, Unsendable, fields::EventFields};
use crate::event::RelayEvent;
use netguard_core::{escape, event::EventId, time::Timestamp};
use std::{fmt::Write as _, ops::Deref};

/// The name of the measurement.
const MEASUREMENT: &str = "netguard";
/// Nanoseconds in a millisecond.
const MILLISECOND: u64 = 1_000_000;
/// The distance between the times of two log entries in the same millisecond. An import makes 1,001 events.
const ENTRY_DISTANCE: u64 = 4_096;

/// One line for each event. Fields with few different values are tags, since each set of tags is a separate series.
#[derive(Debug, Clone, Copy, Default)]
pub struct LineProtocol;

impl Encode for LineProtocol {
    fn encode(&self, event: &RelayEvent, out: &mut Vec<u8>) -> Result<(), Unsendable> {
        let fields = EventFields::of(event)?;
        let inner = fields.inner();
        let coordinator = inner.coordinator.map(|id| id.to_string());
        let tags = [
            ("coordinator", coordinator.as_deref()),
            ("host", fields.host()),
            ("installation", event.installation()),
            ("kind", inner.kinds.first().map(Deref::deref)),
            ("severity", Some(event.severity().name())),
            ("type", Some(fields.event_type())),
            ("verb", inner.verb.as_deref()),
        ];
        let message = fields.describe(event)?;
        let texts = [
            ("message", Some(message.as_str())),
            ("source", fields.source_prefix()),
            ("target", inner.target.as_deref()),
            ("reason", fields.reason()),
            ("actor", inner.actor.as_deref()),
            ("country", inner.country.as_deref()),
            ("as_name", inner.as_name.as_deref()),
        ];
        let mut line = MEASUREMENT.to_owned();
        for (name, value) in tags.into_iter().filter_map(|(name, value)| Some((name, value?))) {
            push_tag(&mut line, name, value);
        }
        line.push_str(" id=");
        push_text(&mut line, event.id());
        for (name, value) in texts.into_iter().filter_map(|(name, value)| Some((name, value?))) {
            line.extend([",", name, "="]);
            push_text(&mut line, value);
        }
        let numbers = [
            ("score", fields.score()),
            ("after_commit_us", inner.after_commit_us),
            ("asn", inner.asn.map(u64::from)),
        ];
        for (name, value) in numbers.into_iter().filter_map(|(name, value)| Some((name, value?))) {
            // Writing to a string cannot fail.
            let _ = write!(line, ",{name}={value}i");
        }
        let _ = writeln!(line, " {}", point_time(fields.at()?, event.id()));
        out.extend(line.as_bytes());
        Ok(())
    }
}

/// Returns the time of a point in nanoseconds. Points with the same tags need different times, and a point that is
/// sent again the same one.
fn point_time(at: Timestamp, id: &str) -> u64 {
    let number = match id.parse() {
        Ok(EventId::Replicated { log_index, number }) => {
            log_index.wrapping_mul(ENTRY_DISTANCE).wrapping_add(number.into())
        }
        Ok(EventId::Local { sequence, .. }) => sequence,
        Err(_) => id.bytes().fold(0, |sum: u64, byte| sum.wrapping_mul(31).wrapping_add(byte.into())),
    };
    at.as_micros() / 1_000 * MILLISECOND + number % MILLISECOND
}

/// Appends a tag. Tags cannot be empty, and no name has a backslash, which would hide the end of the value.
fn push_tag(line: &mut String, name: &str, value: &str) {
    if value.is_empty() {
        return;
    }
    line.extend([",", name, "="]);
    for character in escape::one_line(value).chars() {
        match character {
            ',' | '=' | ' ' => line.extend(['\\', character]),
            '\\' => line.push('/'),
            other => line.push(other),
        }
    }
}

/// Appends a text in quotation marks.
fn push_text(line: &mut String, value: &str) {
    line.push('"');
    for character in escape::one_line(value).chars() {
        if matches!(character, '"' | '\\') {
            line.push('\\');
        }
        line.push(character);
    }
    line.push('"');
}

#[cfg(test)]
pub(super) mod tests;
