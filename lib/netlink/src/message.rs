//! Encodes and decodes netlink messages and their attributes.
//!
//! Formats: linux/netlink.h, linux/netfilter/nfnetlink.h.

pub const NESTED: u16 = 0x8000;
const NET_BYTE_ORDER: u16 = 0x4000;
const TYPE_MASK: u16 = 0x3fff;

/// The fields of a message header that are used here.
#[derive(Debug)]
pub struct Header {
    pub kind: u16,
    pub flags: u16,
    pub sequence: u32,
}

/// Splits off the first message in `bytes`. Returns its header, its payload and the rest.
pub fn split_message(bytes: &[u8]) -> Option<(Header, &[u8], &[u8])> {
    let length = usize::try_from(u32::from_ne_bytes(*bytes.first_chunk()?)).ok()?;
    let kind = u16::from_ne_bytes(*bytes.get(4..)?.first_chunk()?);
    let flags = u16::from_ne_bytes(*bytes.get(6..)?.first_chunk()?);
    let sequence = u32::from_ne_bytes(*bytes.get(8..)?.first_chunk()?);
    let payload = bytes.get(16..length)?;
    let next = bytes.get(align(length)..).unwrap_or_default();
    Some((Header { kind, flags, sequence }, payload, next))
}

/// Appends a message with an nfgenmsg. `resource` is the subsystem if the message begins or ends a batch,
/// otherwise 0.
pub fn put_message(
    into: &mut Vec<u8>,
    head: (u16, u16, u32),
    (family, resource): (u8, u16),
    fill: impl FnOnce(&mut Vec<u8>),
) {
    put_plain_message(into, head, |body| {
        body.extend([[family, 0], resource.to_be_bytes()].as_flattened());
        fill(body);
    });
}

pub(crate) fn put_plain_message(
    into: &mut Vec<u8>,
    (kind, flags, sequence): (u16, u16, u32),
    fill: impl FnOnce(&mut Vec<u8>),
) {
    let start = into.len();
    into.extend_from_slice(&[0; 4]);
    into.extend_from_slice(&kind.to_ne_bytes());
    into.extend_from_slice(&flags.to_ne_bytes());
    into.extend_from_slice(&sequence.to_ne_bytes());
    into.extend_from_slice(&[0; 4]);
    fill(into);
    // A message has at most one list of attributes and some names, far below 4 GiB. Attributes are padded, so
    // the message is too.
    let length = u32::try_from(into.len() - start).unwrap_or(u32::MAX);
    write_at(into, start, &length.to_ne_bytes());
}

/// Iterates over a block of attributes, each with its type and value. Stops at the first malformed one.
#[derive(Debug)]
pub struct Attributes<'a>(pub &'a [u8]);

impl<'a> Iterator for Attributes<'a> {
    type Item = (u16, &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        let length = usize::from(u16::from_ne_bytes(*self.0.first_chunk()?));
        let kind = u16::from_ne_bytes(*self.0.get(2..)?.first_chunk()?) & TYPE_MASK;
        let value = self.0.get(4..length)?;
        self.0 = self.0.get(align(length)..).unwrap_or_default();
        Some((kind, value))
    }
}

pub fn attribute(block: &[u8], wanted: u16) -> Option<&[u8]> {
    Attributes(block).find(|(kind, _)| *kind == wanted).map(|(_, value)| value)
}

/// Returns a text attribute without its NUL byte.
pub fn text(block: &[u8], wanted: u16) -> Option<&str> {
    let value = attribute(block, wanted)?;
    std::str::from_utf8(value.strip_suffix(&[0]).unwrap_or(value)).ok()
}

/// Reads a number in the byte order of this host.
pub fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_ne_bytes(*bytes.get(offset..)?.first_chunk()?))
}

/// Returns the bytes of one attribute.
pub fn encode(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    put(&mut bytes, kind, value);
    bytes
}

pub fn be64(bytes: &[u8]) -> Option<u64> {
    bytes.first_chunk().map(|bytes| u64::from_be_bytes(*bytes))
}

pub fn be32(bytes: &[u8]) -> Option<u32> {
    bytes.first_chunk().map(|bytes| u32::from_be_bytes(*bytes))
}

pub fn be16(bytes: &[u8]) -> Option<u16> {
    bytes.first_chunk().map(|bytes| u16::from_be_bytes(*bytes))
}

/// Appends a number in network byte order and marks it as such.
pub fn put_number(into: &mut Vec<u8>, kind: u16, value: &[u8]) {
    put(into, kind | NET_BYTE_ORDER, value);
}

pub fn put_text(into: &mut Vec<u8>, kind: u16, text: &str) {
    let mut value = text.as_bytes().to_vec();
    value.push(0);
    put(into, kind, &value);
}

/// Appends an attribute that contains other attributes.
pub fn put_nested(into: &mut Vec<u8>, kind: u16, fill: impl FnOnce(&mut Vec<u8>)) {
    let start = into.len();
    into.extend_from_slice(&[0; 2]);
    into.extend_from_slice(&(kind | NESTED).to_ne_bytes());
    fill(into);
    let length = u16::try_from(into.len() - start).unwrap_or(u16::MAX);
    write_at(into, start, &length.to_ne_bytes());
}

/// Appends one attribute. Values are names, keys and lists that are cut well below 64 KiB, the maximum of the
/// length field.
pub fn put(into: &mut Vec<u8>, kind: u16, value: &[u8]) {
    let length = u16::try_from(4 + value.len()).unwrap_or(u16::MAX);
    into.extend_from_slice(&length.to_ne_bytes());
    into.extend_from_slice(&kind.to_ne_bytes());
    into.extend_from_slice(value);
    into.resize(align(into.len()), 0);
}

/// Overwrites bytes at `start`.
pub fn write_at(into: &mut [u8], start: usize, bytes: &[u8]) {
    if let Some(place) = into.get_mut(start..start + bytes.len()) {
        place.copy_from_slice(bytes);
    }
}

const fn align(length: usize) -> usize {
    (length + 3) & !3
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn written_attributes_are_read_back() {
        let mut block = Vec::new();
        put(&mut block, 1, b"abc");
        put_nested(&mut block, 3, |inner| {
            put(inner, 7, &[9]);
            put_number(inner, 8, &7_u32.to_be_bytes());
        });
        assert_eq!(attribute(&block, 1), Some(&b"abc"[..]));
        assert_eq!(attribute(&block, 3).and_then(|inner| attribute(inner, 7)), Some(&[9u8][..]));
        assert_eq!(attribute(&block, 3).and_then(|inner| attribute(inner, 8)).and_then(be32), Some(7));
        assert_eq!(attribute(&block, 2), None);
    }

    proptest! {
        #[test]
        fn arbitrary_answers_cause_no_panic_or_endless_loop(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            let mut rest = &bytes[..];
            let mut messages = 0;
            while let Some((_, payload, next)) = split_message(rest) {
                prop_assert!(payload.len() <= bytes.len());
                rest = next;
                messages += 1;
                prop_assert!(messages <= bytes.len());
            }
            prop_assert!(Attributes(&bytes).count() <= bytes.len());
        }
    }
}
