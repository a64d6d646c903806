//! The `events` section of the configuration.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{fmt, path::PathBuf, str::FromStr};

/// Where events are sent. Nothing is sent unless a receiver is set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct EventsConfig {
    /// Sends events to this host's journal.
    pub journald: bool,
    /// Sends events to a syslog server: `unix:///dev/log`, `udp://host:514` or `tcp://host:514`.
    #[schemars(with = "Option<String>", extend("title" = "URL"))]
    pub syslog: Option<Syslog>,
    /// Event types to send; all types by default.
    pub types: Vec<String>,
    /// Which coordinators of a cluster send the events.
    pub from: EmitFrom,
}

/// Selects the coordinators that send events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum EmitFrom {
    /// Only the leader, so that a central log has each event once.
    #[default]
    Leader,
    /// Every coordinator, so that each node's own log has all events.
    Each,
}

/// A syslog receiver that accepts RFC 5424.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum Syslog {
    /// A datagram socket of this host.
    Unix(PathBuf),
    /// Host and port. Lost datagrams are not detected.
    Udp(String),
    /// Messages have a length prefix (RFC 6587, section 3.4.1).
    Tcp { host: String, port: u16 },
}

impl FromStr for Syslog {
    type Err = InvalidSyslog;

    fn from_str(text: &str) -> Result<Self, InvalidSyslog> {
        // An error must not repeat a password.
        let shown = text.rsplit_once('@').map_or_else(|| text.to_owned(), |(_, host)| format!("…@{host}"));
        let bad = || InvalidSyslog(shown.clone());
        let (scheme, address) = text.split_once("://").ok_or_else(bad)?;
        match (scheme, host_and_port(address)) {
            ("unix", _) if address.starts_with('/') => Ok(Self::Unix(address.into())),
            ("udp", Some(_)) => Ok(Self::Udp(address.to_owned())),
            ("tcp", Some((host, port))) => Ok(Self::Tcp { host: host.to_owned(), port }),
            _ => Err(bad()),
        }
    }
}

/// Splits `HOST:PORT`. An IPv6 address needs brackets, and keeps them.
fn host_and_port(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let port = port.parse().ok().filter(|port| *port != 0)?;
    let bare_v6 = host.contains(':') && !host.starts_with('[');
    (!host.is_empty() && !host.contains('@') && !bare_v6).then_some((host, port))
}

impl TryFrom<String> for Syslog {
    type Error = InvalidSyslog;

    fn try_from(text: String) -> Result<Self, InvalidSyslog> {
        text.parse()
    }
}

impl fmt::Display for Syslog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unix(path) => write!(f, "unix://{}", path.display()),
            Self::Udp(address) => write!(f, "udp://{address}"),
            Self::Tcp { host, port } => write!(f, "tcp://{host}:{port}"),
        }
    }
}

/// The text is not the address of a syslog receiver.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("events.syslog: `{0}` is not a receiver: use unix:///dev/log, udp://HOST:514 or tcp://HOST:514")]
pub struct InvalidSyslog(String);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_with_a_password_is_refused_without_repeating_it() {
        for address in [
            "tcp://me:pa55word@log.example:514",
            "tls://me:pa55word@log.example",
            "udp://pa55word@log.example:514",
        ] {
            let error = address.parse::<Syslog>().unwrap_err().to_string();
            assert!(error.contains("@log.example") && !error.contains("pa55word"), "{error}");
        }
    }
}
