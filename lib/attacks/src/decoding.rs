//! Decodes escapes in JSON strings once, as applications do.

use super::normalise::hex;

/// Decodes a JSON string (RFC 8259 section 7). Characters beyond ASCII in `\u…` are replaced by one byte that
/// counts as a letter.
pub(super) fn decode_json(mut text: &[u8], buffer: &mut Vec<u8>) {
    const OTHER: u8 = 0xff;
    while let Some((first, after)) = text.split_first() {
        let (byte, rest) = match (*first, after) {
            (b'\\', [b'u', a, b, c, d, rest @ ..]) => match (hex(*a, *b), hex(*c, *d)) {
                (Some(0), Some(low)) if low.is_ascii() => (low, rest),
                _ => (OTHER, rest),
            },
            (b'\\', [b'n', rest @ ..]) => (b'\n', rest),
            (b'\\', [b'r' | b't' | b'b' | b'f', rest @ ..]) => (b' ', rest),
            (b'\\', [byte, rest @ ..]) => (*byte, rest),
            _ => (*first, after),
        };
        buffer.push(byte);
        text = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decoded(text: &str) -> String {
        let mut buffer = Vec::new();
        decode_json(text.as_bytes(), &mut buffer);
        String::from_utf8_lossy(&buffer).into_owned()
    }

    #[test]
    fn escapes_are_decoded_once() {
        for (text, expected) in [
            (r"a\u0027 \u003cb\u003E", "a' <b>"),
            (r#"\"\\\/"#, r#""\/"#),
            (r"a\r\nb\tc", "a \nb c"),
            (r"\u00e9", "\u{fffd}"),
            (r"\u00", "u00"),
            ("\\", "\\"),
        ] {
            assert_eq!(decoded(text), expected);
        }
    }
}
