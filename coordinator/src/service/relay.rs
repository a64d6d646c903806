//! The operations for relays: one relay has the lease, and reports its progress.
//!
//! Invariant: the name in a lease comes from the caller's certificate, so that no relay can impersonate another
//! one.

use super::{Service, error::ServiceError, relay_progress::divide, writer::scoped_to_caller};
use crate::{
    caller::Caller,
    enforcement::agents::ComponentCondition,
    events::{EventStream, StreamStart},
    history::EmittedEvent,
    installation,
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::{Decision, DecisionId},
    event::EventId,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::{
    Actor, COORDINATOR_OUTPUTS, Command, Outcome, OutputProgress, OutputState, RELAY_LEASE, RelayAction,
    RelayCommand, RelayRequest, RequestId,
};
use netguard_proto::{convert::Condition, v1::RelayRank};
use std::{sync::Arc, time::Duration};
use tokio::sync::OwnedSemaphorePermit;

/// A lease is renewed when less than this time remains: every 5 s.
const RENEW_BELOW: Duration = Duration::from_secs(10);
/// The most events that are looked up at once.
const MAX_FOUND: usize = 100;
/// The most decisions in a page. The event of one has a few kilobytes at most.
const MAX_DECISIONS: usize = 250;

/// The report of a relay.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Report {
    pub(crate) request_id: Option<RequestId>,
    /// The relay stops, so that another one can take the lease.
    pub(crate) ends: bool,
    pub(crate) outputs: Vec<OutputProgress>,
    /// The number of a request, the answer, and whether it failed.
    pub(crate) answers: Vec<(u64, String, bool)>,
    /// All that does not work in the relay now.
    pub(crate) conditions: Vec<ComponentCondition>,
    pub(crate) rank: RelayRank,
    /// All outputs of a relay that waits for the lease.
    pub(crate) idle_outputs: Vec<String>,
    /// The version of the newest added channel that the relay uses.
    pub(crate) added_version: u64,
}

/// Instructions for a relay.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Instructions {
    /// Whether the caller has the lease.
    pub(crate) sends: bool,
    pub(crate) holder: String,
    /// The remaining time of the lease.
    pub(crate) left: Duration,
    pub(crate) now: Timestamp,
    pub(crate) outputs: Vec<(String, OutputState)>,
    /// Requests without an answer.
    pub(crate) requests: Vec<RelayRequest>,
}

/// The events that a relay reads.
#[derive(Debug)]
pub(crate) struct UnfilteredEvents {
    pub(crate) events: EventStream,
    _permit: OwnedSemaphorePermit,
}

impl Service {
    /// Renews the lease of the caller or takes it if it is free, and records what the caller reports. Without the
    /// lease only its conditions are recorded.
    ///
    /// Errors: no majority was reached, the cluster's version does not support relays yet, or the report is invalid.
    pub(crate) async fn report(&self, caller: &Caller, report: Report) -> Result<Instructions, ServiceError> {
        let holder = caller.spiffe.id.clone();
        let Report { request_id, ends, outputs, answers, mut conditions, rank, idle_outputs, added_version } =
            report;
        conditions.extend(self.differing_outputs(&holder, &idle_outputs));
        self.shared.pipeline.agents().components().record_relay(rank);
        self.shared.pipeline.agents().components().report(&holder, conditions);
        if !self.renew_lease(caller, &holder, ends).await? {
            return Ok(self.instructions(&holder, added_version));
        }
        for (number, outputs) in divide(outputs).into_iter().enumerate() {
            let command = RelayCommand::Progress { holder: Some(holder.clone()), outputs };
            let id = request_id.map(|id| scoped_to_caller(caller, &format!("relay.progress.{number}"), id));
            self.commit_for_relay(caller, id, command).await?;
        }
        for (id, answer, has_failed) in answers {
            self.commit_for_relay(caller, None, RelayCommand::Answer { id, answer, has_failed }).await?;
        }
        if ends {
            self.commit_for_relay(caller, None, RelayCommand::EndLease { holder: holder.clone() }).await?;
        }
        Ok(self.instructions(&holder, added_version))
    }

    /// Returns a condition if the relay that sends has other outputs than one that waits.
    fn differing_outputs(&self, waiting: &str, names: &[String]) -> Option<ComponentCondition> {
        let ledger = self.ledger();
        let relay = ledger.relay();
        let holder = &relay.lease(now()).filter(|lease| lease.holder != waiting)?.holder;
        let foreign = relay.outputs().filter(|(name, _)| {
            !name.starts_with(COORDINATOR_OUTPUTS) && names.iter().all(|own| own != name)
        });
        let foreign_at = foreign.map(|(_, output)| output.reported_at).max();
        let is_sent = |name: &str| {
            relay
                .output(name)
                .is_some_and(|own| relay.may_serve(name, own, now()) && Some(own.reported_at) >= foreign_at)
        };
        let name = names.iter().find(|name| !is_sent(name))?;
        let what = format!(
            "only {holder} sends events now, and {waiting} has other outputs: give both the same `outputs`, and restart them"
        );
        Some((format!("output {name}"), Condition { name: "output.waiting".to_owned(), what }))
    }

    /// Returns whether the caller has the lease. A relay that `ends` only keeps the one it has.
    async fn renew_lease(&self, caller: &Caller, holder: &str, ends: bool) -> Result<bool, ServiceError> {
        let now = now();
        let left = self
            .shared
            .consensus
            .ledger()
            .relay()
            .lease(now)
            .map(|lease| (lease.holder == holder).then(|| lease.until.since(now)));
        match left {
            // Another relay has the lease.
            Some(None) => return Ok(false),
            Some(Some(left)) if ends || left > RENEW_BELOW => return Ok(true),
            None if ends => return Ok(false),
            _ => {}
        }
        let command = RelayCommand::Lease { holder: holder.to_owned() };
        Ok(self.commit_for_relay(caller, None, command).await? == Outcome::Done)
    }

    async fn commit_for_relay(
        &self,
        caller: &Caller,
        id: Option<RequestId>,
        command: RelayCommand,
    ) -> Result<Outcome, ServiceError> {
        let id = id.unwrap_or_else(|| RequestId(rand::random()));
        let (actor, command) = (Actor::Identity(caller.spiffe.clone()), Command::Relay(command));
        let applied = self.shared.consensus.propose(id, actor, TraceParent::default(), command).await?;
        Ok(applied.outcome?)
    }

    fn instructions(&self, holder: &str, added_version: u64) -> Instructions {
        let (ledger, now) = (self.ledger(), now());
        let Some(lease) = ledger.relay().lease(now) else { return Instructions::default() };
        let other = Instructions { holder: lease.holder.clone(), now, ..Instructions::default() };
        if lease.holder != holder {
            return other;
        }
        let outputs = ledger.relay().outputs().filter(|(name, _)| !name.starts_with(COORDINATOR_OUTPUTS));
        // The test of a channel waits until the relay has its new settings.
        let is_early = |request: &RelayRequest| {
            request.action == RelayAction::TestChannel
                && ledger.added_channel(&request.name).is_some_and(|channel| channel.version > added_version)
        };
        let requests =
            ledger.relay().requests().filter(|request| request.answer.is_none() && !is_early(request));
        Instructions {
            sends: true,
            // After a change of the clock, the lease must not become longer.
            left: lease.until.since(now).min(RELAY_LEASE),
            outputs: outputs.map(|(name, output)| (name.to_owned(), output.clone())).collect(),
            requests: requests.cloned().collect(),
            ..other
        }
    }

    /// Returns all events from a position on.
    pub(crate) fn read_events(&self, start: StreamStart) -> Result<UnfilteredEvents, ServiceError> {
        let permit = self.component_permit()?;
        let events = self.shared.pipeline.events().stream(start, false);
        Ok(UnfilteredEvents { events, _permit: permit })
    }

    /// Returns the id that distinguishes this cluster from all others.
    pub(crate) fn installation(&self) -> String {
        installation::id(&self.ledger())
    }

    /// Returns the next page of the decisions that are enforced. It is empty after the last one.
    ///
    /// Errors: no majority was reached. An outdated page could bring back a block whose end the relay has sent already.
    pub(crate) async fn decisions_in_force(
        &self,
        after: Option<DecisionId>,
    ) -> Result<Vec<Decision>, ServiceError> {
        self.shared.consensus.ensure_linearizable().await?;
        let ledger = self.ledger();
        let enforced = ledger.decisions_after(after).filter(|decision| !decision.is_simulated());
        Ok(enforced.take(MAX_DECISIONS).cloned().collect())
    }

    /// Returns the events with these ids, as far as the history has them.
    pub(crate) async fn find_events(&self, ids: &[String]) -> Result<Vec<Arc<EmittedEvent>>, ServiceError> {
        if ids.len() > MAX_FOUND {
            return Err(ServiceError::invalid(format!(
                "at most {MAX_FOUND} events can be requested at once"
            )));
        }
        // Other texts cannot be the id of an event.
        let ids: Vec<EventId> = ids.iter().filter_map(|id| id.parse().ok()).collect();
        Ok(self.shared.pipeline.events().find(&ids).await)
    }
}
