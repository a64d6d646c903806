//! Adds up the signs of a host, and describes them.

use crate::{DAY, Report, Suspects};
use netguard_core::{
    alert::MAX_SIGNS_SUMMARY,
    decision::{Detection, MAX_KINDS, Score},
    kind::Kind,
    sign::{ALERT_POINTS, JOINING_KINDS, Mark, Sign},
    subject::Subject,
    time::Timestamp,
};
use serde::{Serialize, Serializer};
use std::cmp::Reverse;

/// The points from which a weak sign adds to others, and is named in an alert.
const NOTABLE_POINTS: u32 = 60;
/// The number of further signs that add half of their points to the strongest.
const SUPPORTING_SIGNS: usize = 2;

/// A sign with what the fleet knows about its peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RankedSign {
    pub sign: Sign,
    pub points: u32,
    /// The number of hosts that call the peer, and the first contact of any.
    pub callers: u64,
    pub known_since: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RankedHost {
    pub host: String,
    pub points: u32,
    /// The strongest first.
    pub signs: Vec<RankedSign>,
}

impl RankedSign {
    /// Whether it adds to other signs. Every host has some timers with web servers, and their number means nothing.
    fn supports(&self) -> bool {
        let Self { sign, points, .. } = self;
        let is_odd = sign.name.is_empty() && (sign.has(Mark::Unnamed) || sign.has(Mark::OddPort));
        *points >= NOTABLE_POINTS && (is_odd || !sign.kind.is_calling())
    }

    fn describe(&self) -> String {
        let Sign { first_at, text, owner, .. } = &self.sign;
        let (minute, by) = (first_at.as_secs() / 60, if owner.is_empty() { "" } else { ", by " });
        format!("{:02}:{:02} UTC {text}{by}{owner}", minute / 60 % 24, minute % 60)
    }
}

impl Suspects {
    /// Returns the signs of a host's last day, without the expected ones.
    #[must_use]
    pub fn rank(&self, host: &str, now: Timestamp) -> RankedHost {
        let all = self.hosts.get(host).into_iter().flat_map(|suspect| &suspect.signs);
        let recent = all.filter(|sign| now.since(sign.last_at) < DAY);
        let mut signs: Vec<_> =
            recent.map(|sign| self.weigh(host, sign, now)).filter(|it| it.points > 0).collect();
        signs.sort_by_key(|it| (Reverse(it.points), it.sign.first_at));
        let further =
            signs.iter().skip(1).filter(|it| it.supports()).take(SUPPORTING_SIGNS).map(|it| it.points / 2);
        let points = signs.first().map_or(0, |it| it.points) + further.sum::<u32>();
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

impl RankedHost {
    #[must_use]
    pub const fn may_be_compromised(&self) -> bool {
        self.points >= ALERT_POINTS
    }

    /// Iterates over the signs that an alert names.
    pub fn notable(&self) -> impl Iterator<Item = &RankedSign> {
        self.signs.iter().filter(|it| it.points >= NOTABLE_POINTS)
    }

    /// Lists the notable signs in the order of time. Those that do not fit are the earliest, which earlier messages had.
    #[must_use]
    pub fn summary(&self) -> String {
        let mut signs: Vec<_> = self.notable().collect();
        signs.sort_by_key(|it| it.sign.first_at);
        let texts = (0..signs.len()).map(|skipped| {
            let earlier = (skipped > 0).then(|| format!("{skipped} earlier in `netguard-admin suspects`"));
            let listed: Vec<_> =
                earlier.into_iter().chain(signs.iter().skip(skipped).map(|it| it.describe())).collect();
            format!("{} may be compromised: {}", self.host, listed.join("; "))
        });
        texts.into_iter().find(|text| text.len() <= MAX_SIGNS_SUMMARY).unwrap_or_default()
    }

    pub(crate) fn detection(&self, report: &Report, now: Timestamp) -> Option<Detection> {
        let joined = JOINING_KINDS
            .into_iter()
            .rev()
            .filter(|kind| self.notable().any(|it| it.sign.kind.detection() == *kind));
        Some(Detection {
            subject: self
                .host
                .parse()
                .map(Subject::Source)
                .or_else(|_| format!("host:{}", self.host).parse())
                .ok()?,
            kinds: [Kind::Compromised].into_iter().chain(joined).take(MAX_KINDS).collect(),
            score: Score { total_milli: u64::from(ALERT_POINTS) * 1_000, parts: Vec::new() },
            sensors: vec![report.sensor.clone()],
            sources: vec![report.address],
            reason: self.summary(),
            first_packet_at: self.notable().map(|it| it.sign.first_at).min()?,
            detected_at: now,
            pack_techniques: Vec::new(),
        })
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
