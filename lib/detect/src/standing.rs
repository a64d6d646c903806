//! A sensor's memory of what each address did well.
//!
//! Invariants: only successes create lasting entries; users, visitors and strangers have separate limits, so that a crowd
//! displaces no user; a success that follows attacks earns nothing.

mod crowds;
mod forgotten;
mod inside;
mod posts;
mod probes;
mod realm;
mod requests;
mod screening;
mod senders;
mod sites;
mod successes;

pub use crowds::{Crowds, OrdinaryRequest, Visitor};
pub use inside::InsideSources;
pub use realm::Realm;
pub(crate) use requests::VISITOR_FROM;
pub use requests::is_page_part;
pub use senders::Sender;
pub use successes::RETENTION_DAYS as USER_DAYS;
pub(crate) use successes::is_anonymous;

use crate::{lanes::LaneTable, pace::Allowance, web::AttackDetector};
use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    net::{canonical, is_public},
    standing::{Standing, holder},
    subject::Subject,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, net::IpAddr, time::Duration};
use successes::day_of;

/// Most visitors at some 60 bytes each, their /24s at 70, and strangers at 200.
const MAX_VISITORS: usize = 65_536;
const MAX_NETWORKS: usize = 32_768;
const MAX_STRANGERS: usize = 8_192;
/// For how long a visit counts, and how long a sensor takes to know its regular clients.
const WEEK_DAYS: u64 = 7;
/// Number of guesses from which a source is guessing, so that a success earns it nothing.
pub(crate) const GUESSING_FROM: u8 = 5;
/// The pause that ends a series of guesses.
const GUESSES_WITHIN: Duration = Duration::from_secs(3_600);
/// Pause between two writes for each entry: three minutes if the tables are full.
const PAUSE_PER_ENTRY: Duration = Duration::from_millis(2);
/// Pause between two writes if only visitors are new. A crash forgets them until their next visit.
const PAUSE_FOR_VISITORS: Duration = Duration::from_secs(900);

/// A source, a digest of its user, and a directory.
type Owner<'a> = (IpAddr, Option<u64>, Option<&'a [u8]>);

#[derive(Debug)]
pub struct Standings {
    logins: LaneTable<(IpAddr, Realm), Vec<successes::Success>, 1>,
    visitors: LaneTable<IpAddr, LastVisit, 1>,
    /// For IPv4 /24s: the day of the last success, and a bit for each visitor and user.
    networks: LaneTable<[u8; 3], (u64, [u64; 4]), 1>,
    strangers: LaneTable<IpAddr, Stranger, 1>,
    /// The clients that an application has refused during their latest working connections.
    refused: LaneTable<IpAddr, (), 1>,
    /// Digests of the owners of files, and the inverted ones of reported logins.
    served: LaneTable<u64, (), 1>,
    sites: sites::Sites,
    sought: probes::Sought,
    detector: AttackDetector,
    /// Number of requests in logs that a connected web server refuses.
    refusable: u64,
    pub inside: InsideSources,
    pub crowds: Crowds,
    pub(crate) catalogued: crate::logins::Catalogued,
    new_users: Vec<IpAddr>,
    forgotten: forgotten::List,
    /// The day of the sensor's first evidence.
    first_day: Option<u64>,
    is_changed: bool,
    has_new_visits: bool,
    stored_at: Timestamp,
}

#[derive(Debug, Default, Clone, Copy)]
struct LastVisit {
    day: u64,
    /// Whether it has ever followed a link or loaded a part of a page.
    is_browser: bool,
}

/// What an address did lately.
#[derive(Debug, Default)]
struct Stranger {
    /// Number of successful requests.
    successes: u8,
    attacked_at: Timestamp,
    /// When it last sent an attack that no browser can have sent, and when its browser last named a foreign page.
    unmasked_at: Timestamp,
    foreign_page_at: Timestamp,
    /// The probes that a connected web server has let pass.
    passed: Allowance,
    manages_files: bool,
    passive_ports: Allowance,
    probes: probes::Probes,
    posts: posts::Posts,
    guesses: u8,
    guessed_at: Timestamp,
    /// Digests of the first names among the guesses.
    names: [u16; GUESSING_FROM as usize],
    has_broken_in: bool,
}

/// The content of `standing.json`. The oldest entries are first.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct StoredStandings {
    first_day: Option<u64>,
    logins: successes::Stored,
    visitors: Vec<(IpAddr, u64)>,
    /// The visitors that have never acted as a browser.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    programs: BTreeSet<IpAddr>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    forgotten: forgotten::List,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    inside: inside::Stored,
}

impl StoredStandings {
    /// Reads `standing.json`, or the list in `accepted-logins.json` of 0.3.0.
    ///
    /// Errors: it is damaged.
    pub fn read(bytes: &[u8]) -> serde_json::Result<Self> {
        if bytes.starts_with(b"[") {
            return Ok(Self { logins: serde_json::from_slice(bytes)?, ..Self::default() });
        }
        serde_json::from_slice(bytes)
    }
}

impl Standings {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            logins: LaneTable::new(seed),
            forgotten: Vec::new(),
            visitors: LaneTable::new(seed),
            networks: LaneTable::new(seed),
            strangers: LaneTable::new(seed),
            refused: LaneTable::new(seed),
            served: LaneTable::new(seed),
            sites: sites::Sites::new(seed),
            sought: probes::Sought::new(seed),
            detector: AttackDetector::new(),
            refusable: 0,
            inside: InsideSources::new(seed),
            crowds: Crowds::new(seed),
            catalogued: crate::logins::Catalogued::default(),
            new_users: Vec::new(),
            first_day: None,
            is_changed: false,
            has_new_visits: false,
            stored_at: Timestamp::default(),
        }
    }

    #[must_use]
    pub fn of(&self, source: IpAddr, now: Timestamp) -> Standing {
        if self.is_user(holder(source), now) {
            Standing::User
        } else if self.last_visit(source, now).is_some() {
            Standing::Visitor
        } else {
            Standing::Stranger
        }
    }

    fn last_visit(&self, source: IpAddr, now: Timestamp) -> Option<&LastVisit> {
        let visit = self.visitors.find(&holder(source)).and_then(|slot| self.visitors.get(slot));
        visit.filter(|visit| day_of(now).saturating_sub(visit.day) <= WEEK_DAYS)
    }

    /// Whether a source is not public, and this host has served it, or it checks a port on a timer.
    #[must_use]
    pub fn is_served(&self, source: IpAddr, now: Timestamp) -> bool {
        !is_public(canonical(source))
            && !source.is_loopback()
            && (self.inside.contains(source, now) || self.of(source, now) >= Standing::Visitor)
    }

    /// Returns the fact that says why a source's connections may be those of others.
    pub(crate) fn intermediary(&self, source: IpAddr, now: Timestamp) -> Option<Fact> {
        if self.is_served(source, now) {
            return Some(Fact::Served);
        }
        self.crowds.is_gateway(source, now).then_some(Fact::Gateway)
    }

    /// Whether the sensor is in its first week.
    #[must_use]
    pub fn is_new(&self, now: Timestamp) -> bool {
        self.first_day.is_none_or(|day| day_of(now).saturating_sub(day) <= WEEK_DAYS)
    }

    /// Adds to a record the standing of its source, and the number of known addresses near it.
    pub fn stamp(&mut self, record: &mut EvidenceRecord) {
        let Subject::Source(source) = record.subject else { return };
        self.is_changed |= self.first_day.is_none();
        self.first_day.get_or_insert(day_of(record.end));
        let standing = self.of(source, record.end);
        if let Some(fact) = standing.fact() {
            record.counters.add(fact, 1);
        }
        if record.counters.get(Fact::Served) == 0 && self.is_served(source, record.end) {
            record.counters.add(Fact::Served, 1);
        }
        if let (IpAddr::V4(address), true) = (holder(source), record.proof >= Proof::Handshake) {
            let [network @ .., _] = address.octets();
            let known = self.networks.find(&network).and_then(|slot| self.networks.get(slot));
            let known = known.filter(|(day, _)| day_of(record.end).saturating_sub(*day) <= WEEK_DAYS);
            let known: u32 = known.iter().flat_map(|(_, bits)| bits).map(|bits| bits.count_ones()).sum();
            record.counters.add(
                Fact::KnownNeighbours,
                known.saturating_sub((standing >= Standing::Visitor).into()).into(),
            );
        }
    }

    /// Makes a visitor of a client with many working connections, unless a log shows what it really did.
    pub(crate) fn add_working_client(&mut self, source: IpAddr, at: Timestamp) {
        let source = holder(source);
        let was_refused = self.refused.find(&source).and_then(|slot| self.refused.remove(slot)).is_some();
        if !was_refused && self.strangers.find(&source).is_none() {
            self.add_visit(source, LastVisit { day: day_of(at), is_browser: false });
        }
    }

    /// Records a refusal in an application's log. Guessers load its form before each try, which must earn no credit.
    pub(crate) fn add_refusal(&mut self, source: IpAddr) {
        self.refused.renew(holder(source), MAX_STRANGERS, || ());
    }

    /// Records that a client has managed files as a user, in a directory or anywhere.
    pub(crate) fn add_owner(&mut self, owner: Owner<'_>) {
        self.served.renew(self.served.hash(&owner), requests::MAX_SERVED, || ());
        if let Some(client) = self.strangers.renew(holder(owner.0), MAX_STRANGERS, Stranger::default) {
            client.manages_files = true;
        }
    }

    pub(crate) fn is_owner(&self, owner: Owner<'_>) -> bool {
        self.served.find(&self.served.hash(&owner)).is_some()
    }

    /// Counts refused passwords of a stranger. With a `name`, only different ones count: programs retry old passwords.
    pub(crate) fn add_guesses(&mut self, source: IpAddr, name: Option<u16>, count: u8, at: Timestamp) {
        let Some(stranger) = self.strangers.renew(holder(source), MAX_STRANGERS, Stranger::default) else {
            return;
        };
        if at.since(std::mem::replace(&mut stranger.guessed_at, at)) >= GUESSES_WITHIN {
            (stranger.guesses, stranger.has_broken_in) = (0, false);
        }
        if let Some(name) = name
            && let Some((known, [next, ..])) = stranger.names.split_at_mut_checked(stranger.guesses.into())
        {
            if known.contains(&name) {
                return;
            }
            *next = name;
        }
        stranger.guesses = stranger.guesses.saturating_add(count);
    }

    /// Returns whether an accepted login is the first with a guessed password. A key cannot be guessed, and ends the suspicion.
    pub(crate) fn breaks_in(&mut self, source: IpAddr, has_password: bool, at: Timestamp) -> bool {
        let Some(guesser) = self.guesser(holder(source), at).filter(|it| !it.has_broken_in) else {
            return false;
        };
        if has_password {
            guesser.has_broken_in = true;
        } else {
            guesser.guesses = 0;
        }
        has_password
    }

    pub(crate) fn is_guesser(&mut self, source: IpAddr, at: Timestamp) -> bool {
        self.guesser(holder(source), at).is_some()
    }

    fn guesser(&mut self, source: IpAddr, at: Timestamp) -> Option<&mut Stranger> {
        let stranger = self.strangers.find(&source).and_then(|slot| self.strangers.get_mut(slot));
        stranger.filter(|it| {
            it.guesses >= GUESSING_FROM && (it.has_broken_in || at.since(it.guessed_at) < GUESSES_WITHIN)
        })
    }

    /// Returns the addresses that have become users since the last call.
    pub fn take_new_users(&mut self) -> Vec<IpAddr> {
        std::mem::take(&mut self.new_users)
    }

    /// Returns the inside sources that have been served for the first time since the last call.
    pub fn take_new_inside(&mut self) -> Vec<IpAddr> {
        std::mem::take(&mut self.inside.new)
    }

    /// Returns the addresses that judges have to know before there is evidence about them.
    #[must_use]
    pub fn to_announce(&self, now: Timestamp) -> Vec<IpAddr> {
        let inside = self.inside.all(now).filter(|source| !self.is_user(*source, now));
        self.users(now).into_iter().chain(inside).collect()
    }

    #[must_use]
    pub fn users(&self, now: Timestamp) -> Vec<IpAddr> {
        self.stored_logins(now)
            .into_iter()
            .map(|((source, _), _)| source)
            .filter(|it| self.is_user(*it, now))
            .collect()
    }

    fn add_visit(&mut self, source: IpAddr, visit: LastVisit) {
        let Some(last) = self.visitors.renew(source, MAX_VISITORS, LastVisit::default) else { return };
        self.has_new_visits |= visit.is_browser && !last.is_browser;
        last.is_browser |= visit.is_browser;
        if last.day < visit.day {
            (last.day, self.has_new_visits) = (visit.day, true);
            self.add_neighbour(source, visit.day);
        }
    }

    fn add_neighbour(&mut self, source: IpAddr, day: u64) {
        let IpAddr::V4(address) = source else { return };
        let [network @ .., host] = address.octets();
        if let Some((last, bits)) = self.networks.renew(network, MAX_NETWORKS, Default::default) {
            if day.saturating_sub(*last) > WEEK_DAYS {
                *bits = [0; 4];
            }
            *last = day.max(*last);
            bits[usize::from(host / 64)] |= 1 << (host % 64);
        }
    }

    pub fn restore(&mut self, stored: StoredStandings, now: Timestamp) {
        self.first_day = stored.first_day;
        self.forgotten = stored.forgotten;
        self.restore_logins(stored.logins);
        self.inside.restore(stored.inside);
        self.users(now).into_iter().for_each(|user| self.add_neighbour(user, day_of(now)));
        for (source, day) in stored.visitors {
            self.add_visit(source, LastVisit { day, is_browser: !stored.programs.contains(&source) });
        }
    }

    /// Returns what has to be stored, if it has changed. Unless it `is_last`, a pause follows each write.
    pub fn take_changed(&mut self, now: Timestamp, is_last: bool) -> Option<StoredStandings> {
        let pause =
            PAUSE_PER_ENTRY.saturating_mul(u32::try_from(self.logins.len() + self.visitors.len()).ok()?);
        self.has_new_visits |= std::mem::take(&mut self.inside.is_changed);
        let is_due = |pause| is_last || now.since(self.stored_at) >= pause;
        if !(self.is_changed && is_due(pause) || self.has_new_visits && is_due(PAUSE_FOR_VISITORS)) {
            return None;
        }
        self.is_changed = false;
        self.has_new_visits = false;
        self.stored_at = now;
        let slots = std::iter::successors(self.visitors.oldest(0), |slot| self.visitors.next_in_lane(*slot));
        let visitors = slots.filter_map(|slot| Some((*self.visitors.key(slot)?, *self.visitors.get(slot)?)));
        let visitors: Vec<_> =
            visitors.filter(|(_, visit)| day_of(now).saturating_sub(visit.day) <= WEEK_DAYS).collect();
        Some(StoredStandings {
            first_day: self.first_day,
            logins: self.stored_logins(now),
            programs: visitors.iter().filter(|(_, visit)| !visit.is_browser).map(|it| it.0).collect(),
            visitors: visitors.into_iter().map(|(source, visit)| (source, visit.day)).collect(),
            forgotten: self.forgotten.clone(),
            inside: self.inside.stored(now),
        })
    }
}
