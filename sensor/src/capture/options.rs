//! What is captured, and where the results go.

use super::{live::LiveOptions, pause::Pause};
use crate::{content::LoadedContent, records::RecordQueue};
use netguard_core::{exposed::ExposedServices, net::Prefix};
use std::{net::SocketAddr, path::PathBuf};
use tokio::sync::watch;

/// Default size of all rings together, in bytes: an eighth of the sensor's default memory limit.
pub const RING_TOTAL: usize = 32 << 20;

/// What is captured, and how.
#[derive(Debug, Clone)]
pub struct CaptureOptions {
    pub alternative: Option<Alternative>,
    /// Names, patterns and exclusions of interfaces: see [`InterfaceSelection`](super::InterfaceSelection).
    pub interfaces: Vec<String>,
    pub live: LiveOptions,
    /// Number of threads among which the kernel distributes the packets, at least 1. More than one needs the ring.
    pub workers: usize,
    /// Size of all rings together, in bytes. Rings of named interfaces have their full size in any case.
    pub ring_total: usize,
    /// Monitored networks behind the interfaces, besides those attached to them.
    pub networks: Vec<Prefix>,
    /// Networks that are named to the coordinators besides, since logs show their flows.
    pub logged_networks: Vec<Prefix>,
    /// The Kubernetes Services whose traffic passes this host.
    pub exposed: watch::Receiver<ExposedServices>,
    pub pause: Pause,
    /// Addresses of the coordinators. TCP connections with them are left out.
    pub coordinators: watch::Receiver<Vec<SocketAddr>>,
    /// Where records for other tools go; `None` if none are written.
    pub recording: Option<RecordingOptions>,
    /// Whether flows are summarised for the coordinators.
    pub summaries: bool,
    /// Directory in which the learned baselines of monitored hosts are stored; `None` if a restart may lose them.
    pub baseline_directory: Option<PathBuf>,
    /// Patterns and the like that the cluster gives to this sensor.
    pub content: watch::Receiver<LoadedContent>,
}

/// The queue to the record writer, and which records it wants besides transactions.
#[derive(Debug, Clone)]
pub struct RecordingOptions {
    pub queue: RecordQueue,
    pub flows: bool,
    pub evidence: bool,
}

impl CaptureOptions {
    /// Captures these interfaces with default options, and leaves nothing out.
    #[must_use]
    pub fn for_interfaces(interfaces: &[&str]) -> Self {
        Self {
            interfaces: interfaces.iter().map(|name| (*name).to_owned()).collect(),
            live: LiveOptions::default(),
            workers: 1,
            alternative: None,
            ring_total: RING_TOTAL,
            networks: Vec::new(),
            logged_networks: Vec::new(),
            exposed: watch::channel(ExposedServices::default()).1,
            pause: Pause::default(),
            coordinators: watch::channel(Vec::new()).1,
            recording: None,
            summaries: false,
            baseline_directory: None,
            content: watch::channel(LoadedContent::default()).1,
        }
    }
}

/// The settings to which the capture changes when `payloads` changes.
#[derive(Debug, Clone)]
pub struct Alternative {
    pub(crate) payloads: crate::payloads::Payloads,
    pub(crate) snap_length: u32,
    pub(crate) application: Option<netguard_detect::application::ApplicationLimits>,
}
