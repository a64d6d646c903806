//! Limits how often clients may try to enrol. An attempt counts until it succeeds.
//!
//! Invariant: a source that exceeds its limit is refused while others are still accepted. The same holds for the wider
//! IPv6 prefixes that one customer or one provider may have, so that none of them can use up the limit of all sources.

use netguard_core::{
    net::{Prefix, canonical},
    rate::{Rate, TokenBucket},
};
use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

/// Default limit of one source. It is enough for a rack of hosts behind one NAT.
const SOURCE_RATE: Rate = Rate { burst: 40, period: Duration::from_secs(20) };
/// Limit of all sources together, so that enrolments do not overload the leader: each takes a signature and a Raft
/// entry.
const TOTAL_RATE: Rate = Rate { burst: 400, period: Duration::from_secs(8) };
/// Limits of the prefixes around an IPv6 source, the widest first. A customer may have a whole /48 with 65,536
/// sources (RFC 6177), and a provider has a /32. They get half and three quarters of the limit of all sources.
const IPV6_RATES: [(u8, Rate); 2] =
    [(32, Rate { burst: 300, ..TOTAL_RATE }), (48, Rate { burst: 200, ..TOTAL_RATE })];
/// Largest number of prefixes whose attempts are counted. When it is reached, prefixes that have regained their whole
/// limit are removed. If that is not enough, the attempt is refused.
const MAX_BUCKETS: usize = 4_096;

/// Limits attempts to enrol, which need no certificate: for each source (an IPv4 address or an IPv6 /64), for the wider
/// prefixes of an IPv6 source, and for all sources together.
#[derive(Debug)]
pub(crate) struct EnrolmentLimits {
    source_rate: Rate,
    buckets: Mutex<Buckets>,
}

#[derive(Debug)]
struct Buckets {
    all: TokenBucket,
    sources: HashMap<Prefix, TokenBucket>,
}

impl EnrolmentLimits {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            source_rate: SOURCE_RATE,
            buckets: Mutex::new(Buckets { all: TokenBucket::full(TOTAL_RATE, now), sources: HashMap::new() }),
        }
    }

    pub(crate) fn with_source_burst(self, attempts: u32) -> Self {
        Self { source_rate: Rate { burst: attempts.into(), ..SOURCE_RATE }, ..self }
    }

    fn limits_of(&self, source: IpAddr) -> Vec<(Prefix, Rate)> {
        let (wider, own) = if canonical(source).is_ipv6() { (&IPV6_RATES[..], 64) } else { (&[][..], 32) };
        let levels = wider.iter().copied().chain([(own, self.source_rate)]);
        levels.map(|(len, rate)| (Prefix::containing(source, len), rate)).collect()
    }

    /// Takes back an attempt that has succeeded.
    pub(crate) fn refund(&self, source: IpAddr) {
        let mut buckets = self.buckets.lock().unwrap_or_else(PoisonError::into_inner);
        buckets.all.refund();
        for (prefix, _) in self.limits_of(source) {
            buckets.sources.entry(prefix).and_modify(TokenBucket::refund);
        }
    }

    /// Returns whether `source` may try to enrol now, and counts the attempt if so.
    pub(crate) fn allow(&self, source: IpAddr, now: Instant) -> bool {
        let mut buckets = self.buckets.lock().unwrap_or_else(PoisonError::into_inner);
        let Buckets { all, sources } = &mut *buckets;
        let own = self.limits_of(source);
        if sources.len() + own.len() > MAX_BUCKETS {
            sources.retain(|_, bucket| !bucket.is_full(now));
            if sources.len() + own.len() > MAX_BUCKETS {
                return false;
            }
        }
        // The widest prefix is checked first, so that one without attempts left adds no entries for the prefixes within
        // it.
        let has_some = |(prefix, rate): &(Prefix, Rate)| {
            sources.entry(*prefix).or_insert(TokenBucket::full(*rate, now)).check(1, now).is_ok()
        };
        if all.check(1, now).is_err() || !own.iter().all(has_some) {
            return false;
        }
        all.spend(1, now);
        for (prefix, _) in &own {
            if let Some(bucket) = sources.get_mut(prefix) {
                bucket.spend(1, now);
            }
        }
        true
    }
}

/// Returns the address that stands for a source: an IPv4 address itself, or the first address of an IPv6 /64.
pub(super) fn source_address(source: IpAddr) -> IpAddr {
    match canonical(source) {
        IpAddr::V6(address) => {
            IpAddr::V6(std::net::Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)))
        }
        v4 @ IpAddr::V4(_) => v4,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv6Addr;

    #[test]
    fn a_source_over_its_limit_is_refused_while_others_are_accepted() {
        let start = Instant::now();
        let limit = EnrolmentLimits::new(start);
        let (attacker, honest): (IpAddr, IpAddr) =
            ("2001:db8::1".parse().unwrap(), "192.0.2.1".parse().unwrap());
        assert_eq!((0..1000).filter(|_| limit.allow(attacker, start)).count(), 40);
        assert!(!limit.allow("2001:db8::2".parse().unwrap(), start), "the same /64");
        assert!(limit.allow(honest, start));
        assert!(limit.allow(attacker, start + Duration::from_secs(1)));
    }

    #[test]
    fn only_failed_attempts_use_up_the_limit() {
        for source in ["192.0.2.1", "2001:db8::1"] {
            let (now, source) = (Instant::now(), source.parse().unwrap());
            let limit = EnrolmentLimits::new(now).with_source_burst(100);
            for _ in 0..20_000 {
                assert!(limit.allow(source, now));
                limit.refund(source);
            }
            assert_eq!((0..1_000).filter(|_| limit.allow(source, now)).count(), 100);
        }
    }

    #[test]
    fn one_ipv6_prefix_cannot_use_up_the_limit_of_all_sources() {
        let start = Instant::now();
        let other: IpAddr = "2001:db9::1".parse().unwrap();
        for (shift, all_of_it) in [(64, 200), (80, 300)] {
            let limit = EnrolmentLimits::new(start);
            let source = |n: u128| IpAddr::V6(Ipv6Addr::from_bits((0x2001_0db8_u128 << 96) + (n << shift)));
            let mut allowed = 0;
            for second in 0..60 {
                let now = start + Duration::from_secs(second);
                allowed += (0..2_000).filter(|n| limit.allow(source(*n), now)).count();
                assert!(limit.allow(other, now) && limit.allow("192.0.2.1".parse().unwrap(), now));
            }
            assert!((all_of_it..all_of_it + 60 * 38).contains(&allowed), "{allowed}");
        }
    }

    #[test]
    fn all_sources_together_are_bounded_in_work_and_memory() {
        let start = Instant::now();
        let limit = EnrolmentLimits::new(start);
        let allowed =
            (0..20_000u32).filter(|i| limit.allow(IpAddr::V4((*i + 0x0a00_0000).into()), start)).count();
        assert_eq!(allowed, 400);
        assert!(limit.buckets.lock().unwrap().sources.len() <= MAX_BUCKETS);
        assert!(limit.allow("192.0.2.1".parse().unwrap(), start + Duration::from_secs(60)));
    }
}
