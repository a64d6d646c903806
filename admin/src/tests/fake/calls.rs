//! How the fake coordinator answers the calls of administrators.

use super::answers::{self, AT, HOSTILE};
use crate::tests::detailed;
use netguard_client::testing::coordinator::FakeCoordinator;
use netguard_proto::{methods::ROLE_TABLE, v1::*};
use prost::Message;
use tonic::Status as GrpcStatus;

/// Numbers of decisions and audit entries: more than one page of each.
const DECISIONS: usize = 2_500;
const ENTRIES: u64 = 2_500;

type Answer<T> = Result<T, GrpcStatus>;

/// Sets the same answer for all requests of a call.
fn always(fake: &FakeCoordinator, call: &str, answer: impl Message + Clone + 'static) {
    fake.answer(call, move |()| Ok(answer.clone()));
}

fn written(decisions: Vec<Decision>) -> WriteResponse {
    WriteResponse { revision: 5, log_index: 9, outcome: "done".into(), decisions, ..WriteResponse::default() }
}

/// Sets an answer for every call. Unless it is named here, a read finds nothing, and a change is done.
pub(super) fn answer_all(fake: &FakeCoordinator) {
    for row in ROLE_TABLE {
        match row.method.strip_prefix("/netguard.v1.AdminService/") {
            Some(call) if row.is_read_only => always(fake, call, ()),
            Some(call) => always(fake, call, written(vec![])),
            None => {}
        }
    }
    answer_reads(fake);
    answer_changes(fake);
}

fn answer_reads(fake: &FakeCoordinator) {
    always(fake, "GetStatus", answers::status());
    always(fake, "Explain", answers::explanation());
    always(fake, "ListRollouts", ListRolloutsResponse { rollouts: answers::rollouts(), revision: 5 });
    always(fake, "ListAlerts", detailed::alerts());
    always(fake, "ListSilences", detailed::silences());
    always(fake, "ListApiTokens", ListApiTokensResponse { tokens: vec![detailed::api_token()] });
    always(fake, "ListContents", hostile_contents());
    let activity = OutputActivity { state: output_activity::State::Waiting.into(), why: HOSTILE.into() };
    let output = Output { name: "search".into(), activity: Some(activity), ..Default::default() };
    always(fake, "ListOutputs", ListOutputsResponse { outputs: vec![output], relay: String::new() });
    let event = RefusedEvent { id: "41.2".into(), reason: HOSTILE.into(), at: AT };
    always(fake, "ListRefusedEvents", ListRefusedEventsResponse { events: vec![event] });
    let bouncer =
        Bouncer { name: "web-1".into(), version: HOSTILE.into(), last_seen: AT, ..Default::default() };
    always(fake, "ListBouncers", ListBouncersResponse { bouncers: vec![bouncer] });
    let person = Person { name: "alice".into(), issuer: HOSTILE.into(), ..Default::default() };
    always(fake, "ListPeople", ListPeopleResponse { people: vec![person], console_url: String::new() });
    fake.answer("GetPolicy", |request: GetPolicyRequest| {
        Ok(answers::policy(if request.version == 0 { 3 } else { request.version }))
    });
    fake.answer("ListAgents", |request: ListAgentsRequest| {
        Ok(ListAgentsResponse { agents: vec![answers::agent(request.role)], revision: 5, page: None })
    });
    fake.answer("GetAuditChain", |request: GetAuditChainRequest| Ok(answers::audit_chain(request.after)));
    fake.answer("ListDecisions", list_decisions);
    fake.answer("TestPolicy", test_policy);
    fake.answer("ListFlows", list_flows);
    fake.answer("ListAudit", list_audit);
    fake.answer("ListEvents", list_events);
    fake.answer("Preview", preview);
    fake.stream("Watch", watch);
}

fn answer_changes(fake: &FakeCoordinator) {
    fake.answer("Block", |request: BlockRequest| {
        if request.prefix.starts_with("127.") {
            return Err(GrpcStatus::failed_precondition("loopback is never blocked"));
        }
        Ok(written(vec![answers::decision()]))
    });
    let mut unblocks = 0;
    fake.answer("Unblock", move |request: UnblockRequest| {
        unblocks += 1;
        if unblocks == 3 {
            return Err(GrpcStatus::not_found("the decision has already ended"));
        }
        let decisions = vec![answers::decision(); 1 + request.also.len()];
        Ok(WriteResponse { total: Some(decisions.len() as u64), ..written(decisions) })
    });
    fake.answer("Import", import);
    fake.answer("ImportAllowlist", |request: ImportAllowlistRequest| {
        Ok(ImportAllowlistResponse {
            added: u32::try_from(request.entries.len()).unwrap(),
            ..Default::default()
        })
    });
    fake.answer("PruneAgents", prune_agents);
    fake.answer("SetPerson", set_person);
    fake.answer("AddBouncer", |AddBouncerRequest { name, .. }| {
        Ok(AddBouncerResponse { name, key: "c0ffee".into() })
    });
    let (token, id) = ("ngj1.the.whole.token".into(), "00000000000000ff".into());
    always(fake, "CreateToken", CreateTokenResponse { token, id, expires_at: AT, ..Default::default() });
    let created = Some(detailed::api_token());
    always(fake, "CreateApiToken", CreateApiTokenResponse { token: "nga_x".into(), created });
    let part = |data: &[u8]| Ok(BackupPart { data: data.to_vec(), file_bytes: 9 });
    fake.stream("SaveSnapshot", move |()| Ok(vec![part(b"all of "), part(b"it")]));
}

/// Replaces answers with those of [`detailed`].
pub(super) fn answer_in_detail(fake: &FakeCoordinator) {
    always(fake, "GetStatus", detailed::status());
    always(fake, "ListDecisions", detailed::decisions());
    always(fake, "Explain", detailed::explanation());
    always(fake, "Block", detailed::written());
    always(fake, "Unblock", detailed::written());
    always(fake, "AddAllowlist", detailed::written());
    always(fake, "RemoveAllowlist", detailed::written());
    always(fake, "ListAllowlist", detailed::allowlist());
    always(fake, "ImportAllowlist", detailed::allowed());
    always(fake, "ApplyPolicy", detailed::written());
    always(fake, "ListTokens", detailed::tokens());
    always(fake, "ListContents", detailed::contents());
    always(fake, "ListOutputs", detailed::outputs());
    always(fake, "ListRefusedEvents", detailed::refused_events());
    always(fake, "ListFlows", detailed::flows());
    always(fake, "ListRollouts", detailed::rollouts());
    always(fake, "ListDetections", detailed::detections());
    always(fake, "Import", detailed::imported());
    always(fake, "ListBouncers", detailed::bouncers());
    always(fake, "ListPeople", detailed::people());
    always(fake, "SetPerson", detailed::changed_person());
    always(fake, "Preview", detailed::preview());
    fake.answer("ListAgents", |request: ListAgentsRequest| Ok(detailed::agents(request.role)));
    fake.answer("ListAudit", |request: ListAuditRequest| Ok(detailed::audit(request.after)));
}

/// Sends the two events after the requested cursor.
pub(super) fn watch(request: WatchRequest) -> Answer<Vec<Answer<Event>>> {
    let after: u64 = request.after.trim_start_matches('c').parse().unwrap_or(0);
    Ok(vec![Ok(answers::event(after + 1)), Ok(answers::event(after + 2))])
}

fn hostile_contents() -> ListContentsResponse {
    let mut listed = detailed::contents();
    for content in &mut listed.contents {
        content.versions.iter_mut().for_each(|version| version.why = HOSTILE.into());
        let used = content.sensors.iter_mut().filter_map(|sensor| sensor.used.as_mut());
        used.for_each(|used| used.problem = HOSTILE.into());
    }
    listed
}

fn list_decisions(request: ListDecisionsRequest) -> Answer<ListDecisionsResponse> {
    let from: usize = request.page.parse().unwrap_or(0);
    let until = (from + request.limit as usize).min(DECISIONS);
    let next_page = if until < DECISIONS { until.to_string() } else { String::new() };
    Ok(ListDecisionsResponse {
        decisions: (from..until)
            .map(|number| answers::decision_about(if request.without_simulated { number } else { 0 }))
            .collect(),
        revision: 5,
        next_page,
        stopped: vec![Stopped { decision_id: answers::decision().id, packets: 17, bytes: 1_020 }],
        total: request.with_total.then_some(DECISIONS as u64),
        ..ListDecisionsResponse::default()
    })
}

fn test_policy(request: TestPolicyRequest) -> Answer<TestPolicyResponse> {
    let trial = PolicyTrial {
        effect: "lost".into(),
        verb: "throttle".into(),
        target: "203.0.113.7".into(),
        kinds: vec!["port_scan".into()],
        score: 83,
        simulated: false,
        reason: format!("{}, {} batches", request.yaml.replace('\n', " "), request.recording.len()),
    };
    Ok(TestPolicyResponse {
        notes: Vec::new(),
        trials: vec![trial],
        silent: vec![2],
        reaches_back_to: request.since_seconds * 1_000_000,
    })
}

fn list_flows(request: ListFlowsRequest) -> Answer<ListFlowsResponse> {
    let ListFlowsRequest { source, port, since_seconds, top, .. } = request;
    if source == "bad" {
        return Err(GrpcStatus::invalid_argument("`bad`: not an address"));
    }
    let conversation = Conversation {
        source: vec![203, 0, 113, 7],
        destination: vec![10, 0, 0, 1],
        destination_port: port.max(22),
        protocol: 6,
        service: HOSTILE.into(),
        flows: since_seconds,
        bytes_to_server: u64::from(top) << 20,
        bytes_to_client: 512,
        last: AT - 5_000_000,
        states: [("S0".to_owned(), 3), ("SF".to_owned(), 1)].into(),
        ..Default::default()
    };
    let row = SensorConversation { sensor: "web-1".into(), conversation: Some(conversation) };
    let rest = Some(Conversation { flows: 9, bytes_to_server: 99, ..Default::default() });
    Ok(ListFlowsResponse { conversations: vec![row], rest, since: AT, silent: vec![3], ..Default::default() })
}

fn list_audit(request: ListAuditRequest) -> Answer<ListAuditResponse> {
    let until = (request.after + u64::from(request.limit)).min(ENTRIES);
    let entries =
        (request.after + 1..=until).map(|number| AuditEntry { number, at: AT, ..Default::default() });
    Ok(ListAuditResponse { entries: entries.collect(), next: until, matches: None })
}

/// Returns two events on each of two pages.
fn list_events(request: ListEventsRequest) -> Answer<ListEventsResponse> {
    let (numbers, next_page) = if request.page.is_empty() { ([4, 3], "c3") } else { ([2, 1], "") };
    let events = numbers.map(answers::event).to_vec();
    Ok(ListEventsResponse { events, next_page: next_page.into(), searched_to: AT })
}

fn preview(request: PreviewRequest) -> Answer<PreviewResponse> {
    let is_loopback = matches!(
        &request.change,
        Some(preview_request::Change::Block(block)) if block.prefix.starts_with("127.")
    );
    if is_loopback {
        let refused = "loopback is never blocked".to_owned();
        return Ok(PreviewResponse { refused, ..PreviewResponse::default() });
    }
    Ok(answers::preview())
}

fn import(request: ImportRequest) -> Answer<ImportResponse> {
    let refuse = |(place, entry): (u32, &ImportEntry)| {
        (entry.prefix == "127.0.0.1").then(|| ImportRefusal { place, why: HOSTILE.into() })
    };
    let refused: Vec<_> = (0..).zip(&request.entries).filter_map(refuse).collect();
    let made = u32::try_from(request.entries.len() - refused.len()).unwrap();
    let shortened = u32::try_from(request.entries.iter().filter(|entry| entry.longest).count()).unwrap();
    let (first_end, last_end, max_ttl_seconds) = (AT, AT + 5, 2_592_000);
    Ok(ImportResponse {
        revision: 5,
        made,
        refused,
        first_end,
        last_end,
        shortened,
        max_ttl_seconds,
        ..ImportResponse::default()
    })
}

fn prune_agents(request: PruneAgentsRequest) -> Answer<PruneAgentsResponse> {
    let gone = Agent { id: "web-9".into(), role: "sensor".into(), ..Agent::default() };
    let agents = if request.dry_run { vec![gone] } else { vec![] };
    Ok(PruneAgentsResponse { count: u32::try_from(agents.len()).unwrap(), agents })
}

fn set_person(request: SetPersonRequest) -> Answer<SetPersonResponse> {
    let outcome = format!("{} has the role {}", request.name, request.role);
    let link = if request.link { "ngl_x".to_owned() } else { String::new() };
    Ok(SetPersonResponse { outcome, link, ..Default::default() })
}
