use super::*;
use crate::enforcement::agents::Agents;
use netguard_core::{
    net::Protocol,
    policy::{Mode, Policy},
};
use netguard_kubernetes::{AccessLog, Endpoint, EndpointSlice, Ingress, Node, ObjectName, Pod};
use netguard_proto::{convert::AgentStatus, peer::LocalState};
use serde_json::{Value, json};

const NODE_PORT: u16 = 30_080;
const BALANCER: &str = "10.0.8.2";

/// A node with one pod of Traefik behind a Service.
struct Site {
    service: Service,
    trusted_namespaces: Vec<&'static str>,
    pod: Pod,
    /// A further pod without a log, and whether it is ready.
    second_pod: Option<(Pod, bool)>,
    log: v1::PodLog,
    report: v1::PodLogs,
    responder: AgentStatus,
    mode: Mode,
}

impl Site {
    /// Returns one that lacks nothing, and has had no client yet.
    fn quiet() -> Self {
        let metadata = json!({
            "namespace": "edge", "name": "traefik",
            "labels": {"app.kubernetes.io/name": "traefik"}, "annotations": {"meta.helm.sh/release-name": "traefik"},
        });
        let web = ServicePorts {
            name: "web".into(),
            protocol: Protocol::TCP,
            port: 80,
            node_port: Some(NODE_PORT),
        };
        Self {
            service: Service {
                name: ObjectName::new("edge", "traefik"),
                is_local: true,
                ports: vec![web],
                ingress: Ingress::recognise(&serde_json::from_value(metadata).unwrap(), vec!["web".into()]),
                ..Service::default()
            },
            pod: Pod {
                name: ObjectName::new("edge", "traefik-1"),
                node: "node-1".into(),
                addresses: vec![[10, 244, 1, 7].into()],
                access_log: Some(AccessLog::Json),
                ..Pod::default()
            },
            trusted_namespaces: vec!["edge"],
            second_pod: None,
            log: v1::PodLog {
                pod: "edge/traefik-1".into(),
                workload: "edge/traefik".into(),
                has_address: true,
                ..v1::PodLog::default()
            },
            report: v1::PodLogs::default(),
            responder: agent("responder"),
            mode: Mode::Enforce,
        }
    }

    fn with_clients() -> Self {
        let mut site = Self::quiet();
        (site.log.has_requests, site.log.client_ports) = (true, vec![NODE_PORT.into()]);
        site
    }

    fn add_check(&mut self, source: &str, listed: bool) {
        self.report.checks.push(v1::CheckedPort { source: source.into(), port: NODE_PORT.into(), listed });
    }

    fn states_in(&self, map: &ClusterMap) -> ServiceStates {
        let pods = Some(v1::PodLogs { logs: vec![self.log.clone()], ..self.report.clone() });
        self.states_with(map, AgentStatus { pods, ..agent("sensor") })
    }

    fn states_with(&self, map: &ClusterMap, sensor: AgentStatus) -> ServiceStates {
        let agents = vec![sensor.into(), self.responder.clone().into()];
        let state = LocalState { agents, ..LocalState::default() };
        let fleet = Agents::new(1, Default::default()).merge(vec![(1, Some(state))]);
        let policy = Policy { mode: self.mode, ..Policy::default() };
        ServiceStates::of(map, &fleet, &Obstacles::of_policy(&policy), Timestamp::from_secs(1_000))
    }

    fn states(&self) -> ServiceStates {
        self.states_in(&self.map())
    }

    fn map(&self) -> ClusterMap {
        let mut map = ClusterMap::listed();
        self.trusted_namespaces.iter().for_each(|namespace| map.trust(namespace));
        let (addresses, pod_networks) = (vec![[10, 0, 0, 11].into()], vec!["10.244.1.0/24".parse().unwrap()]);
        map.add_node(Node { name: "node-1".into(), addresses, pod_networks });
        map.add_pod(self.pod.clone(), Timestamp::default());
        let former = Pod {
            name: ObjectName::new("edge", "former"),
            addresses: vec![[10, 9, 0, 9].into()],
            ..Pod::default()
        };
        map.add_pod(former.clone(), Timestamp::default());
        map.remove_pod(&former.name, Timestamp::from_secs(900));
        let endpoint = |pod: &Pod, is_ready| Endpoint {
            address: [10, 244, 1, 7].into(),
            pod: Some(pod.name.name.clone()),
            is_ready,
        };
        let mut endpoints = vec![endpoint(&self.pod, true)];
        if let Some((pod, is_ready)) = &self.second_pod {
            map.add_pod(pod.clone(), Timestamp::default());
            endpoints.push(endpoint(pod, *is_ready));
        }
        map.add_service(
            self.service.clone(),
            EndpointSlice { service: "traefik".into(), ports: vec![], endpoints },
        );
        map
    }

    #[track_caller]
    fn expect(&self, state: Protection, problems: &[&str]) {
        let states = self.states();
        let kinds: Vec<&str> = states.conditions.iter().map(|it| it.condition.name.as_str()).collect();
        assert_eq!((states.services[0].protection(), &kinds[..]), (state, problems), "{states:?}");
    }

    fn changes(&self) -> Vec<(String, Value)> {
        let changes = self.states().services.remove(0).changes;
        changes.into_iter().map(|it| (it.target, serde_json::from_str(&it.json).unwrap())).collect()
    }
}

fn agent(role: &str) -> AgentStatus {
    AgentStatus { id: "node-1".into(), role: role.into(), connected: true, ..AgentStatus::default() }
}

#[test]
fn traefik_with_its_defaults_behind_a_balancer_has_three_problems_and_gets_values_for_all() {
    let mut site = Site::quiet();
    (site.service.is_local, site.pod.access_log) = (false, Some(AccessLog::Off));
    site.add_check(BALANCER, false);
    (site.report.proxies, site.report.trusted_workloads) =
        (vec!["192.0.2.0/24".into()], vec!["shop/*".into()]);

    site.expect(Protection::Unprotected, &["service.no_log", "service.hides_clients", "service.balancer"]);
    let traefik = json!({
        "accessLog": {"enabled": true, "format": "json"},
        "service": {"spec": {"externalTrafficPolicy": "Local"}},
        "ports": {"web": {"proxyProtocol": {"trustedIPs": [BALANCER]}}},
    });
    let logs =
        json!({"proxies": [BALANCER, "192.0.2.0/24"], "trusted_workloads": ["edge/traefik", "shop/*"]});
    let expected = [
        ("Helm values of the release traefik in edge".to_owned(), traefik),
        ("Helm values of NetGuard".to_owned(), json!({"sensor": {"config": {"logs": logs}}})),
    ];
    assert_eq!(site.changes(), expected);

    site.service.is_accepted = true;
    site.expect(Protection::Unprotected, &[]);
    assert!(site.states().services[0].accepted);
}

#[test]
fn a_log_that_leaves_out_requests_or_a_port_with_tls_protects_nothing() {
    let mut site = Site::with_clients();
    let tls = ServicePorts { port: 443, node_port: Some(31_443), ..site.service.ports[0].clone() };
    site.service.ports.push(tls);
    site.expect(Protection::Protected, &[]);

    site.pod.access_log = Some(AccessLog::Partial);
    site.expect(Protection::Unprotected, &["service.no_log"]);

    (site.service.ingress, site.pod.access_log) = (None, None);
    site.expect(Protection::NotYetSeen, &[]);
    site.log.client_ports.push(31_443);
    site.expect(Protection::Protected, &[]);
}

#[test]
fn a_service_before_machines_outside_the_cluster_waits_for_no_pod() {
    let site = Site::quiet();
    let mut map = ClusterMap::listed();
    let endpoints = vec![Endpoint { address: [10, 0, 5, 5].into(), pod: None, is_ready: true }];
    map.add_service(
        site.service.clone(),
        EndpointSlice { service: "traefik".into(), ports: vec![], endpoints },
    );
    assert_eq!(site.states_in(&map).services[0].protection(), Protection::ScansAndFloodsOnly);
}

#[test]
fn a_quiet_log_is_neither_accused_nor_protected_and_one_that_lacks_requests_is_named() {
    let mut site = Site::quiet();
    site.log.lacks_requests = true;
    site.expect(Protection::NotYetSeen, &[]);

    site.pod.access_log = None;
    site.expect(Protection::Unprotected, &["service.no_log"]);

    site.log.lacks_requests = false;
    site.expect(Protection::NotYetSeen, &[]);
}

#[test]
fn only_clients_of_its_own_ports_and_a_working_responder_protect_a_service() {
    let mut site = Site::with_clients();
    site.expect(Protection::Protected, &[]);

    site.mode = Mode::Simulate;
    site.expect(Protection::Simulated, &[]);

    site.responder.connected = false;
    site.expect(Protection::NotEnforced, &[]);

    (site.responder.connected, site.log.client_ports) = (true, vec![80, 30_081]);
    site.expect(Protection::NotYetSeen, &[]);
}

#[test]
fn a_pod_without_a_log_leaves_its_service_unprotected_unless_it_is_new_or_gets_no_connections() {
    let mut site = Site::with_clients();
    let old = Pod { name: ObjectName::new("edge", "traefik-2"), node: "node-1".into(), ..Pod::default() };
    let new = Pod { created_at: Timestamp::from_secs(990), ..old.clone() };

    site.second_pod = Some((old.clone(), true));
    site.expect(Protection::Unprotected, &["service.no_log"]);

    for harmless in [(old, false), (new, true)] {
        site.second_pod = Some(harmless);
        site.expect(Protection::Protected, &[]);
    }
}

#[test]
fn the_policy_cluster_is_a_problem_only_where_it_hides_clients() {
    let mut site = Site::with_clients();
    site.service.is_local = false;
    site.expect(Protection::Protected, &[]);

    site.log.names_inside = true;
    site.expect(Protection::Unprotected, &["service.hides_clients"]);

    site.service.is_own = true;
    site.expect(Protection::ScansAndFloodsOnly, &[]);

    (site.service.is_own, site.service.ingress, site.log.pod) = (false, None, "edge/other".into());
    site.expect(Protection::ScansAndFloodsOnly, &[]);
}

#[test]
fn behind_a_balancer_it_is_protected_once_the_log_names_clients_and_the_proxy_enforces() {
    let mut site = Site::with_clients();
    site.add_check(BALANCER, true);
    site.expect(Protection::Unprotected, &["service.balancer"]);

    site.log.trusted = true;
    site.expect(Protection::NotYetSeen, &[]);

    site.log.names_proxy = true;
    site.expect(Protection::Unprotected, &["service.balancer"]);

    (site.log.names_proxied, site.log.names_inside, site.service.is_local) = (true, true, false);
    site.expect(Protection::Unprotected, &["service.not_enforcing"]);
    assert_eq!(site.states().reached_by_blocked, [site.service.name.to_string()]);

    site.responder.serves_proxies = true;
    site.expect(Protection::Protected, &[]);
    assert!(site.states().reached_by_blocked.is_empty());
}

#[test]
fn nodes_and_pods_are_no_balancers() {
    let mut site = Site::with_clients();
    site.add_check("10.0.0.11", false);
    // The second address is that of a deleted pod, in a network that no node announces.
    for pod in ["10.244.1.9", "10.9.0.9"] {
        site.log.unlisted_proxy = pod.into();
        site.expect(Protection::Protected, &[]);
    }
}

#[test]
fn no_values_trust_a_public_address_or_a_server_that_may_log_a_header_of_its_clients() {
    let mut site = Site::with_clients();
    site.log.unlisted_proxy = "203.0.113.7".into();
    site.expect(Protection::Unprotected, &["service.balancer"]);
    assert_eq!(site.changes(), []);

    (site.service.ingress, site.log.unlisted_proxy) = (None, BALANCER.into());
    site.expect(Protection::Unprotected, &["service.balancer"]);
    assert_eq!(site.changes(), []);
}

#[test]
fn without_a_map_the_pod_is_named() {
    let mut site = Site::with_clients();
    site.log.unlisted_proxy = "10.0.0.11".into();

    let conditions = site.states_in(&ClusterMap::default()).conditions;
    let found: Vec<_> =
        conditions.iter().map(|it| (it.named[0].as_str(), it.condition.name.as_str())).collect();
    assert_eq!(found, [("pods of edge/traefik", "service.hides_clients")]);
}

#[test]
fn one_namespace_neither_displaces_the_problems_of_another_nor_fills_the_list() {
    let mut site = Site::quiet();
    site.pod.access_log = Some(AccessLog::Off);
    let mut map = site.map();
    let pod = Pod { name: ObjectName::new("a-tenant", "web"), node: "node-1".into(), ..Pod::default() };
    map.add_pod(pod, Timestamp::default());
    for number in 0..MAX_CONDITIONS {
        let name = ObjectName::new("a-tenant", &format!("web-{number}"));
        let endpoint = Endpoint { address: [10, 244, 1, 8].into(), pod: Some("web".into()), is_ready: true };
        let slice = EndpointSlice { service: name.name.clone(), ports: vec![], endpoints: vec![endpoint] };
        let external_addresses = (0..=u8::MAX).map(|last| [192, 0, 2, last].into()).collect();
        map.add_service(Service { name, external_addresses, ..site.service.clone() }, slice);
    }

    let states = site.states_in(&map);

    assert_eq!(states.conditions.len(), MAX_CONDITIONS);
    assert_eq!(states.conditions[1].named, ["Service edge/traefik"]);
    assert_eq!(states.services.iter().map(|it| it.addresses.len()).max(), Some(MAX_IN_ROW));
}

#[test]
fn a_tenant_that_imitates_a_controller_gets_no_values_that_trust_it_or_its_balancer() {
    for is_declared in [true, false] {
        let mut site = Site::with_clients();
        site.trusted_namespaces = vec!["other"];
        site.add_check(BALANCER, is_declared);
        // Nothing confirms the log of a pod in the network of its node either.
        (site.pod.addresses, site.log.has_address) = (vec![], false);

        site.expect(Protection::Unprotected, &["service.no_log", "service.balancer"]);
        assert_eq!(site.changes(), []);
        let remedy = site.states().services.remove(0).remedy;
        assert!(remedy.contains("netguard.io/trusted=true") && !remedy.contains("edge"), "{remedy}");
    }
}

#[test]
fn a_port_that_a_service_shares_with_its_nodes_needs_a_trusted_workload() {
    let mut site = Site::with_clients();
    site.service.load_balancer_addresses = vec![[192, 0, 2, 1].into()];
    (site.log.client_ports, site.log.unjudged_ports) = (vec![80], vec![80]);

    site.expect(Protection::Unprotected, &["service.no_log"]);
    assert!(site.changes().iter().any(|(target, _)| target == "Helm values of NetGuard"));
}

#[test]
fn the_gateway_of_a_tenant_is_not_trusted_for_running_in_the_namespace_of_its_controller() {
    let labels = json!({
        "app.kubernetes.io/managed-by": "envoy-gateway", "app.kubernetes.io/component": "proxy",
        "gateway.envoyproxy.io/owning-gateway-namespace": "shop",
    });
    let metadata = serde_json::from_value(json!({"namespace": "edge", "labels": labels})).unwrap();
    let mut site = Site::with_clients();
    site.service.ingress = Ingress::recognise(&metadata, vec!["http-80".into()]);
    site.add_check(BALANCER, true);
    assert_eq!(site.changes(), []);

    site.trusted_namespaces.push("shop");
    assert!(site.changes().iter().any(|(target, _)| target == "Helm values of NetGuard"));
}

#[test]
fn clients_that_were_named_under_the_policy_local_prove_nothing_about_cluster() {
    let state = |pod_created: u64, policies: &[bool]| {
        let mut site = Site::with_clients();
        site.pod.created_at = Timestamp::from_secs(pod_created);
        let mut map = site.map();
        for &is_local in policies {
            map.set_service(Service { is_local, ..site.service.clone() }, Timestamp::from_secs(500));
        }
        site.states_in(&map).services[0].protection()
    };

    assert_eq!(state(400, &[false]), Protection::Unprotected);
    assert_eq!(state(600, &[false]), Protection::Protected);
    assert_eq!(state(400, &[false, true]), Protection::Protected);
}

#[test]
fn a_sensor_that_cannot_have_reported_its_pods_causes_no_problem() {
    let site = Site::quiet();
    let found = |version: &str, connected: u64| {
        let connected_at = Timestamp::from_secs(connected);
        let sensor = AgentStatus { version: version.into(), connected_at, ..agent("sensor") };
        let states = site.states_with(&site.map(), sensor);
        (states.services[0].protection(), states.conditions.len())
    };

    assert_eq!(found("0.5.0", 100), (Protection::NotYetSeen, 0));
    assert_eq!(found("0.6.0", 995), (Protection::NotYetSeen, 0));
    assert_eq!(found("0.6.0", 100), (Protection::Unprotected, 1));
}
