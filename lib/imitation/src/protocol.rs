//! The protocols, their names and their ports.

use serde::{Deserialize, Serialize};

/// A protocol that a decoy speaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    Ssh,
    Telnet,
    Ftp,
    Http,
    Https,
    Mysql,
    Smb,
    Modbus,
}

impl Protocol {
    pub const ALL: [Self; 8] =
        [Self::Ssh, Self::Telnet, Self::Ftp, Self::Http, Self::Https, Self::Mysql, Self::Smb, Self::Modbus];

    /// Returns the name in settings and records.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.name_and_port().0
    }

    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|protocol| protocol.name() == name)
    }

    #[must_use]
    pub const fn default_port(self) -> u16 {
        self.name_and_port().1
    }

    const fn name_and_port(self) -> (&'static str, u16) {
        match self {
            Self::Ssh => ("ssh", 22),
            Self::Telnet => ("telnet", 23),
            Self::Ftp => ("ftp", 21),
            Self::Http => ("http", 80),
            Self::Https => ("https", 443),
            Self::Mysql => ("mysql", 3306),
            Self::Smb => ("smb", 445),
            Self::Modbus => ("modbus", 502),
        }
    }
}
