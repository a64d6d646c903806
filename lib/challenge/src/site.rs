//! The load of one website on this host, and the requests that it admits.
//!
//! Invariant: clients that have not solved the puzzle draw on two buckets, so at most twice the site's rate arrives,
//! besides the static files of its pages.

use crate::{
    allowance::{Bucket, Rank},
    clients::Clients,
    passes::Pass,
    request::{Class, is_static_file, is_within},
    visit::{Demand, Visit},
};
use netguard_core::{
    policy::{Mode, Site},
    time::Timestamp,
};
use std::time::Duration;

/// A site is busy once it is ahead of its rate by the requests of this time.
const BURST: Duration = Duration::from_secs(10);
/// The own share of an address is the site's rate divided by this.
const SHARES: u32 = 10;
/// A site is calm again after this time below its rate.
const CALM_AFTER: Duration = Duration::from_secs(300);
/// The rate that challenged clients without a pass share at a site that has none.
const DEFAULT_PER_SECOND: u32 = 10;

/// What a site has received.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SiteCounts {
    pub requests: u64,
    pub challenged: u64,
    pub limited: u64,
    pub passes: u64,
    pub peak_per_second: u64,
    pub busy_until: Timestamp,
    pub many_passes_until: Timestamp,
}

#[derive(Debug, Default)]
pub(crate) struct SiteState {
    pub(crate) settings: Site,
    pub(crate) counts: SiteCounts,
    /// Distinguishes the shares of one address at different sites.
    pub(crate) salt: u64,
    /// For clients without a pass.
    shared: Bucket,
    /// For clients that have waited instead of solving the puzzle. While the site is calm, heavy ones use it too.
    extra: Bucket,
    reserved_for_regulars: Bucket,
    reserved_for_classes: [Bucket; Class::Other as usize],
    demand: Bucket,
    new_passes: Bucket,
    /// The number of the current ten seconds, and their requests.
    window: (u64, u64),
}

impl SiteState {
    fn per_minute(&self) -> u32 {
        self.settings.requests_per_second.unwrap_or(DEFAULT_PER_SECOND).saturating_mul(60)
    }

    /// Returns whether a request is neither counted nor limited.
    pub(crate) fn exempts(&self, visit: &Visit<'_>) -> bool {
        let is_public = ["/robots.txt", "/favicon.ico"].contains(&visit.request.target)
            || is_within(&visit.path, "/.well-known/")
            || self.settings.never.iter().any(|prefix| is_within(&visit.path, prefix));
        is_public && visit.block().is_none()
    }

    /// Counts a request, and returns whether it is served.
    pub(crate) fn admits(&mut self, visit: &Visit<'_>, pass: Pass, clients: &mut Clients) -> bool {
        self.count(visit.now);
        if pass == Pass::JustSolved {
            self.count_new_pass(visit.now);
        }
        if matches!(pass, Pass::JustSolved | Pass::Solved) {
            clients.regulars.served(visit.hash, visit.now);
            return true;
        }
        if self.is_brought_by_page(visit, clients) {
            return true;
        }

        // Only requests that are served use up the share, so a heavy address still gets its own.
        let share_key = visit.hash ^ self.salt;
        let mut share = clients.shares.get_shared(share_key);
        let is_modest = share.admits(visit.now, self.per_minute() / SHARES, 3 * BURST);
        let rank = if is_modest { Rank::Modest } else { Rank::Heavy };
        let is_regular = clients.regulars.contains(visit.hash, visit.now);
        let is_free = self.admits_freely(visit, rank);
        if !is_free && !self.admits_within_rate(visit, pass, rank, is_regular) {
            return false;
        }
        clients.shares.set(share_key, share);
        // A scraper must not become a regular by what it gets of the shared rate.
        if is_free || is_regular {
            clients.regulars.served(visit.hash, visit.now);
        }
        true
    }

    fn is_costly(&self, visit: &Visit<'_>) -> bool {
        self.settings.always.iter().any(|text| visit.path.contains(text))
    }

    fn is_brought_by_page(&mut self, visit: &Visit<'_>, clients: &mut Clients) -> bool {
        if visit.class != Class::Resource || visit.block().is_some() || self.is_costly(visit) {
            return false;
        }
        if is_static_file(&visit.path) {
            return clients.take_file(visit);
        }
        // A scraper can request any page as an image, so such requests stay within the rate.
        visit.request.is_for_image_or_style()
            && visit.now >= self.counts.busy_until
            && clients.take_file(visit)
            && self.extra.admits(visit.now, self.per_minute(), Rank::Embedded.burst())
    }

    /// Adds a request to the load, and returns whether it needs no pass.
    fn admits_freely(&mut self, visit: &Visit<'_>, rank: Rank) -> bool {
        let now = visit.now;
        let rate = self.per_minute();
        let has_limit = self.settings.requests_per_second.is_some();
        // A heavy address is limited by itself, and does not make the site busy for all.
        if has_limit
            && rank == Rank::Modest
            && visit.block().is_none()
            && !self.demand.admits(now, rate, BURST)
        {
            self.counts.busy_until = now.saturating_add(CALM_AFTER);
        }
        if visit.demand != Demand::WhileBusy {
            return false;
        }
        if self.settings.mode.is_some_and(|mode| mode != Mode::Enforce) {
            return true;
        }
        if now < self.counts.busy_until || self.is_costly(visit) {
            return false;
        }
        match rank {
            _ if !has_limit => true,
            Rank::Heavy => self.extra.admits(now, rate, rank.burst()),
            _ => {
                // The site would otherwise begin its busy time with a second burst.
                self.shared.admits(now, rate, rank.burst());
                true
            }
        }
    }

    fn admits_within_rate(&mut self, visit: &Visit<'_>, pass: Pass, rank: Rank, is_regular: bool) -> bool {
        let now = visit.now;
        let rate = self.per_minute();
        let has_waited = pass == Pass::Waited;
        // On a calm site, a heavy address has had its turn in the other bucket.
        let has_had_turn = rank == Rank::Heavy
            && visit.demand == Demand::WhileBusy
            && now >= self.counts.busy_until
            && !self.is_costly(visit);
        let may_share = visit.class != Class::Page && visit.block().is_none() && !has_had_turn;
        if !has_waited && !may_share {
            return false;
        }
        let rank = if self.takes_reserve(visit, rank, is_regular) { Rank::Reserved } else { rank };
        has_waited && self.extra.admits(now, rate, rank.burst())
            || may_share && self.shared.admits(now, rate, rank.burst())
    }

    /// A scraper with many addresses takes all that it can get. So half of the rate is reserved for regular clients, and an
    /// eighth for each of four classes.
    fn takes_reserve(&mut self, visit: &Visit<'_>, rank: Rank, is_regular: bool) -> bool {
        let rate = self.per_minute();
        if is_regular && self.reserved_for_regulars.admits(visit.now, rate / 2, rank.burst()) {
            return true;
        }
        let reserve = self.reserved_for_classes.get_mut(visit.class as usize);
        reserve.is_some_and(|reserve| reserve.admits(visit.now, rate / 8, 3 * rank.burst()))
    }

    fn count(&mut self, now: Timestamp) {
        let number = now.as_secs() / BURST.as_secs();
        let requests = if self.window.0 == number { self.window.1 + 1 } else { 1 };
        self.window = (number, requests);
        self.counts.requests += 1;
        self.counts.peak_per_second = self.counts.peak_per_second.max(requests.div_ceil(BURST.as_secs()));
    }

    fn count_new_pass(&mut self, now: Timestamp) {
        self.counts.passes += 1;
        let per_minute = self.per_minute();
        if !self.new_passes.admits(now, per_minute / 2, 6 * BURST) {
            self.counts.many_passes_until = now.saturating_add(CALM_AFTER);
        }
    }

    /// Takes other settings. With another rate, the site begins calm.
    pub(crate) fn set(&mut self, settings: Site) {
        if settings.requests_per_second != self.settings.requests_per_second {
            *self = Self {
                counts: SiteCounts { busy_until: Timestamp::default(), ..self.counts },
                ..Self::default()
            };
        }
        self.settings = settings;
    }
}
