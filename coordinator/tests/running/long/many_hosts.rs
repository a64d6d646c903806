//! Tests what admins see of more hosts than fit on a page, spread over three coordinators.

use crate::{cluster::Cluster, multiple_coordinators::add_coordinator};
use netguard_coordinator::enforcement::agents::{ConnectingAgent, Report};
use netguard_core::{decision::DecisionId, identity::Role, time::Timestamp, trace::TraceParent};
use netguard_ledger::{Actor, Command, RequestId, TokenId};
use netguard_proto::{
    convert::{Condition, Stopped},
    json::ExplainedDecision,
    v1::{BlockRequest, ExplainRequest, GetStatusRequest, HostQuery, ListAgentsRequest},
};
use netguard_testkit::waiting::until;
use tonic::Code;

const HOSTS: u8 = 150;

fn name(number: u8) -> String {
    format!("web-{number:03}")
}

async fn enrol(cluster: &Cluster, number: u8) {
    let (token, secret_sha256) = (TokenId(number.into()), [7; 32]);
    for command in [
        Command::TokenCreate {
            id: token,
            secret_sha256,
            role: Role::Responder,
            name: None,
            ttl_seconds: 3_600,
        },
        Command::Enrol {
            token,
            secret_sha256,
            agent: name(number),
            certificate_expires_at: Timestamp::MAX_SANE,
        },
    ] {
        let (id, consensus) = (RequestId(rand::random()), &cluster.running.consensus);
        let propose = async || {
            consensus.propose(id, Actor::Leader(1), TraceParent::default(), command.clone()).await.ok()
        };
        until("the command is applied", propose).await.outcome.unwrap();
    }
}

/// Waits until the pages of a query, one after the other, have these hosts.
async fn expect(cluster: &Cluster, query: HostQuery, hosts: impl IntoIterator<Item = u8>) {
    let (expected, owner): (Vec<_>, _) = (hosts.into_iter().map(name).collect(), cluster.owner().await);
    until(&format!("{query:?} lists {expected:?}"), async || {
        let (mut query, mut names) = (HostQuery { limit: Some(40), ..query.clone() }, Vec::new());
        loop {
            let request = ListAgentsRequest { role: String::new(), hosts: Some(query.clone()) };
            let found = owner.clone().list_agents(request).await.ok()?.into_inner();
            assert!(found.agents.len() <= 40);
            names.extend(found.agents.into_iter().map(|agent| agent.id));
            query.page = found.page.unwrap().next_page;
            if query.page.is_empty() {
                return (names == expected).then_some(());
            }
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_and_explanations_show_exceptions_first_and_sum_up_the_rest() {
    let cluster = Cluster::start().await;
    let owner = cluster.owner().await;
    let block = BlockRequest { prefix: "203.0.113.7".into(), ..BlockRequest::default() };
    let made = owner.clone().block(block).await.unwrap().into_inner().decisions.remove(0);
    let decision = DecisionId(u128::from_be_bytes(made.id.try_into().unwrap()));
    for number in 0..HOSTS {
        enrol(&cluster, number).await;
    }
    let further = [add_coordinator(&cluster, "second").await, add_coordinator(&cluster, "third").await];
    let nodes = [&cluster.running, &further[0].running, &further[1].running];
    // The last host never connects, 100 has a wrong clock, and 101 cannot enforce the decision.
    let connect = |number: u8| {
        let agents = nodes[usize::from(number % 3)].pipeline.agents();
        let (id, address, version) =
            (name(number), format!("10.0.0.{number}:1"), format!("0.{}", number / 140));
        let stream =
            agents.connect(Role::Responder, ConnectingAgent { id, address, version, ..Default::default() });
        let clock = Condition { name: "clock.off".into(), what: "late".into() };
        let report = Report {
            effective_revision: 1_000,
            conditions: Vec::from_iter((number == 100).then_some(clock)),
            unsupported_decisions: Vec::from_iter((number == 101).then_some(decision)),
            stopped: vec![Stopped { decision, packets: 2, bytes: 120 }],
            ..Report::default()
        };
        let _ = agents.report(&name(number), report);
        stream
    };
    let _streams: Vec<_> = (0..HOSTS - 1).map(connect).collect();

    let all = HostQuery::default;
    expect(&cluster, all(), [149, 100, 101].into_iter().chain(0..100).chain(102..149)).await;
    expect(&cluster, HostQuery { order: "name".into(), descending: true, ..all() }, (0..HOSTS).rev()).await;
    expect(&cluster, HostQuery { state: "attention".into(), ..all() }, [100, 101, 149]).await;
    expect(&cluster, HostQuery { problem: "clock".into(), ..all() }, [100]).await;
    expect(&cluster, HostQuery { search: "WEB-02".into(), ..all() }, 20..30).await;
    expect(&cluster, HostQuery { version: "0.1".into(), coordinator: 1, ..all() }, [141, 144, 147]).await;
    let within = vec!["10.0.0.9".into(), "10.0.0.8/30".into(), "10.0.0.1".into()];
    expect(&cluster, HostQuery { within, ..all() }, [1, 8, 9, 10, 11]).await;
    let hosts = Some(HostQuery { state: "asleep".into(), ..all() });
    until("an unknown state is refused", async || {
        let request = ListAgentsRequest { role: String::new(), hosts: hosts.clone() };
        owner.clone().list_agents(request).await.err().filter(|it| it.code() == Code::InvalidArgument)
    })
    .await;

    until("the status has the agents of each coordinator", async || {
        let status = owner.clone().get_status(GetStatusRequest {}).await.ok()?.into_inner();
        let agents: Vec<_> = status.coordinators.iter().filter_map(|it| it.agents).collect();
        (agents == [50, 50, 49] && status.responders_effective == 148).then_some(())
    })
    .await;
    for (brief, named) in [(true, 5), (false, 150)] {
        let explained = until("all coordinators explain the decision", async || {
            let request = ExplainRequest { what: "203.0.113.7".into(), brief };
            let found = owner.clone().explain(request).await.ok()?.into_inner().decisions.pop()?;
            Some(ExplainedDecision::from(found)).filter(|it| it.host_counts() == (148, 150))
        })
        .await;
        let exceptions: Vec<_> =
            explained.hosts.iter().filter(|it| !it.effective).map(|it| &it.responder).collect();
        assert_eq!(exceptions, ["web-101", "web-149"]);
        assert_eq!((explained.hosts.len(), explained.decision.packets), (named, 2 * 149));
    }
}
