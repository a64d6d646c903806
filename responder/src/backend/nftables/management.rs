//! The remote endpoints of connections that are kept open.

use super::{
    Nftables,
    listing::Listing,
    netlink_error,
    ruleset::{FORMER_MANAGEMENT_SETS, MANAGEMENT_SETS, TABLE},
};
use crate::backend::BackendError;
use std::{
    collections::BTreeSet,
    fmt::Write as _,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};

impl Nftables {
    /// Returns the endpoints in these sets of the kernel.
    fn read_endpoints<'a>(
        &mut self,
        sets: impl IntoIterator<Item = &'a str>,
    ) -> Result<BTreeSet<SocketAddr>, BackendError> {
        let mut kept = BTreeSet::new();
        for name in sets {
            kept.extend(self.netlink()?.dump(name, |raw| parse_endpoint(raw.key)).map_err(netlink_error)?);
        }
        Ok(kept)
    }

    /// Returns the endpoints for a table that replaces `found`: the wanted ones, or until they are known those
    /// that the old table has, whatever its schema. Otherwise the new table would stall open connections of
    /// blocked addresses until the host was read.
    pub(super) fn management_peers_after(
        &mut self,
        found: &Listing,
    ) -> Result<BTreeSet<SocketAddr>, BackendError> {
        match &self.management_peers {
            Some(wanted) => Ok(wanted.clone()),
            None => {
                let names = MANAGEMENT_SETS.map(|(name, _)| name).into_iter().chain(FORMER_MANAGEMENT_SETS);
                self.read_endpoints(names.filter(|name| found.has_set(name)))
            }
        }
    }

    pub(super) fn has_management_peers(&mut self) -> Result<bool, BackendError> {
        let held = self.read_endpoints(MANAGEMENT_SETS.map(|(name, _)| name))?;
        Ok(self.management_peers.as_ref().is_none_or(|wanted| *wanted == held))
    }

    /// Writes the endpoints to the kernel if it has others. Returns whether it had.
    pub(super) async fn repair_management_peers(&mut self) -> Result<bool, BackendError> {
        let Some(wanted) = self.management_peers.clone() else { return Ok(false) };
        if self.has_management_peers()? {
            return Ok(false);
        }
        self.write_through_nft(&management_peers_script(&wanted)).await?;
        Ok(true)
    }
}

/// Returns the script that replaces the endpoints in the kernel.
pub(super) fn management_peers_script(endpoints: &BTreeSet<SocketAddr>) -> String {
    let mut text = String::new();
    // Writing to a String cannot fail.
    for (name, _) in MANAGEMENT_SETS {
        let _ = writeln!(text, "flush set inet {TABLE} {name}");
    }
    for endpoint in endpoints {
        let [v4, v6] = MANAGEMENT_SETS.map(|(name, _)| name);
        let name = if endpoint.is_ipv4() { v4 } else { v6 };
        let _ =
            writeln!(text, "add element inet {TABLE} {name} {{ {} . {} }}", endpoint.ip(), endpoint.port());
    }
    text
}

/// Parses an address and a port from a concatenated key, in which each is padded to 32 bits.
fn parse_endpoint(key: &[u8]) -> Option<SocketAddr> {
    let (address, rest): (IpAddr, _) = match key.len() {
        8 => (Ipv4Addr::from(*key.first_chunk::<4>()?).into(), key.get(4..)?),
        20 => (Ipv6Addr::from(*key.first_chunk::<16>()?).into(), key.get(16..)?),
        _ => return None,
    };
    Some(SocketAddr::new(address, u16::from_be_bytes(*rest.first_chunk()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_are_read_as_the_kernel_writes_them() {
        assert_eq!(parse_endpoint(&[10, 0, 0, 7, 0xd4, 0x31, 0, 0]), Some("10.0.0.7:54321".parse().unwrap()));
        let mut key = [0; 20];
        key[..2].copy_from_slice(&[0xfd, 0x77]);
        key[17] = 22;
        assert_eq!(parse_endpoint(&key), Some("[fd77::]:22".parse().unwrap()));
        assert_eq!(parse_endpoint(&[1, 2, 3]), None);
    }
}
