//! Traffic control filters. They see packets before (ingress) and after (egress) every firewall.

use serde::Serialize;

/// A filter on a device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Filter {
    pub device: String,
    pub direction: Direction,
    /// `flower`, `u32`, `bpf` …
    pub kind: String,
    /// Whether the network hardware runs the filter, so that the kernel does not see the packets that it
    /// redirects.
    pub in_hardware: bool,
    /// Devices to which it redirects packets.
    pub redirects_to: Vec<String>,
    /// Whether a BPF program decides, which may redirect packets to any device.
    pub program: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Direction {
    Ingress,
    Egress,
}

impl Direction {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Ingress => "ingress",
            Self::Egress => "egress",
        }
    }
}
