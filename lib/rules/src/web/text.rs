//! Decodes the texts of a request as an application receives them.

use netguard_core::web::{BodyFormat, RequestPart};
use std::borrow::Cow;

/// Decodes the escapes in a part of a request once, as servers do.
pub(super) fn decode<'a>(part: RequestPart<'_>, text: &'a [u8]) -> Cow<'a, [u8]> {
    let plus_is_blank = match part {
        RequestPart::Path => false,
        RequestPart::Query | RequestPart::Body(BodyFormat::Form) => true,
        RequestPart::Method | RequestPart::Header(_) | RequestPart::Body(_) => return Cow::Borrowed(text),
    };
    if !text.iter().any(|byte| *byte == b'%' || (plus_is_blank && *byte == b'+')) {
        return Cow::Borrowed(text);
    }
    let mut decoded = Vec::with_capacity(text.len());
    let mut rest = text;
    while let Some((first, after)) = rest.split_first() {
        let escaped = match after {
            [high, low, ..] if *first == b'%' => hex(*high).zip(hex(*low)),
            _ => None,
        };
        rest = match escaped {
            Some((high, low)) => {
                decoded.push((high << 4) | low);
                after.get(2..).unwrap_or_default()
            }
            None => {
                decoded.push(if plus_is_blank && *first == b'+' { b' ' } else { *first });
                after
            }
        };
    }
    Cow::Owned(decoded)
}

fn hex(digit: u8) -> Option<u8> {
    char::from(digit).to_digit(16).and_then(|value| u8::try_from(value).ok())
}
