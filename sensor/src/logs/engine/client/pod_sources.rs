//! Notes what the source of each line of a pod is, before any attack.

use super::containers::{client_port, has_served, is_internal, is_sibling};
use crate::logs::{
    HiddenClients, Line, Log,
    containers::Container,
    engine::{attempt::Attempt, host::Host},
    pod_sources::PodSources,
    proxies::{Client, Proxies},
    witness::Peer,
};
use netguard_core::logs::{KnownLine, LoggedRequest, LoginMethod};
use netguard_detect::web::named_client;
use std::net::IpAddr;

/// The beginning of the user agent with which the kubelet probes a pod from its node.
const KUBELET: &[u8] = b"kube-probe/";

pub(super) fn note(host: &Host, proxies: &Proxies, sources: &mut PodSources, attempt: &Attempt<'_>) {
    let Attempt { line, log, forgeable, .. } = *attempt;
    let Some(pod) = log.container() else { return };
    let at = line.read_at;
    match &attempt.known {
        Some(KnownLine::Request(request)) => {
            (sources.request_at, sources.forgeable) = (Some(at), forgeable);
            if forgeable.is_none() && !request.agent.starts_with(KUBELET) {
                note_request_source(host, proxies, sources, (pod, log), request, line);
            }
        }
        // An error log has no requests.
        Some(KnownLine::AcceptedLogin(login) | KnownLine::RefusedLogin(login))
            if login.method != LoginMethod::Http =>
        {
            sources.request_at = Some(at);
            if !pod.is_of_tenant() || attempt.application().is_some() {
                note_direct_source(host, proxies, sources, pod, login.source, line);
            }
        }
        _ => sources.message_at = Some(at),
    }
}

fn note_request_source(
    host: &Host,
    proxies: &Proxies,
    sources: &mut PodSources,
    (pod, log): (&Container, &Log),
    request: &LoggedRequest<'_>,
    line: &Line,
) {
    let at = line.read_at;
    match proxies.client_of(request) {
        Client::Behind(_) => sources.proxied_at = Some(at),
        Client::Hidden => sources.proxy_at = Some(at),
        Client::Direct(source) => {
            note_direct_source(host, proxies, sources, pod, source, line);
            // An ingress controller has the same request in its own log.
            let is_balancer = is_internal(host, pod, source)
                && !source.is_loopback()
                && !is_sibling(pod, source)
                && named_client(source, &request.forwarded_for, |it| host.witness.is_own(it)).is_some();
            if is_balancer {
                log.set_proxy(HiddenClients::Behind(source));
            }
        }
    }
}

fn note_direct_source(
    host: &Host,
    proxies: &Proxies,
    sources: &mut PodSources,
    pod: &Container,
    source: IpAddr,
    line: &Line,
) {
    let at = line.read_at;
    let is_inside = is_internal(host, pod, source);
    if is_inside {
        sources.inside_at = Some(at);
    }
    // The clients of a pod in the network of its node are those of the host.
    let shares_network = pod.is_trusted && pod.addresses.is_empty();
    let of_host = || host.witness.connections(source, at).find(|_| shares_network).map(|it| it.port);
    if let Some(port) = client_port(host, pod, source).or_else(of_host) {
        return sources.add_client(port);
    }
    // With the PROXY protocol, a server logs the client in the place of the proxy.
    let is_replaced =
        || has_served(host, pod, Peer::AnyListedProxy) || pod.is_trusted && proxies.is_replaced(source, at);
    // No connection was seen for a line from before the start, even if its client came directly.
    if !is_inside
        && host.witness.containers.was_open(line.at)
        && !host.witness.may_be_direct(source, at)
        && is_replaced()
    {
        sources.settle(&host.witness, at);
        sources.replaced.get_or_insert((source, at));
    }
}
