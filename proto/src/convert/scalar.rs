//! Times, ids and text.

use super::ConvertError;
use netguard_core::{decision::DecisionId, identity::is_name, request_id::RequestId, time::Timestamp};

/// Longest free text (reasons, versions …), in bytes: some lines for people, never a payload.
pub const MAX_TEXT_BYTES: usize = 1024;
/// Longest flow id, in bytes. A community id of version 1 has 30 (`1:` and the base64 of 20 bytes), and one
/// of version 2 may be longer.
pub const MAX_FLOW_ID_BYTES: usize = 64;

/// Converts a time that must be present, in microseconds.
///
/// Errors: [`ConvertError::Missing`] for 0, [`ConvertError::Time`] past [`Timestamp::MAX_SANE`].
pub fn known_time(field: &'static str, micros: u64) -> Result<Timestamp, ConvertError> {
    optional_time(field, micros)?.ok_or(ConvertError::Missing { field })
}

/// Converts a time in microseconds, where 0 stands for one that is not known.
///
/// Errors: [`ConvertError::Time`] past [`Timestamp::MAX_SANE`].
pub fn optional_time(field: &'static str, micros: u64) -> Result<Option<Timestamp>, ConvertError> {
    let time = Timestamp::from_micros(micros);
    if time > Timestamp::MAX_SANE {
        return Err(ConvertError::Time { field });
    }
    Ok((micros > 0).then_some(time))
}

/// Returns a time in microseconds, or 0 if it is not known.
#[must_use]
pub fn wire_time(time: Option<Timestamp>) -> u64 {
    time.map_or(0, Timestamp::as_micros)
}

/// Converts a digest or id of exactly 16 bytes.
///
/// Errors: [`ConvertError::Bytes`] for any other length.
pub fn hash16(field: &'static str, bytes: &[u8]) -> Result<[u8; 16], ConvertError> {
    bytes.try_into().map_err(|_| ConvertError::Bytes { field, len: bytes.len(), takes: "16" })
}

/// Errors: as [`hash16`].
pub fn decision_id(field: &'static str, bytes: &[u8]) -> Result<DecisionId, ConvertError> {
    hash16(field, bytes).map(|bytes| DecisionId(u128::from_be_bytes(bytes)))
}

/// Converts a request id. Returns `None` if the client sent none.
///
/// Errors: as [`hash16`].
pub fn request_id(field: &'static str, bytes: &[u8]) -> Result<Option<RequestId>, ConvertError> {
    if bytes.is_empty() {
        return Ok(None);
    }
    hash16(field, bytes).map(|bytes| Some(RequestId(u128::from_be_bytes(bytes))))
}

#[must_use]
pub fn request_id_bytes(id: RequestId) -> Vec<u8> {
    id.0.to_be_bytes().to_vec()
}

/// Checks a cluster name or the id of an agent.
///
/// Errors: [`ConvertError::Name`].
pub fn name(field: &'static str, text: String) -> Result<String, ConvertError> {
    if is_name(&text) { Ok(text) } else { Err(ConvertError::Name { field }) }
}

/// Checks free text for people. Control characters are escaped as `\u{..}`, and so are characters that change
/// the writing direction, since both can make a terminal or page show something else than what is stored
/// (CVE-2021-42574).
///
/// Errors: [`ConvertError::TooMany`] past [`MAX_TEXT_BYTES`].
pub fn text(field: &'static str, text: String) -> Result<String, ConvertError> {
    super::at_most(field, text.len(), MAX_TEXT_BYTES)?;
    if !text.contains(is_deceptive) {
        return Ok(text);
    }
    let mut shown = String::with_capacity(text.len().saturating_mul(2));
    for character in text.chars() {
        if is_deceptive(character) {
            shown.extend(character.escape_unicode());
        } else {
            shown.push(character);
        }
    }
    Ok(shown)
}

/// As [`text`], with a limit of its own.
pub(super) fn short_text(field: &'static str, shown: String, max: usize) -> Result<String, ConvertError> {
    super::at_most(field, shown.len(), max)?;
    text(field, shown)
}

fn is_deceptive(character: char) -> bool {
    character.is_control()
        || matches!(character, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}')
}

/// Checks a text of visible ASCII characters, such as a flow id or the name of an interface.
pub(super) fn visible(field: &'static str, text: String, max: usize) -> Result<String, ConvertError> {
    super::at_most(field, text.len(), max)?;
    if text.is_empty() || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(ConvertError::Character { field });
    }
    Ok(text)
}
