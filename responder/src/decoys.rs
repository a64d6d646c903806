//! The TCP endpoints of this host at which decoys listen.
//!
//! The setting is local, so that a decoy that was taken over cannot open a real port to blocked sources.

use crate::host::parse::{TcpState, tcp_sockets};
use netguard_core::net::canonical;
use netguard_daemon::host::Files;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, de::Error as _};
use std::{
    borrow::Cow,
    collections::BTreeSet,
    fmt,
    net::{IpAddr, SocketAddr},
    str::FromStr,
};

/// A decoy has at most 64 listeners and 256 spare ports. Each open endpoint costs every incoming packet a comparison.
const MAX_ENDPOINTS: usize = 320;

/// The decoys of this host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct DecoyEndpoints {
    /// Where they listen: a TCP port of all addresses of this host, such as `2222`, or of one, such as `192.0.2.1:22`.
    pub endpoints: Vec<DecoyEndpoint>,
    /// Whether blocked and throttled sources still reach these endpoints. Otherwise a session ends with its block.
    pub open_to_blocked: bool,
}

impl DecoyEndpoints {
    /// Errors: there are too many endpoints, or none to open.
    pub fn check(&self) -> anyhow::Result<()> {
        let count = self.endpoints.len();
        anyhow::ensure!(
            count <= MAX_ENDPOINTS,
            "decoys.endpoints has {count} entries: at most {MAX_ENDPOINTS}"
        );
        anyhow::ensure!(
            count > 0 || !self.open_to_blocked,
            "decoys.open_to_blocked is set without endpoints: list the ports of the decoys in decoys.endpoints"
        );
        Ok(())
    }

    /// Returns the endpoints that blocks and throttles do not apply to.
    pub(crate) fn open(&self) -> BTreeSet<DecoyEndpoint> {
        self.endpoints.iter().copied().filter(|_| self.open_to_blocked).collect()
    }

    /// Removes the endpoints at which another user than the decoy's listens now, if the host has such a user.
    pub(crate) fn remove_real_services(&mut self, files: &Files) {
        let Some(decoy) = decoy_user(files).filter(|_| !self.endpoints.is_empty()) else { return };
        let tables = ["tcp", "tcp6"].map(|name| files.network_table(name));
        let sockets = tables.iter().flat_map(|table| tcp_sockets(table));
        for socket in sockets.filter(|socket| socket.state == TcpState::Listening && socket.user != decoy) {
            let is_taken =
                |it: &mut DecoyEndpoint| !socket.local.ip().is_loopback() && it.overlaps(socket.local);
            for endpoint in self.endpoints.extract_if(.., is_taken) {
                tracing::error!(
                    %endpoint,
                    "an entry of decoys.endpoints is ignored, since another user than netguard-decoy listens there: see `ss -ltnp`"
                );
            }
        }
    }
}

/// Recognises the sockets of decoys: by their endpoint, or by their user where the setting was forgotten.
#[derive(Debug, Clone, Default)]
pub(crate) struct DecoySockets {
    endpoints: Vec<DecoyEndpoint>,
    user: Option<u32>,
}

impl DecoySockets {
    pub(crate) fn new(endpoints: &[DecoyEndpoint], files: &Files) -> Self {
        Self { endpoints: endpoints.to_vec(), user: decoy_user(files) }
    }

    pub(crate) fn contains(&self, local: SocketAddr, user: u32) -> bool {
        self.user == Some(user) || self.endpoints.iter().any(|endpoint| endpoint.overlaps(local))
    }
}

/// Returns the id of the user that the package creates for decoys.
fn decoy_user(files: &Files) -> Option<u32> {
    let users = files.read("/etc/passwd");
    users.lines().find_map(|line| line.strip_prefix("netguard-decoy:")?.split(':').nth(1)?.parse().ok())
}

/// A TCP port of one address of this host, or of all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct DecoyEndpoint {
    pub(crate) address: Option<IpAddr>,
    pub(crate) port: u16,
}

impl DecoyEndpoint {
    fn overlaps(self, socket: SocketAddr) -> bool {
        self.port == socket.port() && self.address.zip(Self::from(socket).address).is_none_or(|(a, b)| a == b)
    }
}

impl From<SocketAddr> for DecoyEndpoint {
    fn from(socket: SocketAddr) -> Self {
        Self { address: Some(canonical(socket.ip())).filter(|it| !it.is_unspecified()), port: socket.port() }
    }
}

impl FromStr for DecoyEndpoint {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let of_all = text.parse().ok().map(|port| Self { address: None, port });
        let found = of_all.or(text.parse::<SocketAddr>().ok().map(Self::from)).filter(|it| it.port != 0);
        found.ok_or_else(|| {
            format!("{text:?} is no endpoint such as 2222, 192.0.2.1:22 or \"[2001:db8::1]:22\"")
        })
    }
}

impl fmt::Display for DecoyEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.address {
            Some(address) => SocketAddr::new(address, self.port).fmt(f),
            None => self.port.fmt(f),
        }
    }
}

impl<'de> Deserialize<'de> for DecoyEndpoint {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = serde_json::Value::deserialize(deserializer)?;
        value.as_str().unwrap_or(&value.to_string()).parse().map_err(D::Error::custom)
    }
}

impl JsonSchema for DecoyEndpoint {
    fn schema_name() -> Cow<'static, str> {
        "DecoyEndpoint".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": ["string", "integer"] })
    }
}

#[cfg(test)]
mod tests;
