//! Decides which addresses of Kubernetes Services a sensor may report about.

use crate::exposure::Exposure;
use netguard_core::{evidence::EvidenceRecord, exposed::MAX_ENDPOINTS, subject::Subject, time::Timestamp};
use netguard_kubernetes::ClusterMap;
use netguard_proto::{convert, v1};
use std::{collections::BTreeSet, net::IpAddr, sync::Arc};
use tokio::sync::watch;

/// The addresses of Services, as far as they concern one sensor.
#[derive(Debug)]
pub(super) struct ServiceAddresses {
    sensor: Arc<str>,
    exposure: watch::Receiver<Arc<Exposure>>,
    map: watch::Receiver<ClusterMap>,
    /// Those that the sensor has from its previous stream. This coordinator may not know them yet.
    named: BTreeSet<IpAddr>,
}

impl ServiceAddresses {
    pub(super) fn new(
        sensor: Arc<str>,
        hello: &v1::SensorHello,
        exposure: watch::Receiver<Arc<Exposure>>,
        map: watch::Receiver<ClusterMap>,
    ) -> Self {
        let named = hello.service_addresses.iter().take(MAX_ENDPOINTS);
        let named = named.filter_map(|it| convert::address("hello.service_addresses", it).ok()).collect();
        Self { sensor, exposure, map, named }
    }

    pub(super) fn is_accepted(&self, address: IpAddr) -> bool {
        self.exposure.borrow().is_monitored_by(&self.sensor, address)
    }

    pub(super) fn is_named(&self, address: IpAddr) -> bool {
        self.named.contains(&address)
    }

    /// Whether a record is about a pod. Its calls of an outside address are no attacks on us, although a Service names that.
    pub(super) fn is_about_pod(&self, record: &EvidenceRecord, now: Timestamp) -> bool {
        matches!(record.subject, Subject::Source(source) if self.map.borrow().pod_at(source, now).is_some())
    }
}
