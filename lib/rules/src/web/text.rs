//! Decodes the texts of a request as an application receives them.

use memchr::memchr2;
use netguard_core::{
    percent::decode_form,
    web::{BodyFormat, RequestPart},
};
use percent_encoding::percent_decode;
use std::borrow::Cow;

/// Decodes the escapes in a part of a request once, as servers do.
pub(super) fn decode<'a>(part: RequestPart<'_>, text: &'a [u8]) -> Cow<'a, [u8]> {
    match part {
        RequestPart::Path => percent_decode(text).into(),
        RequestPart::Query | RequestPart::Body(BodyFormat::Form) if memchr2(b'%', b'+', text).is_some() => {
            let mut decoded = Vec::with_capacity(text.len());
            decode_form(text, &mut decoded);
            Cow::Owned(decoded)
        }
        _ => Cow::Borrowed(text),
    }
}
