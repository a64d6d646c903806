//! The services that listen on hosts, and what protects them.

use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    /// A service that other hosts can connect to.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct ListeningService from status: v1::ServiceStatus where {
        let sources = [status.by_log.then_some("log"), status.by_packets.then_some("packets")];
    } {
        /// The program, or the protocol if only the port is known.
        pub name: String,
        pub ports: Vec<u32>,
        /// Where attacks on it are found: `log`, `packets`, both, or nowhere.
        pub protected_by: Vec<&'static str> = sources.into_iter().flatten().collect(),
        /// What to do so that its log protects it; empty if it does, or if packets are enough.
        pub remedy: String,
    }
}

shown! {
    /// A service, and the hosts on which it is protected in the same way. Ports and remedy are those of the first.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct HostService from wire: v1::HostService {
        #[serde(flatten)]
        pub service: ListeningService = wire.status.unwrap_or_default().into(),
        pub hosts: u32,
        /// The names of the first few hosts.
        pub named: Vec<String>,
    }
}
