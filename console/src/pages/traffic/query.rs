//! Reads the conversations that the filters of the page select, in its order.

use super::rows::service;
use crate::{
    parts::{Range, View},
    problem::Problem,
    session::Visitor,
};
use netguard_core::net::{Prefix, service_ports};
use netguard_proto::{json::Flows, v1::ListFlowsRequest};
use std::net::IpAddr;

/// Conversations that are read for a port, which is the most that the cluster lists.
const MAX_CONVERSATIONS: u32 = 1_000;

pub(super) async fn read(visitor: &Visitor, view: &View, range: &Range) -> Result<Flows, Problem> {
    let (column, is_ascending) = view.order();
    let mut request = ListFlowsRequest {
        sensor: view.get("host").to_owned(),
        since_seconds: range.seconds_until(visitor.now),
        top: MAX_CONVERSATIONS,
        by_flows: column == "flows",
        ..ListFlowsRequest::default()
    };
    let address = match view.get("address") {
        "" if view.get("direction").is_empty() => None,
        "" => {
            return Err(Problem::Refused(
                "A direction needs an address, from or to which connections go".to_owned(),
            ));
        }
        text => Some(
            text.parse::<Prefix>()
                .map_err(|_| Problem::Refused(format!("`{text}` is no address or prefix")))?,
        ),
    };
    match (address, view.get("direction")) {
        (None, _) => {}
        (Some(address), "from") => request.source = address.to_string(),
        (Some(address), "to") => request.destination = address.to_string(),
        (Some(address), _) => request.either = Some(address.into()),
    }
    let wanted = view.get("service").to_ascii_lowercase();
    let (first, others) = ports(&wanted)?;
    let mut flows = visitor.flows(ListFlowsRequest { port: first.into(), ..request.clone() }).await?;
    for port in others {
        let more = visitor.flows(ListFlowsRequest { port: (*port).into(), ..request.clone() }).await?;
        flows.conversations.extend(more.conversations);
        flows.rest.flows = flows.rest.flows.saturating_add(more.rest.flows);
        flows.rest.bytes_to_server = flows.rest.bytes_to_server.saturating_add(more.rest.bytes_to_server);
        flows.rest.bytes_to_client = flows.rest.bytes_to_client.saturating_add(more.rest.bytes_to_client);
    }
    // The cluster does not select by protocol.
    if let Some((protocol, _)) = wanted.split_once('/') {
        flows.conversations.retain(|row| protocol == row.protocol);
    }
    let ip = |text: &str| text.parse::<IpAddr>().ok();
    flows.conversations.sort_by(|a, b| {
        let order = match column {
            "client" => ip(&a.source).cmp(&ip(&b.source)),
            "server" => ip(&a.destination).cmp(&ip(&b.destination)),
            "service" => service(a).cmp(&service(b)),
            "host" => a.sensor.cmp(&b.sensor),
            "flows" => a.volume.flows.cmp(&b.volume.flows),
            "last" => a.last_us.cmp(&b.last_us),
            _ => a.volume.bytes().cmp(&b.volume.bytes()),
        };
        if is_ascending { order } else { order.reverse() }
    });
    Ok(flows)
}

/// Returns the first and the other ports of `22`, `tcp/8081` or `ssh`. 0 stands for all.
fn ports(service: &str) -> Result<(u16, &'static [u16]), Problem> {
    let number = service.split_once('/').map_or(service, |(_, port)| port);
    match (number.parse::<u16>(), service_ports(service)) {
        (Ok(port), _) => Ok((port, &[])),
        (_, [first, others @ ..]) => Ok((*first, others)),
        _ if service.is_empty() => Ok((0, &[])),
        _ => Err(Problem::Refused(format!(
            "`{service}` is neither a port, such as 8081 or tcp/8081, nor a known service, such as ssh"
        ))),
    }
}
