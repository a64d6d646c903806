//! The ports that a scoped block closes.

use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// The ports of one service, over TCP and UDP, as clients address them before any DNAT.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ports {
    Web,
    Mail,
    Ssh,
    One(u16),
    /// Not a service of ours, but all ports of the address itself. It accompanies a block of all ports, which stalls open connections.
    Outgoing,
}

impl Ports {
    pub const GROUPS: [Self; 3] = [Self::Web, Self::Mail, Self::Ssh];

    /// Returns the group that has this port, or else the port alone.
    #[must_use]
    pub fn around(port: u16) -> Self {
        Self::GROUPS.into_iter().find(|group| group.contains(port)).unwrap_or(Self::One(port))
    }

    #[must_use]
    pub const fn numbers(&self) -> &[u16] {
        match self {
            Self::Web => &[80, 443, 8000, 8080, 8443],
            Self::Mail => &[25, 110, 143, 465, 587, 993, 995, 2525, 4190],
            Self::Ssh => &[22, 2222],
            Self::One(port) => std::slice::from_ref(port),
            Self::Outgoing => &[],
        }
    }

    #[must_use]
    pub fn contains(self, port: u16) -> bool {
        self.numbers().contains(&port)
    }

    /// Returns the numbers with commas between them.
    #[must_use]
    pub fn list(self) -> String {
        self.numbers().iter().map(u16::to_string).collect::<Vec<_>>().join(",")
    }
}

impl fmt::Display for Ports {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Web => f.pad("web"),
            Self::Mail => f.pad("mail"),
            Self::Ssh => f.pad("ssh"),
            Self::One(port) => port.fmt(f),
            Self::Outgoing => f.pad("outgoing"),
        }
    }
}

impl FromStr for Ports {
    type Err = BadPorts;

    fn from_str(text: &str) -> Result<Self, BadPorts> {
        let group = Self::GROUPS
            .into_iter()
            .chain([Self::Outgoing])
            .find(|group| group.to_string().eq_ignore_ascii_case(text));
        group.or(text.parse().ok().filter(|port| *port > 0).map(Self::One)).ok_or(BadPorts)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("ports are web, mail, ssh, or one number from 1 to 65535")]
pub struct BadPorts;

/// Returns what follows the address of a block in texts for people, such as ` (only web)`. It is empty for all ports.
#[must_use]
pub fn only_at(ports: Option<impl fmt::Display>) -> String {
    let Some(ports) = ports.map(|ports| ports.to_string()) else { return String::new() };
    if ports.parse() == Ok(Ports::Outgoing) {
        return format!(" ({ports})");
    }
    format!(" (only {}{ports})", if ports.parse::<u16>().is_ok() { "port " } else { "" })
}
