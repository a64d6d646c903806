//! Reads and writes the fields of messages.

/// A line that exceeds its limit.
pub(crate) struct TooLong;

/// Takes a line, and returns it without LF or CRLF. `limit` includes these.
pub(crate) fn take_line<'a>(input: &mut &'a [u8], limit: usize) -> Option<Result<&'a [u8], TooLong>> {
    if input.get(..limit).is_some_and(|start| !start.contains(&b'\n')) {
        return Some(Err(TooLong));
    }
    take_until(input, b'\n').map(|line| Ok(line.strip_suffix(b"\r").unwrap_or(line)))
}

/// Takes a field and the byte that ends it, and returns the field.
pub(crate) fn take_until<'a>(input: &mut &'a [u8], end: u8) -> Option<&'a [u8]> {
    let length = input.iter().position(|byte| *byte == end)?;
    input.split_off(..=length)?.get(..length)
}

/// Takes a field after its big-endian length, which has `width` bytes.
pub(crate) fn take_counted<'a>(input: &mut &'a [u8], width: usize) -> Option<&'a [u8]> {
    let length = input.split_off(..width)?.iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte));
    input.split_off(..length)
}

/// Reads a little-endian number of up to four bytes.
pub(crate) fn number_at(message: &[u8], offset: usize, width: usize) -> Option<usize> {
    Some(message.get(offset..)?.get(..width)?.iter().rfold(0, |sum, byte| sum << 8 | usize::from(*byte)))
}

/// Returns the `N` lowest bytes of a number, in little-endian order.
pub(crate) fn little<const N: usize>(number: usize) -> [u8; N] {
    std::array::from_fn(|index| number.to_le_bytes()[index])
}

/// Encodes a DER value of less than 64 KiB.
pub(crate) fn der(tag: u8, content: &[u8]) -> Vec<u8> {
    match little(content.len()) {
        [low @ ..0x80, 0] => [&[tag, low], content].concat(),
        [low, 0] => [&[tag, 0x81, low], content].concat(),
        [low, high] => [&[tag, 0x82, high, low], content].concat(),
    }
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

pub(crate) fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

pub(crate) fn from_utf16(bytes: &[u8]) -> String {
    String::from_utf16_lossy(&bytes.as_chunks().0.iter().copied().map(u16::from_le_bytes).collect::<Vec<_>>())
}
