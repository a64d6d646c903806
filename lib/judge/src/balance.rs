//! The balance of a source at one service.
//!
//! Invariants: credit is limited, and a login settles only its own account and a few other tries, so that new tries reach
//! every limit. Without proof of a login, only a daily allowance of refusals is forgiven. Points are computed from the lines in the order of their times, whenever they have arrived.

mod allowance;
mod statement;

pub(crate) use statement::Statement;

use crate::compact_time::CompactTime;
use allowance::Allowance;
use netguard_core::{
    balance::{
        Class, CommonName, Counts, EXPLAINED_TRIES, Entry, FORGIVEN_A_DAY, FORGIVEN_A_DAY_AT_MAIL,
        MAX_ACCOUNTS, NO_ACCOUNT, Tries,
    },
    decision::{Ports, Proof},
    evidence::EvidenceRecord,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::{cmp::Reverse, time::Duration};

/// Most balances of a source, and most lines of each. Older lines become one sum.
const MAX_BALANCES: usize = 8;
const MAX_LINES: usize = 64;
/// Unless the policy shortens the window of the kind.
const HALF_LIFE: Duration = Duration::from_secs(3 * 86_400);
/// Three half-lives, after which an eighth is left.
const KEPT_SECONDS: u32 = 9 * 86_400;
/// Equal tries within this time share a line.
const LINE_SECONDS: u32 = 60;
/// Time in which a person corrects a name.
const CORRECTED_SECONDS: u32 = 900;
/// Most mailboxes of a household.
const HOUSEHOLD_MAILBOXES: usize = 6;

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Line {
    at: CompactTime,
    class: Class,
    object: u32,
    count: u16,
}

impl Line {
    fn is_name(&self) -> bool {
        matches!(self.class, Class::Name | Class::SharedName) && self.object != NO_ACCOUNT
    }

    fn is_unnamed(&self) -> bool {
        self.object == NO_ACCOUNT || self.class == Class::UnclearPost
    }
}

/// The points of the lines that were removed for lack of room, as they were at that time.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Carried {
    milli: u64,
    at: CompactTime,
}

impl Carried {
    const NONE: Self = Self { milli: 0, at: CompactTime::NEVER };
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Balance {
    pub(crate) tries: Tries,
    pub(crate) ports: Ports,
    /// The oldest is first. Within a second, successes are last.
    lines: Vec<Line>,
    carried: Carried,
    /// Its lines are free for users.
    carried_for_strangers: Carried,
    /// Number of accounts to which the source logs in.
    accounts: u16,
    forgiven: Allowance,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Balances(Vec<Balance>);

impl Balances {
    pub(crate) const NONE: Self = Self(Vec::new());

    pub(crate) fn add(&mut self, entry: Entry, at: Timestamp) {
        let place = self.0.iter().position(|balance| balance.has(entry)).unwrap_or_else(|| self.open(entry));
        self.0[place].add(entry, CompactTime::of(at));
    }

    /// Adds the balance for an entry, in place of the lowest one if there are too many. Returns its position.
    fn open(&mut self, entry: Entry) -> usize {
        self.0.sort_by_key(|balance| Reverse(balance.turnover_milli()));
        self.0.truncate(MAX_BALANCES - 1);
        self.0.reserve_exact(1);
        self.0.push(Balance {
            tries: entry.class.price().tries,
            ports: Ports::around(entry.port),
            lines: Vec::new(),
            carried: Carried::NONE,
            carried_for_strangers: Carried::NONE,
            accounts: 0,
            forgiven: Allowance::default(),
        });
        self.0.len() - 1
    }

    pub(crate) fn all(&self) -> &[Balance] {
        &self.0
    }

    pub(crate) fn accounts(&self) -> u16 {
        self.0.iter().map(|balance| balance.accounts).max().unwrap_or(0)
    }

    /// Returns the highest sum of prices, by which sources are ranked.
    pub(crate) fn turnover_milli(&self) -> u32 {
        self.0
            .iter()
            .map(Balance::turnover_milli)
            .max()
            .map_or(0, |milli| u32::try_from(milli).unwrap_or(u32::MAX))
    }

    pub(crate) fn first_at(&self) -> Option<Timestamp> {
        self.0.iter().filter_map(|balance| Some(balance.lines.first()?.at.begin())).min()
    }

    pub(crate) fn age(&mut self, now: Timestamp) {
        let since = CompactTime::of(now).before(KEPT_SECONDS);
        self.0.iter_mut().for_each(|balance| balance.lines.retain(|line| line.at >= since));
        self.0.retain(|balance| !balance.lines.is_empty() || balance.forgiven.is_used_since(since));
    }

    pub(crate) fn weight(&self) -> usize {
        let lines = |balance: &Balance| balance.lines.capacity() * size_of::<Line>();
        self.0.iter().map(|balance| size_of::<Balance>() + lines(balance) + balance.forgiven.weight()).sum()
    }
}

impl Balance {
    fn has(&self, entry: Entry) -> bool {
        self.tries == entry.class.price().tries && self.ports == Ports::around(entry.port)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Whether a record has a failure for this balance.
    pub(crate) fn is_charged_by(&self, record: &EvidenceRecord) -> bool {
        entries_of(record).any(|entry| self.has(entry) && entry.class.is_failure())
    }

    /// Whether only a few mailboxes are refused, as with devices that have outdated passwords.
    pub(crate) fn may_be_household(&self) -> bool {
        let names = self.lines.iter().filter(|line| line.is_name()).count();
        self.ports == Ports::Mail && (1..=HOUSEHOLD_MAILBOXES).contains(&names)
    }

    fn carried_sums(&self, is_strict: bool) -> impl Iterator<Item = Carried> {
        [self.carried].into_iter().chain(is_strict.then_some(self.carried_for_strangers))
    }

    fn turnover_milli(&self) -> u64 {
        self.lines.iter().map(|line| line.class.price().points_milli * u64::from(line.count)).sum()
    }

    fn add(&mut self, entry: Entry, at: CompactTime) {
        let Entry { mut class, object, mut count, .. } = entry;
        if class == Class::Accounts {
            self.accounts = self.accounts.max(u16::try_from(object).unwrap_or(u16::MAX)).min(MAX_ACCOUNTS);
            return;
        }
        count = self.apply_allowance(class, count, at);
        if count == 0 {
            return;
        }
        // People try one name with and without its domain.
        let is_charged = |line: &Line| {
            line.class == Class::SharedName
                && CommonName::of_object(line.object) == CommonName::of_object(object)
        };
        if class == Class::SharedName && self.lines.iter().any(is_charged) {
            class = Class::Name;
        }
        let is_once = |class: Class| class.price().counts == Counts::Once;
        if is_once(class) {
            count = 1;
            if let Some(known) =
                self.lines.iter().position(|line| is_once(line.class) && line.object == object)
            {
                // A name may have become shared since its first refusal.
                let line = &mut self.lines[known];
                if class == Class::SharedName {
                    line.class = class;
                }
                if line.at <= at {
                    return;
                }
                class = self.lines.remove(known).class;
            }
        }
        let place = self.lines.partition_point(|line| {
            (line.at, !line.class.is_failure(), line.class) <= (at, !class.is_failure(), class)
        });
        match self.lines[..place].last_mut() {
            Some(last)
                if last.class == class && last.object == object && last.at > at.before(LINE_SECONDS) =>
            {
                last.count = last.count.saturating_add(count);
            }
            _ => self.lines.insert(place, Line { at, class, object, count }),
        }
        if self.lines.len() > MAX_LINES {
            self.make_room();
        }
    }

    /// Returns the count of an entry's line: the retries that are not forgiven, or the refusals that a likely login clears.
    fn apply_allowance(&mut self, class: Class, count: u16, at: CompactTime) -> u16 {
        let per_day = if self.ports == Ports::Mail { FORGIVEN_A_DAY_AT_MAIL } else { FORGIVEN_A_DAY };
        match class {
            Class::Retry => count - self.forgiven.take(count, per_day, at),
            Class::LikelyLogin => {
                let unnamed = self.lines.iter().zip(self.open_tries()).filter(|(line, _)| line.is_unnamed());
                let open = unnamed.fold(0, |sum: u16, (_, open)| sum.saturating_add(open));
                // Its refusal may still be on the way from another host.
                let wanted = open.max(1).min(EXPLAINED_TRIES.saturating_mul(count));
                self.forgiven.take(wanted, per_day, at)
            }
            _ => count,
        }
    }

    fn make_room(&mut self) {
        let keeps_names = self.may_be_household();
        let is_strangers = |line: &Line| line.class.price().counts == Counts::ForStrangers;
        // A login may still clear the newer lines.
        let place = self.lines[..MAX_LINES / 2].iter().position(is_strangers);
        let place = place
            .unwrap_or_else(|| self.lines.iter().take_while(|line| keeps_names && line.is_name()).count());
        let open = u64::from(self.open_tries()[place]);
        let oldest = self.lines.remove(place);
        let sum = if is_strangers(&oldest) { &mut self.carried_for_strangers } else { &mut self.carried };
        let age = oldest.at.begin().since(sum.at.begin());
        sum.milli =
            crate::decay::halved(sum.milli, age, HALF_LIFE) + open * oldest.class.price().points_milli;
        sum.at = sum.at.max(oldest.at);
    }

    /// Returns for each line the number of its tries that no login explains.
    fn open_tries(&self) -> Vec<u16> {
        let mut open: Vec<u16> =
            self.lines.iter().map(|line| if line.class.is_failure() { line.count } else { 0 }).collect();
        for (place, login) in self.lines.iter().enumerate().filter(|(_, line)| !line.class.is_failure()) {
            let mut others = match login.class {
                Class::FirstLogin => EXPLAINED_TRIES.saturating_mul(login.count),
                Class::LikelyLogin => login.count,
                _ => 0,
            };
            for (line, open) in self.lines[..place].iter().zip(&mut open[..place]).rev() {
                let is_named = login.object != NO_ACCOUNT;
                if is_named && line.object == login.object {
                    *open = 0;
                } else if line.is_unnamed() || is_named && line.at >= login.at.before(CORRECTED_SECONDS) {
                    let explained = others.min(*open);
                    *open -= explained;
                    others -= explained;
                }
            }
        }
        open
    }
}

/// Iterates over the entries of a record that change a failure score. Failures need proof.
pub(crate) fn entries_of(record: &EvidenceRecord) -> impl DoubleEndedIterator<Item = Entry> {
    record
        .entries
        .iter()
        .copied()
        .filter(|entry| !entry.class.is_about_name())
        .filter(|entry| record.proof >= Proof::Handshake || !entry.class.is_failure())
}
