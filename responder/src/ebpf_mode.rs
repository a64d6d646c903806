//! The setting `ebpf`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Where the eBPF program runs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum EbpfMode {
    /// At the interfaces whose packets may bypass the firewall.
    #[default]
    Auto,
    /// Also at all others that receive packets from outside.
    On,
    /// Nowhere.
    Off,
}
