use crate::rollout::host_group;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The hosts that an alert concerns.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Concern {
    /// A host, by the name of its agents.
    Host(String),
    /// All hosts whose names differ only in the number at the end, by the common part of their names: `web` for
    /// `web-1` and `web-2`.
    Group(String),
    Cluster,
}

impl Concern {
    /// Returns the smallest concern that includes these hosts.
    #[must_use]
    pub fn of_hosts(hosts: &[String]) -> Self {
        match hosts {
            [] => Self::Cluster,
            [host] => Self::Host(host.clone()),
            [first, others @ ..] => {
                let group = host_group(first);
                let is_one_group = others.iter().all(|host| host_group(host) == group);
                if is_one_group { Self::Group(group.to_owned()) } else { Self::Cluster }
            }
        }
    }

    /// Returns the group of hosts, or the group to which the host belongs.
    #[must_use]
    pub fn group(&self) -> Option<&str> {
        match self {
            Self::Host(host) => Some(host_group(host)),
            Self::Group(group) => Some(group),
            Self::Cluster => None,
        }
    }

    /// Returns whether it is the host or the group with this name, or a host of the group.
    #[must_use]
    pub fn is_within(&self, name: &str) -> bool {
        matches!(self, Self::Host(host) if host == name) || self.group() == Some(name)
    }
}

impl fmt::Display for Concern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Host(host) => f.write_str(host),
            Self::Group(group) => write!(f, "group {group}"),
            Self::Cluster => f.write_str("cluster"),
        }
    }
}
