//! Finds the virtual servers of IPVS, which kube-proxy can use instead of DNAT.

use netguard_core::subject::Service;
use std::{fs, net::IpAddr};

/// Exists only while the kernel has IPVS.
const VIRTUAL_SERVERS: &str = "/proc/thread-self/net/ip_vs";

/// Whether IPVS passes the connections of this TCP service on to other hosts or pods.
pub(super) fn balances(service: Service) -> bool {
    fs::read_to_string(VIRTUAL_SERVERS).is_ok_and(|listing| has_virtual_server(&listing, service))
}

/// Searches a listing in the format of `ip_vs_info_seq_show` in the kernel's ip_vs_ctl.c.
fn has_virtual_server(listing: &str, service: Service) -> bool {
    let address = match service.address {
        IpAddr::V4(address) => format!("{:08X}", address.to_bits()),
        IpAddr::V6(address) => {
            format!("[{}]", address.segments().map(|group| format!("{group:04x}")).join(":"))
        }
    };
    let beginning = format!("TCP  {address}:{:04X} ", service.port);
    listing.lines().any(|line| line.starts_with(&beginning))
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::net::Protocol;

    #[test]
    fn only_virtual_servers_for_tcp_are_found() {
        let listing = [
            "Prot LocalAddress:Port Scheduler Flags",
            "TCP  CB007150:01BB rr  ",
            "  -> 0AF40202:20FB      Masq    1      0          0",
            "UDP  CB007150:0035 rr  ",
            "TCP  [2001:0db8:0000:0000:0000:0000:0000:00ab]:01BB rr ",
        ]
        .join("\n");
        let services =
            [("203.0.113.80", 443), ("2001:db8::ab", 443), ("203.0.113.80", 53), ("10.244.2.2", 8443)];

        let found = services.map(|(address, port)| {
            let service = Service { address: address.parse().unwrap(), protocol: Protocol::TCP, port };
            has_virtual_server(&listing, service)
        });

        assert_eq!(found, [true, true, false, false]);
    }
}
