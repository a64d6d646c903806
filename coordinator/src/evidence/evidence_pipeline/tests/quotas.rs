//! Follows evidence to the quota of its witness.

use super::{
    agents::{Sensor, scan},
    cluster::Cluster,
    evidence::owned_by,
};
use crate::conditions::of_ledger;
use netguard_core::{identity::Role, policy::Policy};
use netguard_ledger::Command;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_judges_charge_one_quota_although_another_sensor_saw_the_sources() {
    let cluster = Cluster::of_three().await;
    for name in ["honest", "stolen"] {
        cluster.enrol_as(Role::Sensor, name).await;
    }
    let ledger = || cluster.nodes[&1].consensus.ledger();
    let policy = Box::new(Policy { max_decisions_per_sensor: Some(2), ..ledger().policy().clone() });
    cluster.commit(1, Command::PolicyApply { policy, base_version: 0 }).await.outcome.unwrap();
    for (name, ports) in [("honest", 1..2), ("stolen", 2..40)] {
        let mut sensor = Sensor::connect(&cluster, 1, name).await;
        let sent = sensor.send([1, 2, 3].map(|owner| scan(owned_by(owner, 0), ports.clone())).into()).await;
        sensor.until_acknowledged(sent).await;
    }
    cluster.decisions(1, 3).await;

    let ledger = ledger();
    let witnesses: Vec<_> = ledger.entries().map(|entry| ledger.witness_of(entry.decision)).collect();
    assert_eq!(witnesses, [Some("stolen"); 2]);
    let found = of_ledger(&ledger, &[], false, ledger.now());
    assert!(found.iter().any(|it| it.condition.what.contains("unblock --sensor stolen --yes")), "{found:?}");
}
