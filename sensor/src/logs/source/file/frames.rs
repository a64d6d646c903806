//! Parses the files of Docker's log driver `local`. Each entry is a protobuf message between two copies of its length.

use netguard_detect::logs::MAX_RECORD_BYTES;
use prost::Message;
use std::time::{Duration, UNIX_EPOCH};

#[derive(Clone, PartialEq, Message)]
struct Entry {
    #[prost(string, tag = "1")]
    stream: String,
    #[prost(int64, tag = "2")]
    nanoseconds: i64,
    #[prost(bytes = "vec", tag = "3")]
    text: Vec<u8>,
    #[prost(message, optional, tag = "5")]
    fragment: Option<Fragment>,
}

#[derive(Clone, PartialEq, Message)]
struct Fragment {
    #[prost(bool, tag = "1")]
    is_last: bool,
}

/// Stands for damaged bytes. It is no valid record, so it is counted, and the line that follows is not trusted.
const DAMAGED: &[u8] = b"damaged";

/// Removes the complete entries from the bytes, and returns them as records of CRI, which have the same fields.
pub fn take_records(bytes: &mut Vec<u8>) -> Vec<Vec<u8>> {
    let mut records = Vec::new();
    let mut rest = bytes.as_slice();
    while let Some((head, body)) = rest.split_first_chunk::<4>() {
        let length = u32::from_be_bytes(*head) as usize;
        if length <= MAX_RECORD_BYTES && body.len() < length + head.len() {
            break;
        }
        let entry = body
            .split_at_checked(length)
            .and_then(|(message, after)| Some((record(message)?, after.strip_prefix(head)?)));
        // Clients can imitate an entry, so none is searched in damaged bytes. The next write begins with a real one.
        let (record, after) = entry.unwrap_or_else(|| (DAMAGED.to_vec(), &[]));
        records.push(record);
        rest = after;
    }
    bytes.drain(..bytes.len() - rest.len());
    records
}

fn record(message: &[u8]) -> Option<Vec<u8>> {
    let Entry { stream, nanoseconds, text, fragment } = Entry::decode(message).ok()?;
    let time =
        humantime::format_rfc3339_micros(UNIX_EPOCH + Duration::from_nanos(nanoseconds.try_into().ok()?));
    let tag = if fragment.is_some_and(|it| !it.is_last) { 'P' } else { 'F' };
    let mut record = format!("{time} {stream} {tag} ").into_bytes();
    record.extend(text.into_iter().filter(|byte| *byte != b'\n'));
    Some(record)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn an_entry_may_arrive_in_pieces_and_after_damage() {
        let entry = b"\0\0\0\x0f\x0a\x06stdout\x10\0\x1a\x03GET\0\0\0\x0f";
        let mut bytes = b"text of a client".to_vec();
        let mut records = take_records(&mut bytes);
        for byte in entry {
            bytes.push(*byte);
            records.extend(take_records(&mut bytes));
        }
        assert_eq!(records, [DAMAGED, b"1970-01-01T00:00:00.000000Z stdout F GET"]);
    }

    proptest! {
        #[test]
        fn any_message_is_one_record(message in prop::collection::vec(any::<u8>(), 0..40)) {
            let length = u32::try_from(message.len()).unwrap().to_be_bytes();
            let mut bytes = [&length, &message[..], &length].concat();
            prop_assert_eq!(take_records(&mut bytes).len(), 1);
            prop_assert!(bytes.is_empty());
        }
    }
}
