//! Test entries for a firewall: any number, all different, created in parts as a cluster sends them.

use netguard_core::{
    decision::{DecisionId, Target, Verb},
    net::Prefix,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::Entry;
use netguard_proto::convert::{Delta, SnapshotPart};
use netguard_responder::conformance::seconds_from_now;
use std::net::{IpAddr, Ipv4Addr};

/// Number of entries in one part of a snapshot.
const ENTRIES_PER_PART: usize = 4_096;
/// The first address. A quarter of the address space is enough for millions of entries.
const FIRST_ADDRESS: u32 = 0x1400_0000;
/// The addresses are spread over this number of bits, like those of a blocklist. They are all different,
/// because multiplication by an odd number modulo a power of two is a bijection.
const SPREAD_BITS: u32 = 23;
const MULTIPLIER: u32 = 2_654_435_761;
/// Lifetime of the entries in seconds: long enough that nothing expires during a measurement.
const LIFETIME_SECONDS: u64 = 24 * 3600;

/// A number of entries that are created when they are needed.
#[derive(Debug, Clone)]
pub(super) struct Entries {
    numbers: std::ops::Range<u32>,
    are_prefixes: bool,
    always_included: Option<IpAddr>,
}

impl Entries {
    /// Returns this number of addresses, including `always`.
    pub(super) fn addresses(count: u32, always: Option<IpAddr>) -> Self {
        let others = count.saturating_sub(u32::from(always.is_some()));
        Self { numbers: 0..others, are_prefixes: false, always_included: always }
    }

    /// Returns this number of prefixes with eight different lengths, none of which contains another.
    pub(super) fn prefixes(count: u32) -> Self {
        Self { numbers: 0..count, are_prefixes: true, always_included: None }
    }

    /// Returns the same number of entries, half of which are replaced by others.
    pub(super) fn half_replaced(mut self) -> Self {
        let half = self.numbers.end / 2;
        self.numbers = half..self.numbers.end + half;
        self
    }

    /// Returns a snapshot with these entries, in parts. The caller must mark the last part.
    pub(super) fn snapshot_parts(self, revision: u64) -> impl Iterator<Item = SnapshotPart> {
        let expires_at = seconds_from_now(LIFETIME_SECONDS);
        let Self { numbers, are_prefixes: prefixes, always_included: always } = self;
        let mut sources = always.map(Prefix::host).into_iter().chain(numbers.map(move |number| {
            if prefixes { network_prefix(number) } else { Prefix::host(address(number)) }
        }));
        std::iter::from_fn(move || {
            let entries: Vec<_> =
                sources.by_ref().take(ENTRIES_PER_PART).map(|source| entry(source, expires_at)).collect();
            (!entries.is_empty()).then(|| SnapshotPart {
                ledger_id: "lab".into(),
                revision,
                entries,
                never_block: Vec::new(),
                last: false,
                throttle_per_minute: None,
                holds: Vec::new(),
                left_out: Vec::new(),
            })
        })
    }
}

/// Returns an entry for an address that [`Entries::addresses`] does not contain.
pub(super) fn extra_entry(number: u32) -> Entry {
    let address = Ipv4Addr::from(FIRST_ADDRESS - 1 - number % 0x00ff_0000);
    entry(Prefix::host(address.into()), seconds_from_now(LIFETIME_SECONDS))
}

/// Returns a delta without changes.
pub(super) fn empty_delta() -> Delta {
    Delta::default()
}

fn spread(number: u32) -> u32 {
    number.wrapping_mul(MULTIPLIER) & ((1 << SPREAD_BITS) - 1)
}

fn address(number: u32) -> IpAddr {
    IpAddr::V4(Ipv4Addr::from(FIRST_ADDRESS + spread(number)))
}

/// Returns a prefix from /24 to /31. Each is in a /24 network of its own.
fn network_prefix(number: u32) -> Prefix {
    let network = (spread(number) & 0x003f_ffff) << 8;
    let len = 24 + u8::try_from(number % 8).unwrap_or(0);
    Prefix::containing(Ipv4Addr::from(FIRST_ADDRESS.wrapping_add(network)).into(), len)
}

fn entry(source: Prefix, expires_at: Timestamp) -> Entry {
    Entry {
        decision: DecisionId(1),
        verb: Verb::Block,
        target: Target::Source(source),
        expires_at,
        trace: TraceParent::default(),
        revision: 1,
        rollout: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn targets(entries: Entries) -> BTreeSet<Target> {
        entries.snapshot_parts(1).flat_map(|part| part.entries).map(|entry| entry.target).collect()
    }

    #[test]
    fn entries_have_the_requested_number_and_are_all_different() {
        let always = Some("10.77.0.101".parse().unwrap());
        let some = Entries::addresses(20_001, always);
        let first = targets(some.clone());
        let other = targets(some.half_replaced());
        assert_eq!((first.len(), other.len()), (20_001, 20_001));
        assert_eq!(first.intersection(&other).count(), 10_001);
        assert!(!first.contains(&extra_entry(3).target));
        let prefixes: Vec<_> =
            Entries::prefixes(20_000).snapshot_parts(1).flat_map(|part| part.entries).collect();
        let networks: BTreeSet<_> = prefixes
            .iter()
            .map(|entry| match entry.target {
                Target::Source(source) | Target::SourceAt(_, source) => {
                    Prefix::containing(source.address(), 24)
                }
                Target::Service(_) | Target::Flood(_) => unreachable!(),
            })
            .collect();
        assert_eq!(networks.len(), 20_000);
    }
}
