//! Pods and their nodes.

use super::*;
use netguard_core::net::Prefix;

const NODE: &str = "192.0.2.11";
const POD: &str = "10.244.1.7";

/// A node, and a pod that has had its address since this time.
#[derive(Debug)]
struct Cluster(Timestamp);

impl FleetHosts for Cluster {
    fn has_host_within(&self, prefix: Prefix) -> bool {
        prefix.contains(NODE.parse().unwrap())
    }

    fn is_watched_node(&self, address: IpAddr) -> bool {
        address.to_string() == NODE
    }

    fn has_pod_within(&self, prefix: Prefix) -> bool {
        prefix.contains(POD.parse().unwrap())
    }

    fn pod_since(&self, address: IpAddr) -> Option<Timestamp> {
        (address.to_string() == POD).then_some(self.0)
    }
}

fn in_cluster() -> TestJudge {
    let mut test = TestJudge::with_sensors(2);
    test.judge.set_hosts(Arc::new(Cluster(Timestamp::from_secs(START - 600))));
    test
}

fn scan(record: &mut EvidenceRecord) {
    (1..=100).for_each(|port| failed(record, 1, port));
}

fn own_failures(count: u16) -> impl FnOnce(&mut EvidenceRecord) {
    move |record| {
        record.add_destination(NODE.parse().unwrap());
        (1..=count).for_each(|port| record.count_object(Fact::NodeFailure, port.into()));
    }
}

#[test]
fn a_scan_from_a_node_is_reported_only_if_its_own_sensor_confirms_it() {
    let mut test = in_cluster();
    test.observe("node-1", own_failures(3), NODE);
    test.observe("node-2", scan, NODE);
    assert_eq!(test.judge.take_detections(), [], "its pod has scanned");

    test.observe("node-1", own_failures(20), NODE);
    let kinds: Vec<_> = test.judge.take_detections().into_iter().map(|it| it.kinds).collect();
    assert_eq!(kinds, [[Kind::MemberAttack]]);
}

#[test]
fn evidence_about_a_pod_leads_to_no_decision_and_only_if_proven_to_an_alert() {
    let mut test = in_cluster();
    assert_eq!(test.observe("node-2", scan, POD), []);
    assert_eq!(test.judge.take_detections(), []);
    assert_eq!(test.observe("node-2", |record| logins(record, 30), POD), []);
    assert_eq!(test.judge.take_detections().len(), 1);
}

#[test]
fn the_next_owner_of_an_address_inherits_neither_counters_nor_late_evidence() {
    let mut test = in_cluster();
    let mut earlier = about(Subject::Source(POD.parse().unwrap()), test.now);
    logins(&mut earlier, 30);
    test.observe_record("node-2", &earlier);
    assert_eq!(test.judge.take_detections().len(), 1);

    test.advance(Duration::from_secs(20));
    test.judge.set_hosts(Arc::new(Cluster(test.now)));
    test.advance(Duration::from_secs(20));
    test.observe_record("node-1", &earlier);
    test.observe("node-2", |record| logins(record, 1), POD);
    assert_eq!(test.judge.take_detections(), []);

    test.observe("node-2", |record| logins(record, 30), POD);
    assert_eq!(test.judge.take_detections().len(), 1, "its own attack is reported at once");
}
