//! Instructions to a sensor that do not depend on its messages.

use super::Outbound;
use crate::{
    evidence::decoys::{DecoyHub, REFRESH_INTERVAL},
    exposure::ServiceFeed,
};
use futures_util::{StreamExt as _, stream::FuturesUnordered};
use netguard_core::net::AddressSet;
use netguard_daemon::BoxFuture;
use netguard_kubernetes::ClusterMap;
use netguard_proto::v1::{self, sensor_instruction::Of};
use std::{future::pending, sync::Arc, time::Duration};
use tokio::sync::watch;

/// How often the attacked ports are computed while a decoy is connected.
const SURVEY_INTERVAL: Duration = Duration::from_secs(60);
/// The shortest time between two checks whether a host has become a node.
const NODE_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Sends an instruction, which is made once the stream has space. If the sensor has gone, its session ends.
pub(super) async fn send(outbound: &Outbound, instruction: impl FnOnce() -> Of) {
    if let Ok(permit) = outbound.reserve().await {
        permit.send(Box::new(Ok(v1::SensorInstruction { of: Some(instruction()), ..Default::default() })));
    }
}

/// Runs the senders of instructions within the session's task. Never completes. Only those with news are polled, since
/// each poll takes a lock that all sessions share.
pub(super) async fn run_all(senders: Vec<BoxFuture<'static, ()>>) {
    FuturesUnordered::from_iter(senders).collect::<()>().await;
    pending().await
}

/// Sends a value that is the same for all agents, now and after each change.
pub(super) async fn send_changes<T: Clone>(
    mut value: watch::Receiver<T>,
    instruction: fn(T) -> Of,
    outbound: Outbound,
) {
    value.mark_changed();
    while value.changed().await.is_ok() {
        send(&outbound, || instruction(value.borrow_and_update().clone())).await;
    }
}

/// Sends a sensor the exposed Services once they are known, and after each change.
pub(super) async fn send_services(mut feed: ServiceFeed, outbound: Outbound) {
    loop {
        feed.changed().await;
        if let Some(services) = feed.take() {
            send(&outbound, || Of::Services((&services).into())).await;
        }
    }
}

/// Notifies a sensor once its host is a node of Kubernetes.
pub(super) async fn announce_node(
    mut map: watch::Receiver<ClusterMap>,
    sensor: Arc<str>,
    outbound: Outbound,
) {
    while !map.borrow_and_update().has_node(&sensor) {
        if map.changed().await.is_err() {
            return;
        }
        // The sensors of other hosts must not wake with every change of a pod.
        tokio::time::sleep(NODE_CHECK_INTERVAL).await;
    }
    send(&outbound, || Of::IsNode(true)).await;
}

/// Sends a decoy its instruction, now and after each change. The first one does not wait for other coordinators.
pub(super) async fn send_decoy_instructions(decoys: Arc<DecoyHub>, decoy: Arc<str>, outbound: Outbound) {
    let (mut survey, mut max_age, mut last) = (Arc::default(), REFRESH_INTERVAL, None);
    loop {
        let instruction = decoys.instruction(&decoy, &survey);
        if last.as_ref() != Some(&instruction) {
            last = Some(instruction.clone());
            send(&outbound, || Of::Decoy(instruction)).await;
        }
        tokio::time::sleep(REFRESH_INTERVAL).await;
        (survey, max_age) = (decoys.survey(max_age).await, SURVEY_INTERVAL);
    }
}

/// Sends a sensor the settings of its groups, now and after each change. The first group with a setting counts.
pub(super) async fn send_settings(
    mut policy: watch::Receiver<netguard_core::policy::Policy>,
    sensor: Arc<str>,
    outbound: Outbound,
) {
    let mut sent = None;
    policy.mark_changed();
    while policy.changed().await.is_ok() {
        let application = policy
            .borrow_and_update()
            .groups
            .values()
            .filter(|group| group.members.names.contains(&*sensor))
            .find_map(|group| group.application);
        let settings = {
            let policy = policy.borrow();
            v1::GroupSettings {
                application,
                fronts: policy.ranges.union(&policy.trusted.fronts).to_bytes(),
                has_challenges: policy.has_challenges,
                block_inside: AddressSet::from_iter(policy.block_inside.iter().copied()).to_bytes(),
            }
        };
        if sent.replace(settings.clone()).as_ref() != Some(&settings) {
            send(&outbound, || Of::Settings(settings)).await;
        }
    }
}
