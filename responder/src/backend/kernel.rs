//! Other kernel features that shields need: SYN cookies for services of this host, forwarding for services
//! behind it, and memory.

use std::{
    fs, io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

const SYN_COOKIES: &str = "/proc/sys/net/ipv4/tcp_syncookies";
const FORWARDING_IPV4: &str = "/proc/sys/net/ipv4/ip_forward";
const FORWARDING_IPV6: &str = "/proc/sys/net/ipv6/conf/all/forwarding";

/// Number of datagram sources that a host may remember at a time, for each IP version, while a service is
/// shielded from a flood. One source takes 72 bytes of kernel memory (measured on 6.18), and none before the
/// flood.
///
/// Sources are remembered for 6 s. The minimum is enough for 175,000 packets a second from random sources,
/// the maximum for a gigabit per second of the smallest packets. During a larger flood, some new clients have
/// to send more often before they are admitted.
pub(crate) const MIN_REMEMBERED_SOURCES: u32 = 1 << 20;
const MAX_REMEMBERED_SOURCES: u32 = 1 << 23;
/// The sources may take one part in this many of the host's memory.
const MEMORY_SHARE: u64 = 64;
const BYTES_PER_SOURCE: u64 = 72;

/// Replies to a host's own queries are accepted for this many seconds while unsolicited ones are dropped:
/// twice as long as the kernel's connection tracking waits for a reply (`nf_conntrack_udp_timeout`).
pub(crate) const REPLY_TIMEOUT_SECONDS: u32 = 60;

/// Returns the number of sources that this host has enough memory for.
pub(crate) fn remembered_sources() -> u32 {
    remembered_sources_for(netguard_daemon::budget::memory_of_machine().unwrap_or(0))
}

fn remembered_sources_for(memory_bytes: u64) -> u32 {
    let sources = memory_bytes / MEMORY_SHARE / BYTES_PER_SOURCE;
    u32::try_from(sources).unwrap_or(u32::MAX).clamp(MIN_REMEMBERED_SOURCES, MAX_REMEMBERED_SOURCES)
}

/// Switches SYN cookies on if they are off. The kernel uses them once a listener's queue is full
/// (`tcp_syncookies` 1); a value of 2 (always) is kept. The setting applies to IPv4 and IPv6.
///
/// Errors: a message that says what to do.
pub(crate) fn ensure_syn_cookies() -> Result<(), String> {
    if syn_cookies()? {
        return Ok(());
    }
    fs::write(SYN_COOKIES, "1").map_err(|error| {
        format!(
            "SYN cookies are off and could not be switched on ({error}): \
             run `sysctl -w net.ipv4.tcp_syncookies=1` on the host"
        )
    })?;
    tracing::info!("SYN cookies were off: switched on (net.ipv4.tcp_syncookies=1)");
    Ok(())
}

/// Whether SYN cookies are on.
///
/// Errors: the kernel does not support them.
pub(crate) fn syn_cookies() -> Result<bool, String> {
    fs::read_to_string(SYN_COOKIES).map(|value| value.trim() != "0").map_err(|error| {
        format!(
            "this kernel does not support SYN cookies ({SYN_COOKIES}: {error}): it needs CONFIG_SYN_COOKIES"
        )
    })
}

/// Whether this host forwards packets of the address' IP version.
pub(crate) fn is_forwarding(address: IpAddr) -> bool {
    let path = if address.is_ipv4() { FORWARDING_IPV4 } else { FORWARDING_IPV6 };
    fs::read_to_string(path).is_ok_and(|value| value.trim() != "0")
}

/// Whether this host forwards packets of any IP version.
pub(crate) fn forwards() -> bool {
    is_forwarding(Ipv4Addr::UNSPECIFIED.into()) || is_forwarding(Ipv6Addr::UNSPECIFIED.into())
}

/// Whether `address` is assigned to an interface of this host, or is a loopback address.
pub(crate) fn is_local(address: IpAddr) -> bool {
    address.is_loopback()
        || pnet_datalink::interfaces()
            .iter()
            .flat_map(|interface| &interface.ips)
            .any(|net| net.ip() == address)
}

/// Whether this process may change the firewall: bit 12 of its effective capabilities, CAP_NET_ADMIN.
///
/// Errors: `/proc` cannot be read.
pub(crate) fn has_net_admin() -> io::Result<bool> {
    const CAP_NET_ADMIN: u32 = 12;
    let status = fs::read_to_string("/proc/thread-self/status")?;
    let effective = status
        .lines()
        .find_map(|line| line.strip_prefix("CapEff:"))
        .and_then(|hex| u64::from_str_radix(hex.trim(), 16).ok())
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "no CapEff in /proc/thread-self/status"))?;
    Ok(effective >> CAP_NET_ADMIN & 1 == 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_sources_grows_with_memory_within_bounds() {
        let of = |gibibytes: u64| remembered_sources_for(gibibytes << 30);
        assert_eq!([of(1), of(4)], [MIN_REMEMBERED_SOURCES; 2]);
        assert_eq!(of(16), 3_728_270);
        assert_eq!([of(64), of(1 << 30)], [MAX_REMEMBERED_SOURCES; 2]);
        assert_eq!(remembered_sources_for(0), MIN_REMEMBERED_SOURCES);
    }
}
