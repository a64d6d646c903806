//! Filters a sensor's batches: keeps the records about its own networks, and corrects their times.

use super::{clock::ClockOffset, service_addresses::ServiceAddresses};
use netguard_core::{evidence::EvidenceRecord, net::Prefix, subject::Subject, time::Timestamp};
use netguard_ledger::SensorLocation;
use netguard_proto::convert::{Batch, FlowWindow, Hello};
use std::net::IpAddr;

/// The reason why a sensor's hello is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum HelloError {
    #[error("sensor_id is not the id in the certificate")]
    Impersonation,
    #[error(
        "networks contains {0}, which is too wide: name the networks attached to the captured interfaces (IPv4 up to /8, IPv6 up to /32)"
    )]
    TooWide(Prefix),
}

/// Filters the batches of one sensor, and knows the offset of its clock.
#[derive(Debug)]
pub(super) struct BatchFilter {
    /// The networks that the sensor names.
    networks: Vec<Prefix>,
    /// The networks that are accepted for the sensor; `None`: all that it names.
    accepted: Option<SensorLocation>,
    services: Option<ServiceAddresses>,
    reported_offset: ClockOffset,
}

/// The result of filtering a batch.
#[derive(Debug)]
pub(super) struct FilteredBatch {
    pub(super) records: Vec<EvidenceRecord>,
    /// The number of records about hosts outside the sensor's networks.
    pub(super) foreign: u64,
    /// The number of records about networks that the sensor names, but that are not accepted yet.
    pub(super) unconfirmed: u64,
    /// The new offset of the sensor's clock, if it has changed.
    pub(super) changed_offset: Option<ClockOffset>,
}

impl BatchFilter {
    /// Creates a filter from a hello. Errors: see [`HelloError`].
    pub(super) fn from_hello(hello: &Hello, certified_id: &str) -> Result<Self, HelloError> {
        if hello.sensor_id != certified_id {
            return Err(HelloError::Impersonation);
        }
        if let Some(wide) =
            hello.networks.iter().find(|network| network.prefix_len() < min_prefix_len(network))
        {
            return Err(HelloError::TooWide(*wide));
        }
        let log_hosts = hello.log_hosts.iter().copied().map(Prefix::host);
        let networks = hello.networks.iter().copied().chain(log_hosts).collect();
        Ok(Self { networks, accepted: None, services: None, reported_offset: ClockOffset::Within })
    }

    /// Replaces the accepted networks. Only records about these pass the filter.
    pub(super) fn set_accepted(&mut self, place: SensorLocation) {
        self.accepted = Some(place);
    }

    /// Lets records about the addresses of Kubernetes Services pass too.
    pub(super) fn set_services(&mut self, services: ServiceAddresses) {
        self.services = Some(services);
    }

    fn is_accepted(&self, address: IpAddr) -> bool {
        self.is_own(address) || self.services.as_ref().is_some_and(|services| services.is_accepted(address))
    }

    /// Whether a record is accepted only because a Service names an address that a pod has called.
    fn is_call_of_pod(&self, record: &EvidenceRecord, now: Timestamp) -> bool {
        self.services.as_ref().is_some_and(|services| services.is_about_pod(record, now))
            && !concerns_only(record, |address| self.is_own(address))
    }

    fn is_own(&self, address: IpAddr) -> bool {
        match &self.accepted {
            Some(place) => place.contains(address),
            None => self.is_named(address),
        }
    }

    fn is_named(&self, address: IpAddr) -> bool {
        self.networks.iter().any(|network| network.contains(address))
    }

    /// Removes conversations that do not involve the sensor's networks, and returns their number. Times in the future
    /// are set to now, so that a wrong clock does not keep a sensor's windows longer than others.
    pub(super) fn filter_flows(&self, window: &mut FlowWindow, now: Timestamp) -> u64 {
        let before = window.entries.len();
        window.entries.retain(|entry| self.is_accepted(entry.source) || self.is_accepted(entry.destination));
        window.end = window.end.min(now);
        window.start = window.start.min(window.end);
        (before - window.entries.len()) as u64
    }

    pub(super) fn filter(&mut self, batch: &mut Batch, now: Timestamp) -> FilteredBatch {
        let offset = ClockOffset::between(batch.sent_at, now);
        let changed_offset = offset.differs_from(self.reported_offset).then_some(offset);
        if changed_offset.is_some() {
            self.reported_offset = offset;
        }
        let mut records = std::mem::take(&mut batch.records);
        let (mut foreign, mut unconfirmed) = (0, 0);
        records.retain(|record| {
            let is_accepted = concerns_only(record, |address| self.is_accepted(address));
            if !is_accepted
                && concerns_only(record, |address| {
                    self.is_accepted(address)
                        || self.is_named(address)
                        || self.services.as_ref().is_some_and(|services| services.is_named(address))
                })
            {
                unconfirmed += 1;
            } else if !is_accepted {
                foreign += 1;
            }
            is_accepted && !self.is_call_of_pod(record, now)
        });
        for record in &mut records {
            offset.correct_record(record, now);
        }
        FilteredBatch { records, foreign, unconfirmed, changed_offset }
    }
}

/// Whether a record is only about certain addresses: the address of a service, or for anything else the
/// destinations, which are hosts of ours. The address of a source itself does not matter.
fn concerns_only(record: &EvidenceRecord, is_included: impl Fn(IpAddr) -> bool) -> bool {
    match &record.subject {
        Subject::Service(service) => is_included(service.address),
        Subject::Source(_) | Subject::Network(_) | Subject::Account(_) | Subject::Host(_) => {
            !record.destinations.is_empty() && record.destinations.iter().copied().all(is_included)
        }
    }
}

/// Returns the shortest accepted prefix length. Interfaces have no wider networks than 10.0.0.0/8, or than the /32 that
/// registries assign to IPv6 providers (RFC 6177 and the registries' policies).
fn min_prefix_len(network: &Prefix) -> u8 {
    if network.is_ipv4() { 8 } else { 32 }
}

/// Limits the invalid records of a stream. Valid records restore the budget, so that a stream with few invalid records
/// stays open, and one with many is closed.
#[derive(Debug)]
pub(super) struct ErrorBudget {
    left: u64,
}

/// The number of invalid records in a row after which a stream is closed.
const MAX_ERRORS: u64 = 1_000;
/// The number of invalid records that an unreadable batch counts as.
pub(super) const UNREADABLE_BATCH_ERRORS: u64 = 100;

impl Default for ErrorBudget {
    fn default() -> Self {
        Self { left: MAX_ERRORS }
    }
}

impl ErrorBudget {
    /// Counts the records of a batch. Returns whether the stream may continue.
    pub(super) fn count(&mut self, valid: u64, invalid: u64) -> bool {
        self.left = self.left.saturating_add(valid).min(MAX_ERRORS).saturating_sub(invalid);
        self.left > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{net::Protocol, subject::Service};
    use netguard_ledger::ReportedNetworks;
    use std::time::Duration;

    const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);

    fn hello(networks: &[&str]) -> Hello {
        Hello {
            sensor_id: "s1".into(),
            epoch: 1,
            version: String::new(),
            networks: networks.iter().map(|network| network.parse().unwrap()).collect(),
            addresses: vec![],
            log_hosts: vec![],
            interfaces: vec![],
            conditions: std::collections::BTreeSet::new(),
        }
    }

    fn service(address: &str) -> Subject {
        let address: IpAddr = address.parse().unwrap();
        Subject::Service(Service { address, protocol: Protocol::TCP, port: 80 })
    }

    fn batch(subjects: &[Subject]) -> Batch {
        let record = |subject: &Subject| {
            let mut record = EvidenceRecord::new(subject.clone(), NOW, NOW);
            if matches!(subject, Subject::Source(_)) {
                record.add_destination("10.1.0.1".parse().unwrap());
            }
            record
        };
        let records = subjects.iter().map(record).collect();
        Batch { sequence: 1, cut_at: NOW, sent_at: Some(NOW), records, ..Batch::default() }
    }

    #[test]
    fn a_sensor_reports_only_for_its_own_id_and_networks() {
        assert_eq!(BatchFilter::from_hello(&hello(&[]), "s2").unwrap_err(), HelloError::Impersonation);
        for wide in ["::/0", "0.0.0.0/0", "0.0.0.0/1", "10.0.0.0/7", "2001:db8::/31"] {
            let refused =
                BatchFilter::from_hello(&hello(&["10.0.0.0/8", "2001:db8::/32", wide]), "s1").unwrap_err();
            assert_eq!(refused, HelloError::TooWide(wide.parse().unwrap()));
        }

        let mut filter = BatchFilter::from_hello(&hello(&["10.1.0.0/16"]), "s1").unwrap();
        let source = Subject::Source("203.0.113.9".parse().unwrap());
        let subjects = [service("10.1.2.3"), service("10.2.0.1"), source.clone(), service("2001:db8::1")];
        let filtered = filter.filter(&mut batch(&subjects), NOW);
        let kept: Vec<_> = filtered.records.iter().map(|record| record.subject.clone()).collect();
        assert_eq!((kept, filtered.foreign), (vec![service("10.1.2.3"), source.clone()], 2));

        let against = |destinations: &[&str]| {
            let mut record = EvidenceRecord::new(source.clone(), NOW, NOW);
            destinations.iter().for_each(|address| record.add_destination(address.parse().unwrap()));
            record
        };
        let one = |record| Batch { records: vec![record], ..batch(&[]) };
        for (destinations, accepted) in [
            (&["10.1.0.1", "10.1.255.254"][..], 1),
            (&["10.1.0.1", "10.2.0.1"], 0),
            (&["2001:db8::1"], 0),
            (&[], 0),
        ] {
            let filtered = filter.filter(&mut one(against(destinations)), NOW);
            assert_eq!(
                (filtered.records.len(), filtered.foreign),
                (accepted, 1 - accepted as u64),
                "{destinations:?}"
            );
        }
    }

    #[test]
    fn evidence_about_another_host_whose_logs_are_received_waits_for_an_admin() {
        let hello = Hello { log_hosts: vec!["10.9.0.7".parse().unwrap()], ..hello(&["10.1.0.0/16"]) };
        let mut filter = BatchFilter::from_hello(&hello, "s1").unwrap();
        let place = |networks: &[&str]| SensorLocation {
            from: "10.1.0.1".parse().unwrap(),
            pinned: ReportedNetworks {
                networks: networks.iter().map(|network| network.parse().unwrap()).collect(),
                ..ReportedNetworks::default()
            },
            learned: ReportedNetworks::default(),
            unconfirmed: ReportedNetworks::default(),
        };
        let mut filtered = |accepted: &[&str], target: &str| {
            filter.set_accepted(place(accepted));
            let mut batch = batch(&[Subject::Source("203.0.113.9".parse().unwrap())]);
            batch.records[0].destinations = vec![target.parse().unwrap()];
            let filtered = filter.filter(&mut batch, NOW);
            (filtered.records.len(), filtered.unconfirmed, filtered.foreign)
        };
        assert_eq!(filtered(&["10.1.0.0/16"], "10.9.0.7"), (0, 1, 0));
        assert_eq!(filtered(&["10.1.0.0/16", "10.9.0.7/32"], "10.9.0.7"), (1, 0, 0));
        assert_eq!(
            filtered(&["10.1.0.0/16", "10.9.0.7/32"], "10.9.0.8"),
            (0, 0, 1),
            "nothing else is accepted"
        );
    }

    #[test]
    fn only_a_node_reports_about_the_addresses_of_services_and_not_about_the_calls_of_pods() {
        use crate::exposure::{
            Exposure,
            tests::{BALANCER, balanced, map_of},
        };
        use tokio::sync::watch;

        let (client, pod) = ("198.51.100.7", "10.244.1.5");
        let mut map = map_of([balanced("shop", BALANCER, &[(443, 30_443)])]);
        map.add_pod(
            netguard_kubernetes::Pod { addresses: vec![pod.parse().unwrap()], ..Default::default() },
            NOW,
        );
        let current = Exposure::default().next(&map);
        let filtered = |exposure: &Exposure, sensor: &str, source: &str, destination: &str| {
            let named = netguard_proto::v1::SensorHello {
                service_addresses: vec![vec![203, 0, 113, 81]],
                ..Default::default()
            };
            let (exposure, map) = (watch::channel(exposure.clone().into()).1, watch::channel(map.clone()).1);
            let mut filter = BatchFilter::from_hello(&hello(&["10.1.0.0/16"]), "s1").unwrap();
            filter.set_services(ServiceAddresses::new(sensor.into(), &named, exposure, map));
            let mut batch = batch(&[Subject::Source(source.parse().unwrap())]);
            batch.records[0].destinations = vec![destination.parse().unwrap()];
            let filtered = filter.filter(&mut batch, NOW);
            (filtered.records.len(), filtered.unconfirmed, filtered.foreign)
        };
        assert_eq!(filtered(&current, "node-1", client, BALANCER), (1, 0, 0));
        assert_eq!(filtered(&current, "web-1", client, BALANCER), (0, 0, 1));
        assert_eq!(filtered(&current, "node-1", pod, BALANCER), (0, 0, 0));
        assert_eq!(filtered(&current, "node-1", pod, "10.1.0.1"), (1, 0, 0));
        // Neither a deleted Service nor a coordinator without a map may get the sensor quarantined.
        assert_eq!(filtered(&current.next(&map_of([])), "node-1", client, BALANCER), (1, 0, 0));
        assert_eq!(filtered(&Exposure::default(), "node-1", client, "203.0.113.81"), (0, 1, 0));
    }

    #[test]
    fn a_wrong_clock_is_corrected_and_its_offset_returned_once() {
        let mut filter = BatchFilter::from_hello(&hello(&["10.1.0.0/16"]), "s1").unwrap();
        let wrong = NOW.saturating_add(Duration::from_secs(3600));
        let mut ahead = batch(&[Subject::Source("203.0.113.9".parse().unwrap())]);
        ahead.sent_at = Some(wrong);
        for record in &mut ahead.records {
            (record.start, record.end) = (wrong.saturating_sub(Duration::from_secs(1)), wrong);
        }
        let again = ahead.clone();
        let filtered = filter.filter(&mut ahead, NOW);
        assert_eq!(filtered.changed_offset, Some(ClockOffset::Ahead(Duration::from_secs(3600))));
        let times = filtered.records.first().map(|record| (record.start, record.end));
        assert_eq!(times, Some((NOW.saturating_sub(Duration::from_secs(1)), NOW)));
        assert_eq!(filter.filter(&mut again.clone(), NOW).changed_offset, None);
    }

    #[test]
    fn valid_records_restore_the_error_budget() {
        let mut budget = ErrorBudget::default();
        assert!(budget.count(0, 999));
        assert!(budget.count(500, 400));
        assert!(!budget.count(0, 101));
        let mut mostly_valid = ErrorBudget::default();
        assert!((0..10_000).all(|_| mostly_valid.count(20, 1)));
    }
}
