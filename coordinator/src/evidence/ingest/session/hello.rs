//! The start of a stream: checks the hello, and creates the session.

use super::{
    EventLimits, IngestState, Outbound, SensorSession,
    acknowledgements::acknowledge,
    describe_connection,
    instructions::{run_all, send_changes, send_decoy_instructions, send_services},
    losses::UnreportedLosses,
    outcomes::Outcomes,
    window::PendingWindow,
};
use crate::{
    caller::Caller,
    cluster_map::after_upgrade,
    enforcement::agents::ConnectingAgent,
    evidence::{
        flow_summaries::{ByteBudget, FlowSummaries},
        ingest::{
            clock::Punctuality,
            conditions::ReportedConditions,
            filter::{BatchFilter, ErrorBudget, HelloError},
            log_changes::LogChanges,
            networks::NamedNetworks,
            sequence::BatchSequence,
            service_addresses::ServiceAddresses,
        },
    },
    exposure::ServiceFeed,
};
use netguard_core::{event::AgentEvent, identity::Role, net::canonical};
use netguard_daemon::BoxFuture;
use netguard_ledger::ReportedNetworks;
use netguard_proto::{
    convert::Hello,
    ingest::{Of, SensorMessage},
    v1::{self, sensor_instruction},
};
use std::{sync::Arc, time::Duration};
use tokio::time::Instant;
use tonic::{Status, Streaming};

/// How long a sensor may take to send its hello.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the session, and the future that sends its instructions until its last batch is acknowledged.
pub(super) async fn open_session(
    shared: Arc<IngestState>,
    caller: &Caller,
    inbound: &mut Streaming<SensorMessage>,
    outbound: Outbound,
) -> Result<(Box<SensorSession>, BoxFuture<'static, ()>), Status> {
    // A sensor cannot avoid this delay by opening another stream.
    shared.throttle.wait(&caller.spiffe.id).await;
    let first = tokio::time::timeout(HELLO_TIMEOUT, inbound.message())
        .await
        .map_err(|_| Status::deadline_exceeded("no hello was received in time"))??;
    let Some(Of::Hello(hello)) = first.and_then(|message| message.of) else {
        return Err(Status::invalid_argument("the first message must be the hello"));
    };
    let (settled, reads_services) = (hello.settled(), hello.reads_services);
    let (exposure, map) = (shared.exposure.clone(), shared.cluster_map.clone());
    let services = ServiceAddresses::new(caller.spiffe.id.as_str().into(), &hello, exposure, map);
    let mut hello = Hello::try_from(hello)?;
    if caller.certificate.is_renamed {
        hello.sensor_id.clone_from(&caller.spiffe.id);
    }
    let mut filter = BatchFilter::from_hello(&hello, &caller.spiffe.id).map_err(|error| {
        shared.metrics.count_dropped("ingest", "bad_hello", 1);
        tracing::warn!(sensor = %caller.spiffe, remote = %caller.remote, %error, "refused a sensor's hello");
        match error {
            HelloError::Impersonation => Status::permission_denied(error.to_string()),
            HelloError::TooWide(_) => Status::invalid_argument(error.to_string()),
        }
    })?;
    let role = caller.spiffe.role;
    let is_sensor = role == Role::Sensor;
    let connection = Arc::new(shared.agents.connect(
        role,
        ConnectingAgent {
            id: hello.sensor_id.clone(),
            version: hello.version.clone(),
            address: caller.remote.to_string(),
            backend: String::new(),
            process: 0,
        },
    ));
    let replaced = connection.replaced_address.as_ref();
    let detail = replaced.map(|other| format!("replaced its stream from {other}")).unwrap_or_default();
    shared.events.emit_agent(AgentEvent::Connected(describe_connection(&connection, caller, detail)));
    let mut outcomes = Outcomes::default();
    let leak = shared.standing.leaks().get(connection.id()).copied().filter(|_| is_sensor);
    hello.conditions.extend(outcomes.show(leak, &connection));
    let conditions =
        ReportedConditions::at_hello(&hello.conditions, &connection.replace_conditions(&hello.conditions));
    for (name, action) in conditions.changes_at_hello() {
        shared.events.emit_condition(Role::Sensor, connection.id(), name, *action);
    }
    let (window, pending) = PendingWindow::new(shared.credits.memory.clone());
    let budget = FlowSummaries::rate_per_sensor(shared.agents.connected_count(Role::Sensor));
    let of = Some(sensor_instruction::Of::FlowBudget(v1::FlowBudget { bytes_per_second: budget }));
    // If the sensor has gone already, the session notices it later.
    let coordinators = shared.cluster.borrow().agent_addresses();
    let first = v1::SensorInstruction { of, coordinators, reads_all_subjects: true, reads_logs: true };
    let _ = outbound.send(Box::new(Ok(first))).await;
    let sensor: Arc<str> = hello.sensor_id.into();
    let content = is_sensor.then(|| shared.content.announcer(sensor.clone()));
    let mut instructions: Vec<BoxFuture<'static, ()>> = Vec::new();
    let digests = shared.honeytokens.digests();
    instructions.push(Box::pin(send_changes(digests, sensor_instruction::Of::Honeytokens, outbound.clone())));
    let capture = is_sensor.then(|| shared.capture.connect(sensor.clone(), outbound.clone()));
    if is_sensor {
        instructions.push(Box::pin(super::instructions::send_settings(
            shared.standing.policy.subscribe(),
            sensor.clone(),
            outbound.clone(),
        )));
        let standing = shared.standing.instruction.subscribe();
        instructions.push(Box::pin(send_changes(
            standing,
            sensor_instruction::Of::Standing,
            outbound.clone(),
        )));
        let learning = shared.samples.instruction();
        instructions.push(Box::pin(send_changes(
            learning,
            sensor_instruction::Of::Learning,
            outbound.clone(),
        )));
        instructions.push(Box::pin(shared.capture.clone().send_pauses(sensor.clone(), outbound.clone())));
    }
    if is_sensor && reads_services {
        let map = shared.cluster_map.clone();
        let of_node = super::instructions::announce_node(map, sensor.clone(), outbound.clone());
        instructions.push(Box::pin(after_upgrade(shared.consensus.clone(), of_node)));
        let feed = ServiceFeed::new(shared.exposure.clone(), sensor.clone());
        let of_services = send_services(feed, outbound.clone());
        instructions.push(Box::pin(after_upgrade(shared.consensus.clone(), of_services)));
        filter.set_services(services);
    }
    let own = ReportedNetworks {
        networks: hello.networks.into_iter().collect(),
        addresses: hello.addresses.into_iter().collect(),
        log_hosts: hello.log_hosts.into_iter().collect(),
    };
    let named = NamedNetworks { sensor: sensor.clone(), from: canonical(caller.remote.ip()), own };
    if role == Role::Decoy {
        // A decoy can only report its own clients, so its networks need no acceptance.
        instructions.push(Box::pin(send_decoy_instructions(
            shared.decoys.clone(),
            sensor.clone(),
            outbound.clone(),
        )));
    } else {
        filter.set_accepted(shared.networks.accepted_place(&named));
        shared.router.trace_feedback().add_sensor(sensor.clone(), hello.epoch, &outbound);
    }
    let (state, acknowledged) = (shared.clone(), connection.clone());
    let instructing = Box::pin(async move {
        tokio::select! {
            biased;
            () = run_all(instructions) => {}
            () = acknowledge(&state, &acknowledged, settled, pending, &outbound) => {}
        }
    });
    let session = Box::new(SensorSession {
        shared,
        connection,
        role,
        sensor,
        address: caller.remote.to_string(),
        epoch: hello.epoch,
        filter,
        punctuality: Punctuality::default(),
        named,
        networks_refreshed: Instant::now(),
        sequence: BatchSequence::after(settled),
        error_budget: ErrorBudget::default(),
        window,
        losses: UnreportedLosses::default(),
        conditions,
        allowance: ByteBudget::new(budget),
        log_changes: LogChanges::default(),
        event_limits: EventLimits::new(),
        invalid_at: None,
        outcomes,
        capture,
        content,
    });
    Ok((session, instructing))
}
