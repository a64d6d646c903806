//! Relays and the outputs that they serve, with two relays at one coordinator.

use crate::cluster::{Cluster, TIMEOUT};
use netguard_proto::v1::{
    BlockRequest, ChangeOutputRequest, Event, FindEventsRequest, ListOutputsRequest,
    ListRefusedEventsRequest, OutputActivity, OutputReport, ReadDecisionsRequest, ReadEventsRequest,
    RefusedEvent, RelayAnswer, RelayInstructions, RelayReport, output_activity::State, relay_request::Action,
    relay_service_client::RelayServiceClient,
};
use tokio::time::timeout;
use tonic::Code;

type Relay = RelayServiceClient;

async fn relay(cluster: &Cluster, id: &str) -> Relay {
    RelayServiceClient::new(cluster.connect(&cluster.enrol("relay", id).await).await)
}

async fn report(relay: &mut Relay, report: RelayReport) -> RelayInstructions {
    relay.report(report).await.unwrap().into_inner()
}

fn outputs(outputs: Vec<OutputReport>) -> RelayReport {
    RelayReport { outputs, ..RelayReport::default() }
}

/// Returns the events of a stream up to one of this type, and the cursor after them.
async fn read_until(relay: &mut Relay, from: ReadEventsRequest, event_type: &str) -> (Vec<Event>, String) {
    let mut stream = relay.read_events(from).await.unwrap().into_inner();
    let mut read = Vec::new();
    loop {
        let batch = timeout(TIMEOUT, stream.message()).await.unwrap().unwrap().unwrap();
        read.extend(batch.events);
        if read.iter().any(|event| event.json.contains(&format!("\"event_type\":\"{event_type}\""))) {
            return (read, batch.cursor);
        }
    }
}

async fn block(cluster: &Cluster, prefix: &str) {
    let block = BlockRequest { prefix: prefix.into(), ..BlockRequest::default() };
    cluster.owner().await.block(block).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_relay_sends_and_the_next_one_continues_at_its_position() {
    let cluster = Cluster::start().await;
    let (mut first, mut second) = (relay(&cluster, "relay-1").await, relay(&cluster, "relay-2").await);
    let begin = OutputReport { name: "search".into(), since_seconds: Some(60), ..OutputReport::default() };
    let instructions = report(&mut first, outputs(vec![begin.clone()])).await;
    assert!(instructions.sends && (10_000..=15_000).contains(&instructions.lease_ms), "{instructions:?}");
    assert_eq!(instructions.outputs[0].position, "");
    assert!((60..120).contains(&instructions.outputs[0].since_seconds));
    let instructions = report(&mut second, outputs(vec![begin])).await;
    assert_eq!((instructions.sends, instructions.holder.as_str()), (false, "relay-1"));

    block(&cluster, "203.0.113.7").await;
    let since = ReadEventsRequest { since_seconds: 60, ..ReadEventsRequest::default() };
    let (read, position) = read_until(&mut first, since, "decision").await;
    let progress = OutputReport {
        name: "search".into(),
        position: position.clone(),
        delivered: read.len() as u64,
        ..OutputReport::default()
    };
    // The relay stops, and its last report gives the lease back.
    let last = RelayReport { ends: true, ..outputs(vec![progress]) };
    assert!(!report(&mut first, last).await.sends);
    let instructions = report(&mut second, RelayReport::default()).await;
    assert!(instructions.sends);
    assert_eq!(instructions.outputs[0].position, position);
    block(&cluster, "203.0.113.8").await;
    let after = ReadEventsRequest { after: position, ..ReadEventsRequest::default() };
    let (later, _) = read_until(&mut second, after, "decision").await;
    assert!(later.iter().all(|event| read.iter().all(|earlier| earlier.id != event.id)), "{later:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_wait_for_an_output_that_has_finished_none_and_a_replay_skips_none_of_them() {
    let cluster = Cluster::start().await;
    let (mut relay, mut owner) = (relay(&cluster, "relay-1").await, cluster.owner().await);
    let begin = OutputReport { name: "search".into(), since_seconds: Some(0), ..OutputReport::default() };
    report(&mut relay, outputs(vec![begin])).await;
    block(&cluster, "203.0.113.7").await;
    let waiting = async {
        while owner.list_outputs(ListOutputsRequest {}).await.unwrap().into_inner().outputs[0].waiting == 0 {}
    };
    timeout(TIMEOUT, waiting).await.unwrap();
    let replay = ChangeOutputRequest { name: "search".into(), ..ChangeOutputRequest::default() };
    let refused = owner.replay_output(replay).await.unwrap_err();
    assert_eq!(refused.code(), Code::FailedPrecondition, "{refused}");
    assert!(refused.message().contains("has not sent the events since"), "{refused}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn admins_see_outputs_and_the_relay_answers_their_requests() {
    let cluster = Cluster::start().await;
    let mut relay = relay(&cluster, "relay-1").await;
    let mut owner = cluster.owner().await;
    let test = ChangeOutputRequest { name: "search".into(), ..ChangeOutputRequest::default() };
    assert_eq!(owner.test_output(test.clone()).await.unwrap_err().code(), Code::NotFound);

    block(&cluster, "203.0.113.7").await;
    let since = ReadEventsRequest { since_seconds: 60, ..ReadEventsRequest::default() };
    let (read, position) = read_until(&mut relay, since, "decision").await;
    let is_decision = |event: &&Event| event.json.contains("\"event_type\":\"decision\"");
    let decision = read.iter().find(is_decision).unwrap().clone();
    let found = relay.find_events(FindEventsRequest { ids: vec![decision.id.clone(), "x".into()] }).await;
    assert_eq!(found.unwrap().into_inner().events, std::slice::from_ref(&decision));

    let why = "credentials".to_owned();
    let refused = RefusedEvent { id: decision.id.clone(), reason: "no field".into(), at: 0 };
    let paused = OutputReport {
        name: "search".into(),
        position,
        activity: Some(OutputActivity { state: State::Paused.into(), why }),
        delivered: 3,
        refused: vec![refused],
        ..OutputReport::default()
    };
    report(&mut relay, outputs(vec![paused])).await;
    block(&cluster, "203.0.113.8").await;
    let listed = async {
        loop {
            let listed = owner.list_outputs(ListOutputsRequest {}).await.unwrap().into_inner();
            if listed.outputs[0].waiting > 0 {
                break listed;
            }
        }
    };
    let listed = timeout(TIMEOUT, listed).await.unwrap();
    let search = &listed.outputs[0];
    assert_eq!((listed.relay.as_str(), search.delivered, search.refused), ("relay-1", 3, 1));
    assert!(search.waiting >= 1 && search.oldest_waiting > 0, "{search:?}");
    let request = ListRefusedEventsRequest { output: "search".into() };
    let refused = owner.list_refused_events(request).await.unwrap().into_inner().events;
    assert_eq!((refused[0].id.as_str(), refused[0].reason.as_str()), (decision.id.as_str(), "no field"));

    let mut admin = owner.clone();
    let testing = tokio::spawn(async move { admin.test_output(test).await });
    let request = loop {
        if let Some(request) = report(&mut relay, RelayReport::default()).await.requests.pop() {
            break request;
        }
    };
    assert_eq!((request.action(), request.name.as_str()), (Action::TestOutput, "search"));
    let answer = RelayAnswer { id: request.id, text: "the target has it".into(), has_failed: false };
    let answered = report(&mut relay, RelayReport { answers: vec![answer], ..RelayReport::default() }).await;
    assert!(answered.requests.is_empty(), "{answered:?}");
    let tested = timeout(TIMEOUT, testing).await.unwrap().unwrap().unwrap().into_inner();
    assert_eq!(tested.outcome, "the target has it");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_relay_learns_the_installation_and_the_decisions_in_force() {
    let cluster = Cluster::start().await;
    let mut relay = relay(&cluster, "relay-1").await;
    assert_eq!(report(&mut relay, RelayReport::default()).await.installation.len(), 16);
    block(&cluster, "203.0.113.7").await;
    let page = relay.read_decisions(ReadDecisionsRequest::default()).await.unwrap().into_inner();
    let [event]: [Event; 1] = page.events.try_into().unwrap();
    assert!(
        event.json.contains("\"target\":\"203.0.113.7\"") && event.json.contains("expires_at"),
        "{event:?}"
    );
    let last = relay.read_decisions(ReadDecisionsRequest { after: page.next }).await.unwrap().into_inner();
    assert!(last.events.is_empty() && last.next.is_empty(), "{last:?}");
}
