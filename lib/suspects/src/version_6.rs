//! Applies signs and marks as NetGuard 0.4.0 does. Replicas of both versions must agree until the cluster uses version 7,
//! and an old log must give the same ledger, so nothing here may change.

use crate::{BadPeer, DAY, Expected, REPEAT_AFTER, Report, Suspects, alert, is_same, merged};
use netguard_core::{
    alert::MAX_SIGNS_SUMMARY,
    decision::Detection,
    sign::{ALERT_POINTS, Mark, Sign, SignKind},
    time::Timestamp,
};
use std::cmp::Reverse;

const MAX_SIGNS: usize = 16;
const NOTABLE_POINTS: u32 = 60;
/// By the bits of the marks.
const MARK_POINTS: [u32; 8] = [50, 30, 20, 20, 20, 30, 20, 70];

fn points(sign: &Sign) -> u32 {
    let added: u32 = (0..).zip(MARK_POINTS).map(|(bit, points)| (sign.marks >> bit & 1) * points).sum();
    let points = match sign.kind {
        _ if sign.has(Mark::Explained) => 10,
        SignKind::Beacon => 30 + added,
        SignKind::FailedCalls => 40 + 2 * added,
        SignKind::LongConnection => 20 + added,
        SignKind::Model => 60 + added,
        _ => ALERT_POINTS,
    };
    points.min(ALERT_POINTS)
}

impl Expected {
    /// Errors: the text is no peer or kind of that version.
    pub fn normalise_in_version_6(text: &str) -> Result<String, BadPeer> {
        let is_known = |peer: &String| SignKind::from_name(peer).is_none_or(|kind| kind <= SignKind::Model);
        Self::normalise_peer(text).ok().filter(is_known).ok_or(BadPeer)
    }
}

impl Suspects {
    pub fn add_in_version_6(&mut self, host: &str, report: &Report, now: Timestamp) -> Option<Detection> {
        let before = self.former_reasons(host, now);
        let mut suspect = self.hosts.get(host).cloned().unwrap_or_default();
        suspect.signs.retain(|sign| now.since(sign.last_at) < DAY);
        self.sensors = report.sensors;
        for sign in &report.signs {
            self.add_caller(host, sign, now);
            let known = suspect.signs.extract_if(.., |known| is_same(known, sign)).next();
            suspect.signs.push(known.map_or_else(|| sign.clone(), |known| merged(known, sign.clone())));
        }
        suspect.signs.sort_by_cached_key(|sign| Reverse((self.former_weight(host, sign, now), sign.last_at)));
        suspect.signs.truncate(MAX_SIGNS);
        let is_due = suspect.detected_at.is_none_or(|at| now.since(at) >= REPEAT_AFTER);
        self.make_space(host, now, points);
        self.hosts.insert_mut(host.to_owned(), suspect);

        let mut after = self.former_reasons(host, now);
        let is_in = |signs: &[Sign], sign: &Sign| signs.iter().any(|known| is_same(known, sign));
        if !after.iter().any(|sign| is_in(&report.signs, sign) && (is_due || !is_in(&before, sign))) {
            return None;
        }
        self.hosts.get_mut(host)?.detected_at = Some(now);
        after.sort_by_key(|sign| sign.first_at);
        alert::detection(host, &Vec::from_iter(&after), summary(host, &after), report, now)
    }

    fn former_weight(&self, host: &str, sign: &Sign, now: Timestamp) -> u32 {
        let mut sign = sign.clone();
        sign.set(Mark::New, sign.has(Mark::New) && self.is_new_peer(&sign, now));
        if self.is_expected(host, &sign) { 0 } else { points(&sign) / self.divisor(&sign, now) }
    }

    /// Returns the notable signs of a host, if they add up to an alert.
    fn former_reasons(&self, host: &str, now: Timestamp) -> Vec<Sign> {
        let all = self.hosts.get(host).into_iter().flat_map(|suspect| &suspect.signs);
        let mut signs: Vec<_> = all.map(|sign| (self.former_weight(host, sign, now), sign)).collect();
        signs.retain(|(points, sign)| *points >= NOTABLE_POINTS && now.since(sign.last_at) < DAY);
        signs.sort_by_key(|(points, sign)| (Reverse(*points), sign.first_at));
        let supports = |sign: &Sign| {
            !sign.kind.is_calling()
                || sign.name.is_empty() && (sign.has(Mark::Unnamed) || sign.has(Mark::OddPort))
        };
        let further =
            signs.iter().skip(1).filter(|(_, sign)| supports(sign)).take(2).map(|(points, _)| points / 2);
        if signs.first().map_or(0, |(points, _)| *points) + further.sum::<u32>() < ALERT_POINTS {
            return Vec::new();
        }
        signs.into_iter().map(|(_, sign)| sign.clone()).collect()
    }
}

fn summary(host: &str, signs: &[Sign]) -> String {
    let describe = |sign: &Sign| {
        let minute = sign.first_at.as_secs() / 60;
        format!("{:02}:{:02} UTC {}", minute / 60 % 24, minute % 60, alert::describe(sign))
    };
    let mut texts = (0..signs.len()).map(|skipped| {
        let earlier = (skipped > 0).then(|| format!("{skipped} earlier in `netguard suspects`"));
        let listed: Vec<_> = earlier.into_iter().chain(signs.iter().skip(skipped).map(describe)).collect();
        format!("{host} may be compromised: {}", listed.join("; "))
    });
    texts.find(|text| text.len() <= MAX_SIGNS_SUMMARY).unwrap_or_default()
}
