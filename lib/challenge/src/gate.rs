//! Decides about each request.

use crate::{
    Challenge, Request, SiteCounts,
    allowance::Bucket,
    regulars::Regulars,
    request::{Class, is_within},
    site::SiteState,
    ticket::Ticket,
};
use foldhash::quality::FixedState;
use netguard_core::{
    decision::DecisionId,
    net::address_to_number,
    policy::{Mode, Site},
    standing::holder,
    time::Timestamp,
};
use ring::hmac;
use std::{collections::BTreeMap, hash::BuildHasher as _, net::IpAddr, time::Duration};

/// A browser needs 65,000 hashes on average, and less than a second.
const ZERO_BITS: u64 = 16;
const PASS_SECONDS: u64 = 86_400;
const PASS_PER_MINUTE: u32 = 600;
/// A blocked source may be guessing passwords, so it can send only a few forms, however many passes it has.
const BLOCKED_WRITES_PER_MINUTE: u32 = 10;
/// They take 1 MiB. Passes that meet in one share its rate.
const PASS_SLOTS: u64 = 1 << 16;
const MINUTE: Duration = Duration::from_secs(60);

/// When a client needs a pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Demand {
    WhileBusy,
    /// An access rule names it, so every site is busy for it.
    Always,
    /// It is blocked, so every request needs a pass for this decision.
    Blocked(DecisionId),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    Pass,
    Challenge(Challenge),
    /// The client cannot show a page, and has to try again later.
    Limited,
}

/// The websites of one host.
#[derive(Debug, Default)]
pub struct Gate {
    keys: Vec<hmac::Key>,
    /// The most specific pattern first.
    sites: Vec<(String, SiteState)>,
    other_sites: SiteState,
    regulars: Regulars,
    passes: PassRates,
    hasher: FixedState,
    issued: u64,
}

/// The last user of each slot, and its requests.
#[derive(Debug, Default)]
struct PassRates(Vec<(u64, Bucket)>);

impl PassRates {
    /// Counts a request. Returns whether the id is new here, or `None` above its rate.
    fn count(&mut self, id: u64, now: Timestamp, per_minute: u32) -> Option<bool> {
        self.0.resize(usize::try_from(PASS_SLOTS).ok()?, Default::default());
        let (user, bucket) = self.0.get_mut(usize::try_from(id % PASS_SLOTS).ok()?)?;
        bucket.admits(now, per_minute, MINUTE).then(|| std::mem::replace(user, id) != id)
    }
}

#[expect(clippy::cast_possible_truncation, reason = "both halves are used")]
const fn folded(number: u128) -> u64 {
    (number >> 64) as u64 ^ number as u64
}

impl Gate {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { hasher: FixedState::with_seed(seed), ..Self::default() }
    }

    /// Replaces the sites and the keys, of which the first one signs. Sites that stay keep their counts.
    pub fn configure(&mut self, sites: BTreeMap<String, Site>, keys: &[impl AsRef<[u8]>]) {
        self.keys = keys.iter().map(|key| hmac::Key::new(hmac::HMAC_SHA256, key.as_ref())).collect();
        let mut known = BTreeMap::from_iter(std::mem::take(&mut self.sites));
        for (pattern, settings) in sites {
            let mut state = known.remove(&pattern).unwrap_or_default();
            state.set(settings);
            self.sites.push((pattern, state));
        }
        self.sites.sort_by_key(|(pattern, _)| (pattern.starts_with('*'), !pattern.len()));
    }

    pub fn counts(&self) -> impl Iterator<Item = (&str, SiteCounts)> {
        self.sites.iter().map(|(name, state)| (&**name, state.counts))
    }

    pub fn decide(
        &mut self,
        client: IpAddr,
        request: &Request<'_>,
        demand: Demand,
        now: Timestamp,
    ) -> Verdict {
        let site = match self.sites.iter_mut().find(|(pattern, _)| request.is_for(pattern)) {
            Some((_, site)) if site.settings.mode != Some(Mode::Off) => site,
            _ if demand == Demand::WhileBusy => return Verdict::Pass,
            _ => &mut self.other_sites,
        };
        let (path, client) = (request.path(), folded(address_to_number(holder(client))));
        let blocked = if let Demand::Blocked(id) = demand { Some(folded(id.0)) } else { None };
        let is_exempt = blocked.is_none()
            && (["/robots.txt", "/favicon.ico"].contains(&request.target)
                || is_within(&path, "/.well-known/")
                || site.settings.never.iter().any(|it| is_within(&path, it)));
        let Some(key) = self.keys.first().filter(|_| !is_exempt) else { return Verdict::Pass };

        let age = |ticket: &Ticket| now.as_secs().saturating_sub(ticket.issued_at);
        let is_valid =
            |ticket: &Ticket| age(ticket) < PASS_SECONDS && blocked.is_none_or(|id| id == ticket.decision);
        let solved = request
            .cookie("netguard_pass")
            .and_then(|it| Ticket::read_solved(it, &self.keys, request))
            .filter(is_valid);
        let counted = solved.and_then(|ticket| {
            Some(self.passes.count(ticket.id, now, PASS_PER_MINUTE)? && age(&ticket) < 60)
        });
        if counted == Some(true) {
            site.count_new_pass(now);
        }
        let is_busy = site.count(counted.is_some() || blocked.is_some(), now)
            || site.settings.always.iter().any(|it| path.contains(it));
        let needs_pass =
            demand != Demand::WhileBusy || is_busy && site.settings.mode.is_none_or(|it| it == Mode::Enforce);

        let (hash, class, rate) = (self.hasher.hash_one(client), request.class(&path), site.per_minute());
        let (has_earned, is_regular) = (!needs_pass || counted.is_some(), self.regulars.contains(hash, now));
        let waiting = request
            .cookie("netguard_wait")
            .filter(|_| !has_earned)
            .and_then(|it| Ticket::read(it, &self.keys, request));
        let waiting = waiting.filter(|it| is_valid(it) && it.client == client);
        let is_admitted = has_earned
            || waiting.is_some_and(|it| age(&it) >= Challenge::WAIT_SECONDS)
                && site.waited.admits(class, is_regular, now, rate)
            || blocked.is_none() && class != Class::Page && site.shared.admits(class, is_regular, now, rate);
        if is_admitted
            && blocked
                .filter(|_| request.is_write())
                .is_none_or(|id| self.passes.count(id, now, BLOCKED_WRITES_PER_MINUTE).is_some())
        {
            // A scraper must not become a regular by what it gets of the shared rate.
            if has_earned || is_regular {
                self.regulars.served(hash, now);
            }
            return Verdict::Pass;
        }
        if !request.can_show_page() {
            site.counts.limited += 1;
            return Verdict::Limited;
        }
        (site.counts.challenged, self.issued) = (site.counts.challenged + 1, self.issued + 1);
        let ticket = Ticket {
            issued_at: now.as_secs(),
            zero_bits: ZERO_BITS,
            id: self.hasher.hash_one((self.issued, now.as_micros())),
            client,
            decision: blocked.unwrap_or(0),
        };
        Verdict::Challenge(Challenge {
            ticket: ticket.write(key, request),
            is_waiting: waiting.is_some(),
            contact: site.settings.contact.as_str().into(),
        })
    }
}
