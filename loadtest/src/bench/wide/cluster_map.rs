//! Times the map that coordinators keep of a Kubernetes cluster, in this process.

use super::timings::{Job, Timings};
use crate::{bench::single_host::Cost, cpu_time::cpu_time_of_this_thread};
use anyhow::ensure;
use netguard_core::time::Timestamp;
use netguard_kubernetes::{ClusterMap, ObjectName, Pod};
use std::{
    net::{IpAddr, Ipv4Addr},
    time::Instant,
};

const PODS_PER_NODE: u32 = 50;
const CHANGES: u32 = 10_000;

pub(super) fn time(pods: u32, timings: &mut Timings) -> anyhow::Result<()> {
    let (mut map, now) = (ClusterMap::listed(), Timestamp::from_secs(1));
    let cost = cost_of(|| (0..pods).for_each(|number| map.add_pod(pod(number), now)));
    timings.add("Kubernetes map: all pods start", Job::Linear, Ok(cost));

    let cost = cost_of(|| {
        for number in 0..CHANGES {
            // Readers hold a snapshot while the map changes.
            let _snapshot = map.clone();
            map.remove_pod(&pod(number).name, now);
            map.add_pod(pod(pods + number), now);
        }
    });
    timings.add(&format!("Kubernetes map: {CHANGES} pods are replaced"), Job::Constant, Ok(cost));

    let mut found = 0;
    let addresses = (0..CHANGES).map(|number| address(CHANGES + number % pods));
    let cost = cost_of(|| found = addresses.filter_map(|address| map.pod_at(address, now)).count());
    ensure!(found == CHANGES as usize, "only {found} addresses belong to pods");
    timings.add(&format!("Kubernetes map: {CHANGES} addresses are looked up"), Job::Constant, Ok(cost));
    Ok(())
}

fn cost_of(work: impl FnOnce()) -> Cost {
    let (began, before) = (Instant::now(), cpu_time_of_this_thread());
    work();
    Cost::of(began.elapsed(), cpu_time_of_this_thread().saturating_sub(before))
}

fn address(number: u32) -> IpAddr {
    Ipv4Addr::from((10 << 24) + number).into()
}

fn pod(number: u32) -> Pod {
    Pod {
        name: ObjectName::new(&format!("team-{}", number % 100), &format!("shop-{number}")),
        uid: number.to_string(),
        node: format!("node-{}", number / PODS_PER_NODE),
        addresses: vec![address(number)],
        ..Pod::default()
    }
}
