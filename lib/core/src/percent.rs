//! Percent-encoding (RFC 3986 section 2.1), where the library's lenient decoding of texts is not enough.

use percent_encoding::percent_decode;

/// Returns whether two hex digits follow each `%`. The library leaves any other `%` as it is.
#[must_use]
pub fn has_valid_escapes(text: &str) -> bool {
    let is_escape = |rest: &str| rest.get(..2).is_some_and(|it| it.bytes().all(|it| it.is_ascii_hexdigit()));
    text.split('%').skip(1).all(is_escape)
}

/// Appends the bytes of a form value, which need not be UTF-8: a plus is a blank, and `%2b` a plus.
pub fn decode_form(text: &[u8], buffer: &mut Vec<u8>) {
    for (index, word) in text.split(|byte| *byte == b'+').enumerate() {
        if index > 0 {
            buffer.push(b' ');
        }
        buffer.extend(percent_decode(word));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_escape_needs_two_hex_digits() {
        for valid in ["", "a+b", "%2f%C3%bcü"] {
            assert!(has_valid_escapes(valid), "{valid}");
        }
        for invalid in ["%", "100%", "%4", "%zz", "%+1", "%%41", "%4ü"] {
            assert!(!has_valid_escapes(invalid), "{invalid}");
        }
    }

    #[test]
    fn a_form_value_is_decoded_once() {
        for (text, expected) in [
            ("+a++b%2Bc+", &b" a  b+c "[..]),
            ("%2527", b"%27"),
            ("100%", b"100%"),
            ("%zz%4", b"%zz%4"),
            ("%ff", b"\xff"),
        ] {
            let mut buffer = Vec::new();
            decode_form(text.as_bytes(), &mut buffer);
            assert_eq!(buffer, expected, "{text}");
        }
    }
}
