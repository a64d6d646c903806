//! The services of all hosts in one list.

use super::{Hosts, KubernetesService, ListeningService};
use crate::{hosts::remedy_to_enforce, v1};
use schemars::JsonSchema;
use serde::Serialize;

/// A service of one host.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ServiceOnHost {
    pub host: String,
    /// Whether the host's sensor is connected. If not, this is the last state that it reported.
    pub connected: bool,
    #[serde(flatten)]
    pub service: ListeningService,
}

/// The open ports of hosts and of their containers.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Services {
    pub services: Vec<ServiceOnHost>,
    /// The Services that Kubernetes exposes. Only the first page has them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kubernetes: Vec<KubernetesService>,
}

impl From<v1::ListAgentsResponse> for Services {
    fn from(mut list: v1::ListAgentsResponse) -> Self {
        let exposed = list.page.as_mut().map(|page| std::mem::take(&mut page.exposed_services));
        let kubernetes = exposed.into_iter().flatten().map(Into::into).collect();
        let mut services = Vec::new();
        for host in Hosts::from(list).hosts {
            let Some(mut sensor) = host.sensor else { continue };
            let remedy = match host.responder {
                None => Some("enrol a responder on it".to_owned()),
                Some(responder) => remedy_to_enforce(
                    responder.agent.connected,
                    responder.conditions.iter().map(|it| it.name.as_str()),
                ),
            };
            if let Some(remedy) = remedy.filter(|_| sensor.agent.connected) {
                sensor.services.iter_mut().for_each(|service| service.set_unenforced(&remedy));
            }
            let agent = sensor.agent;
            let on_host =
                |service| ServiceOnHost { host: agent.id.clone(), connected: agent.connected, service };
            services.extend(sensor.services.into_iter().map(on_host));
        }
        Self { services, kubernetes }
    }
}
