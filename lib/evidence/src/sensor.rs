//! Gives a sensor its instructions about models and capture, and sends its samples and packets.

use netguard_core::exposed::ExposedServices;
use netguard_proto::{
    ingest::{Of, SensorMessage},
    v1,
};
use std::{
    future::pending,
    time::{Duration, Instant},
};
use tokio::sync::{mpsc, watch};

/// The longest pause that the ledger accepts.
const MAX_PAUSE: Duration = Duration::from_secs(24 * 3_600);

/// The channels between a sensor and its uplink. Instructions stay in force while no coordinator is connected.
#[derive(Debug)]
pub struct SensorLink {
    /// Whether the host is a node of Kubernetes.
    pub is_node: watch::Sender<bool>,
    pub standing: watch::Sender<v1::StandingInstruction>,
    pub settings: watch::Sender<v1::GroupSettings>,
    pub services: watch::Sender<ExposedServices>,
    pub learning: watch::Sender<v1::LearningInstruction>,
    /// The end of the pause of the capture. It stays when that time has passed.
    pub paused_until: watch::Sender<Option<Instant>>,
    pub packet_requests: mpsc::Sender<v1::PacketsInstruction>,
    /// Samples and packets. They wait here for a coordinator that reads them, and are sent once.
    pub messages: mpsc::Receiver<v1::sensor_message::Of>,
}

impl SensorLink {
    pub(crate) fn pause_for(&self, micros: u64) {
        let until = (micros > 0).then(|| Instant::now() + Duration::from_micros(micros).min(MAX_PAUSE));
        self.paused_until.send_replace(until);
    }

    /// Passes on the next message once `outgoing` is empty, so that evidence never queues behind several of them.
    /// Cancelling it loses no message.
    pub(crate) async fn forward(link: &mut Option<Self>, outgoing: &mpsc::Sender<SensorMessage>) {
        if let Some(link) = link
            && let Ok(Some(permit)) =
                outgoing.reserve_many(outgoing.max_capacity()).await.map(|mut all| all.next())
            && let Some(message) = link.messages.recv().await
        {
            let of = match message {
                v1::sensor_message::Of::Samples(samples) => Of::Samples(samples),
                v1::sensor_message::Of::Packets(chunk) => Of::Packets(chunk),
                _ => return,
            };
            return permit.send(SensorMessage { of: Some(of) });
        }
        pending().await
    }
}
