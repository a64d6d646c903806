//! Tests how agents and coordinators enrol with join tokens.

use crate::cluster::{Cluster, connect_pinned, eventually, key_modes};
use netguard_cluster::{
    node::Node,
    setup::{JoinError, JoinSettings, join},
};
use netguard_daemon::identity::{JoinToken, new_key, pinned_channel};
use netguard_proto::{
    COORDINATOR_SERVER_NAME,
    v1::{
        EnrollRequest, ListAgentsRequest, ListAuditRequest, ListTokensRequest, RenewRequest,
        enroll_service_client::EnrollServiceClient,
    },
};
use tonic::Code;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_agent_enrols_renews_and_is_in_the_registry() {
    let cluster = Cluster::start().await;
    let sensor = cluster.enrol("sensor", "web-1").await;
    assert_eq!(sensor.spiffe.uri, "spiffe://prod/sensor/web-1");

    let key = new_key().unwrap();
    let mut client = EnrollServiceClient::new(cluster.connect(&sensor).await);
    let renewed = client.renew(RenewRequest { csr: key.csr_der }).await.unwrap().into_inner();
    let again =
        sensor.with_new_certificate(&key.key_pem, &renewed.certificate, Some(&renewed.agents_ca)).unwrap();
    assert_ne!(again.serial, sensor.serial);
    assert_eq!(renewed.coordinators, [cluster.running.node.advertise_agents.to_string()]);

    let listed = cluster
        .owner()
        .await
        .list_agents(ListAgentsRequest { role: "sensor".into(), hosts: None })
        .await
        .unwrap();
    let agents = listed.into_inner().agents;
    assert_eq!((agents.len(), agents[0].id.as_str(), agents[0].revoked), (1, "web-1", false));
    assert_eq!(agents[0].certificate_expires_at, renewed.not_after);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_requested_id_cannot_override_the_token() {
    let cluster = Cluster::start().await;
    let named = cluster.token("sensor", "db-1", 0).await;
    let (_, given) = cluster.try_enrol(&named, "owner").await.unwrap();
    assert_eq!(given.id, "db-1");

    let free = cluster.token("responder", "", 0).await;
    for bad in ["../x", "A", "a/b", &"a".repeat(64), "x\u{202e}"] {
        assert_eq!(cluster.try_enrol(&free, bad).await.unwrap_err().code(), Code::InvalidArgument, "{bad:?}");
    }
    let (_, given) = cluster.try_enrol(&free, "fw-1").await.unwrap();
    assert_eq!(given.id, "fw-1");

    let second = cluster.token("responder", "", 0).await;
    assert_eq!(cluster.try_enrol(&second, "fw-1").await.unwrap_err().code(), Code::AlreadyExists);
    let (_, given) = cluster.try_enrol(&second, "").await.unwrap();
    assert!(given.id.starts_with("responder-"), "{}", given.id);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_one_of_ten_simultaneous_uses_of_a_token_succeeds() {
    let cluster = Cluster::start().await;
    let token = cluster.token("sensor", "", 0).await;
    let names: Vec<String> = (0..10).map(|i| format!("racer-{i}")).collect();
    let races = names.iter().map(|name| cluster.try_enrol(&token, name));
    let results = join_all(races).await;
    let winners = results.iter().filter(|result| result.is_ok()).count();
    assert_eq!(winners, 1);
    for refused in results.into_iter().filter_map(Result::err) {
        assert_eq!(refused.code(), Code::Unauthenticated);
    }
    let tokens = cluster.owner().await.list_tokens(ListTokensRequest {}).await.unwrap().into_inner().tokens;
    assert_eq!(tokens.len(), 1);
    assert_eq!(tokens[0].state, "used");
}

/// Polls all futures concurrently: the standard library has no function that joins a list.
async fn join_all<F: Future>(futures: impl Iterator<Item = F>) -> Vec<F::Output> {
    let mut futures: Vec<_> = futures.map(|future| (Box::pin(future), None)).collect();
    std::future::poll_fn(|context| {
        let mut pending = false;
        for (future, output) in &mut futures {
            if output.is_none() {
                match future.as_mut().poll(context) {
                    std::task::Poll::Ready(value) => *output = Some(value),
                    std::task::Poll::Pending => pending = true,
                }
            }
        }
        if pending { std::task::Poll::Pending } else { std::task::Poll::Ready(()) }
    })
    .await;
    futures.into_iter().filter_map(|(_, output)| output).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_invalid_tokens_get_the_same_answer() {
    let cluster = Cluster::start().await;
    let good = cluster.token("sensor", "web-1", 0).await;
    let spent = cluster.token("sensor", "web-2", 0).await;
    cluster.try_enrol(&spent, "").await.unwrap();
    let short = cluster.token("sensor", "web-3", 1).await;
    eventually("the token expires", || async {
        let tokens =
            cluster.owner().await.list_tokens(ListTokensRequest {}).await.unwrap().into_inner().tokens;
        tokens.iter().any(|token| token.name == "web-3" && token.state == "expired")
    })
    .await;
    let whole = good.to_string();
    let mut wrong_secret = good.clone();
    wrong_secret.secret[31] ^= 1;
    let mut other_cluster = good.clone();
    other_cluster.ca_spki_sha256[0] ^= 1;
    let unknown = JoinToken::generate(good.ca_spki_sha256).unwrap();
    let texts = [
        ("reused", spent.to_string()),
        ("expired", short.to_string()),
        ("truncated", whole[..whole.len() - 1].to_owned()),
        ("wrong secret", wrong_secret.to_string()),
        ("other cluster", other_cluster.to_string()),
        ("unknown", unknown.to_string()),
        ("empty", String::new()),
        ("long", "ngj1.".repeat(10_000)),
        ("upper case", whole.to_uppercase()),
    ];
    let mut messages = std::collections::BTreeSet::new();
    for (what, token) in texts {
        let request = EnrollRequest { token, csr: new_key().unwrap().csr_der, ..EnrollRequest::default() };
        let refused = cluster.send_enrol(request).await.expect_err(what);
        assert_eq!(refused.code(), Code::Unauthenticated, "{what}");
        messages.insert(refused.message().to_owned());
    }
    assert_eq!(messages.len(), 1, "{messages:?}");
    let other_role = EnrollRequest {
        token: whole.clone(),
        csr: new_key().unwrap().csr_der,
        role: "responder".into(),
        ..EnrollRequest::default()
    };
    assert_eq!(cluster.send_enrol(other_role).await.unwrap_err().code(), Code::FailedPrecondition);

    // The caller always gets the same answer, but the audit trail contains the reasons.
    let from = |what: &str, attempts: &str| format!("{attempts} from 127.0.0.1: {what}");
    let known = |what: &str, token: &JoinToken| format!("{} ({:016x})", from(what, "1 attempt"), token.id);
    let mut expected = vec![
        known("token used already", &spent),
        known("token expired", &short),
        known("wrong secret", &good),
        known("token of another role", &good),
        from("token of another cluster", "1 attempt"),
        from("unknown token", "1 attempt"),
    ];
    expected.sort();
    let malformed = |subject: &str| subject.ends_with("from 127.0.0.1: malformed token");
    eventually("the audit trail contains all reasons", || async {
        let mut subjects = refused_enrolments(&cluster).await;
        subjects.retain(|subject| !malformed(subject));
        subjects.sort();
        subjects == expected
    })
    .await;
    assert!(refused_enrolments(&cluster).await.iter().any(|subject| malformed(subject)));
    assert!(cluster.try_enrol(&good, "").await.is_ok(), "a refused attempt spent the valid token");
}

/// Returns the entries of the audit trail about refused attempts to enrol.
async fn refused_enrolments(cluster: &Cluster) -> Vec<String> {
    let request = ListAuditRequest { limit: 1_000, ..ListAuditRequest::default() };
    let entries = cluster.owner().await.list_audit(request).await.unwrap().into_inner().entries;
    entries.into_iter().filter(|entry| entry.action == "enrol.refused").map(|entry| entry.subject).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_malformed_request_does_not_spend_the_token() {
    let cluster = Cluster::start().await;
    let token = cluster.token("sensor", "web-1", 0).await;
    for csr in [Vec::new(), vec![0; 100], vec![0x30; 20_000], new_key().unwrap().csr_der[1..].to_vec()] {
        let request = EnrollRequest { token: token.to_string(), csr, ..EnrollRequest::default() };
        assert_eq!(cluster.send_enrol(request).await.unwrap_err().code(), Code::InvalidArgument);
    }
    let request = EnrollRequest {
        token: token.to_string(),
        csr: new_key().unwrap().csr_der,
        role: "responder".into(),
        ..EnrollRequest::default()
    };
    assert_eq!(cluster.send_enrol(request).await.unwrap_err().code(), Code::FailedPrecondition);
    assert!(cluster.try_enrol(&token, "").await.is_ok());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_agent_sends_its_token_only_to_the_pinned_cluster() {
    let cluster = Cluster::start().await;
    let mut pin = cluster.owner.ca_spki_sha256().unwrap();
    pin[0] ^= 1;
    let refused = pinned_channel(&cluster.address(), pin, COORDINATOR_SERVER_NAME).await.unwrap_err();
    assert!(refused.to_string().contains("another CA"), "{refused}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn guessing_tokens_is_limited_and_others_can_still_enrol() {
    let cluster = Cluster::start().await;
    let pin = cluster.owner.ca_spki_sha256().unwrap();
    let unknown = JoinToken::generate(pin).unwrap();
    // All attempts use one connection: on a busy machine, opening sixty would take so long that attempts are allowed
    // again.
    let mut client = EnrollServiceClient::new(connect_pinned(&cluster.address(), pin).await);
    let csr = new_key().unwrap().csr_der;
    let mut codes = Vec::new();
    for _ in 0..60 {
        let request =
            EnrollRequest { token: unknown.to_string(), csr: csr.clone(), ..EnrollRequest::default() };
        codes.push(client.enroll(request).await.unwrap_err().code());
    }
    assert_eq!(codes[0], Code::Unauthenticated);
    // The limit admits two more attempts each second, and the last one may be among them.
    assert!(codes.contains(&Code::ResourceExhausted), "{codes:?}");
    eventually("the audit trail contains both reasons", || async {
        let audited = refused_enrolments(&cluster).await;
        ["unknown token", "too many attempts"]
            .iter()
            .all(|what| audited.iter().any(|subject| subject.ends_with(what)))
    })
    .await;
    assert!(refused_enrolments(&cluster).await.len() <= 2, "sixty attempts made more than two entries");
    let token = cluster.token("sensor", "web-1", 0).await;
    eventually("an agent with a valid token enrols", || async {
        cluster.try_enrol(&token, "").await.is_ok()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_joining_coordinator_gets_an_id_two_certificates_and_the_authorities() {
    let cluster = Cluster::start().await;
    let joining = JoinSettings {
        data_dir: cluster.dir.path().join("second"),
        server: cluster.address(),
        ticket: cluster.token("coordinator", "", 0).await.into(),
        advertise_agents: "127.0.0.1:7443".parse().unwrap(),
        advertise_peers: "127.0.0.1:7444".parse().unwrap(),
    };
    let node = join(&joining).await.unwrap();
    assert_eq!((node.node_id, node.cluster.as_str(), node.first), (2, "prod", false));
    assert_eq!(Node::load(&joining.data_dir).unwrap(), node);
    let modes = key_modes(&joining.data_dir);
    assert_eq!(modes, [0o600; 4], "two authorities, two identities");
    assert!(
        matches!(join(&joining).await, Err(JoinError::Setup(_))),
        "an existing coordinator was overwritten"
    );

    let elsewhere = JoinSettings { data_dir: cluster.dir.path().join("third"), ..joining.clone() };
    assert!(matches!(join(&elsewhere).await, Err(JoinError::Refused(_))), "the token was used twice");
    assert!(!elsewhere.data_dir.join("node.json").exists());
    let with_sensor_token = JoinSettings { ticket: cluster.token("sensor", "", 0).await.into(), ..elsewhere };
    let refused = join(&with_sensor_token).await;
    assert!(matches!(refused, Err(JoinError::Refused(status)) if status.code() == Code::FailedPrecondition));
}
