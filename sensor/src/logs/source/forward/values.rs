//! Reads the values of MessagePack that Forward needs, without copying them.
//!
//! Invariants: no memory is reserved for a length before its bytes have arrived; values are nested at most
//! [`MAX_DEPTH`] times.

use rmp::{Marker, decode};

/// Most levels of arrays and maps in a message. Its records are on the fourth level, and deeper values in them are
/// skipped.
const MAX_DEPTH: usize = 16;
/// Largest message in bytes. Fluentd's chunks have 8 MiB by default, those of Fluent Bit 2 MiB.
pub const MAX_MESSAGE_BYTES: usize = 16 << 20;

/// Why bytes are not a valid message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidMessage {
    #[error("a message is larger than 16 MiB")]
    TooLong,
    #[error("a message has more than 16 levels")]
    TooDeep,
    #[error("a message is not in the Forward protocol")]
    Malformed,
}

/// The beginning of a value. The contents of texts, extensions, arrays and maps follow.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Token {
    Nil,
    Boolean(bool),
    Integer(i64),
    Float(f64),
    /// A text or bytes, of this length.
    Text(usize),
    /// An extension of this type and length.
    Extension(i8, usize),
    Array(usize),
    Map(usize),
}

impl Token {
    /// Parses a token. Returns it with its length in bytes, or `None` if bytes are missing.
    fn read(bytes: &[u8]) -> Result<Option<(Self, usize)>, InvalidMessage> {
        let Some(marker) = bytes.first().copied().map(Marker::from_u8) else { return Ok(None) };
        if marker == Marker::Reserved {
            return Err(InvalidMessage::Malformed);
        }
        let mut rest = bytes;
        Ok(Self::decode(marker, &mut rest).map(|token| (token, bytes.len() - rest.len())))
    }

    /// Consumes a token that begins with `marker`. Returns `None` if bytes are missing.
    fn decode(marker: Marker, bytes: &mut &[u8]) -> Option<Self> {
        let length = |length: u32| usize::try_from(length).unwrap_or(usize::MAX);
        Some(match marker {
            Marker::Null | Marker::Reserved => decode::read_nil(bytes).map(|()| Self::Nil).ok()?,
            Marker::True | Marker::False => Self::Boolean(decode::read_bool(bytes).ok()?),
            Marker::FixPos(_) | Marker::U8 | Marker::U16 | Marker::U32 | Marker::U64 => {
                let number: u64 = decode::read_int(bytes).ok()?;
                Self::Integer(i64::try_from(number).unwrap_or(i64::MAX))
            }
            Marker::FixNeg(_) | Marker::I8 | Marker::I16 | Marker::I32 | Marker::I64 => {
                Self::Integer(decode::read_int(bytes).ok()?)
            }
            Marker::F32 => Self::Float(decode::read_f32(bytes).ok()?.into()),
            Marker::F64 => Self::Float(decode::read_f64(bytes).ok()?),
            Marker::FixStr(_) | Marker::Str8 | Marker::Str16 | Marker::Str32 => {
                Self::Text(length(decode::read_str_len(bytes).ok()?))
            }
            Marker::Bin8 | Marker::Bin16 | Marker::Bin32 => {
                Self::Text(length(decode::read_bin_len(bytes).ok()?))
            }
            Marker::FixArray(_) | Marker::Array16 | Marker::Array32 => {
                Self::Array(length(decode::read_array_len(bytes).ok()?))
            }
            Marker::FixMap(_) | Marker::Map16 | Marker::Map32 => {
                Self::Map(length(decode::read_map_len(bytes).ok()?))
            }
            Marker::FixExt1
            | Marker::FixExt2
            | Marker::FixExt4
            | Marker::FixExt8
            | Marker::FixExt16
            | Marker::Ext8
            | Marker::Ext16
            | Marker::Ext32 => {
                let extension = decode::read_ext_meta(bytes).ok()?;
                Self::Extension(extension.typeid, length(extension.size))
            }
        })
    }

    /// Returns the number of bytes that belong to the token, and the number of values that follow.
    fn content(self) -> (usize, usize) {
        match self {
            Self::Nil | Self::Boolean(_) | Self::Integer(_) | Self::Float(_) => (0, 0),
            Self::Text(length) | Self::Extension(_, length) => (length, 0),
            Self::Array(length) => (0, length),
            Self::Map(length) => (0, length.saturating_mul(2)),
        }
    }
}

/// Finds the end of a message that arrives in pieces, in one pass.
///
/// rmp's `MessageLen` cannot do this: it panics at an extension, and Forward's times are extensions.
#[derive(Debug, Default)]
pub struct MessageEnd {
    /// Number of bytes that certainly belong to the message.
    at: usize,
    /// The number of missing values on each level.
    expected: Vec<usize>,
}

impl MessageEnd {
    /// Returns the length of the first message in `buffer`, or `None` if more bytes are needed. Until then, bytes
    /// may only be appended to the buffer.
    ///
    /// Errors: the bytes are not a message, or it is too large. That is found as soon as a length shows it.
    pub fn find(&mut self, buffer: &[u8]) -> Result<Option<usize>, InvalidMessage> {
        if self.expected.is_empty() {
            self.expected.push(1);
        }
        while let Some(expected) = self.expected.last_mut() {
            if *expected == 0 {
                self.expected.pop();
                continue;
            }
            let rest = buffer.get(self.at..).unwrap_or_default();
            let Some((token, length)) = Token::read(rest)? else { return Ok(None) };
            let (bytes, values) = token.content();
            let end = self.at.saturating_add(length).saturating_add(bytes);
            // Each value takes at least one byte.
            if end.saturating_add(values) > MAX_MESSAGE_BYTES {
                return Err(InvalidMessage::TooLong);
            }
            if end > buffer.len() {
                return Ok(None);
            }
            *expected -= 1;
            self.at = end;
            if values > 0 {
                if self.expected.len() > MAX_DEPTH {
                    return Err(InvalidMessage::TooDeep);
                }
                self.expected.push(values);
            }
        }
        Ok(Some(std::mem::take(&mut self.at)))
    }
}

/// A value without the contents of arrays and maps.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Value<'a> {
    Nil,
    Boolean(bool),
    Integer(i64),
    Float(f64),
    Text(&'a [u8]),
    Extension(i8, &'a [u8]),
    /// An array with this number of values, which follow.
    Array(usize),
    /// A map with this number of names and values, which follow.
    Map(usize),
}

/// Reads values one after another.
#[derive(Debug, Clone, Copy)]
pub(super) struct Values<'a>(pub(super) &'a [u8]);

impl<'a> Values<'a> {
    /// Reads the next value.
    pub(super) fn next(&mut self) -> Result<Value<'a>, InvalidMessage> {
        let (token, length) = Token::read(self.0)?.ok_or(InvalidMessage::Malformed)?;
        let (bytes, _) = token.content();
        let rest = self.0.get(length..).ok_or(InvalidMessage::Malformed)?;
        let (content, rest) = rest.split_at_checked(bytes).ok_or(InvalidMessage::Malformed)?;
        self.0 = rest;
        Ok(match token {
            Token::Nil => Value::Nil,
            Token::Boolean(value) => Value::Boolean(value),
            Token::Integer(value) => Value::Integer(value),
            Token::Float(value) => Value::Float(value),
            Token::Text(_) => Value::Text(content),
            Token::Extension(kind, _) => Value::Extension(kind, content),
            Token::Array(length) => Value::Array(length),
            Token::Map(length) => Value::Map(length),
        })
    }

    /// Skips the contents of a value that was parsed.
    pub(super) fn skip_contents(&mut self, value: Value<'_>) -> Result<(), InvalidMessage> {
        let mut left = match value {
            Value::Array(length) => length,
            Value::Map(length) => length.saturating_mul(2),
            _ => 0,
        };
        // Counting the remaining values is enough to find the end. Their levels do not matter.
        while left > 0 {
            left -= 1;
            left = left.saturating_add(match self.next()? {
                Value::Array(length) => length,
                Value::Map(length) => length.saturating_mul(2),
                _ => 0,
            });
        }
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn numbers_and_texts_of_every_size_are_read() {
        for (bytes, expected) in [
            (&[0x07][..], Value::Integer(7)),
            (&[0xff], Value::Integer(-1)),
            (&[0xcd, 0x01, 0x02], Value::Integer(0x102)),
            (&[0xcf, 0xff, 0, 0, 0, 0, 0, 0, 0], Value::Integer(i64::MAX)),
            (&[0xd1, 0xff, 0xfe], Value::Integer(-2)),
            (&[0xd3, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xfd], Value::Integer(-3)),
            (&[0xca, 0x3f, 0x80, 0, 0], Value::Float(1.0)),
            (&[0xa2, b'a', b'b'], Value::Text(b"ab")),
            (&[0xc4, 1, 0xff], Value::Text(b"\xff")),
            (&[0xda, 0, 1, b'x'], Value::Text(b"x")),
            (&[0xd7, 0, 0, 0, 0, 1, 0, 0, 0, 2], Value::Extension(0, &[0, 0, 0, 1, 0, 0, 0, 2])),
            (&[0xc7, 2, 5, 8, 9], Value::Extension(5, &[8, 9])),
            (&[0xdc, 0, 3], Value::Array(3)),
            (&[0x82], Value::Map(2)),
            (&[0xc3], Value::Boolean(true)),
            (&[0xc0], Value::Nil),
        ] {
            let mut values = Values(bytes);
            assert_eq!((values.next(), values.is_empty()), (Ok(expected), true), "{bytes:x?}");
        }
        assert_eq!(Values(&[0xc1]).next(), Err(InvalidMessage::Malformed));
    }

    #[test]
    fn lengths_that_no_message_has_are_refused_before_their_bytes_arrive() {
        for (bytes, expected) in [
            (&[0xdb, 0xff, 0xff, 0xff, 0xff][..], InvalidMessage::TooLong),
            (&[0xdd, 0xff, 0xff, 0xff, 0xff], InvalidMessage::TooLong),
            (&[0x91; 10_000], InvalidMessage::TooDeep),
        ] {
            assert_eq!(MessageEnd::default().find(bytes), Err(expected));
        }
    }

    proptest! {
        #[test]
        fn the_end_of_a_message_does_not_depend_on_its_segmentation(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            let whole = MessageEnd::default().find(&bytes);
            let mut end = MessageEnd::default();
            let pieces = (0..=bytes.len()).map(|length| end.find(&bytes[..length])).find(|found| *found != Ok(None));
            prop_assert_eq!(pieces.unwrap_or(Ok(None)), whole);
            if let Ok(Some(length)) = whole {
                let mut values = Values(&bytes[..length]);
                let first = values.next().unwrap();
                prop_assert_eq!((values.skip_contents(first), values.is_empty()), (Ok(()), true));
            }
        }
    }
}
