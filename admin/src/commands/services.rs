//! `services`: shows each open port with its state.

use crate::{
    escape::one_line,
    output::{View, table},
};
use netguard_proto::json::{ServiceOnHost, Services};

impl View for Services {
    fn text(&self, _: u64) -> String {
        describe_services(self)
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
