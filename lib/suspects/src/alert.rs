//! Decides whether a host may be compromised, and gives the reasons.

use crate::{DAY, REPEAT_AFTER, RankedHost, RankedSign, Report, Suspects, is_same};
use netguard_core::{
    alert::{AlertChange, AlertNews, Basis, Concern, MAX_SIGNS_SUMMARY, Sighting},
    decision::{Detection, MAX_KINDS, Score},
    escape::beginning,
    event::Severity,
    kind::Kind,
    sign::{ALERT_POINTS, JOINING_KINDS, Mark, Owner, Sign, SignKind},
    subject::Subject,
    time::Timestamp,
};
use std::{collections::BTreeSet, time::Duration};

/// A new mail server has two: it sends mail, and its spam filter has data in DNS.
const MIN_FAMILIES: usize = 3;

/// The kinds of signs that one function of a program gives together.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Family {
    Calls,
    HiddenData,
    Mail,
    Volume,
    Logins,
}

/// Returns the family of a sign that began in the last day, and after the host's first one.
fn new_family(ranked: &RankedSign, now: Timestamp) -> Option<Family> {
    let sign = &ranked.sign;
    if ranked.is_of_first_day || now.since(sign.first_at) >= DAY || sign.has(Mark::Explained) {
        return None;
    }
    // Most programs have a timer, so only an odd peer counts.
    let is_odd = sign.name.is_empty() && sign.has(Mark::OddPort) && sign.has(Mark::New);
    match sign.kind {
        SignKind::DnsTunnel | SignKind::IcmpTunnel => Some(Family::HiddenData),
        SignKind::Mail => Some(Family::Mail),
        SignKind::Exfiltration | SignKind::Flood => Some(Family::Volume),
        SignKind::Guessing => Some(Family::Logins),
        _ => (is_odd || sign.has(Mark::MostlyFailed)).then_some(Family::Calls),
    }
}

/// Makes reasons of the new signs of an owner that has them in several families.
pub(crate) fn mark_combined(signs: &mut [RankedSign], now: Timestamp) {
    let family = |it: &RankedSign, owner: &Owner| {
        new_family(it, now).filter(|_| it.owners.iter().any(|own| own.is_same(owner)))
    };
    let owners: BTreeSet<_> = signs.iter().flat_map(|it| it.owners.clone()).collect();
    for owner in &owners {
        let families: BTreeSet<_> = signs.iter().filter_map(|it| family(it, owner)).collect();
        if families.len() >= MIN_FAMILIES {
            signs.iter_mut().for_each(|it| it.is_reason |= family(it, owner).is_some());
        }
    }
}

/// Says what a host did, and which owner did it.
pub(crate) fn describe(Sign { text, owner, .. }: &Sign) -> String {
    if owner.is_empty() { text.clone() } else { format!("{text}, by {owner}") }
}

impl RankedHost {
    #[must_use]
    pub const fn may_be_compromised(&self) -> bool {
        self.points >= ALERT_POINTS
    }

    /// Iterates over the signs that an alert names.
    pub fn reasons(&self) -> impl Iterator<Item = &RankedSign> {
        self.signs.iter().filter(|it| it.is_reason)
    }

    /// Lists the reasons, the certain ones first, and of those the latest.
    #[must_use]
    pub fn summary(&self) -> String {
        let mut reasons: Vec<_> = self.reasons().collect();
        reasons.sort_by_key(|it| std::cmp::Reverse((it.sign.is_certain(), it.sign.first_at)));
        let mut texts: Vec<_> = reasons.iter().map(|it| describe(&it.sign)).collect();
        if reasons.iter().all(|it| !it.sign.is_certain()) {
            texts.insert(0, "one owner began several unrelated activities within a day".to_owned());
        }
        let summary = format!("{} may be compromised: {}", self.host, texts.join("; "));
        beginning(&summary, MAX_SIGNS_SUMMARY).to_owned()
    }
}

pub(crate) fn occurrence(severity: Severity, summary: &str, now: Timestamp, open_for: Duration) -> AlertNews {
    AlertNews::Seen(Sighting {
        severity,
        summary: beginning(summary, MAX_SIGNS_SUMMARY).to_owned(),
        sources: 0,
        new_sources: 0,
        named_sources: Vec::new(),
        first_at: now,
        last_at: now,
        basis: Basis::Occurrence,
        ends_at: Some(now.saturating_add(open_for)),
        is_silenced: false,
    })
}

impl Suspects {
    /// Returns the alerts of the hosts that may be compromised again, since a mark was removed.
    #[must_use]
    pub fn reopened(&self, before: &Self, now: Timestamp) -> Vec<AlertChange> {
        let hosts = self
            .ranking(now)
            .into_iter()
            .filter(|it| it.may_be_compromised() && !before.rank(&it.host, now).may_be_compromised());
        let change = |ranked: RankedHost| AlertChange {
            kind: Kind::Compromised.name().to_owned(),
            news: occurrence(Severity::Warning, &ranked.summary(), now, DAY),
            concern: Concern::Host(ranked.host),
        };
        hosts.map(change).collect()
    }

    /// Returns a detection if a host has a new reason or owner, or if the report repeats a reason after hours.
    pub(crate) fn detect(
        &mut self,
        before: &RankedHost,
        report: &Report,
        now: Timestamp,
    ) -> Option<Detection> {
        let after = self.rank(&before.host, now);
        let suspect = self.hosts.get_mut(&before.host)?;
        let is_due = suspect.detected_at.is_none_or(|at| now.since(at) >= REPEAT_AFTER);
        let is_news = |it: &RankedSign| {
            let is_known = before
                .reasons()
                .any(|known| is_same(&known.sign, &it.sign) && known.owners.len() >= it.owners.len());
            !is_known || is_due && report.signs.iter().any(|sign| is_same(sign, &it.sign))
        };
        if !after.reasons().any(is_news) {
            return None;
        }
        suspect.detected_at = Some(now);
        let reasons: Vec<_> = after.reasons().map(|it| &it.sign).collect();
        detection(&after.host, &reasons, after.summary(), report, now)
    }
}

pub(crate) fn detection(
    host: &str,
    signs: &[&Sign],
    reason: String,
    report: &Report,
    now: Timestamp,
) -> Option<Detection> {
    let joined =
        JOINING_KINDS.into_iter().rev().filter(|kind| signs.iter().any(|it| it.kind.detection() == *kind));
    Some(Detection {
        subject: host.parse().map(Subject::Source).or_else(|_| format!("host:{host}").parse()).ok()?,
        kinds: [Kind::Compromised].into_iter().chain(joined).take(MAX_KINDS).collect(),
        score: Score { total_milli: u64::from(ALERT_POINTS) * 1_000, parts: Vec::new() },
        sensors: vec![report.sensor.clone()],
        sources: vec![report.address],
        reason,
        first_packet_at: signs.iter().map(|it| it.first_at).min()?,
        detected_at: now,
        pack_techniques: Vec::new(),
    })
}
