//! The connection attempts of a node's pods, which the capture threads need in order to tell them from the node's own.

use crate::capture::PodSocket;
use netguard_core::time::Timestamp;
use netguard_detect::{
    outbound::{Passage, PodScans},
    packet::FiveTuple,
};
use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard, OnceLock, PoisonError},
};

/// Most packets that are read at a time, about as many as the socket holds.
const MAX_PACKETS: usize = 4_096;

/// What is known about the attempts of pods.
#[derive(Debug)]
pub(super) struct Attempts {
    pub(super) socket: Option<PodSocket>,
    /// The interfaces that are not those of pods.
    pub(super) others: BTreeSet<u32>,
    pub(super) scans: PodScans,
    /// Number of dropped packets that have not been reported yet.
    pub(super) dropped: u64,
}

impl Attempts {
    /// Reads the waiting packets, and returns whether there are no more.
    pub(super) fn receive(&mut self, now: Timestamp) -> bool {
        let Self { socket: Some(socket), others, scans, dropped } = self else { return true };
        let is_empty = socket.receive(MAX_PACKETS, |interface, is_outgoing, packet| {
            let passage = match is_outgoing {
                _ if others.contains(&interface) => Passage::Elsewhere,
                true => Passage::ToPod(interface),
                false => Passage::FromPod(interface),
            };
            scans.observe(passage, packet, now);
        });
        if let lost @ 1.. = socket.take_dropped() {
            *dropped += lost;
            scans.note_loss(now);
        }
        is_empty
    }
}

/// The traffic of the pods on this host. It has none until a coordinator says that the host is a node.
#[derive(Debug, Default)]
pub struct PodTraffic(OnceLock<Mutex<Attempts>>);

impl PodTraffic {
    pub(super) fn attempts(&self) -> MutexGuard<'_, Attempts> {
        let new = || {
            let scans = PodScans::new(rand::random());
            Mutex::new(Attempts { socket: None, others: BTreeSet::new(), scans, dropped: 0 })
        };
        self.0.get_or_init(new).lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_on_node(&self) -> bool {
        self.0.get().is_some()
    }

    /// Whether a flow that leaves with the node's address is that of a pod.
    pub(crate) fn is_of_pod(&self, flow: &FiveTuple, now: Timestamp) -> bool {
        let mut attempts = self.attempts();
        if attempts.scans.is_of_pod(flow, now) {
            return true;
        }
        // A pod's packet reaches the socket before it leaves the node, but may still wait there.
        attempts.receive(now);
        attempts.scans.is_of_pod(flow, now)
    }
}
