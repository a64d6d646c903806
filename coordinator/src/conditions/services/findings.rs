//! Finds what lets the attackers of a Service through, each with its remedy.
//!
//! Invariants: no remedy trusts a public address, since a stranger can pose as a proxy in order to be trusted; values
//! that trust a balancer come only with those that keep its clients from naming each other; no remedy
//! trusts a workload, or a balancer before it, until an admin vouches for that workload.

use super::facts::{Facts, pod_logs};
use netguard_core::{identity::Role, net::is_public};
use netguard_kubernetes::{AccessLog, Ingress, ObjectName, Patch, TRUST_LABEL};
use netguard_proto::v1::{LogState, PodLogs};
use serde_json::{Value, json};
use std::{collections::BTreeSet, net::IpAddr};

pub(super) const NO_LOG: &str = "service.no_log";
pub(super) const HIDES_CLIENTS: &str = "service.hides_clients";
const BALANCER: &str = "service.balancer";
pub(super) const NOT_ENFORCING: &str = "service.not_enforcing";
const SEND_PROXY_PROTOCOL: &str = "let the load balancer send the PROXY protocol, and apply these values at the same time, unless you already have";
/// The most balancers in a remedy.
const MAX_BALANCERS: usize = 16;

/// One reason why a Service is unprotected.
#[derive(Debug)]
pub(super) struct Finding {
    /// The name of its condition.
    pub(super) kind: &'static str,
    pub(super) why: String,
    pub(super) remedy: String,
    pub(super) patches: Vec<Patch>,
}

impl Finding {
    fn new(
        kind: &'static str,
        why: impl Into<String>,
        remedy: impl Into<String>,
        patches: Vec<Patch>,
    ) -> Self {
        Self { kind, why: why.into(), remedy: remedy.into(), patches: Patch::joined(patches) }
    }
}

impl Facts<'_> {
    pub(super) fn findings(&self) -> Vec<Finding> {
        let of_log = self.unread_log().or_else(|| self.missing_log()).or_else(|| self.unconfirmed_clients());
        // Without any log, the way to the pods does not matter yet.
        if self.logs.is_empty() && self.service.ingress.is_none() {
            return of_log.into_iter().collect();
        }
        let of_balancers = self.undeclared_balancer().or_else(|| self.unnamed_clients());
        [of_log, self.hidden_clients(), of_balancers.or_else(|| self.unenforced_blocks())]
            .into_iter()
            .flatten()
            .collect()
    }

    fn patches(&self, of: impl FnOnce(&Ingress) -> Vec<Patch>) -> Vec<Patch> {
        self.service.ingress.as_ref().map(of).unwrap_or_default()
    }

    fn unread_log(&self) -> Option<Finding> {
        if let Some(pod) = self.pods.iter().find(|pod| pod_logs(self.fleet, &pod.node).is_none()) {
            let why = format!("the sensor of {} reads no logs of pods", pod.node);
            let values = own_values(json!({"sensor": {"podLogs": true}}));
            return Some(Finding::new(NO_LOG, why, "let it read them", vec![values]));
        }
        let why = if self.logs.is_empty() && !self.is_starting() {
            "no log of its pods is recognised, so attacks inside TLS are not seen".to_owned()
        } else {
            let pod = &self.pod_without_log()?.name.name;
            format!("no log of its pod {pod} is recognised, so attacks on that pod inside TLS are not seen")
        };
        let remedy = "name their server with the annotation `netguard.io/log-program`, or put them behind an \
                      ingress controller";
        Some(Finding::new(NO_LOG, why, remedy, Vec::new()))
    }

    fn missing_log(&self) -> Option<Finding> {
        let program = self.program();
        let patches = self.patches(Ingress::access_log);
        let is_set = |setting| self.pods.iter().any(|pod| pod.access_log == Some(setting));
        if is_set(AccessLog::Partial) {
            let why =
                format!("the access log of {program} leaves out requests or fields, so attacks are missed");
            let remedy = "remove the log's `filters`, and keep its fields ClientAddr, RequestMethod, RequestPath and \
                          DownstreamStatus";
            return Some(Finding::new(NO_LOG, why, remedy, Vec::new()));
        }
        // Traefik logs no malformed requests, so these do not count against a log that is known to be on.
        let lacks_requests =
            self.logs.iter().any(|(pod, log)| log.lacks_requests && pod.access_log != Some(AccessLog::Json));
        if is_set(AccessLog::Off) || lacks_requests {
            let why = format!("{program} writes no access log, so attacks inside TLS are not seen");
            return Some(Finding::new(NO_LOG, why, "let it log requests to its output", patches));
        }
        if is_set(AccessLog::Text) {
            let why = format!(
                "clients can write whole lines into the access log of {program}, so nobody is blocked"
            );
            return Some(Finding::new(NO_LOG, why, "let it log JSON", patches));
        }
        // The sensor reports this too, but does not know the values.
        let mut faults = self.logs.iter().filter_map(|(_, log)| log.fault.as_ref());
        let fault = faults.find(|fault| fault.state() == LogState::NotUnderstood && !patches.is_empty())?;
        let why = format!("the access log of {program} leads to no block, since {}", fault.why);
        Some(Finding::new(NO_LOG, why, fault.remedy.clone(), patches))
    }

    fn unconfirmed_clients(&self) -> Option<Finding> {
        let mut in_node_network = self.logs.iter().filter(|(pod, _)| pod.addresses.is_empty());
        let why = if in_node_network.any(|(_, log)| !log.has_address && !log.trusted) {
            "its pods use the network of their nodes, so nothing confirms the clients in their logs"
        } else if self.has_unjudged_clients() {
            "a block at its port would close more than this Service, so its log counts only if its workload is trusted"
        } else {
            return None;
        };
        Some(if self.is_vouched_for {
            Finding::new(NO_LOG, why, "trust the workload", vec![self.trust(&[])])
        } else {
            Finding::new(NO_LOG, why, how_to_vouch(), Vec::new())
        })
    }

    fn hidden_clients(&self) -> Option<Finding> {
        // Some network plugins keep the addresses of clients under this policy too.
        let keeps_addresses = self.names_direct_clients() && !self.any_log(|log| log.names_inside);
        let shows_clients = keeps_addresses || self.names_proxied_clients();
        if self.service.is_local || shows_clients && !self.has_logs_from_local {
            return None;
        }
        let why = "`externalTrafficPolicy: Cluster` replaces the address of each client by that of a node, so nobody \
                   is blocked for attacks in its log";
        let remedy = "set `externalTrafficPolicy: Local`, with which only the nodes that run its pods answer";
        let ObjectName { namespace, name } = &self.service.name;
        let remedy = match self.service.ingress {
            Some(_) => remedy.to_owned(),
            None => {
                let patch = json!({"spec": {"externalTrafficPolicy": "Local"}});
                format!("{remedy}: `kubectl patch service -n {namespace} {name} -p '{patch}'`")
            }
        };
        let remedy = if shows_clients {
            format!("{remedy}. If its pods still see their clients, restart them, so that new logs show that")
        } else {
            remedy
        };
        Some(Finding::new(HIDES_CLIENTS, why, remedy, self.prerequisites()))
    }

    /// Returns what an ingress controller still needs in order to log the sources that connect to the nodes.
    fn prerequisites(&self) -> Vec<Patch> {
        let Some(ingress) = &self.service.ingress else { return Vec::new() };
        let logs_json = self.pods.iter().all(|pod| pod.access_log == Some(AccessLog::Json));
        let may_log =
            ingress.controller().logs_by_default || logs_json || self.any_log(|log| log.has_requests);
        let mut patches =
            if may_log && self.missing_log().is_none() { Vec::new() } else { ingress.access_log() };
        if !self.service.is_local {
            patches.extend(ingress.local_traffic());
        }
        patches
    }

    fn undeclared_balancer(&self) -> Option<Finding> {
        let (public, inside): (Vec<IpAddr>, Vec<IpAddr>) =
            self.undeclared.iter().copied().partition(|address| is_public(*address));
        if inside.is_empty() {
            let why =
                format!("many clients come from {}, so nobody is blocked for their attacks", public.first()?);
            let remedy = "if it has a load balancer or a CDN, list the addresses that its provider gives you, as \
                          docs/reference/kubernetes.md says. Otherwise an attacker poses as one: block it";
            return Some(Finding::new(BALANCER, why, remedy, Vec::new()));
        }
        let why = format!(
            "{} behaves like a load balancer that hides its clients, and is not declared",
            listed(&inside)
        );
        let (how, patches) = self.naming_clients();
        let remedy = format!(
            "if {} is your load balancer, {how}. Otherwise add it to the policy's `block_inside`",
            listed(&inside)
        );
        Some(Finding::new(BALANCER, why, remedy, patches))
    }

    fn unnamed_clients(&self) -> Option<Finding> {
        let is_behind_proxy =
            !self.declared.is_empty() || self.any_log(|log| log.names_proxy || log.names_proxied);
        let why = if is_behind_proxy && self.any_log(|log| !log.trusted) {
            "its clients come through a declared proxy, and its workload is not trusted to name them"
                .to_owned()
        } else if !self.declared.is_empty()
            && self.any_log(|log| log.names_proxy)
            && !self.names_proxied_clients()
        {
            format!("its log names the load balancer {} instead of clients", listed(&self.declared))
        } else {
            return None;
        };
        let (remedy, patches) = self.naming_clients();
        Some(Finding::new(BALANCER, why, remedy, patches))
    }

    /// Returns how the log comes to name the clients behind its balancers.
    fn naming_clients(&self) -> (String, Vec<Patch>) {
        if !self.is_vouched_for {
            return (how_to_vouch(), Vec::new());
        }
        let inside = self.undeclared.iter().filter(|address| !is_public(**address));
        let balancers: Vec<IpAddr> =
            self.declared.iter().chain(inside).copied().take(MAX_BALANCERS).collect();
        let Some(ingress) = self.service.ingress.as_ref().filter(|_| !balancers.is_empty()) else {
            let how = "make it name its clients by the PROXY protocol, or by an `X-Forwarded-For` that it sets itself, \
                       and let the server log them. Only then list it under `logs.proxies`, and the workload under \
                       `logs.trusted_workloads`";
            return (how.to_owned(), Vec::new());
        };
        let name = ingress.controller().name;
        let how = if ingress.controller().requires_proxy_protocol {
            format!("{SEND_PROXY_PROTOCOL}. With them, {name} refuses all other connections")
        } else {
            SEND_PROXY_PROTOCOL.to_owned()
        };
        let mut patches = self.prerequisites();
        patches.extend(ingress.proxy_protocol(&balancers));
        let undeclared: Vec<IpAddr> =
            balancers.into_iter().filter(|it| !self.declared.contains(it)).collect();
        let trusts_workload = self.any_log(|log| !log.trusted);
        if !undeclared.is_empty() || trusts_workload {
            patches.push(self.trust(&undeclared));
        }
        (how, patches)
    }

    /// Returns NetGuard's values that trust the workload and list further proxies. Helm replaces whole lists.
    fn trust(&self, proxies: &[IpAddr]) -> Patch {
        let reports: Vec<&PodLogs> =
            self.pods.iter().filter_map(|pod| pod_logs(self.fleet, &pod.node)).collect();
        let mut workloads: BTreeSet<String> =
            reports.iter().flat_map(|it| it.trusted_workloads.clone()).collect();
        workloads
            .extend(self.logs.iter().filter(|(_, log)| !log.trusted).map(|(_, log)| log.workload.clone()));
        let mut settings = json!({"trusted_workloads": workloads});
        if !proxies.is_empty() {
            let mut all: BTreeSet<String> = reports.iter().flat_map(|it| it.proxies.clone()).collect();
            all.extend(proxies.iter().map(ToString::to_string));
            settings["proxies"] = json!(all);
        }
        own_values(json!({"sensor": {"config": {"logs": settings}}}))
    }

    /// The firewall sees only the balancer, so the proxy has to refuse blocked clients.
    fn unenforced_blocks(&self) -> Option<Finding> {
        let is_queried =
            |node: &str| self.fleet.get(Role::Responder, node).is_some_and(|it| it.serves_proxies);
        let is_enforced = self.pods.iter().any(|pod| is_queried(&pod.node)) || self.fleet.has_bouncer();
        (self.names_proxied_clients() && !is_enforced).then(|| {
            let why =
                "blocked clients still reach it through its load balancer, since it does not query NetGuard";
            let remedy = "turn on forward authentication with these values, unless it is on. Once NetGuard's pods have \
                          restarted, follow `netguard proxy-config traefik --kubernetes`, which also takes `envoy-gateway` and `istio`";
            let values = own_values(json!({"responder": {"forwardAuth": {"enabled": true}}}));
            Finding::new(NOT_ENFORCING, why, remedy, vec![values])
        })
    }
}

/// Names no namespace, since that of the Service may be a tenant's.
fn how_to_vouch() -> String {
    format!(
        "label the namespaces in which you have installed your own ingress controllers and Gateways with \
         `{TRUST_LABEL}=true`, and their next steps appear here. Never label that of a tenant, who can imitate a \
         controller and could then have any address blocked"
    )
}

fn own_values(json: Value) -> Patch {
    Patch::helm_values("NetGuard", json)
}

fn listed<'a>(addresses: impl IntoIterator<Item = &'a IpAddr>) -> String {
    addresses.into_iter().take(MAX_BALANCERS).map(ToString::to_string).collect::<Vec<_>>().join(", ")
}
