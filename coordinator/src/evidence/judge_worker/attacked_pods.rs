//! Names the pods that have served an attacker, by the addresses that their logs have.

use crate::cluster_map::FIRST_VERSION;
use netguard_daemon::telemetry::LateSpan;
use netguard_judge::Proposal;
use netguard_kubernetes::{ClusterMap, ObjectName, Pod};
use std::{collections::BTreeSet, sync::Arc};

/// Returns the attacked pods that the map knows, the latest one first.
pub(super) fn find(proposal: &Proposal, map: &ClusterMap) -> Vec<Arc<Pod>> {
    proposal.served_by.iter().filter_map(|(address, at)| map.pod_at(*address, *at).cloned()).collect()
}

/// Names the applications in place of the ingress controllers that have logged their requests.
pub(super) fn name_in_proposal(pods: &[Arc<Pod>], proposal: &mut Proposal, ledger_version: u16) {
    let Some(latest) = pods.first() else { return };
    proposal.reason =
        format!("attack on {} (pod {}): {}", workload_of(latest), latest.name.name, proposal.reason);
    let distinct = |name: fn(&Pod) -> String| -> Vec<String> {
        pods.iter().map(|pod| name(pod)).collect::<BTreeSet<_>>().into_iter().collect()
    };
    let behaviour = proposal.behaviour.get_or_insert_default();
    behaviour.workloads = distinct(workload_of);
    if ledger_version >= FIRST_VERSION {
        behaviour.attacked_pods = distinct(|pod| pod.name.to_string());
    }
}

pub(super) fn name_in_span(pods: &[Arc<Pod>], span: &mut LateSpan) {
    let Some(latest) = pods.first() else { return };
    span.set("netguard.attacked.k8s.namespace.name", latest.name.namespace.clone());
    span.set("netguard.attacked.k8s.workload.name", latest.workload.name.clone());
    span.set("netguard.attacked.k8s.pod.name", latest.name.name.clone());
}

fn workload_of(pod: &Pod) -> String {
    ObjectName::new(&pod.name.namespace, &pod.workload.name).to_string()
}

#[cfg(test)]
mod tests {
    use super::{super::single_sensor_limit::tests::proposal, *};
    use netguard_core::time::Timestamp;
    use netguard_kubernetes::Workload;

    #[test]
    fn the_application_is_named_instead_of_its_ingress_controller() {
        let (address, now) = ("10.244.1.7".parse().unwrap(), Timestamp::from_secs(100));
        let workload = Workload { kind: "Deployment".into(), name: "web".into() };
        let pod = Pod {
            name: ObjectName::new("shop", "web-x2x4z"),
            workload,
            addresses: vec![address],
            ..Pod::default()
        };
        let mut map = ClusterMap::listed();
        map.add_pod(pod, now);
        let named = |served_by, version| {
            let mut proposal = Proposal { served_by: vec![(served_by, now)], ..proposal(1, &["node-1"]) };
            proposal.behaviour.get_or_insert_default().workloads = vec!["traefik/traefik".into()];
            name_in_proposal(&find(&proposal, &map), &mut proposal, version);
            let behaviour = proposal.behaviour.unwrap();
            [proposal.reason, behaviour.workloads.join(" "), behaviour.attacked_pods.join(" ")]
        };

        let reason = "attack on shop/web (pod web-x2x4z): tried 20 ports";
        assert_eq!(named(address, 8), [reason, "shop/web", "shop/web-x2x4z"]);
        assert_eq!(named(address, 7), [reason, "shop/web", ""]);
        assert_eq!(named("10.244.1.8".parse().unwrap(), 8), ["tried 20 ports", "traefik/traefik", ""]);
    }
}
