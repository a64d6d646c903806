//! Skips MPLS labels.

use super::{
    DecodeError,
    link::{Layer, ethertype},
    read::{be16, be32},
    walk_state::Walk,
};

/// The flag of the lowest label in a stack (RFC 3032 section 2.1).
const BOTTOM_OF_STACK: u32 = 0x100;

/// Skips a stack of labels. No field names the protocol after it; its first four bits do (RFC 4928 section
/// 3).
pub(super) fn skip_labels<'a>(mut rest: &'a [u8], walk: &mut Walk) -> Result<(Layer, &'a [u8]), DecodeError> {
    loop {
        walk.count_layer()?;
        let entry = be32(rest, 0).ok_or(DecodeError::TooShort)?;
        rest = rest.get(4..).ok_or(DecodeError::TooShort)?;
        if entry & BOTTOM_OF_STACK != 0 {
            break;
        }
    }
    match rest.first().map(|byte| byte >> 4) {
        None => Err(DecodeError::TooShort),
        Some(4 | 6) => Ok((Layer::Ip, rest)),
        // A pseudowire: a control word (RFC 4385 section 3) before the frame, or a frame whose destination
        // address begins with 0.
        Some(0) => {
            let after = rest.get(4..).ok_or(DecodeError::TooShort)?;
            let has_no_control_word = looks_like_ethernet(rest) && !looks_like_ethernet(after);
            Ok((Layer::Ethernet, if has_no_control_word { rest } else { after }))
        }
        // The associated channel of a pseudowire, used for maintenance.
        Some(1) => Err(DecodeError::NotIp),
        // A pseudowire without a control word.
        Some(_) => Ok((Layer::Ethernet, rest)),
    }
}

/// Returns whether a supported ethertype is at its place in an Ethernet frame.
fn looks_like_ethernet(bytes: &[u8]) -> bool {
    matches!(
        be16(bytes, 12),
        Some(ethertype::IPV4 | ethertype::IPV6 | ethertype::ARP | ethertype::VLAN | ethertype::PROVIDER_VLAN)
    )
}
