//! Makes events of the ledger's commands.
//!
//! Invariant: the events of a log entry depend on the entry only, so that every coordinator numbers them in the
//! same way.

mod content;
mod decisions;
mod endings;
mod feeds;
mod lists;
mod models;
mod own_blocks;
mod people;
mod registry;
mod rollouts;

use decisions::ListPart;
use netguard_cluster::raft::AppliedEvent;
use netguard_core::{
    decision::Origin,
    event::{AuditHeadEvent, Event, EventContext, EventRecord, MembershipEvent, PolicyEvent},
};
use netguard_ledger::{Actor, Change, Command, HostCommand, Outcome};

/// Returns the events of one log entry.
#[must_use]
pub fn events_of(entry: &AppliedEvent) -> Vec<EventRecord> {
    let AppliedEvent { at, request, applied, changes, .. } = entry;
    // A repeated request gets the response of the first one, and changes nothing.
    if applied.log_index != entry.log_index || !request.command.is_reported() {
        return Vec::new();
    }
    let context = EventContext {
        log_index: Some(applied.log_index),
        revision: Some(applied.revision),
        actor: Some(actor_name(&request.actor)),
        trace_id: Some(request.trace.trace_id().to_owned()),
        coordinator: None,
    };
    let events = match &applied.outcome {
        Err(refusal) => vec![decisions::refused(&request.command, refusal)],
        Ok(Outcome::Unchanged) => Vec::new(),
        Ok(Outcome::Detected(detection)) => vec![Event::Detection(detection.as_ref().into())],
        Ok(Outcome::Models(changes)) => changes.iter().map(models::changed).collect(),
        Ok(outcome) => {
            let mut events = events_of_command(entry, outcome);
            events.extend(endings::events(&request.command, outcome, changes));
            own_blocks::complete(&mut events, entry);
            events
        }
    };
    events.into_iter().map(|event| EventRecord::new(*at, context.clone(), event)).collect()
}

/// Names who made a request.
fn actor_name(actor: &Actor) -> String {
    match actor {
        Actor::Identity(spiffe) => spiffe.to_string(),
        Actor::Judge(node) => format!("judge of coordinator {node}"),
        Actor::Leader(node) => format!("coordinator {node}"),
        Actor::Person(person) => person.to_string(),
    }
}

/// Returns the events of a command that the ledger accepted, except those of the decisions that it ended.
fn events_of_command(entry: &AppliedEvent, outcome: &Outcome) -> Vec<Event> {
    let (command, changes): (_, &[Change]) = (&entry.request.command, &entry.changes);
    let event = match command {
        Command::Detect(detection) => Event::Detection(detection.as_ref().into()),
        Command::Propose { decision } => return decisions::proposed(decision, outcome),
        Command::Undo { .. } => return decisions::restored(outcome),
        Command::Prolong { .. } => return decisions::prolonged(outcome),
        Command::AdminBlock { .. } | Command::AdminBlockAt { .. } => {
            return decisions::blocked(outcome, changes);
        }
        Command::UnblockPrefix { .. }
        | Command::UnblockDecision { .. }
        | Command::UnblockDecisions { .. }
        | Command::Expire => return Vec::new(),
        Command::Release { .. } => return Vec::from_iter(decisions::released(outcome)),
        Command::Import(import) | Command::ImportAt { import, .. } => {
            let (reason, first_id, entries) = (&import.reason, import.first_id, import.entries.len());
            let part = ListPart { origin: Origin::Import, reason, first_id, entries };
            return decisions::imported(part, outcome, entry);
        }
        Command::AllowlistAdd { prefix, reason, expires_at } => lists::added(*prefix, reason, *expires_at),
        Command::Allow(allow) => return lists::allowed(allow, outcome),
        Command::NeverBlockSet { owner, entries } => lists::never_block(owner, entries),
        Command::Access(command) => return lists::name_changed(command, changes),
        Command::AllowlistRemove { prefix } => lists::removed(*prefix),
        Command::TokenCreate { id, role, name, .. } => {
            registry::token_created(*id, role.name(), name.as_ref())
        }
        Command::CountedTokenCreate(new) => {
            registry::token_created(new.id, new.uses.role_name(new.role), new.name.as_ref())
        }
        Command::TokenRevoke { id } => registry::token_revoked(*id),
        Command::Enrol { .. }
        | Command::Join(_)
        | Command::AgentsPrune { .. }
        | Command::SensorNetworks { .. } => {
            return registry::from_outcome(command, outcome).into_iter().collect();
        }
        Command::Renewed { role, agent, .. } => registry::renewed(*role, agent),
        Command::AgentRevoke { role, agent, reason } => registry::revoked(*role, agent, reason),
        Command::AgentLeft { role, agent, left } => registry::agent_left(*role, agent, *left),
        Command::HostDeleted { host, deleted } => registry::host_deleted(host, *deleted),
        Command::NotEnrolled(refused) => registry::enrolment_refused(refused),
        Command::NetworksAccept { sensor, .. } => registry::networks_accepted(sensor),
        Command::BouncerAdd { name, .. } | Command::BouncerAddFor { name, .. } => {
            registry::bouncer_added(name)
        }
        Command::BouncerRemove { name } => registry::bouncer_removed(name),
        Command::RolloutStage { .. } | Command::RolloutPromote { .. } | Command::RolloutRevert { .. } => {
            return rollouts::changed(command, outcome).into_iter().collect();
        }
        Command::BreakerTrip { responder, why, .. } => rollouts::breaker_tripped(responder, why, outcome),
        Command::BreakerReset { reason } => rollouts::breaker_reset(reason),
        Command::PolicyApply { policy, .. } => {
            let version = if let Outcome::PolicyVersion(version) = outcome { *version } else { 0 };
            let previous_mode =
                (entry.mode_before != policy.mode).then(|| entry.mode_before.name().to_owned());
            Event::Policy(PolicyEvent { version, mode: policy.mode.name().to_owned(), previous_mode })
        }
        Command::Initialise { .. } => Event::Membership(MembershipEvent::Initialise),
        Command::Host { name, command: HostCommand::Remove } if entry.is_by_lasting_responder => {
            let what = format!("{name} is removed from the fleet with `netguard leave`");
            Event::Membership(MembershipEvent::Changed { what, left_host: Some(name.clone()) })
        }
        Command::Host { name, command } => {
            Event::Membership(MembershipEvent::Changed { what: command.describe(name), left_host: None })
        }
        Command::MembershipChanged { what } => {
            Event::Membership(MembershipEvent::Changed { what: what.clone(), left_host: None })
        }
        Command::RaiseVersion { to } => {
            let what = format!("the cluster now uses version {to}");
            Event::Membership(MembershipEvent::Upgraded { what })
        }
        Command::Content(command) => content::changed(command, outcome),
        // The audit trail has the requests of admins; their results are events of their own.
        Command::Alert(_)
        | Command::ChannelSet(_)
        | Command::ChannelRemove { .. }
        | Command::Relay(_)
        | Command::Decoy(_)
        | Command::Capture(_)
        | Command::Forget { .. }
        | Command::BackupFetched
        | Command::Signs(_)
        | Command::Callers(_)
        | Command::Expect { .. }
        | Command::Quality(_) => return Vec::new(),
        Command::Model(command) => return Vec::from_iter(models::requested(command)),
        Command::Feed(command) => return feeds::changed(command, outcome, entry),
        Command::People(command) => return people::changed(command),
        Command::Identity(command) => registry::identity_changed(command),
        Command::Authority(command) => registry::authority_changed(command),
        Command::AuditHead { last, head } => {
            Event::AuditHead(AuditHeadEvent { last_entry: *last, head: head.clone() })
        }
        Command::SetClock { to } => Event::Membership(MembershipEvent::ClockSet { to: *to }),
    };
    vec![event]
}
