//! Orders the signs of a host for review.

use crate::{DAY, LISTED_FOR, RankedHost, RankedSign, Suspect, Suspects, alert};
use netguard_core::{
    sign::{ALERT_POINTS, MAX_REVIEW_POINTS, Mark, Owner, Sign},
    time::Timestamp,
};
use serde::{Serialize, Serializer};
use std::cmp::Reverse;

/// The number of further signs that add a quarter of their points to the strongest.
const SUPPORTING_SIGNS: usize = 2;

impl Suspects {
    pub(crate) fn weigh(&self, host: &str, suspect: &Suspect, sign: &Sign, now: Timestamp) -> RankedSign {
        let mut owners = suspect.owners_of(sign);
        let has_owners = !owners.is_empty();
        let expected = self.owners_expected_for(host, sign);
        owners.retain(|owner| !expected.iter().any(|name| owner.is_named(name)));
        let confirmed_at = self.confirmed_at(host, suspect, sign);
        if let Some(at) = confirmed_at {
            // The mail of a confirmed mail server does not cover that of a later spammer.
            owners.retain(|owner| {
                suspect.callers_of(sign).any(|it| it.owner.user == owner.user && it.first_at > at)
            });
        }
        let is_expected = (has_owners || confirmed_at.is_some()) && owners.is_empty()
            || self.is_expected_of_all(host, suspect, sign);

        let is_of_first_day = suspect.is_of_first_day(sign);
        let names: Vec<_> = owners.iter().map(Owner::to_string).collect();
        let mut sign = Sign { owner: names.join(" and "), ..sign.clone() };
        let is_new = !is_of_first_day && now.since(sign.first_at) < DAY && self.is_new_peer(&sign, now);
        sign.set(Mark::New, is_new && !sign.peer.is_empty());
        let ageing = if now.since(sign.last_at) < DAY { 1 } else { 4 };
        let points = if is_expected { 0 } else { sign.points().div_ceil(ageing * self.divisor(&sign, now)) };
        let peer = self.peer_of(&sign);
        RankedSign {
            callers: peer.map_or(0, |peer| peer.hosts.len() as u64),
            known_since: peer.map(|peer| peer.first_at),
            is_reason: points >= ALERT_POINTS,
            sign,
            points,
            owners,
            is_of_first_day,
        }
    }

    /// Returns the signs of a host's last week, without the expected ones.
    #[must_use]
    pub fn rank(&self, host: &str, now: Timestamp) -> RankedHost {
        let mut signs = Vec::new();
        if let Some(suspect) = self.hosts.get(host) {
            let recent = suspect.signs.iter().filter(|sign| now.since(sign.last_at) < LISTED_FOR);
            signs.extend(recent.map(|sign| self.weigh(host, suspect, sign, now)).filter(|it| it.points > 0));
        }
        alert::mark_combined(&mut signs, now);
        signs.sort_by_key(|it| (Reverse((it.is_reason, it.points)), it.sign.first_at));
        let further: u32 = signs.iter().skip(1).take(SUPPORTING_SIGNS).map(|it| it.points / 4).sum();
        let points = match signs.first() {
            Some(first) if first.is_reason => ALERT_POINTS + further,
            Some(first) => (first.points + further).min(MAX_REVIEW_POINTS),
            None => 0,
        };
        RankedHost { host: host.to_owned(), points, signs }
    }

    /// Returns all hosts with signs, the most suspect first.
    #[must_use]
    pub fn ranking(&self, now: Timestamp) -> Vec<RankedHost> {
        let mut hosts: Vec<_> =
            self.hosts.keys().map(|host| self.rank(host, now)).filter(|it| it.points > 0).collect();
        hosts.sort_by_key(|it| Reverse(it.points));
        hosts
    }
}

/// The form in which replays print a host.
impl Serialize for RankedHost {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Host<'a> {
            host: &'a str,
            points: u32,
            may_be_compromised: bool,
            signs: Vec<Row<'a>>,
        }
        #[derive(Serialize)]
        struct Row<'a> {
            kind: &'a str,
            points: u32,
            peer: &'a str,
            text: &'a str,
        }
        let signs = self.signs.iter().map(|it| Row {
            kind: it.sign.kind.name(),
            points: it.points,
            peer: &it.sign.peer,
            text: &it.sign.text,
        });
        Host {
            host: &self.host,
            points: self.points,
            may_be_compromised: self.may_be_compromised(),
            signs: signs.collect(),
        }
        .serialize(serializer)
    }
}
