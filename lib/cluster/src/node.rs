//! The identity of a coordinator, in `<data_dir>/node.json`, and the paths of its other files.
//!
//! Invariant: `node.json` is written last, so if it exists, all other files exist too.

use crate::authority::{FileError, read_public, write_public};
use netguard_core::{identity::is_name, shard::NodeId};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use std::{
    borrow::Cow,
    fmt,
    net::IpAddr,
    path::{Path, PathBuf},
    str::FromStr,
};

/// The identity of a coordinator. Written by `init` or `join`, and never changed afterwards.
///
/// Unknown fields are ignored, so that a coordinator can be downgraded. But NetGuard 0.1.0 refuses them, so new values
/// have to go into a file of their own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    pub cluster: String,
    pub node_id: NodeId,
    /// The address at which agents and admins reach it.
    pub advertise_agents: HostPort,
    /// The address at which other coordinators reach it.
    pub advertise_peers: HostPort,
    /// Whether it is the first node of its cluster. Any other node waits until it is added.
    pub first: bool,
}

impl Node {
    /// Loads the node in `data_dir`.
    ///
    /// Errors: there is none, or its file is not valid.
    pub fn load(data_dir: &Path) -> Result<Self, NodeError> {
        let path = DataDir::at(data_dir).node_file();
        if !path.exists() {
            return Err(NodeError::Missing { data_dir: data_dir.to_owned() });
        }
        let text = read_public(&path)?;
        let node: Self = serde_json::from_str(&text)
            .map_err(|error| NodeError::Invalid { path: path.clone(), what: error.to_string() })?;
        if !is_name(&node.cluster) || node.node_id == 0 {
            return Err(NodeError::Invalid { path, what: "its cluster or node_id is not valid".to_owned() });
        }
        Ok(node)
    }

    /// Writes `node.json` durably.
    ///
    /// Errors: those of the file system.
    pub(crate) fn store(&self, data_dir: &Path) -> Result<(), NodeError> {
        let path = DataDir::at(data_dir).node_file();
        let text = serde_json::to_string_pretty(self)
            .map_err(|error| NodeError::Invalid { path: path.clone(), what: error.to_string() })?;
        Ok(write_public(&path, format!("{text}\n").as_bytes())?)
    }
}

/// The paths in a coordinator's data directory.
#[derive(Debug, Clone)]
pub struct DataDir(PathBuf);

impl DataDir {
    #[must_use]
    pub fn at(path: &Path) -> Self {
        Self(path.to_owned())
    }

    #[must_use]
    pub fn node_file(&self) -> PathBuf {
        self.0.join("node.json")
    }

    /// Returns whether there is a coordinator, also one that has lost its `node.json`.
    #[must_use]
    pub fn has_node(&self) -> bool {
        self.node_file().exists() || self.0.join("raft").exists()
    }

    /// Returns the directory of the identity that the agents' listener presents.
    #[must_use]
    pub fn agents_identity(&self) -> PathBuf {
        self.0.join("identity/agents")
    }

    /// Returns the directory of the identity that other coordinators see.
    #[must_use]
    pub fn peers_identity(&self) -> PathBuf {
        self.0.join("identity/peers")
    }

    /// Returns a file or directory of an earlier coordinator, which must not be overwritten, if there is one.
    #[must_use]
    pub fn existing_file(&self) -> Option<PathBuf> {
        ["node.json", "ca", "identity", "raft", "raft.begun", "history"]
            .iter()
            .map(|name| self.0.join(name))
            .find(|path| path.exists())
    }
}

/// `host:port`. The host is an IP address (IPv6 in brackets) or a DNS name.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct HostPort {
    host: String,
    port: u16,
}

/// Longest DNS name (RFC 1035 section 2.3.4).
const MAX_HOST_LEN: usize = 253;

impl HostPort {
    #[must_use]
    pub fn host(&self) -> &str {
        &self.host
    }

    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Replaces port 0 by `bound`, the port that the operating system chose.
    #[must_use]
    pub fn with_bound_port(self, bound: u16) -> Self {
        if self.port == 0 { Self { port: bound, ..self } } else { self }
    }

    /// Returns the host if it is an IP address.
    #[must_use]
    pub fn address(&self) -> Option<IpAddr> {
        self.host.parse().ok()
    }
}

impl JsonSchema for HostPort {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "HostPort".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "title": "host:port", "type": "string" })
    }
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

impl FromStr for HostPort {
    type Err = InvalidHostPort;

    fn from_str(text: &str) -> Result<Self, InvalidHostPort> {
        let (host, port) = text.rsplit_once(':').ok_or(InvalidHostPort::Port)?;
        let digits = port.bytes().all(|b| b.is_ascii_digit());
        let port = if digits {
            port.parse().map_err(|_| InvalidHostPort::Port)?
        } else {
            return Err(InvalidHostPort::Port);
        };
        let (host, bracketed) = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
            Some(inner) => (inner, true),
            None => (host, false),
        };
        if let Ok(address) = host.parse::<IpAddr>() {
            if address.is_ipv6() != bracketed {
                return Err(InvalidHostPort::Host);
            }
            if address.is_unspecified() {
                return Err(InvalidHostPort::Unspecified);
            }
            return Ok(Self { host: address.to_string(), port });
        }
        let label = |label: &str| {
            !label.is_empty()
                && label.len() <= 63
                && !label.starts_with('-')
                && label.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_')
        };
        // A last label that only has digits is a mistyped address. The URL standard refuses such names too.
        let like_an_address =
            host.rsplit('.').next().is_some_and(|last| last.bytes().all(|b| b.is_ascii_digit()));
        if bracketed || host.len() > MAX_HOST_LEN || like_an_address || !host.split('.').all(label) {
            return Err(InvalidHostPort::Host);
        }
        Ok(Self { host: host.to_ascii_lowercase(), port })
    }
}

impl TryFrom<String> for HostPort {
    type Error = InvalidHostPort;

    fn try_from(text: String) -> Result<Self, InvalidHostPort> {
        text.parse()
    }
}

impl From<HostPort> for String {
    fn from(address: HostPort) -> Self {
        address.to_string()
    }
}

/// Why a text is not a valid `host:port`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidHostPort {
    #[error("write host:port, with a port from 1 to 65535")]
    Port,
    #[error(
        "the host is neither a DNS name nor an address (an IPv6 address goes in brackets: [2001:db8::1]:7443)"
    )]
    Host,
    #[error("other hosts cannot reach 0.0.0.0 and ::, so use this host's own address or DNS name")]
    Unspecified,
}

/// Why a data directory contains no usable node.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error(
        "{data_dir} contains no coordinator: create a new cluster with `netguard coordinator init`, or join one with \
         `netguard coordinator join`"
    )]
    Missing { data_dir: PathBuf },
    #[error("{path} is not valid: {what}")]
    Invalid { path: PathBuf, what: String },
    #[error(transparent)]
    File(#[from] FileError),
}

/// Addresses at which others reach the coordinator.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Advertise {
    /// For agents and admins.
    pub agents: Option<HostPort>,
    /// For other coordinators.
    pub peers: Option<HostPort>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_that_others_can_reach_are_accepted() {
        let read = |text: &str| text.parse::<HostPort>().map(|address| address.to_string());
        for good in ["10.0.0.1:7443", "[2001:db8::1]:7443", "coordinator-0.netguard.svc:7443", "localhost:1"]
        {
            assert_eq!(read(good).as_deref(), Ok(good));
        }
        assert_eq!(read("HOST.example:7443").as_deref(), Ok("host.example:7443"));
        for (bad, why) in [
            ("", InvalidHostPort::Port),
            ("10.0.0.1", InvalidHostPort::Port),
            ("10.0.0.1:", InvalidHostPort::Port),
            ("10.0.0.1:65536", InvalidHostPort::Port),
            ("10.0.0.1:+1", InvalidHostPort::Port),
            (":7443", InvalidHostPort::Host),
            ("2001:db8::1:7443", InvalidHostPort::Host),
            ("[10.0.0.1]:7443", InvalidHostPort::Host),
            ("010.0.0.1:7443", InvalidHostPort::Host),
            ("10.0.0.256:7443", InvalidHostPort::Host),
            ("a b:7443", InvalidHostPort::Host),
            ("https://a:7443", InvalidHostPort::Host),
            ("0.0.0.0:7443", InvalidHostPort::Unspecified),
            ("[::]:7443", InvalidHostPort::Unspecified),
        ] {
            assert_eq!(read(bad), Err(why), "{bad:?}");
        }
    }

    #[test]
    fn a_node_is_read_back_and_a_damaged_file_refused() {
        let dir = tempfile::tempdir().unwrap();
        assert!(matches!(Node::load(dir.path()), Err(NodeError::Missing { .. })));
        let node = Node {
            cluster: "prod".into(),
            node_id: 3,
            advertise_agents: "a:7443".parse().unwrap(),
            advertise_peers: "a:7444".parse().unwrap(),
            first: false,
        };
        node.store(dir.path()).unwrap();
        assert_eq!(Node::load(dir.path()).unwrap(), node);
        let path = dir.path().join("node.json");
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, text.replacen('{', r#"{ "of_a_later_version": [1],"#, 1)).unwrap();
        assert_eq!(Node::load(dir.path()).unwrap(), node, "a later version's field is ignored");
        for broken in [text.replace("prod", "../x"), text.replace("3", "0"), text.replace("first", "frist")] {
            std::fs::write(&path, broken).unwrap();
            assert!(matches!(Node::load(dir.path()), Err(NodeError::Invalid { .. })));
        }
    }
}
