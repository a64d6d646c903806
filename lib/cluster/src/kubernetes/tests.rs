//! Tests how pods are identified, and which settings are refused.

use super::{
    review::{PodIdentity, ReviewError, Reviewer},
    *,
};
use serde_json::{Value, json};

const SETTINGS: &str = "cluster: prod\nstateful_set: netguard\npublished: netguard-ca\n\
    server: netguard.netguard-system.svc:7443\naccounts:\n  netguard-agents/netguard-sensor: sensor\n  \
    netguard-system/netguard-test: admin:viewer\n";

fn settings() -> KubernetesConfig {
    netguard_daemon::config::parse(Path::new("c.yaml"), SETTINGS).unwrap()
}

fn parse_review(status: &Value) -> Result<PodIdentity, ReviewError> {
    netguard_daemon::crypto::install();
    let mut unused = kube::Config::new("https://127.0.0.1:1".parse().unwrap());
    unused.root_cert = Some(Vec::new());
    let reviewer = Reviewer::new(unused.try_into().unwrap(), &settings());
    reviewer.parse_review(serde_json::from_value(status.clone()).unwrap())
}

/// Returns what the API server answers for a pod's token.
fn answer(account: &str) -> Value {
    json!({
        "authenticated": true,
        "audiences": ["netguard"],
        "user": {
            "username": format!("system:serviceaccount:{account}"),
            "extra": {
                "authentication.kubernetes.io/node-name": ["worker-3"],
                "authentication.kubernetes.io/pod-name": ["netguard-test"],
            },
        },
    })
}

#[tokio::test]
async fn an_agent_is_named_after_its_node_and_an_admin_after_its_pod() {
    let reviewed = |account| parse_review(&answer(account)).unwrap();
    let sensor = PodIdentity { role: Role::Sensor, name: "worker-3".into() };
    assert_eq!(reviewed("netguard-agents:netguard-sensor"), sensor);
    let admin = PodIdentity { role: Role::AdminViewer, name: "netguard-test".into() };
    assert_eq!(reviewed("netguard-system:netguard-test"), admin);
}

#[tokio::test]
async fn tokens_of_unlisted_accounts_or_for_other_audiences_are_refused() {
    let refused = |answer: &Value| parse_review(answer).unwrap_err();
    assert!(matches!(refused(&answer("default:default")), ReviewError::NoRole(_)));
    assert!(matches!(refused(&answer("netguard-agents:netguard-sensor:x")), ReviewError::NoRole(_)));
    let mut person = answer("");
    person["user"]["username"] = "netguard-agents/netguard-sensor".into();
    assert!(matches!(refused(&person), ReviewError::NoRole(_)), "a user is not a service account");
    for (key, value) in [
        ("authenticated", json!(false)),
        ("authenticated", Value::Null),
        ("audiences", json!(["https://kubernetes.default.svc"])),
        ("audiences", Value::Null),
    ] {
        let mut other = answer("netguard-agents:netguard-sensor");
        other[key] = value;
        assert!(matches!(refused(&other), ReviewError::NotAuthenticated(_)), "{key}");
    }
    let mut nowhere = answer("netguard-agents:netguard-sensor");
    nowhere["user"]["extra"] = Value::Null;
    assert!(matches!(refused(&nowhere), ReviewError::NoLocation), "the pod could choose its name itself");
    assert!(matches!(refused(&json!({})), ReviewError::NotAuthenticated(_)));
}

#[test]
fn only_texts_that_look_like_a_token_are_sent_to_the_api_server() {
    assert!(Reviewer::looks_like_token("eyJhbGciOiJSUzI1NiJ9.eyJhdWQiOlsibmV0Z3VhcmQiXX0.c2ln_-"));
    let long = format!("eyJ.{}.x", "a".repeat(9_000));
    for other in ["", "ngj1.0.1.2", "eyJ.a", "eyJ.a.b.c", "eyJ..b", "eyJ.a b.c", "eyJ.a\n.c", &long] {
        assert!(!Reviewer::looks_like_token(other), "{other:?}");
    }
}

#[test]
fn a_pods_address_contains_its_number_and_leads_to_its_siblings() {
    let settings = settings();
    let own: HostPort = "netguard-12.netguard-peers.netguard-system.svc:7444".parse().unwrap();
    assert_eq!(settings.ordinal(&own), Some(12));
    let sibling = settings.sibling(&own, 0).unwrap();
    assert_eq!(sibling, "netguard-0.netguard-peers.netguard-system.svc:7444");
    for other in ["netguard:7444", "netguard-x.a:1", "other-1.a:1", "10.0.0.1:7444"] {
        assert_eq!(settings.ordinal(&other.parse().unwrap()), None, "{other}");
    }
}

#[test]
fn settings_without_a_valid_account_or_role_are_refused() {
    for (from, to) in
        [("netguard-agents/netguard-sensor", "netguard-sensor"), ("sensor: sensor", "sensor: boss")]
    {
        let text = SETTINGS.replace(from, to);
        let read = netguard_daemon::config::parse::<KubernetesConfig>(Path::new("c.yaml"), &text);
        assert!(read.unwrap_err().to_string().contains("accounts"), "{to}");
    }
}
