//! Passes on the signs that one of our hosts is compromised, as far as the policy wants them.

use crate::{Arrival, Judge, MAX_WARNINGS, RecordContext, evaluate::measure_all, subject::SubjectKey};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    kind::{Kind, KindSet},
    sign::{AS_CLIENT, Sign, SignKind},
    time::Timestamp,
};
use netguard_suspects::{Recording, Report, Suspects};
use std::{collections::BTreeMap, net::IpAddr};

/// The most weak signs of a sensor in an hour, and the most strong ones. Each is an entry of the replicated log.
const MAX_HOURLY: u32 = 300;
/// The facts of a host's own traffic, and their signs.
const OUTBOUND: [(Fact, SignKind); 6] = [
    (Fact::BeaconCall, SignKind::Beacon),
    (Fact::TunnelName, SignKind::DnsTunnel),
    (Fact::TunnelEcho, SignKind::IcmpTunnel),
    (Fact::Upload, SignKind::Exfiltration),
    (Fact::HiddenUpload, SignKind::Exfiltration),
    (Fact::UnusualWindow, SignKind::Anomaly),
];
static OUTBOUND_KINDS: KindSet = KindSet::of_built_in(&[
    Kind::Beacon,
    Kind::DnsTunnel,
    Kind::IcmpTunnel,
    Kind::Exfiltration,
    Kind::Anomaly,
]);
static BEACON: KindSet = KindSet::of_built_in(&[Kind::Beacon]);
static NO_KINDS: KindSet = KindSet::EMPTY;

#[derive(Debug, Default)]
pub(super) struct Signs {
    waiting: Vec<Report>,
    hour: u64,
    /// The signs in that hour, by sensor and by whether they are strong.
    counts: BTreeMap<(String, bool), u32>,
    known: Suspects,
}

/// Returns the sign of the outbound finding in a record, which has at most one.
fn sign_of_finding(record: &EvidenceRecord, at: Timestamp) -> Option<Sign> {
    let peer = record.peer.split([' ', ',']).next()?;
    let (fact, kind) = OUTBOUND.into_iter().find(|(fact, _)| record.counters.get(*fact) > 0)?;
    let count = record.counters.get(fact);
    let details = &record.peer;
    let text = match fact {
        Fact::BeaconCall => format!("called {peer} regularly"),
        Fact::TunnelName => format!("exchanged data in DNS with {details}"),
        Fact::TunnelEcho => format!("exchanged data in pings with {details}"),
        Fact::Upload => format!("sent {count} MiB, most of it to {details}"),
        Fact::HiddenUpload => format!("sent {count} KiB through {details}"),
        _ => format!("had far more traffic than usual as a {details}"),
    };
    Some(Sign::new(kind, peer, &text, record.first_packet, at))
}

impl Signs {
    /// Returns the kinds that a record must not lead to. A host's own traffic is judged only with a finding that the fleet does not excuse.
    pub(super) fn ignored_kinds(&self, arrival: &Arrival<'_>, record: &EvidenceRecord) -> &'static KindSet {
        let Some(found) = sign_of_finding(record, record.end) else { return &OUTBOUND_KINDS };
        let sign =
            record.signs.iter().find(|it| it.kind == found.kind && it.peer == found.peer).unwrap_or(&found);
        let hosts = [arrival.sensor, &record.subject.to_string()];
        match sign.kind {
            _ if hosts.iter().any(|host| self.known.excuses(host, sign, arrival.now)) => &OUTBOUND_KINDS,
            SignKind::Beacon => &NO_KINDS,
            _ => &BEACON,
        }
    }
}

impl Judge {
    /// Sets what the fleet knows about its hosts' peers.
    pub fn set_suspects(&mut self, suspects: &Suspects) {
        self.signs.known = suspects.clone();
    }

    /// Moves the new signs into a recording, which takes the place of the ledger.
    pub fn record_signs(&mut self, recording: &mut Recording, now: Timestamp) {
        recording.add(self.take_signs(), now);
        self.set_suspects(&recording.suspects);
    }

    /// Returns the signs since the previous call.
    pub fn take_signs(&mut self) -> Vec<Report> {
        std::mem::take(&mut self.signs.waiting)
    }

    /// Passes on the signs in a record, and that of its finding.
    pub(super) fn report_signs(&mut self, host: IpAddr, case: &RecordContext<'_>) {
        let record = case.record;
        if record.counters.get(Fact::PodScan) > 0 {
            return;
        }
        for sign in &record.signs {
            // Only the record's own times are corrected for the sensor's clock.
            let first_at = case.at.saturating_sub(sign.last_at.since(sign.first_at));
            self.add_sign(host, Sign { first_at, last_at: case.at, ..sign.clone() }, case);
        }
        let Some(sign) = sign_of_finding(record, case.at) else { return };
        let is_listed = match sign.kind {
            _ if sign.peer.is_empty() => false,
            // The sensor sends its own indicator with it.
            SignKind::Beacon => false,
            // Visitors cause the traffic of a server.
            SignKind::Anomaly => sign.peer == AS_CLIENT && self.reaches_threshold(host, sign.kind, case),
            kind => self.reaches_threshold(host, kind, case),
        };
        if is_listed {
            self.add_sign(host, sign, case);
        }
    }

    /// Whether the findings of a kind about a host reach the policy's threshold, also if a decision exists already.
    fn reaches_threshold(&mut self, host: IpAddr, kind: SignKind, case: &RecordContext<'_>) -> bool {
        let key = SubjectKey::Source(host);
        let Some(state) = self.subjects.get_mut(&(case.scope, key)) else { return false };
        let rules = self.rulebook.rules(case.scope, &key);
        let measured = measure_all(&key, state, rules, &NO_KINDS, case.arrival.now, case.fleet, false);
        measured.iter().any(|it| it.rule.row.kind == kind.detection() && it.value >= it.threshold)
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
        let (Signs { waiting, hour, counts, .. }, this_hour) =
            (&mut self.signs, arrival.now.as_secs() / 3_600);
        if std::mem::replace(hour, this_hour) != this_hour {
            counts.clear();
        }
        let count = counts.entry((arrival.sensor.to_owned(), sign.is_certain())).or_default();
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
