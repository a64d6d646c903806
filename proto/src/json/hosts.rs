//! Hosts, each with its sensor and responder.

use super::{Responder, Sensor};
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

/// A host with its agents.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct Host {
    pub name: String,
    pub labels: std::collections::BTreeMap<String, String>,
    /// Whether an alert says that it may be compromised.
    pub suspected: bool,
    pub sensor: Option<Sensor>,
    pub responder: Option<Responder>,
}

/// A page of hosts.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Hosts {
    pub hosts: Vec<Host>,
    /// The number of hosts that match, on all pages.
    pub count: usize,
    /// The revision that responders should enforce.
    pub revision: u64,
}

impl From<v1::ListAgentsResponse> for Hosts {
    /// Converts a page, in which the agents of a host follow each other.
    fn from(found: v1::ListAgentsResponse) -> Self {
        let mut hosts: Vec<Host> = Vec::new();
        for agent in found.agents {
            let mut host = hosts.pop_if(|host| host.name == agent.id).unwrap_or_default();
            host.name.clone_from(&agent.id);
            host.labels.extend(agent.labels.clone());
            host.suspected = found.page.as_ref().is_some_and(|page| page.suspected.contains(&agent.id));
            if agent.role == "sensor" {
                host.sensor = Some(agent.into());
            } else {
                host.responder = Some(agent.into());
            }
            hosts.push(host);
        }
        Self {
            count: found.page.map_or(hosts.len(), |page| page.total as usize),
            hosts,
            revision: found.revision,
        }
    }
}
