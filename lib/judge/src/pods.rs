//! Keeps the scans of pods apart from those of their nodes, and from what other sensors see of their addresses.
//!
//! Invariant: only the sensor of a pod's node can say that the pod scans, since only it sees where packets come from.

use crate::{Exemption, Judge, measure::Measurement, rulebook::Rulebook, subject::SubjectKey};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    kind::Kind,
    sign::{Sign, SignKind},
    subject::Subject,
    time::Timestamp,
};
use std::net::IpAddr;

fn is_scan(measurement: &Measurement) -> bool {
    matches!(measurement.rule.row.kind, Kind::PortScan | Kind::PortSweep | Kind::ServiceProbe)
}

impl Rulebook {
    fn is_watched_node(&self, address: IpAddr) -> bool {
        self.intermediaries.hosts.as_ref().is_some_and(|hosts| hosts.is_watched_node(address))
    }

    /// Removes what must not be held against a pod or a node.
    pub(super) fn remove_traffic_of_pods(
        &self,
        measurements: &mut Vec<Measurement>,
        key: &SubjectKey,
        exemption: Option<Exemption>,
    ) {
        match (exemption, *key) {
            // Any other pod can send in its name.
            (Some(Exemption::Pod), _) if key.source().is_some() => {
                measurements.retain(|it| it.is_proven && !is_scan(it))
            }
            (Some(Exemption::Host), SubjectKey::Source(node)) if self.is_watched_node(node) => {
                let own = &self.intermediaries.node_failures;
                measurements.retain(|it| !is_scan(it) || own.confirm(node, it.threshold));
            }
            _ => {}
        }
    }
}

impl Judge {
    /// Notes the failures of a node itself, and forgets what earlier pods have done with the address of a pod.
    pub(super) fn follow_cluster(&mut self, source: IpAddr, record: &EvidenceRecord, now: Timestamp) {
        let hosts = self.rulebook.intermediaries.hosts.as_ref();
        if let Some(since) = hosts.and_then(|hosts| hosts.pod_since(source)) {
            self.start_anew(source, since.min(now));
        }
        if let Some((_, endpoints)) = record.objects.iter().find(|(fact, _)| *fact == Fact::NodeFailure)
            && record.destinations.contains(&source)
            && self.rulebook.is_watched_node(source)
        {
            self.rulebook.intermediaries.node_failures.add(source, endpoints, now);
        }
    }

    /// Returns the address and the scan of a pod in a record that was just observed, unless the policy turns that off.
    pub fn pod_scan<'a>(&mut self, record: &'a EvidenceRecord) -> Option<(IpAddr, &'a Sign)> {
        let (Subject::Source(address), 1..) = (&record.subject, record.counters.get(Fact::PodScan)) else {
            return None;
        };
        let (key, scope) = (SubjectKey::Source(*address), self.rulebook.scope(record));
        let ignored = self.rulebook.ignored_kinds(&key);
        let is_wanted =
            self.rulebook.rules(scope, &key).iter().any(|rule| rule.row.kind == Kind::Compromised)
                && !ignored.contains(Kind::Compromised)
                && !ignored.contains(SignKind::Scan.detection());
        let sign = record.signs.iter().find(|sign| is_wanted && sign.kind == SignKind::Scan)?;
        Some((*address, sign))
    }
}
