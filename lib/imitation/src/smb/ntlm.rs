//! NTLMSSP (MS-NLMP), alone or within SPNEGO.

use crate::{
    dialogue::MAX_LINE,
    intent::{report_harmless, report_refused_login, report_user},
    wire::{der, from_utf16, little, number_at, text},
};
use netguard_persona::{Observation, Visit};

/// The SPNEGO token with which Samba offers NTLMSSP.
pub(super) const OFFER: &[u8] = b"\x60\x48\x06\x06\x2b\x06\x01\x05\x05\x02\xa0\x3e\x30\x3c\xa0\x0e\x30\x0c\
    \x06\x0a\x2b\x06\x01\x04\x01\x82\x37\x02\x02\x0a\xa3\x2a\x30\x28\xa0\x26\x1b\x24\
    not_defined_in_RFC4178@please_ignore";
const INCOMPLETE: &[u8] = b"\xa0\x03\x0a\x01\x01\xa1\x0c\x06\x0a\x2b\x06\x01\x04\x01\x82\x37\x02\x02\x0a";
const COMPLETE: &[u8] = b"\xa1\x07\x30\x05\xa0\x03\x0a\x01\0";
const SIGNATURE: &[u8] = b"NTLMSSP\0";
/// The flags that a challenge always has, and those that it has at the client's request.
const FIXED_FLAGS: usize = 0x0282_0205;
const OPTIONAL_FLAGS: usize = 0xe008_8030;
const HAS_VERSION: usize = 0x0200_0000;

/// The answer to a token.
pub(super) enum Outcome {
    Challenge(Vec<u8>),
    Anonymous(Vec<u8>),
    Guest(Vec<u8>),
    Refused,
}

/// Answers a token, unless it is malformed.
pub(super) fn answer(visit: &Visit, token: &[u8], now: &[u8]) -> Option<Outcome> {
    let start = token.windows(SIGNATURE.len()).position(|window| window == SIGNATURE)?;
    let (message, is_wrapped) = (token.get(start..)?, start > 0);
    match number_at(message, 8, 4)? {
        1 => {
            let mut token = challenge(visit.persona().host_name(), number_at(message, 12, 4)?, now);
            if is_wrapped {
                token = der(0xa1, &der(0x30, &[INCOMPLETE, &der(0xa2, &der(0x04, &token))].concat()));
            }
            Some(Outcome::Challenge(token))
        }
        3 => authenticate(visit, message, if is_wrapped { COMPLETE } else { &[] }),
        _ => None,
    }
}

fn challenge(host_name: &str, requested: usize, now: &[u8]) -> Vec<u8> {
    let name = host_name.split('.').next().unwrap_or_default().to_uppercase();
    let name: Vec<_> = name.encode_utf16().take(15).flat_map(u16::to_le_bytes).collect();
    let pairs: [(u8, &[u8]); 6] = [(2, &name), (1, &name), (4, &[]), (3, &[]), (7, now), (0, &[])];
    let target = pairs.map(|(id, value)| [&[id, 0], &little::<2>(value.len()), value].concat()).concat();
    let place = |field: &[u8], offset| [field.len(), field.len(), offset, 0].map(little::<2>).concat();
    let flags = little::<4>(requested & OPTIONAL_FLAGS | FIXED_FLAGS);
    let header =
        [SIGNATURE, b"\x02\0\0\0", &place(&name, 56), &flags, &rand::random::<[u8; 8]>(), &[0; 8]].concat();
    [header, place(&target, 56 + name.len()), b"\x06\x01\0\0\0\0\0\x0f".to_vec(), name, target].concat()
}

fn authenticate(visit: &Visit, message: &[u8], success: &[u8]) -> Option<Outcome> {
    let field = |at| message.get(number_at(message, at + 4, 4)?..)?.get(..number_at(message, at, 2)?);
    let is_unicode = number_at(message, 60, 4)? & 1 != 0;
    let name = |at| {
        let bytes = field(at).filter(|bytes| bytes.len() <= MAX_LINE)?;
        Some(if is_unicode { from_utf16(bytes) } else { text(bytes) })
    };
    let (domain, user, workstation) = (name(28)?, name(36)?, name(44)?);
    if !workstation.is_empty() {
        visit.report(Observation::Client { version: workstation });
    }
    if user.is_empty() {
        return Some(Outcome::Anonymous(success.to_vec()));
    }
    // File managers try the guest by themselves. Without a password, both responses have at most one byte.
    let is_attempt = !user.eq_ignore_ascii_case("guest") && field(12)?.len().max(field(20)?.len()) > 1;
    let user = if domain.is_empty() { user } else { format!("{domain}\\{user}") };
    // For a link to a share, Windows sends the login of its user by itself. Samba and attack tools name no build of Windows.
    let is_windows = number_at(message, 60, 4)? & HAS_VERSION != 0
        && number_at(message, 66, 2).is_some_and(|build| build > 0);
    if !is_attempt {
        report_user(visit, &user);
        return Some(Outcome::Guest(success.to_vec()));
    } else if is_windows {
        report_harmless(visit, format!("automatic login of {user}"), "");
    } else {
        report_refused_login(visit, &user);
    }
    Some(Outcome::Refused)
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_persona::{Machine, Persona, SourceMemory, Visitor};

    #[test]
    fn the_login_that_windows_sends_for_a_link_is_no_attempt() {
        let is_attempt = |build: usize| {
            let ((sender, observed), peer) = (std::sync::mpsc::channel(), "192.0.2.7:1".parse().unwrap());
            let visitor =
                Visitor { source: 7, peer, local: peer, adaptive: false, memory: SourceMemory::default() };
            let visit = Machine::new(Persona::new([1; 32], 1_750_000_000, None))
                .visit(visitor, Box::new(move |it| sender.send(it).unwrap()));
            let fields = [24, 24, 0, 4, 0, 0].map(|length| [length, 72]);
            let numbers = [&[3], fields.as_flattened(), &[HAS_VERSION, build << 16 | 10, 0]].concat();
            let message: Vec<_> = numbers.into_iter().flat_map(little::<4>).collect();
            assert!(matches!(
                answer(&visit, &[SIGNATURE, &message, &[b'a'; 24]].concat(), &[]),
                Some(Outcome::Refused)
            ));
            observed.try_iter().any(|it| !matches!(it, Observation::Request { harmless: true, .. }))
        };
        assert_eq!([0, 22_621].map(is_attempt), [true, false]);
    }
}
