//! Measures which share of all addresses is blocked.

use super::{Ledger, Refusal};
use netguard_core::{decision::Decision, net::Prefix};

/// The number of IPv4 addresses.
const IPV4: u128 = 1 << 32;
/// The number of /64s in the IPv6 addresses that are given out so far (2000::/3). A /64 is usually one
/// customer.
const IPV6: u128 = 1 << 61;

/// The share of all addresses that the allowlist can cover without a confirmation, in percent.
const MAX_ALLOWED_PERCENT: u32 = 10;
/// Entries for less than one part in this number of all addresses need no confirmation: an allowlist full of
/// them stays below the limit.
const NARROW_FRACTION: u128 = 1 << 17;

/// The share of all addresses that is blocked or throttled. Addresses with several decisions are counted for
/// each, so that the result is never too small.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct AddressShare {
    ipv4: u128,
    ipv6: u128,
}

impl AddressShare {
    pub(super) fn from_decisions<'a>(decisions: impl Iterator<Item = &'a Decision>) -> Self {
        let mut share = Self::default();
        decisions.filter(|decision| !decision.is_simulated()).for_each(|decision| share.insert(decision));
        share
    }

    pub(super) fn insert(&mut self, decision: &Decision) {
        if let Some(prefix) = decision.target.source() {
            let total = self.total_for(&prefix);
            *total = total.saturating_add(address_count(&prefix));
        }
    }

    pub(super) fn remove(&mut self, decision: &Decision) {
        if let Some(prefix) = decision.target.source() {
            let total = self.total_for(&prefix);
            *total = total.saturating_sub(address_count(&prefix));
        }
    }

    fn total_for(&mut self, prefix: &Prefix) -> &mut u128 {
        if prefix.is_ipv4() { &mut self.ipv4 } else { &mut self.ipv6 }
    }
}

/// Returns the size of a prefix, in addresses for IPv4 and in /64s for IPv6.
fn address_count(prefix: &Prefix) -> u128 {
    let whole: u8 = if prefix.is_ipv4() { 32 } else { 64 };
    1 << whole.saturating_sub(prefix.prefix_len())
}

impl Ledger {
    /// Checks that enough addresses stay reachable after a new decision about `prefix`.
    ///
    /// Errors: [`Refusal::AddressShare`].
    pub(super) fn check_share(&self, prefix: &Prefix) -> Result<(), Refusal> {
        let percent = self.policy().max_address_share_percent;
        let mut share = self.derived.share;
        let (all, family) = if prefix.is_ipv4() { (IPV4, "IPv4") } else { (IPV6, "IPv6") };
        // A single address does not change the share noticeably, and automatic decisions cover only one.
        let narrow = address_count(prefix) == 1;
        if narrow || (*share.total_for(prefix) + address_count(prefix)) * 100 <= all * u128::from(percent) {
            return Ok(());
        }
        Err(Refusal::AddressShare { prefix: *prefix, family: family.to_owned(), percent })
    }

    /// Checks that enough addresses can be blocked after `prefix` was added to the allowlist. Addresses in
    /// several entries are counted once.
    ///
    /// Errors: [`Refusal::AllowedShare`].
    pub(super) fn check_allowed_share(&self, prefix: &Prefix) -> Result<(), Refusal> {
        let (all, family) = if prefix.is_ipv4() { (IPV4, "IPv4") } else { (IPV6, "IPv6") };
        if address_count(prefix) < all / NARROW_FRACTION {
            return Ok(());
        }
        let everything = Prefix::containing(prefix.address(), 0);
        let within = |inner: &Prefix, outer: &Prefix| {
            outer.prefix_len() <= inner.prefix_len() && outer.contains(inner.address())
        };
        let (mut covered, mut last) = (address_count(prefix), None);
        for entry in self.allowlist.overlapping(&everything) {
            let known = entry.prefix;
            if within(prefix, &known) {
                return Ok(());
            }
            // The entries are sorted, so that only the last one counted can contain the next.
            if !within(&known, prefix) && !last.is_some_and(|last| within(&known, &last)) {
                covered = covered.saturating_add(address_count(&known));
                last = Some(known);
            }
        }
        if covered * 100 <= all * u128::from(MAX_ALLOWED_PERCENT) {
            return Ok(());
        }
        let (family, percent) = (family.to_owned(), MAX_ALLOWED_PERCENT);
        Err(Refusal::AllowedShare { prefix: *prefix, family, percent })
    }
}
