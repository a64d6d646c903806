//! Reads commands, reply codes and encoded user names in the lines of text protocols.

use super::{Text, login::user_name};
use base64::{
    Engine,
    alphabet::STANDARD,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};

/// Maximum length of an encoded response. Longer ones, such as Kerberos tickets, contain no plain user name.
const MAX_ENCODED: usize = 1_024;

/// Returns the arguments if the line begins with this command, ignoring case.
pub(super) fn strip_command<'a>(line: &'a [u8], word: &str) -> Option<&'a [u8]> {
    let (start, rest) = line.split_at_checked(word.len())?;
    let is_complete_word = rest.first().is_none_or(|byte| matches!(byte, b' ' | b'\t'));
    (start.eq_ignore_ascii_case(word.as_bytes()) && is_complete_word).then(|| rest.trim_ascii())
}

/// Returns the code of a reply, from its last line only; earlier lines have a dash after the code (RFC 5321
/// section 4.2, RFC 959 section 4.2).
pub(super) fn reply_code(line: &[u8]) -> Option<u16> {
    let (digits, rest) = line.split_at_checked(3)?;
    let is_last = rest.first().is_none_or(|byte| *byte == b' ');
    (is_last && digits.iter().all(u8::is_ascii_digit))
        .then(|| digits.iter().fold(0, |number, digit| number * 10 + u16::from(digit - b'0')))
}

/// Returns the user in a response of SASL PLAIN (RFC 4616), which contains authorisation identity, user and
/// password, separated by NUL. The password is only decoded into a local buffer, which is wiped.
pub(super) fn sasl_plain_user(encoded: &[u8]) -> Option<Text> {
    with_decoded(encoded, |plain| plain.split(|byte| *byte == 0).nth(1).map(user_name))?
}

/// Returns the user in a response of SASL LOGIN.
pub(super) fn base64_user(encoded: &[u8]) -> Option<Text> {
    with_decoded(encoded, user_name)
}

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

pub(super) fn with_decoded<T>(encoded: &[u8], read: impl FnOnce(&[u8]) -> T) -> Option<T> {
    let mut plain = [0; MAX_ENCODED];
    let encoded = encoded.trim_ascii();
    if encoded.len() > MAX_ENCODED {
        return None;
    }
    let length = BASE64.decode_slice(encoded, &mut plain).ok()?;
    let result = plain.get(..length).map(read);
    plain.fill(0);
    result
}
