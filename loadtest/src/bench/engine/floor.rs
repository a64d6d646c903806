//! The floor: a loop that only iterates over the packets and hashes their five-tuples.
//!
//! Every program that processes all packets has to do at least this work. Invariant: the loop keeps no state,
//! and parses only Ethernet, one VLAN tag, IP and the ports.

use super::recording::DelayedFrames;
use foldhash::quality::FixedState;
use netguard_detect::packet::LinkType;
use std::hash::BuildHasher;

/// Hashes every five-tuple with a keyed hash. The result depends on all hashes, so that the compiler cannot
/// omit any.
#[must_use]
pub fn hash_all(walk: DelayedFrames<'_>, key: u64) -> u64 {
    let state = FixedState::with_seed(key);
    walk.fold(0, |sum: u64, frame| sum.wrapping_add(hash(&state, frame.bytes, frame.link).unwrap_or(1)))
}

fn hash(state: &FixedState, frame: &[u8], link: LinkType) -> Option<u64> {
    Some(match five_tuple(frame, link)? {
        FiveTuple::V4(addresses, ports, protocol) => state.hash_one((addresses, ports, protocol)),
        FiveTuple::V6([source, destination], ports, protocol) => {
            state.hash_one(((source, destination), ports, protocol))
        }
    })
}

/// Addresses, ports and protocol as in the packet. The source is in the lower bits.
#[derive(Debug, Clone, Copy)]
pub(super) enum FiveTuple {
    V4(u64, u32, u8),
    V6([u128; 2], u32, u8),
}

#[inline(always)]
pub(super) fn five_tuple(frame: &[u8], link: LinkType) -> Option<FiveTuple> {
    let packet = match link {
        LinkType::Ethernet => match frame.get(12..14)? {
            [0x81, 0x00] => frame.get(18..)?,
            _ => frame.get(14..)?,
        },
        LinkType::RawIp => frame,
        LinkType::LinuxSll => frame.get(16..)?,
        LinkType::LinuxSll2 => frame.get(20..)?,
        _ => frame.get(4..)?,
    };
    let first = packet.first()?;
    match first >> 4 {
        4 => {
            let header = usize::from(first & 0x0f) * 4;
            let addresses: &[u8; 8] = packet.get(12..20)?.try_into().ok()?;
            let ports = packet.get(header..)?.first_chunk::<4>()?;
            let (addresses, ports) = (u64::from_le_bytes(*addresses), u32::from_le_bytes(*ports));
            Some(FiveTuple::V4(addresses, ports, *packet.get(9)?))
        }
        6 => {
            let (source, rest) = packet.get(8..)?.split_first_chunk::<16>()?;
            let (destination, rest) = rest.split_first_chunk::<16>()?;
            let ports = u32::from_le_bytes(*rest.first_chunk::<4>()?);
            let addresses = [source, destination].map(|address| u128::from_le_bytes(*address));
            Some(FiveTuple::V6(addresses, ports, *packet.get(6)?))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::engine::mix::{Mix, MixKind};
    use std::{collections::HashSet, time::Duration};

    #[test]
    fn every_five_tuple_has_its_own_hash() {
        let recording = Mix { kind: MixKind::Adversarial, packets: 20_000, seed: 5 }.generate();
        let state = FixedState::with_seed(9);
        let hashes: HashSet<_> = recording
            .frames_delayed_by(Duration::ZERO)
            .map(|frame| hash(&state, frame.bytes, frame.link).unwrap())
            .collect();
        // There are 5,000 spoofed sources alone.
        assert!(hashes.len() > 5_900, "{}", hashes.len());
        let frames = || recording.frames_delayed_by(Duration::ZERO);
        assert_eq!(hash_all(frames(), 9), hash_all(frames(), 9));
        assert_ne!(hash_all(frames(), 9), hash_all(frames(), 10));
    }
}
