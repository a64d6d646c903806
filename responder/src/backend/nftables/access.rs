//! Access rules in a table of their own, with sets of intervals.

use super::{
    Nftables,
    listing::counter,
    netlink::{Netlink, Objects},
    netlink_error,
};
use crate::backend::BackendError;
use netguard_access::PortRule;
use netguard_core::policy::PortRange;
use std::{collections::BTreeMap, io, net::IpAddr};

const TABLE: &str = "netguard_access";
pub(super) const REMOVAL: &str = "add table inet netguard_access\ndelete table inet netguard_access\n";

impl Nftables {
    pub(in crate::backend) async fn replace_access(
        &mut self,
        rules: &[PortRule],
    ) -> Result<(), BackendError> {
        if !rules.is_empty() {
            return self.nft.transact(&script(rules)).await;
        }
        if self.netlink()?.has_table(TABLE).map_err(netlink_error)? {
            self.nft.transact(REMOVAL).await?;
        }
        Ok(())
    }

    pub(in crate::backend) fn read_access(rules: &[PortRule]) -> Result<Option<Vec<u64>>, BackendError> {
        read(rules).map_err(netlink_error)
    }
}

fn read(rules: &[PortRule]) -> io::Result<Option<Vec<u64>>> {
    let mut netlink = Netlink { table: TABLE, ..Netlink::open()? };
    let lines = rules.iter().map(|rule| 2 * rule.ports.len()).sum::<usize>();
    if netlink.objects(Objects::Rules)?.len() != lines || netlink.is_dormant()? {
        return Ok(None);
    }
    for (number, rule) in rules.iter().enumerate() {
        for (first, _) in rule.sources.ranges().take(1).chain(rule.sources.ranges().last()) {
            let (family, key) = match first {
                IpAddr::V4(it) => ("ip", it.octets().to_vec()),
                IpAddr::V6(it) => ("ip6", it.octets().to_vec()),
            };
            if netlink.element(format!("refused_{family}_{number}"), &key, |_| Some(()))?.is_none() {
                return Ok(None);
            }
        }
    }
    let objects = netlink.objects(Objects::Stateful)?;
    let counters: BTreeMap<_, _> = objects.iter().filter_map(|object| counter(object)).collect();
    Ok((0..rules.len()).map(|number| counters.get(&*format!("matched_{number}")).copied()).collect())
}

/// The chain comes before DNAT, so that a port is the published one. It comes after connection tracking, which distinguishes
/// answers to our own datagrams.
fn script(rules: &[PortRule]) -> String {
    let mut objects = String::new();
    let mut chain = String::new();
    for (number, PortRule { name, ports, sources, drops }) in rules.iter().enumerate() {
        objects += &format!("counter matched_{number} {{}}\n");
        for (family, kind, is_ipv4) in [("ip", "ipv4_addr", true), ("ip6", "ipv6_addr", false)] {
            let ranges = sources.ranges().filter(|(first, _)| first.is_ipv4() == is_ipv4);
            let ranges: Vec<_> = ranges.map(|(first, last)| span(first, last)).collect();
            let elements = if ranges.is_empty() {
                String::new()
            } else {
                format!("elements = {{ {} }}", ranges.join(",\n"))
            };
            objects +=
                &format!("set refused_{family}_{number} {{ type {kind}; flags interval; {elements} }}\n");
            for PortRange { is_udp, first, last } in ports {
                let (protocol, opening) =
                    if *is_udp { ("udp", "ct state new") } else { ("tcp", "tcp flags & (syn|ack) == syn") };
                chain += &format!(
                    "{protocol} dport {} {opening} {family} saddr @refused_{family}_{number} iif != lo fib daddr type local \
                     counter name matched_{number} {} comment \"{name}\"\n",
                    span(first, last),
                    if *drops { "drop" } else { "" }
                );
            }
        }
    }
    format!(
        "{REMOVAL}table inet {TABLE} {{\n{objects}chain access {{\ntype filter hook prerouting priority mangle;\n{chain}}}\n}}\n"
    )
}

fn span<T: PartialEq + std::fmt::Display>(first: T, last: T) -> String {
    if first == last { first.to_string() } else { format!("{first}-{last}") }
}
