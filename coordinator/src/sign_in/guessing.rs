//! Limits attempts to guess passwords and codes, and to sign in with forged links or forged answers of a provider.
//!
//! Invariant: a browser that signed in before has a limit of its own, so that guessing by others never locks a person out.

use netguard_core::{
    net::{Prefix, canonical},
    rate::{Rate, TokenBucket},
};
use netguard_ledger::people::SecretHash;
use std::{
    collections::HashMap,
    hash::Hash,
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// Limit for a name from one source, and for a known browser.
const ACCOUNT_RATE: Rate = Rate { burst: 5, period: Duration::from_secs(60) };
/// Limit for a name from all sources, and for a source with all names: the people of an office may share one address.
const WIDE_RATE: Rate = Rate { burst: 60, period: Duration::from_secs(60) };
/// Limit for wrong codes of a person, from all sources together. A guess is right three times in a million, so a day of guessing with the
/// right password succeeds in 0.4 % of the cases.
const CODE_RATE: Rate = Rate { burst: 5, period: Duration::from_secs(300) };
/// Maximum number of names and sources whose attempts are counted. When it is reached, those with all attempts left are removed. If that
/// is not enough, unknown browsers have to wait.
const MAX_BUCKETS: usize = 32_768;
/// Minimum time between two such removals, each of which takes a millisecond.
const CLEAN_UP_INTERVAL: Duration = Duration::from_secs(1);

/// The remaining attempts of unknown and of known browsers.
#[derive(Debug, Default)]
pub(super) struct Guessing {
    strangers: Mutex<Buckets<Stranger>>,
    /// Has at most one entry for each browser in the ledger.
    browsers: Mutex<Buckets<SecretHash>>,
    /// The remaining attempts with unverified links and provider answers, by source.
    unverified: Mutex<Buckets<Prefix>>,
    /// The remaining attempts with codes, by person and by known browser, session or link.
    codes: Mutex<Buckets<(String, Option<SecretHash>)>>,
}

#[derive(Debug)]
struct Buckets<K> {
    left: HashMap<K, TokenBucket>,
    cleaned_up_at: Option<Instant>,
}

impl<K> Default for Buckets<K> {
    fn default() -> Self {
        Self { left: HashMap::new(), cleaned_up_at: None }
    }
}

/// The keys by which attempts of unknown browsers are counted. A source is an IPv4 address or an IPv6 /64.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Stranger {
    Source(Prefix),
    Account(String, Prefix),
    Name(String),
}

impl Guessing {
    /// Counts an attempt to sign in as `name`. `browser` is the digest of a browser's secret if it signed in as this person
    /// before.
    ///
    /// Errors: there were too many; returns the time to wait.
    pub(super) fn count(
        &self,
        name: &str,
        source: IpAddr,
        browser: Option<SecretHash>,
        now: Instant,
    ) -> Result<(), Duration> {
        if let Some(browser) = browser {
            return lock(&self.browsers).spend(&[(browser, ACCOUNT_RATE)], now);
        }
        let source = network_of(source);
        // The source is checked first, so that a source without attempts left adds no entries for names.
        let limits = [
            (Stranger::Source(source), WIDE_RATE),
            (Stranger::Account(name.to_owned(), source), ACCOUNT_RATE),
            (Stranger::Name(name.to_owned()), WIDE_RATE),
        ];
        lock(&self.strangers).spend(&limits, now)
    }

    /// Counts an attempt with a code, after the right password or with a valid link.
    ///
    /// Errors: there were too many; returns the time to wait.
    pub(super) fn count_code(
        &self,
        name: &str,
        client: Option<SecretHash>,
        now: Instant,
    ) -> Result<(), Duration> {
        lock(&self.codes).spend(&[((name.to_owned(), client), CODE_RATE)], now)
    }

    /// Forgets the attempts of [`Self::count_code`] after a right code.
    pub(super) fn forget_codes(&self, name: &str, client: Option<SecretHash>) {
        lock(&self.codes).left.remove(&(name.to_owned(), client));
    }

    /// Counts an unknown link, or an answer of a provider that was not verified yet. Anybody can forge these, and each causes a request to
    /// the leader or to the provider, which could then refuse everybody's requests.
    ///
    /// Errors: there were too many from this source; returns the time to wait.
    pub(super) fn count_unverified(&self, source: IpAddr, now: Instant) -> Result<(), Duration> {
        let mut sources = lock(&self.unverified);
        // If the table is full, everybody is admitted, since refusing would lock people out. Other limits bound the attempts in progress.
        if !sources.has_space(1, now) {
            return Ok(());
        }
        sources.spend(&[(network_of(source), WIDE_RATE)], now)
    }
}

/// Returns the IPv4 address, or the IPv6 /64.
fn network_of(source: IpAddr) -> Prefix {
    let source = canonical(source);
    Prefix::containing(source, if source.is_ipv6() { 64 } else { 32 })
}

fn lock<K>(buckets: &Mutex<Buckets<K>>) -> MutexGuard<'_, Buckets<K>> {
    buckets.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<K: Clone + Eq + Hash> Buckets<K> {
    /// Counts an attempt if all limits allow it.
    fn spend(&mut self, limits: &[(K, Rate)], now: Instant) -> Result<(), Duration> {
        if !self.has_space(limits.len(), now) {
            return Err(Duration::from_secs(60));
        }
        for (key, rate) in limits {
            let bucket = self.left.entry(key.clone()).or_insert_with(|| TokenBucket::full(*rate, now));
            bucket.check(1, now)?;
        }
        for (key, _) in limits {
            if let Some(bucket) = self.left.get_mut(key) {
                bucket.spend(1, now);
            }
        }
        Ok(())
    }

    fn has_space(&mut self, needed: usize, now: Instant) -> bool {
        let fits = |left: &HashMap<K, TokenBucket>| left.len() + needed <= MAX_BUCKETS;
        let is_recent = |at: Instant| now.saturating_duration_since(at) < CLEAN_UP_INTERVAL;
        if !fits(&self.left) && !self.cleaned_up_at.is_some_and(is_recent) {
            self.cleaned_up_at = Some(now);
            self.left.retain(|_, bucket| !bucket.is_full(now));
        }
        fits(&self.left)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv6Addr;

    fn allowed(
        guessing: &Guessing,
        tries: u32,
        name: impl Fn(u32) -> String,
        source: impl Fn(u32) -> IpAddr,
    ) -> usize {
        let now = Instant::now();
        (0..tries).filter(|n| guessing.count(&name(*n), source(*n), None, now).is_ok()).count()
    }

    #[test]
    fn a_source_has_five_attempts_a_minute_for_a_name() {
        let (guessing, start) = (Guessing::default(), Instant::now());
        let source = |n: u128| IpAddr::V6(Ipv6Addr::from_bits((0x2001_0db8_u128 << 96) + n));
        let count = |n, now| guessing.count("alice", source(n), None, now);
        assert_eq!((0..100).filter(|n| count(*n, start).is_ok()).count(), 5, "a /64 is one source");
        let wait = count(1, start).unwrap_err();
        assert!(wait < Duration::from_secs(13) && !wait.is_zero(), "{wait:?}");
        assert!(count(1, start + Duration::from_secs(13)).is_ok());
        assert!(count(1 << 64, start).is_ok(), "another /64");
    }

    #[test]
    fn names_and_sources_are_limited_as_a_whole() {
        let many = |n: u32| IpAddr::V4((0x0a00_0000 + n).into());
        assert_eq!(allowed(&Guessing::default(), 1_000, |_| "alice".into(), many), 60);
        let one = |_| "192.0.2.7".parse().unwrap();
        assert_eq!(allowed(&Guessing::default(), 1_000, |n| format!("user-{n}"), one), 60);
    }

    #[test]
    fn a_source_that_forges_links_has_to_wait_and_others_have_not() {
        let (guessing, now) = (Guessing::default(), Instant::now());
        let count = |source: &str| guessing.count_unverified(source.parse().unwrap(), now);
        assert_eq!((0..1_000).filter(|_| count("192.0.2.7").is_ok()).count(), 60);
        assert!(count("192.0.2.8").is_ok());
        for n in 0..2 * u32::try_from(MAX_BUCKETS).unwrap() {
            assert!(guessing.count_unverified(IpAddr::V4((0x0a00_0000 + n).into()), now).is_ok());
        }
    }

    #[test]
    fn guessing_never_locks_out_a_browser_that_signed_in_before() {
        let (guessing, now) = (Guessing::default(), Instant::now());
        let browser = SecretHash::of("ngb_x");
        for n in 0..50_000_u32 {
            let source = IpAddr::V4((0x0a00_0000 + n).into());
            let _ = guessing.count(&format!("user-{}", n % 3_000), source, None, now);
        }
        let source = "10.0.0.1".parse().unwrap();
        assert!(guessing.count("user-1", source, None, now).is_err());
        assert!(lock(&guessing.strangers).left.len() <= MAX_BUCKETS);
        let own = (0..10).filter(|_| guessing.count("user-1", source, Some(browser), now).is_ok());
        assert_eq!(own.count(), 5);
    }
}
