//! `services`: shows each open port with its state.

use super::access::{fetch, websites_table};
use crate::{
    cluster::Cluster,
    escape::one_line,
    output::{View, table},
};
use netguard_proto::{
    json::{ServiceOnHost, Services},
    v1::WebsiteConnection,
};
use serde::Serialize;

#[derive(Serialize)]
pub(super) struct WithWebsites {
    #[serde(flatten)]
    list: Services,
    websites: Vec<WebsiteConnection>,
}

pub(super) async fn with_websites(list: Services, cluster: &mut Cluster) -> WithWebsites {
    // The services are shown also if their websites cannot be read.
    WithWebsites { list, websites: fetch(cluster).await.unwrap_or_default().websites }
}

impl View for WithWebsites {
    fn text(&self, _: u64) -> String {
        let services = describe_services(&self.list);
        if self.websites.is_empty() {
            services
        } else {
            format!("{services}\n\n{}", websites_table(&self.websites))
        }
    }
}

/// Returns a table of services, followed by their remedies.
#[must_use]
pub fn describe_services(list: &Services) -> String {
    let rows = list.services.iter().map(|ServiceOnHost { host, connected, service }| {
        let accepted = if service.accepted { " (accepted)" } else { "" };
        [
            if *connected { host.clone() } else { format!("{host} (NOT CONNECTED)") },
            service.port_list(),
            service.title(),
            service.protected_by.join(", "),
            format!("{}{accepted}", service.state.words()),
            service.why.clone(),
        ]
    });
    let mut text = table(["HOST", "PORTS", "PROGRAM", "SEEN BY", "STATE", "REASON"], rows);
    for ServiceOnHost { host, service, .. } in &list.services {
        if !service.remedy.is_empty() && !service.accepted {
            let remedy =
                format!("{host}, {} at {}: {}", service.title(), service.port_list(), service.remedy);
            text += &format!("\n  ! {}", one_line(&remedy));
        }
    }
    if list.services.iter().any(|it| !it.service.remedy.is_empty() && !it.service.accepted) {
        text += "\nYou can also accept a service as it is: see docs/services.md.";
    }
    text
}
