//! Checks that the chart fits the programs: the arguments of each container in k8s/ are parsed by the
//! program's own parser, and each configuration file by the code that reads it. `scripts/gate/chart.sh` checks
//! that k8s/ is rendered from the chart.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use clap::{Command, CommandFactory};
use netguard_cluster::kubernetes::KubernetesConfig;
use netguard_console::config::ConsoleConfig;
use netguard_coordinator::config::Config;
use netguard_decoy::config::DecoyConfig;
use netguard_relay::config::RelayConfig;
use netguard_responder::config::ResponderConfig;
use netguard_sensor::config::SensorConfig;
use serde::{Deserialize as _, de::DeserializeOwned};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

const RENDERED_FILES: &[&str] =
    &["k8s/netguard.yaml", "k8s/netguard-ha.yaml", "helm/netguard/ci/golden/everything.yaml"];
/// Variables that Kubernetes inserts into others.
const KUBERNETES_VARIABLES: &[&str] = &["POD_NAME", "HOST_IP"];
/// The variables from which telemetry takes the `k8s.*` attributes.
const POD_VARIABLES: &[&str] =
    &["NETGUARD_POD_NAME", "NETGUARD_POD_NAMESPACE", "NETGUARD_POD_UID", "NETGUARD_NODE_NAME"];
/// The variable that ci/everything.yaml adds to each component.
const USERS_VARIABLE: &str = "TZ";

fn objects(file: &str) -> Vec<Value> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(file);
    let text = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let documents = serde_norway::Deserializer::from_str(&text);
    documents.map(|document| Value::deserialize(document).unwrap()).filter(Value::is_object).collect()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn strings(value: &Value) -> Vec<&str> {
    list(value).iter().map(|text| text.as_str().unwrap()).collect()
}

/// Returns the pod's specification, if the object creates pods.
fn pod_spec(object: &Value) -> Option<&Value> {
    let spec = &object["spec"];
    match object["kind"].as_str()? {
        "Pod" => Some(spec),
        "StatefulSet" | "DaemonSet" | "Deployment" | "Job" => Some(&spec["template"]["spec"]),
        _ => None,
    }
}

fn parser(program: &str) -> Command {
    match program {
        "/usr/bin/netguard-coordinator" => netguard_coordinator::cli::Cli::command(),
        "/usr/bin/netguard-sensor" => netguard_sensor::cli::Cli::command(),
        "/usr/bin/netguard-responder" => netguard_responder::cli::Cli::command(),
        "/usr/bin/netguard-decoy" => netguard_decoy::cli::Cli::command(),
        "/usr/bin/netguard-relay" => netguard_relay::cli::Cli::command(),
        "/usr/bin/netguard-console" => netguard_console::cli::Cli::command(),
        "/usr/bin/netguard-admin" => netguard_admin::Cli::command(),
        other => panic!("the image has no program {other}"),
    }
}

/// Collects all environment variables that the commands of a program read.
fn variables(command: &Command, found: &mut BTreeSet<String>) {
    found.extend(command.get_arguments().filter_map(|flag| Some(flag.get_env()?.to_str()?.to_owned())));
    for sub in command.get_subcommands() {
        variables(sub, found);
    }
}

fn parse_config<T: DeserializeOwned>(name: &str, text: &str) -> T {
    netguard_daemon::config::parse(Path::new(name), text).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

#[test]
fn every_container_has_valid_arguments_and_variables() {
    for file in RENDERED_FILES {
        let (mut containers, mut programs) = (0, BTreeSet::new());
        for object in objects(file) {
            let Some(pod) = pod_spec(&object) else { continue };
            for container in list(&pod["initContainers"]).iter().chain(list(&pod["containers"])) {
                let command_line = [strings(&container["command"]), strings(&container["args"])].concat();
                let parser = parser(command_line[0]);
                let mut known =
                    KUBERNETES_VARIABLES.iter().chain(POD_VARIABLES).map(|&name| name.to_owned()).collect();
                variables(&parser, &mut known);
                // Variables for commands that people run in a pod.
                variables(&netguard_admin::Cli::command(), &mut known);
                for variable in list(&container["env"]) {
                    let name = variable["name"].as_str().unwrap();
                    let is_known = known.contains(name) || name == USERS_VARIABLE;
                    assert!(is_known, "{file}: {} reads no {name}", command_line[0]);
                }
                let result = parser.clone().try_get_matches_from(&command_line);
                assert!(result.is_ok(), "{file}: {command_line:?}: {}", result.unwrap_err());
                let stop_hook = strings(&container["lifecycle"]["preStop"]["exec"]["command"]);
                if !stop_hook.is_empty() {
                    assert_eq!(stop_hook[0], command_line[0]);
                    let result = parser.try_get_matches_from(&stop_hook);
                    assert!(result.is_ok(), "{file}: {stop_hook:?}: {}", result.unwrap_err());
                }
                containers += 1;
                programs.insert(command_line[0].to_owned());
            }
        }
        assert!(containers >= 5 && programs.len() >= 3, "{file}: {containers} containers of {programs:?}");
    }
}

/// Such clusters refuse a pod if no quota of its namespace names its priority class. `make kube-test` tests
/// one.
#[test]
fn every_pod_can_start_in_a_cluster_that_limits_priority_classes() {
    for file in RENDERED_FILES {
        let objects = objects(file);
        let allowed = |namespace: &Value, class: &Value| {
            objects.iter().any(|quota| {
                quota["kind"] == "ResourceQuota"
                    && quota["metadata"]["namespace"] == *namespace
                    && list(&quota["spec"]["scopeSelector"]["matchExpressions"]).iter().any(|scope| {
                        scope["scopeName"] == "PriorityClass" && list(&scope["values"]).contains(class)
                    })
            })
        };
        let mut limited = 0;
        for object in &objects {
            let Some(class) =
                pod_spec(object).map(|pod| &pod["priorityClassName"]).filter(|class| class.is_string())
            else {
                continue;
            };
            assert!(allowed(&object["metadata"]["namespace"], class), "{file}: no quota allows {class}");
            limited += 1;
        }
        assert_eq!(limited, 3, "{file}");
    }
}

#[test]
fn every_configuration_is_valid_and_matches_the_ports_of_its_container() {
    for file in RENDERED_FILES {
        let objects = objects(file);
        let mut configurations = BTreeMap::new();
        for object in objects.iter().filter(|object| object["kind"] == "ConfigMap") {
            for (name, text) in object["data"].as_object().unwrap() {
                configurations.insert(name.clone(), text.as_str().unwrap().to_owned());
            }
        }
        let sensor: SensorConfig = parse_config("sensor.yaml", &configurations["sensor.yaml"]);
        sensor.check().unwrap();
        // The check reads the files of the responder's identity.
        let secret = tempfile::tempdir().unwrap();
        let made = rcgen::generate_simple_self_signed(["netguard-forward-auth".to_owned()]).unwrap();
        std::fs::write(secret.path().join("cert.pem"), made.cert.pem()).unwrap();
        std::fs::write(secret.path().join("key.pem"), made.signing_key.serialize_pem()).unwrap();
        let text = configurations["responder.yaml"]
            .replace("/var/lib/netguard/responder/identity", secret.path().to_str().unwrap());
        let responder: ResponderConfig = parse_config("responder.yaml", &text);
        responder.check().unwrap();
        let coordinator: Config = parse_config("coordinator.yaml", &configurations["coordinator.yaml"]);
        let kubernetes = coordinator.kubernetes.clone().unwrap();
        assert_eq!(sensor.coordinators, [kubernetes.server.to_string()]);
        assert_eq!(responder.coordinators, sensor.coordinators);

        if let Some(text) = configurations.get("relay.yaml") {
            let relay: RelayConfig = parse_config("relay.yaml", text);
            assert_eq!(relay.coordinators, sensor.coordinators);
            assert!(!relay.outputs.is_empty() && !relay.alerts.is_empty(), "{file}");
        }

        if let Some(text) = configurations.get("decoy.yaml") {
            let decoy: DecoyConfig = parse_config("decoy.yaml", text);
            decoy.check().unwrap();
            let listens = decoy.decoys.listen.iter().map(|listener| listener.address.port());
            let mut listens: Vec<_> = listens
                .chain(decoy.decoys.spare_ports.clone())
                .chain([decoy.metrics.port()])
                .map(u64::from)
                .collect();
            let mut declared: Vec<_> = ports(&objects, "decoy").into_values().collect();
            listens.sort_unstable();
            declared.sort_unstable();
            assert_eq!(declared, listens, "{file}");
        }

        let console: ConsoleConfig = parse_config("console.yaml", &configurations["console.yaml"]);
        assert_eq!(console.coordinators, sensor.coordinators);
        let listens = [("console", console.listen.port()), ("metrics", console.metrics.port())];
        let listens = listens.map(|(name, port)| (name, u64::from(port)));
        assert_eq!(ports(&objects, "console"), BTreeMap::from(listens), "{file}");

        let listen = coordinator.listen;
        let mut listens = BTreeMap::from([
            ("agents", u64::from(listen.agents.port())),
            ("peers", u64::from(listen.peers.port())),
            ("health", u64::from(listen.health.port())),
        ]);
        listens.extend(coordinator.bouncer_listen.map(|bouncers| ("bouncers", u64::from(bouncers.port()))));
        assert_eq!(ports(&objects, "coordinator"), listens, "{file}");
        check_accounts(file, &objects, &kubernetes);
    }
}

/// Returns the ports of a component's container, by their names.
fn ports<'a>(objects: &'a [Value], component: &str) -> BTreeMap<&'a str, u64> {
    let is_component =
        |object: &&Value| object["metadata"]["labels"]["app.kubernetes.io/component"] == component;
    let pod = objects.iter().filter(is_component).find_map(pod_spec).unwrap();
    let ports = list(&pod["containers"][0]["ports"]).iter();
    ports.map(|port| (port["name"].as_str().unwrap(), port["containerPort"].as_u64().unwrap())).collect()
}

#[test]
fn two_consoles_run_and_an_ingress_leads_to_them_if_requested() {
    let found = RENDERED_FILES.iter().map(|file| {
        let objects = objects(file);
        let find = |kind: &str| {
            objects
                .iter()
                .find(|object| object["kind"] == kind && object["metadata"]["name"] == "netguard-console")
        };
        let service = &find("Service").unwrap()["spec"];
        let port = &service["ports"][0];
        assert!(ports(&objects, "console").contains_key(port["targetPort"].as_str().unwrap()), "{file}");
        let host = find("Ingress").map(|ingress| {
            let rule = &ingress["spec"]["rules"][0];
            let backend = &rule["http"]["paths"][0]["backend"]["service"];
            assert_eq!(
                (&backend["name"], &backend["port"]["name"]),
                (&Value::from("netguard-console"), &port["name"])
            );
            rule["host"].as_str().unwrap().to_owned()
        });
        (find("Deployment").unwrap()["spec"]["replicas"].as_u64().unwrap(), host)
    });
    let with_ingress = (3, Some("netguard.example.org".to_owned()));
    assert_eq!(found.collect::<Vec<_>>(), [(2, None), (2, None), with_ingress]);
}

#[test]
fn the_relay_runs_only_if_there_is_something_to_send() {
    let runs = |file: &str| {
        let mut pods = objects(file).into_iter().filter(|object| pod_spec(object).is_some());
        pods.any(|object| object["metadata"]["labels"]["app.kubernetes.io/component"] == "relay")
    };
    assert_eq!(RENDERED_FILES.iter().map(|file| runs(file)).collect::<Vec<_>>(), [false, false, true]);
}

#[test]
fn every_component_takes_the_usual_values_and_keeps_its_own() {
    let mut components = BTreeSet::new();
    for object in objects(RENDERED_FILES[2])
        .iter()
        .filter(|object| object["spec"]["selector"]["matchLabels"].is_object())
    {
        let Some(pod) = pod_spec(object) else { continue };
        let (metadata, container) = (&object["spec"]["template"]["metadata"], &pod["containers"][0]);
        let component = metadata["labels"]["app.kubernetes.io/component"].as_str().unwrap();
        let has = |entries: &Value, name: &str| list(entries).iter().any(|entry| entry["name"] == name);
        assert_eq!(metadata["labels"]["cost-center"], "security", "{component}");
        assert!(metadata["annotations"].as_object().unwrap().len() > 1, "{component}");
        assert!(metadata["annotations"]["checksum/config"].is_string(), "{component}");
        assert!(pod["affinity"]["nodeAffinity"].is_object(), "{component}");
        let is_kept_apart = ["coordinator", "console", "relay"].contains(&component);
        assert_eq!(pod["affinity"]["podAntiAffinity"].is_object(), is_kept_apart, "{component}");
        assert!(has(&container["env"], USERS_VARIABLE), "{component}");
        assert!(has(&pod["volumes"], "company") && has(&container["volumeMounts"], "company"), "{component}");
        components.insert(component.to_owned());
    }
    assert_eq!(
        Vec::from_iter(components),
        ["console", "coordinator", "decoy", "relay", "responder", "sensor"]
    );
}

#[test]
fn certificates_and_tokens_name_the_services_of_the_release() {
    let objects = objects(RENDERED_FILES[2]);
    let find = |kind: &str, name: &str| {
        objects.iter().find(|object| object["kind"] == kind && object["metadata"]["name"] == name).unwrap()
    };
    let text = find("ConfigMap", "netguard")["data"]["coordinator.yaml"].as_str().unwrap();
    let services = parse_config::<Config>("coordinator.yaml", text).kubernetes.unwrap().services();

    let responders = find("Service", "netguard-forward-auth");
    let (namespace, ports) =
        (responders["metadata"]["namespace"].as_str().unwrap(), &responders["spec"]["ports"]);
    let address = format!("netguard-forward-auth.{namespace}.svc:{}", ports[0]["port"]);
    assert_eq!(services.forward_auth.unwrap().to_string(), address);
    // The objects that `proxy-config` prints for Envoy Gateway and Istio name this port.
    assert!(
        ports[1]["name"] == "grpc" && ports[1]["port"] == 50051 && ports[1]["targetPort"] == ports[0]["port"]
    );
    assert_eq!(
        find("Service", "netguard-external")["spec"]["ports"][0]["port"],
        services.external.unwrap().port()
    );
}

/// Checks that the service accounts of the pods have the right roles in the coordinators' configuration.
fn check_accounts(file: &str, objects: &[Value], kubernetes: &KubernetesConfig) {
    for object in objects {
        let Some(pod) = pod_spec(object) else { continue };
        let account = format!(
            "{}/{}",
            object["metadata"]["namespace"].as_str().unwrap(),
            pod["serviceAccountName"].as_str().unwrap()
        );
        let role =
            kubernetes.accounts.get(&account).unwrap_or_else(|| panic!("{file}: {account} has no role"));
        let commands = list(&pod["initContainers"]).iter().chain(list(&pod["containers"]));
        let program = commands.flat_map(|container| strings(&container["command"])).next().unwrap();
        if program != "/usr/bin/netguard-coordinator" {
            assert_eq!(program, format!("/usr/bin/netguard-{role}"), "{file}: {account}");
        }
        let volumes = object["spec"]["template"]["spec"]["volumes"].to_string();
        assert!(volumes.contains(&format!("\"audience\":\"{}\"", kubernetes.audience)), "{file}: {account}");
    }
}
