//! Reads which receive offloads of an interface are on: with these its hardware or the kernel changes frames before the
//! sensor sees them.
//!
//! Queries the kernel by generic netlink (Documentation/networking/ethtool-netlink.rst, linux/ethtool_netlink.h,
//! linux/genetlink.h). Invariant: it changes no setting; if the kernel does not answer, only this information is
//! missing.

use netguard_netlink::{
    GENERIC, Socket,
    message::{Attributes, NESTED, attribute, encode},
};
use std::io;

/// `GENL_ID_CTRL`, `CTRL_CMD_GETFAMILY`, `CTRL_ATTR_FAMILY_NAME`, `CTRL_ATTR_FAMILY_ID`.
const CONTROL: u16 = 16;
const GET_FAMILY: u8 = 3;
const FAMILY_NAME: u16 = 2;
const FAMILY_ID: u16 = 1;
/// `ETHTOOL_MSG_FEATURES_GET`, `ETHTOOL_A_FEATURES_HEADER` with `ETHTOOL_A_HEADER_DEV_INDEX`.
const GET_FEATURES: u8 = 11;
const FEATURES_HEADER: u16 = 1;
const DEVICE_INDEX: u16 = 1;
/// `ETHTOOL_A_FEATURES_ACTIVE` contains `ETHTOOL_A_BITSET_BITS`, and each of those an `ETHTOOL_A_BITSET_BIT_NAME`. It
/// is a list without a mask, so it only names features that are on.
const FEATURES_ACTIVE: u16 = 4;
const BITS: u16 = 3;
const BIT_NAME: u16 = 2;

/// A receive offload of an interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Offload {
    /// The kernel joins segments of a connection, or the hardware does by the kernel's rules.
    Gro,
    /// The hardware joins segments by rules of its own.
    Lro,
    /// The hardware verifies checksums.
    Checksum,
    /// The hardware removes VLAN tags from frames.
    Vlan,
}

impl Offload {
    /// Returns the offload of a feature, by the feature's name in the kernel (net/ethtool/common.c).
    fn from_feature(feature: &[u8]) -> Option<Self> {
        match feature {
            b"rx-gro" | b"rx-gro-hw" | b"rx-gro-list" => Some(Self::Gro),
            b"rx-lro" => Some(Self::Lro),
            b"rx-checksum" => Some(Self::Checksum),
            b"rx-vlan-hw-parse" | b"rx-vlan-stag-hw-parse" => Some(Self::Vlan),
            _ => None,
        }
    }
}

/// Queries interfaces of the network namespace of this thread.
#[derive(Debug)]
pub(super) struct Ethtool {
    family: u16,
}

impl Ethtool {
    /// Finds the number of the interface in this kernel.
    ///
    /// Errors: the kernel lacks this interface (before Linux 5.6), or refuses access to it.
    pub(super) fn open() -> io::Result<Self> {
        let mut ethtool = Self { family: CONTROL };
        let answer = ethtool.request(GET_FAMILY, &encode(FAMILY_NAME, b"ethtool\0"))?;
        let family = attribute(&answer, FAMILY_ID).and_then(|id| id.first_chunk());
        ethtool.family = family.map(|id| u16::from_ne_bytes(*id)).ok_or(io::ErrorKind::Unsupported)?;
        Ok(ethtool)
    }

    /// Returns the offloads that are on, each once, of the interface with this index.
    ///
    /// Errors: there is no such interface, or it has no features.
    pub(super) fn offloads(&self, index: u32) -> io::Result<Vec<Offload>> {
        let device = encode(DEVICE_INDEX, &index.to_ne_bytes());
        let answer = self.request(GET_FEATURES, &encode(FEATURES_HEADER | NESTED, &device))?;
        Ok(active_offloads(&answer))
    }

    /// Sends a request and returns the attributes of the single message that answers it.
    fn request(&self, command: u8, attributes: &[u8]) -> io::Result<Vec<u8>> {
        let (body, mut answer) = ([&[command, 1, 0, 0], attributes].concat(), Vec::new());
        Socket::open(GENERIC)?
            .exchange(self.family, 0, &body, &mut |message| answer.extend(message.iter().skip(4)))?;
        Ok(answer)
    }
}

/// Returns the offloads among the features that are on.
fn active_offloads(answer: &[u8]) -> Vec<Offload> {
    let bits = attribute(answer, FEATURES_ACTIVE).and_then(|set| attribute(set, BITS)).unwrap_or_default();
    let names = Attributes(bits).filter_map(|(_, bit)| attribute(bit, BIT_NAME));
    let mut found: Vec<_> =
        names.filter_map(|name| Offload::from_feature(name.strip_suffix(&[0]).unwrap_or(name))).collect();
    found.sort_unstable();
    found.dedup();
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn answer(features: &[&[u8]]) -> Vec<u8> {
        let bits: Vec<_> = features.iter().map(|name| encode(1 | NESTED, &encode(BIT_NAME, name))).collect();
        let set = [encode(1, &[]), encode(BITS | NESTED, &bits.concat())].concat();
        [encode(FEATURES_HEADER, b"whose"), encode(FEATURES_ACTIVE | NESTED, &set)].concat()
    }

    #[test]
    fn active_features_are_recognised_by_name() {
        let names: [&[u8]; 5] =
            [b"rx-vlan-hw-parse\0", b"tx-checksum-ipv4\0", b"rx-gro-hw\0", b"rx-gro\0", b"rx-checksum\0"];
        assert_eq!(active_offloads(&answer(&names)), [Offload::Gro, Offload::Checksum, Offload::Vlan]);
        assert_eq!(active_offloads(&answer(&[b"rx-lro\0"])), [Offload::Lro]);
        assert_eq!(active_offloads(&answer(&[])), []);
    }

    #[test]
    fn the_kernel_reports_the_offloads_of_the_loopback_interface() {
        let ethtool = match Ethtool::open() {
            Ok(ethtool) => ethtool,
            Err(error) => {
                assert!(std::env::var_os("CI").is_none(), "{error}");
                return;
            }
        };
        // The loopback interface never writes checksums, and always treats them as verified (drivers/net/loopback.c).
        assert!(ethtool.offloads(1).unwrap().contains(&Offload::Checksum));
        assert!(ethtool.offloads(u32::MAX >> 1).is_err(), "no such interface");
        assert!(ethtool.offloads(1).is_ok(), "an error does not affect the next request");
    }

    proptest! {
        #[test]
        fn no_answer_loops_or_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200), at in 0..200_usize) {
            let _ = active_offloads(&bytes);
            let mut changed = answer(&[b"rx-gro\0", b"rx-lro\0"]);
            changed.truncate(at);
            prop_assert!(active_offloads(&changed).len() <= 2);
        }
    }
}
