//! Events of changes of tokens, agents and bouncers.

use netguard_core::{
    event::{
        AgentEvent, BouncerAction, BouncerEvent, ConditionAction, ConditionEvent, Event, MembershipEvent,
        TokenEvent,
    },
    identity::Role,
};
use netguard_ledger::{
    AuthorityCommand, Command, IdentityCommand, Outcome, RefusedEnrolments, ReportedNetworks, RotationStep,
    TokenId,
};

pub(super) fn token_created(token: TokenId, role: &str, name: Option<&String>) -> Event {
    Event::Token(TokenEvent::Created { token, role: role.to_owned(), name: name.cloned() })
}

pub(super) fn token_revoked(token: TokenId) -> Event {
    Event::Token(TokenEvent::Revoked { token })
}

/// Returns the event of a command about agents that says only with its outcome what has changed.
pub(super) fn from_outcome(command: &Command, outcome: &Outcome) -> Option<Event> {
    match (command, outcome) {
        (_, Outcome::Enrolled { role, agent, node_id }) => {
            let (role, agent) = (role.name().to_owned(), agent.clone());
            Some(Event::Agent(AgentEvent::Enrolled { role, agent, node_id: *node_id }))
        }
        (_, Outcome::Pruned(agents)) => Some(Event::Agent(AgentEvent::Pruned { agents: *agents })),
        (Command::SensorNetworks { sensor, .. }, Outcome::Networks { unconfirmed })
            if !unconfirmed.is_empty() =>
        {
            Some(networks(sensor, ConditionAction::Begins, Some(unconfirmed)))
        }
        _ => None,
    }
}

pub(super) fn host_deleted(host: &str, deleted: bool) -> Event {
    let what = format!("the node {host} {}", if deleted { "was deleted" } else { "is back" });
    Event::Membership(MembershipEvent::Changed { what, left_host: None })
}

pub(super) fn agent_left(role: Role, agent: &str, left: bool) -> Event {
    let what = format!("the ephemeral {role} {agent} {}", if left { "has left" } else { "is back" });
    Event::Membership(MembershipEvent::Changed { what, left_host: None })
}

pub(super) fn renewed(role: Role, agent: &str) -> Event {
    Event::Agent(AgentEvent::Renewed { role: role.name().to_owned(), agent: agent.to_owned() })
}

/// Returns the event of a command about the certificates of admins.
pub(super) fn identity_changed(command: &IdentityCommand) -> Event {
    match command {
        IdentityCommand::Issued { role, name, renewed: Some(_), .. } => renewed(*role, name),
        IdentityCommand::Issued { role, name, renewed: None, .. } => {
            let (role, agent) = (role.name().to_owned(), name.clone());
            Event::Agent(AgentEvent::Enrolled { role, agent, node_id: None })
        }
        IdentityCommand::Seen { role, name, address, .. } => Event::Agent(AgentEvent::UnknownCertificate {
            role: role.name().to_owned(),
            agent: name.clone(),
            address: address.map(|address| address.to_string()).unwrap_or_default(),
        }),
        IdentityCommand::Accept { role, name } => {
            let what = format!("all certificates of {role} {name} are known now");
            Event::Membership(MembershipEvent::Changed { what, left_host: None })
        }
        IdentityCommand::RefuseUnknown { refuses } => {
            let how = if *refuses { "refused" } else { "accepted" };
            let what = format!("unknown certificates of admins are {how} now");
            Event::Membership(MembershipEvent::Changed { what, left_host: None })
        }
    }
}

/// Returns the event of a step towards new certificate authorities.
pub(super) fn authority_changed(command: &AuthorityCommand) -> Event {
    let what = match command {
        AuthorityCommand::Begin { .. } => "new certificate authorities are given to all coordinators",
        AuthorityCommand::Ready { .. } => "a coordinator is ready for the next step",
        AuthorityCommand::Advance { step: RotationStep::Distribute, .. } => {
            "the new certificate authorities sign, and everybody renews"
        }
        AuthorityCommand::Advance { step: RotationStep::Renew, .. } => {
            "coordinators present certificates of the new authorities"
        }
        AuthorityCommand::Advance { step: RotationStep::Present, .. } => {
            "the old certificate authorities were withdrawn"
        }
    };
    Event::Membership(MembershipEvent::Changed { what: what.to_owned(), left_host: None })
}

pub(super) fn revoked(role: Role, agent: &str, reason: &str) -> Event {
    let (role, agent) = (role.name().to_owned(), agent.to_owned());
    Event::Agent(AgentEvent::Revoked { role, agent, reason: reason.to_owned() })
}

pub(super) fn enrolment_refused(refused: &RefusedEnrolments) -> Event {
    Event::Agent(AgentEvent::EnrolRefused {
        why: refused.why.name().to_owned(),
        attempts: refused.attempts,
        source: refused.source.map(|source| source.to_string()),
        sources: refused.sources,
        token: refused.token.map(|token| token.to_string()),
        since: refused.since,
    })
}

pub(super) fn networks_accepted(sensor: &str) -> Event {
    networks(sensor, ConditionAction::Ends, None)
}

/// Returns the event that a sensor reports networks which an admin has to accept, or no longer does.
fn networks(sensor: &str, action: ConditionAction, unconfirmed: Option<&ReportedNetworks>) -> Event {
    Event::Condition(ConditionEvent {
        sensor: Some(sensor.to_owned()),
        responder: None,
        condition: "networks.unconfirmed".to_owned(),
        action,
        networks: unconfirmed.map(|reported| reported.networks.iter().copied().collect()),
        addresses: unconfirmed.map(|reported| reported.addresses.iter().copied().collect()),
    })
}

pub(super) fn bouncer_added(name: &str) -> Event {
    Event::Bouncer(BouncerEvent { action: BouncerAction::Added, bouncer: name.to_owned() })
}

pub(super) fn bouncer_removed(name: &str) -> Event {
    Event::Bouncer(BouncerEvent { action: BouncerAction::Removed, bouncer: name.to_owned() })
}
