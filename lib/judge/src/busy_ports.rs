//! Counts failed hosts by port, which reveals a sweep among the other traffic of a source.

use super::values::CompactDistinct;
use netguard_core::evidence::{DistinctValues, EvidenceRecord};
use std::collections::BTreeMap;

/// Number of buckets for ports. It bounds the memory, and makes the result independent of the order of arrival. A
/// sweep fills the bucket of its port; a peer-to-peer client tries another port on each peer and fills all buckets
/// evenly.
const BUCKETS: u32 = u32::BITS;
/// A record with more ports than this, or with hardly more hosts than ports, does not show which host was tried on
/// which port.
const MAX_PORTS_OF_A_RECORD: usize = 4;

/// Returns the buckets to which a record's failed hosts belong, a bit for each.
pub(super) fn buckets(record: &EvidenceRecord) -> u32 {
    let ports = match record.failed_ports.values() {
        DistinctValues::Exact(ports) if ports.len() <= MAX_PORTS_OF_A_RECORD => ports,
        _ => &[],
    };
    let (hosts, named) = (record.failed_hosts.count(), ports.len() as u64);
    if hosts == 0 || named > 1 && hosts < named * 2 {
        return 0;
    }
    // Fibonacci hashing: neighbouring ports fall far apart.
    let bucket = |port: &u64| port.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32 & u64::from(BUCKETS - 1);
    ports.iter().fold(0, |bits, port| bits | 1 << bucket(port))
}

/// Returns the numbers of the buckets.
pub(super) fn bucket_numbers(buckets: u32) -> impl Iterator<Item = u8> {
    (0u8..32).filter(move |bucket| buckets >> bucket & 1 > 0)
}

/// Returns how many more hosts failed on the busiest port than on the others on average; 0 unless they are at least
/// twice as many.
pub(super) fn hosts_beyond_average<'a>(hosts: impl Iterator<Item = (u8, &'a CompactDistinct)>) -> u64 {
    let mut buckets: BTreeMap<u8, Vec<&CompactDistinct>> = BTreeMap::new();
    hosts.for_each(|(bucket, hosts)| buckets.entry(bucket).or_default().push(hosts));
    let (mut busiest, mut all) = (0u64, 0u64);
    for hosts in buckets.into_values() {
        let hosts = CompactDistinct::count_union(hosts.into_iter());
        (busiest, all) = (busiest.max(hosts), all.saturating_add(hosts));
    }
    let average = (all - busiest) / u64::from(BUCKETS - 1);
    if busiest >= average.saturating_mul(2) { busiest - average } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{subject::Subject, time::Timestamp};
    use std::net::{IpAddr, Ipv4Addr};

    fn tried(host: u32, port: u16) -> EvidenceRecord {
        let subject = Subject::Source(IpAddr::V4(Ipv4Addr::LOCALHOST));
        let mut record = EvidenceRecord::new(subject, Timestamp::default(), Timestamp::default());
        record.failed_hosts.insert_address(IpAddr::V4(Ipv4Addr::from(host)));
        record.failed_ports.insert_port(port);
        record
    }

    #[test]
    fn a_sweep_stands_out_among_other_ports() {
        for peers in [10u16, 100, 1_000, 10_000] {
            let mut window: BTreeMap<u8, CompactDistinct> = BTreeMap::new();
            let add = |window: &mut BTreeMap<u8, CompactDistinct>, record: &EvidenceRecord| {
                bucket_numbers(buckets(record))
                    .for_each(|bucket| window.entry(bucket).or_default().add(&record.failed_hosts));
            };
            let found = |window: &BTreeMap<u8, CompactDistinct>| {
                hosts_beyond_average(window.iter().map(|(bucket, hosts)| (*bucket, hosts)))
            };
            for n in 0..peers {
                add(&mut window, &tried(u32::from(n), 1_024 + n.wrapping_mul(5_881) % 60_000));
            }
            assert!(found(&window) < 25, "{peers} peers");
            (0..60).for_each(|n| add(&mut window, &tried(0x0a00_0000 + n, 23)));
            let swept = found(&window);
            assert!(peers > 1_000 || (25..=100).contains(&swept), "{peers} peers: {swept}");
        }
    }
}
