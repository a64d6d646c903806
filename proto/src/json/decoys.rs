//! Decoys with their listeners.

use super::{format_iso, text::known};
use crate::{convert, v1};
use schemars::JsonSchema;
use serde::Serialize;
use std::net::SocketAddr;

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Decoys from list: v1::ListDecoysResponse {
        pub decoys: Vec<Decoy> = list.decoys.into_iter().map(Into::into).collect(),
    }
}

/// A decoy. Most fields are empty while it is not connected.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Decoy {
    pub name: String,
    pub connected: bool,
    pub last_seen: Option<String>,
    pub last_seen_us: u64,
    pub version: String,
    /// The host name that it pretends to have.
    pub persona: String,
    /// What is wrong besides its listeners, and what to do.
    pub problems: Vec<String>,
    pub listeners: Vec<DecoyListener>,
    /// The ports that it may open by itself or on request.
    pub spare_ports: Vec<u32>,
    /// Those of them that admins keep closed.
    pub closed_ports: Vec<u32>,
    pub open_sessions: u32,
    /// Sessions since its start that only its records have, because there were too many.
    pub unreported_sessions: u64,
    pub model: Option<DecoyModel>,
    /// The sources with most connections in the last hour or two.
    pub frequent_sources: Vec<FrequentSource>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DecoyListener {
    pub protocol: String,
    /// Its address and port.
    pub endpoint: String,
    pub port: u32,
    /// False is a problem.
    pub open: bool,
    /// Why it is open or not.
    pub reason: String,
    pub connections: u64,
    pub last_contact: Option<String>,
    pub last_contact_us: u64,
}

/// The sequence model that selects content.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DecoyModel {
    /// `built-in`, `chain` or `lstm`.
    pub used: String,
    /// The number of different sessions in the last training.
    pub sessions: u32,
    /// The losses on held-out sessions, in bits for each command.
    pub chain_loss: Option<f64>,
    pub lstm_loss: Option<f64>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FrequentSource {
    pub address: String,
    pub connections: u64,
    /// Whether it is the decoy's gateway, which is only recorded.
    pub gateway: bool,
}

impl Decoys {
    /// How to get a first decoy.
    pub const FIRST: &str = "There is no decoy yet. Add `decoys: [ssh, telnet, mysql]` to /etc/netguard/netguard.yaml on any host, and restart netguard there.";
}

impl FrequentSource {
    pub const HINT: &str = "If one is your own scanner or proxy, add it to `trusted.scanners` or `trusted.proxies` in the policy. \
        A gateway stands for many clients, so it is only recorded.";
}

impl DecoyModel {
    #[must_use]
    pub fn in_words(&self) -> String {
        let Self { used, sessions, .. } = self;
        match self.chain_loss.zip(self.lstm_loss) {
            Some((chain, lstm)) => format!(
                "{used}; loss in bits a command: chain {chain:.2}, LSTM {lstm:.2} ({sessions} different sessions)"
            ),
            None => format!("{used}; it has learned from {sessions} different sessions so far"),
        }
    }
}

pub(super) fn format_address(bytes: &[u8]) -> String {
    convert::address("address", bytes).map(|address| address.to_string()).unwrap_or_default()
}

pub(super) fn format_endpoint(address: &[u8], port: u32) -> String {
    let endpoint = convert::address("address", address).ok().zip(u16::try_from(port).ok());
    endpoint.map(|endpoint| SocketAddr::from(endpoint).to_string()).unwrap_or_default()
}

impl From<v1::ListedDecoy> for Decoy {
    fn from(decoy: v1::ListedDecoy) -> Self {
        let report = decoy.report.unwrap_or_default();
        let absent = (!decoy.connected)
            .then(|| "it is not connected: run `systemctl status netguard-decoy` on its host".to_owned());
        let problems = [absent, known(report.worker_problem), known(report.records_problem)];
        let listeners = report.listeners.into_iter().map(|listener| DecoyListener {
            endpoint: format_endpoint(&listener.address, listener.port),
            protocol: listener.protocol,
            port: listener.port,
            open: listener.open,
            reason: listener.reason,
            connections: listener.connections,
            last_contact: format_iso(listener.last_contact),
            last_contact_us: listener.last_contact,
        });
        let sources = report.frequent_sources.iter().map(|source| FrequentSource {
            address: format_address(&source.address),
            connections: source.connections,
            gateway: source.gateway,
        });
        let bits = |thousandths: u32| (thousandths > 0).then(|| f64::from(thousandths) / 1e3);
        Self {
            name: decoy.name,
            connected: decoy.connected,
            last_seen: format_iso(decoy.last_seen),
            last_seen_us: decoy.last_seen,
            version: decoy.version,
            persona: report.persona,
            problems: problems.into_iter().flatten().collect(),
            listeners: listeners.collect(),
            spare_ports: report.spare_ports,
            closed_ports: decoy.requested.iter().filter(|it| !it.open).map(|it| it.port).collect(),
            open_sessions: report.open_sessions,
            unreported_sessions: report.unreported_sessions,
            model: report.model.map(|v1::DecoyModel { used, sessions, chain_loss, lstm_loss }| DecoyModel {
                used,
                sessions,
                chain_loss: bits(chain_loss),
                lstm_loss: bits(lstm_loss),
            }),
            frequent_sources: sources.collect(),
        }
    }
}

impl Decoy {
    /// Returns its facts for people, each with its name. Those that it lacks are empty.
    #[must_use]
    pub fn facts(&self) -> [(&'static str, String); 5] {
        let ports = |ports: &[u32]| ports.iter().map(u32::to_string).collect::<Vec<_>>().join(", ");
        let sessions = match (self.open_sessions, self.unreported_sessions) {
            _ if !self.connected => String::new(),
            (open, 0) => format!("{open} open"),
            (open, more) => format!("{open} open; {more} earlier ones are only in its records"),
        };
        [
            ("persona", self.persona.clone()),
            ("sessions", sessions),
            ("spare ports", ports(&self.spare_ports)),
            ("kept closed", ports(&self.closed_ports)),
            ("model", self.model.as_ref().map(DecoyModel::in_words).unwrap_or_default()),
        ]
    }
}
