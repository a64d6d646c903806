//! What a balance amounts to at one moment, as a number and in words.

use super::{Balance, Line};
use crate::{
    decay::halved,
    wording::{describe_matches, rounded},
};
use netguard_core::{
    balance::{CREDIT, Class, Counts, Tries, format_points},
    decision::Ports,
    policy::Rule,
    standing::Standing,
    time::Timestamp,
};
use std::time::Duration;

/// A balance halves in this number of its rule's windows.
const WINDOWS_PER_HALF_LIFE: u32 = 3;
/// The limit is reached although this much has faded.
const TOLERANCE_MILLI: u64 = 1_000;
/// A block lasts this many times as long as its tries took, up to a day.
const STRETCH: u32 = 24;
const LONGEST: Duration = Duration::from_secs(86_400);
/// A person tries this number of names within this time, and then gives up or asks.
const QUICK_NAMES: usize = 5;
const QUICK_TIME: Duration = Duration::from_secs(300);
/// At a new server, a person also looks up which of the usual names it has.
const QUICK_TIME_WITH_SHARED: Duration = Duration::from_secs(900);

#[derive(Debug, Clone)]
pub(crate) struct Statement {
    pub(crate) balance: Balance,
    /// For each line, the number of its tries that count.
    open: Vec<u16>,
    debt_milli: u64,
    credit: u64,
    limit: u64,
    /// The length of a first block by the ladder.
    shortest: Duration,
    half_life: Duration,
    is_strict: bool,
}

impl Statement {
    pub(crate) fn new(balance: &Balance, rule: &Rule, standing: Standing, now: Timestamp) -> Self {
        let is_strict = rule.row.measure.is_strict();
        let half_life = rule.window * WINDOWS_PER_HALF_LIFE;
        let mut open = balance.open_tries();
        let carried = balance.carried_sums(is_strict);
        let mut debt_milli: u64 =
            carried.map(|sum| halved(sum.milli, now.since(sum.at.begin()), half_life)).sum();
        for (line, open) in balance.lines.iter().zip(&mut open) {
            if line.class.price().counts == Counts::ForStrangers && !is_strict {
                *open = 0;
            }
            debt_milli += halved(
                line.class.price().points_milli * u64::from(*open),
                now.since(line.at.begin()),
                half_life,
            );
        }
        let is_web = balance.tries == Tries::Probes || balance.ports == Ports::Web;
        let has_success = is_web && standing >= Standing::Visitor
            || balance.lines.iter().any(|line| !line.class.is_failure());
        let credit = CREDIT * u64::from(balance.accounts.max(has_success.into()));
        Self {
            balance: balance.clone(),
            open,
            debt_milli,
            credit,
            limit: rule.threshold,
            shortest: rule.ttl,
            half_life,
            is_strict,
        }
    }

    pub(crate) fn points(&self) -> u64 {
        let milli = self.debt_milli.saturating_sub(self.credit * 1_000);
        let points = (milli + 500) / 1_000;
        if milli + TOLERANCE_MILLI >= self.limit.saturating_mul(1_000) {
            points.max(self.limit)
        } else {
            points
        }
    }

    fn open_lines(&self) -> impl Iterator<Item = (&Line, u16)> + Clone {
        self.balance.lines.iter().zip(self.open.iter().copied()).filter(|(_, open)| *open > 0)
    }

    pub(crate) fn first_at(&self) -> Option<Timestamp> {
        self.open_lines().next().map(|(line, _)| line.at.begin())
    }

    /// Returns how long a block should last at least, and why. A person who may have erred gets in again soon.
    pub(crate) fn block_length(&self) -> (Duration, String) {
        let soon = |why: &str| {
            (Duration::ZERO, format!("{} at first and longer each time, since {why}", rounded(self.shortest)))
        };
        let lines = self.open_lines().map(|(line, _)| line);
        let has = |class| lines.clone().any(|line| line.class == class);
        let names = lines.clone().filter(|line| line.is_name()).count();
        let times = lines.clone().map(|line| line.at.begin());
        let took = times.clone().max().unwrap_or_default().since(times.min().unwrap_or_default());
        let quick_time = if has(Class::SharedName) { QUICK_TIME_WITH_SHARED } else { QUICK_TIME };
        match self.balance.tries {
            _ if self.balance.may_be_household() => (
                Duration::ZERO,
                format!(
                    "{} at first and an hour at most, since devices retry outdated passwords in this way too",
                    rounded(self.shortest)
                ),
            ),
            _ if self.credit > 0 || !self.is_strict => soon("the source has credit"),
            Tries::Probes if has(Class::Attack) => {
                (LONGEST, "a day, since no browser can have sent this".to_owned())
            }
            _ if self.has_gone_on() && (has(Class::Secret) || has(Class::SharedName)) => {
                (LONGEST, "a day, since the source has gone on after it reached the limit".to_owned())
            }
            Tries::Probes => soon("a person or a page may have caused these requests"),
            Tries::Logins if names <= 2 || names <= QUICK_NAMES && took < quick_time => {
                soon("users and their programs fail in this way too")
            }
            Tries::Logins if has(Class::SharedName) => {
                (LONGEST, "a day, since the source goes on with the names that bots try".to_owned())
            }
            Tries::Logins => (
                (took * STRETCH).min(LONGEST),
                format!(
                    "{STRETCH} times the {} that the tries took, from {} up to a day, and longer for a source that returns",
                    rounded(took),
                    rounded(self.shortest)
                ),
            ),
        }
    }

    /// Whether the limit was reached so long before the last try that a first block has ended meanwhile.
    fn has_gone_on(&self) -> bool {
        let Some((last, _)) = self.open_lines().last() else { return false };
        let last = last.at.begin();
        let earlier = self.open_lines().filter(|(line, _)| last.since(line.at.begin()) >= self.shortest);
        let Some((reached, _)) = earlier.clone().last() else { return false };
        let points_milli = |(line, open): (&Line, u16)| {
            halved(
                line.class.price().points_milli * u64::from(open),
                reached.at.begin().since(line.at.begin()),
                self.half_life,
            )
        };
        earlier.map(points_milli).sum::<u64>() + TOLERANCE_MILLI >= self.limit.saturating_mul(1_000)
    }

    /// Returns words such as `4 refused logins worth 100 points`.
    pub(crate) fn summary(&self) -> String {
        let total = self.open_lines().map(|(_, open)| u64::from(open)).sum();
        let unit = if self.balance.tries == Tries::Logins { "refused logins" } else { "web probes" };
        format!("{} worth {} points", describe_matches(total, unit, 0), self.points())
    }

    pub(crate) fn heading(&self) -> String {
        let credit =
            if self.credit > 0 { format!(" after a credit of {}", self.credit) } else { String::new() };
        format!(
            "failure score at {}: {}{credit}; the service is closed to it at {} points",
            self.balance.ports,
            self.summary(),
            self.limit
        )
    }

    /// Returns a row for each line, and the rows that lead from their sum to the balance.
    pub(crate) fn rows(&self, now: Timestamp) -> Vec<(String, String)> {
        let row = |sign: &str, milli: u64, words: &str| {
            (format!("{sign}{}", format_points(milli)), words.to_owned())
        };
        let mut sum_milli: u64 = self.balance.carried_sums(self.is_strict).map(|sum| sum.milli).sum();
        let mut rows = Vec::from_iter((sum_milli > 0).then(|| row("+", sum_milli, "earlier tries")));
        for (line, open) in self.balance.lines.iter().zip(&self.open) {
            let price = line.class.price();
            let milli = price.points_milli * u64::from(*open);
            let times = if line.count > 1 && line.class != Class::LikelyLogin {
                format!(", {} times", line.count)
            } else {
                String::new()
            };
            let waived = price.points_milli * u64::from(line.count) - milli;
            let note = match price.counts {
                _ if waived == 0 => String::new(),
                Counts::ForStrangers if !self.is_strict => " (free for users)".to_owned(),
                _ => format!(" (a login has cleared {} points)", format_points(waived)),
            };
            rows.push(row(
                "+",
                milli,
                &format!("{} ago: {}{times}{note}", rounded(now.since(line.at.begin())), price.words),
            ));
            sum_milli += milli;
        }
        let faded_milli = sum_milli.saturating_sub(self.debt_milli);
        rows.extend((faded_milli >= 500).then(|| row("-", faded_milli, "faded since then")));
        rows.extend((self.credit > 0).then(|| {
            row(
                "-",
                self.debt_milli.min(self.credit * 1_000),
                &format!("of a credit of {} for its logins or visits", self.credit),
            )
        }));
        rows.push(row(
            "=",
            self.points() * 1_000,
            &format!("of {}; a block lasts {}", self.limit, self.block_length().1),
        ));
        rows
    }
}
