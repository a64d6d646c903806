//! The addresses that a sensor monitors.

use crate::net::Prefix;
use std::{collections::BTreeSet, net::IpAddr};

/// The addresses of the captured interfaces, and the networks attached to them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MonitoredAddresses {
    pub addresses: BTreeSet<IpAddr>,
    pub networks: Vec<Prefix>,
}
