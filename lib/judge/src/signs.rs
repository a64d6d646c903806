//! Passes on the signs that one of our hosts is compromised, as far as the policy wants them.

use crate::{Judge, MAX_WARNINGS, Proposal, RecordContext, subject::SubjectKey};
use netguard_core::{
    evidence::Fact,
    kind::Kind,
    sign::{ALERT_POINTS, Mark, Sign, SignKind},
};
use netguard_suspects::Report;
use std::{collections::BTreeMap, net::IpAddr};

/// The most weak signs of a sensor in an hour, and the most strong ones. Each is an entry of the replicated log.
const MAX_HOURLY: u32 = 300;
/// The signs that follow from a rule's threshold.
const PROPOSED: [SignKind; 4] =
    [SignKind::DnsTunnel, SignKind::IcmpTunnel, SignKind::Exfiltration, SignKind::Anomaly];

#[derive(Debug, Default)]
pub(super) struct Signs {
    waiting: Vec<Report>,
    hour: u64,
    /// The signs in that hour, by sensor and by whether they are strong.
    counts: BTreeMap<(String, bool), u32>,
}

impl Judge {
    /// Returns the signs since the previous call.
    pub fn take_signs(&mut self) -> Vec<Report> {
        std::mem::take(&mut self.signs.waiting)
    }

    /// Passes on the signs in a record, and those in what it has led to.
    pub(super) fn report_signs(
        &mut self,
        host: IpAddr,
        proposal: Option<&Proposal>,
        case: &RecordContext<'_>,
    ) {
        let record = case.record;
        for sign in &record.signs {
            // Only the record's own times are corrected for the sensor's clock.
            let first_at = case.at.saturating_sub(sign.last_at.since(sign.first_at));
            self.add_sign(host, Sign { first_at, last_at: case.at, ..sign.clone() }, case);
        }
        if record.peer.is_empty() {
            return;
        }
        let peer = record.peer.split([' ', ',']).next().unwrap_or_default();
        if let Some(proposal) = proposal {
            for kind in PROPOSED.into_iter().filter(|kind| proposal.kinds.contains(&kind.detection())) {
                self.add_sign(host, case.sign(kind, peer, &proposal.reason), case);
            }
        }
        if record.counters.get(Fact::BeaconCall) > 0 && record.counters.get(Fact::Sign) == 0 {
            let mut sign = case.sign(SignKind::Beacon, peer, &format!("called {peer} regularly"));
            sign.set(Mark::Controlled, true);
            self.add_sign(host, sign, case);
        }
    }

    pub(super) fn add_sign(&mut self, host: IpAddr, sign: Sign, case: &RecordContext<'_>) {
        let (key, RecordContext { arrival, record, .. }) = (SubjectKey::Source(host), case);
        let is_on = |kind| self.rulebook.rules(case.scope, &key).iter().any(|rule| rule.row.kind == kind);
        let ignored = self.rulebook.ignored_kinds(&key);
        let is_wanted = is_on(Kind::Compromised)
            && (is_on(Kind::Beacon) || !sign.kind.is_calling())
            && !ignored.contains(Kind::Compromised)
            && !ignored.contains(sign.kind.detection())
            // The host is the victim of a guessed password, so its exemptions as a source do not apply.
            || sign.kind == SignKind::GuessedLogin;
        // The destinations are known to belong to the sensor, so it cannot report the hosts of others.
        if !is_wanted || !record.destinations.contains(&host) {
            return;
        }
        let (Signs { waiting, hour, counts }, this_hour) = (&mut self.signs, arrival.now.as_secs() / 3_600);
        if std::mem::replace(hour, this_hour) != this_hour {
            counts.clear();
        }
        let count = counts.entry((arrival.sensor.to_owned(), sign.points() >= ALERT_POINTS)).or_default();
        if *count >= MAX_HOURLY || waiting.len() >= MAX_WARNINGS {
            self.dropped_warnings += 1;
            return;
        }
        *count += 1;
        waiting.push(Report {
            sensor: arrival.sensor.to_owned(),
            address: host,
            signs: vec![sign],
            sensors: case.fleet.sensors as u64,
        });
    }
}

impl RecordContext<'_> {
    pub(super) fn sign(&self, kind: SignKind, peer: &str, text: &str) -> Sign {
        Sign::new(kind, peer, text, self.record.first_packet, self.at)
    }
}
