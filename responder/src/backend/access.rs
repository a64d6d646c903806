//! Access rules in a firewall. They are kept apart from decisions and replaced as a whole, so that neither waits for the other.

use super::{BackendError, Iptables, Nftables};
use crate::config::BackendKind;
use netguard_access::PortRule;

/// The firewall that holds the access rules of this host.
#[derive(Debug)]
pub enum AccessFirewall {
    Nftables(Box<Nftables>),
    Iptables(Box<Iptables>),
}

impl AccessFirewall {
    #[must_use]
    pub fn beside(backend: BackendKind) -> Option<Self> {
        match backend {
            BackendKind::Auto | BackendKind::Nftables | BackendKind::Firewalld => {
                Some(Self::Nftables(Box::default()))
            }
            BackendKind::Iptables | BackendKind::Ufw => Some(Self::Iptables(Box::default())),
            BackendKind::Memory => None,
        }
    }

    /// Replaces all rules. They have no timeout. Without rules, nothing of them is left.
    pub async fn replace(&mut self, rules: &[PortRule]) -> Result<(), BackendError> {
        match self {
            Self::Nftables(firewall) => firewall.replace_access(rules).await,
            Self::Iptables(firewall) => firewall.replace_access(rules).await,
        }
    }

    /// Returns the packets that each rule has matched, or `None` if some of them is missing.
    pub async fn read(&mut self, rules: &[PortRule]) -> Result<Option<Vec<u64>>, BackendError> {
        match self {
            _ if rules.is_empty() => Ok(Some(Vec::new())),
            Self::Nftables(_) => Nftables::read_access(rules),
            Self::Iptables(firewall) => firewall.read_access(rules).await,
        }
    }
}
