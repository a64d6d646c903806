//! Events in words, for every place where people read them.

use super::{
    AgentConnection, AgentEvent, AllowlistEvent, BouncerAction, BreakerAction, BreakerEvent, ConditionEvent,
    ContentAction, ContentEvent, DecisionEvent, DetectionEvent, DriftEvent, EnforcedEvent, Event,
    EventContext, EventDecision, EventRecord, ExpireEvent, IneffectiveDecision, LogSourceEvent, LossEvent,
    LostEvent, MembershipEvent, OtherEvent, PersonEvent, ProbeEvent, RefusedEvent, RolloutAction,
    RolloutEvent, StoppedEvent, TokenEvent,
};
use crate::{
    decision::only_at, escape, identity::with_short_names, logs::LogState, plural::counted, time::eve_time,
};
use serde_json::Value;
use std::fmt::{self, Display, Write as _};

/// Capacity in bytes for the description of a loss, without its detail.
const LOSS_CAPACITY: usize = 96;

impl EventRecord {
    /// Describes what happened, without the time and the type. The text is one line without control
    /// characters, whatever an attacker put into the event.
    #[must_use]
    pub fn describe(&self) -> String {
        self.event.describe(&self.context)
    }

    /// Returns the event as one line, as it is shown while it happens: time of day, type and description.
    #[must_use]
    pub fn line(&self) -> String {
        let description = with_short_names(&self.describe());
        let line = format!("{} {:<13} {description}", self.time_of_day(), self.event.event_type());
        escape::into_one_line(line)
    }

    /// Returns the time of day in UTC, with milliseconds.
    fn time_of_day(&self) -> String {
        eve_time(self.at).get(11..23).unwrap_or_default().to_owned()
    }
}

impl Event {
    /// Describes what happened, as [`EventRecord::describe`] does. Uses only the actor and the revision of `context`.
    #[must_use]
    pub fn describe(&self, context: &EventContext) -> String {
        let mut line = self.describe_body(context);
        // A decision names its origin, and a finding its model.
        let is_finding = matches!(self, Self::Detection(event) if event.is_of_model() || event.compromised_host().is_some());
        let names_actor = !matches!(self, Self::Decision(_)) && !is_finding;
        if let Some(actor) = context.actor.as_deref().filter(|actor| names_actor && !actor.is_empty()) {
            line.extend([" by ", actor]);
        }
        escape::into_one_line(line)
    }

    fn describe_body(&self, context: &EventContext) -> String {
        match self {
            Self::Decision(event) => describe_decision(event),
            Self::Warning(event) => {
                format!("{} {} of 100 points{}", event.target, event.score, Because(&event.reason))
            }
            Self::Detection(event) if event.compromised_host().is_some() => event.reason.clone(),
            Self::Detection(event) if event.is_match() => format!("{} {}", event.target, event.reason),
            Self::Detection(event) if event.is_of_model() => {
                format!("{} is unusual for {}", event.target, event.reason)
            }
            Self::Detection(event) => {
                let DetectionEvent { target, score, reason, seen_from, .. } = event;
                let from: Vec<_> = seen_from.iter().map(ToString::to_string).collect();
                let from =
                    if from.is_empty() { String::new() } else { format!(", seen from {}", from.join(" ")) };
                format!("{target} {score} of 100 points{from}{}", Because(reason))
            }
            Self::DecoySession(event) => event.to_string(),
            Self::DecoyPort(event) => event.to_string(),
            Self::Honeytoken(event) => event.to_string(),
            Self::HeldBack(event) => format!("{}{}", event.decision, Because(&event.held_back_by)),
            Self::Unblock(event) => {
                format!("{}{}", event.decision, Because(event.lifted_because.as_deref().unwrap_or_default()))
            }
            Self::Expire(event) => describe_expired(event),
            Self::Refused(event) => describe_refused(event),
            Self::Import(event) => format!(
                "{} new, {} extended, {} unchanged, {} refused{}",
                event.made,
                event.prolonged,
                event.unchanged,
                event.refused,
                Because(event.reason.as_deref().unwrap_or_default())
            ),
            Self::Enforced(event) => describe_enforced(event, context.revision.unwrap_or_default()),
            Self::NotEffective(event) => match &event.decision {
                Some(IneffectiveDecision { verb, target, .. }) => {
                    format!("{}: {verb} {target}{}", event.responder, Because(&event.why))
                }
                None => format!("{}: {}", event.responder, event.why),
            },
            Self::HostSummary(event) => {
                format!("{} more {} events, such as: {}", event.count, event.summary_of, event.example)
            }
            Self::Stopped(event) => describe_stopped(event),
            Self::Probe(event) => describe_probe(event),
            Self::Drift(event) => describe_drift(event),
            Self::Rollout(event) => describe_rollout(event),
            Self::Breaker(event) => describe_breaker(event),
            Self::Allowlist(event) => describe_allowlist(event),
            Self::Policy(event) if event.ends_enforcement() => {
                format!("attackers are no longer blocked: version {} mode {}", event.version, event.mode)
            }
            Self::Policy(event) => format!("version {} mode {}", event.version, event.mode),
            Self::Agent(event) => describe_agent(event),
            Self::Token(event) => describe_token(event),
            Self::Bouncer(event) => match event.action {
                BouncerAction::Added => format!("{} added", event.bouncer),
                BouncerAction::Removed => format!("{} removed", event.bouncer),
            },
            Self::Person(event) => describe_person(event),
            Self::AuditHead(event) => {
                format!("the audit trail up to entry {}: {}", event.last_entry, event.head)
            }
            Self::Membership(event) => describe_membership(event),
            Self::Content(event) => describe_content(event),
            Self::Model(event) => match event.version {
                Some(version) => {
                    format!("version {version} is in the state {}{}", event.state, Because(&event.why))
                }
                None => format!("models are {}{}", event.state, Because(&event.why)),
            },
            Self::Feed(event) => {
                format!(
                    "{} is {}, {}{}",
                    event.name,
                    event.state,
                    counted(event.entries, "entry"),
                    Because(&event.problem)
                )
            }
            Self::Loss(event) => describe_loss(event),
            Self::Condition(event) => describe_condition(event),
            Self::LogSource(event) => describe_log_source(event),
            Self::Lost(LostEvent { what, count: Some(count) }) => {
                format!("{} missing: {what}", counted(*count, "event"))
            }
            Self::Lost(LostEvent { what, count: None }) => format!("events are missing: {what}"),
            Self::Other(event) => describe_fields(event),
        }
    }
}

/// Displays ` (reason)`, or nothing if there is no reason.
struct Because<'a>(&'a str);

impl Display for Because<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() { Ok(()) } else { write!(f, " ({})", self.0) }
    }
}

impl Display for EventDecision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}{}", self.verb, self.target, only_at(self.ports.as_ref()))
    }
}

fn describe_decision(event: &DecisionEvent) -> String {
    let decision = &event.decision;
    let state = match event.extended {
        _ if decision.is_simulated() => "SIMULATED ",
        Some(true) => "extended ",
        _ => "",
    };
    let reason = match &decision.details {
        Some(details) if details.reason.is_empty() => details.kinds.join(","),
        Some(details) => details.reason.clone(),
        None => String::new(),
    };
    format!("{state}{decision}{} by {}", Because(&reason), decision.origin.as_deref().unwrap_or("unknown"))
}

fn describe_expired(event: &ExpireEvent) -> String {
    match event {
        ExpireEvent::Decision(decision) => format!("{decision} has ended"),
        ExpireEvent::Counts { simulated_decisions, allowlist, tokens } => format!(
            "{}, {}, {}",
            counted(*simulated_decisions, "simulated decision"),
            counted(*allowlist, "allowlist entry"),
            counted(*tokens, "join token")
        ),
    }
}

fn describe_refused(event: &RefusedEvent) -> String {
    let request = match &event.decision {
        Some(decision) => decision.to_string(),
        None => event.action.clone().unwrap_or_default(),
    };
    format!("{request}{}", Because(&event.refused_because))
}

fn describe_enforced(event: &EnforcedEvent, revision: u64) -> String {
    let responder = match event.responders {
        Some(count @ 2..) => format!("{count} hosts, last {}", event.responder),
        _ => event.responder.clone(),
    };
    if let Some(decision) = &event.decision {
        let took = event.after_commit_us.map(|micros| format!(" {}", elapsed(micros))).unwrap_or_default();
        return format!("{decision} in the kernel of {responder}{took}");
    }
    let more = event.decisions_not_listed.filter(|more| *more > 0);
    let more = more.map(|more| format!(", with {}", counted(more, "more decision"))).unwrap_or_default();
    format!("{responder}: revision {revision} is in the kernel{more}")
}

fn describe_stopped(event: &StoppedEvent) -> String {
    let most = event.entries.iter().max_by_key(|entry| entry.packets);
    let most = most.map(|most| {
        let on = if most.host.is_empty() { "" } else { " on " };
        let decision = match most.target.as_str() {
            "" => format!("decision {}", most.id),
            target => format!("the decision about {target}"),
        };
        format!(", {} of them{on}{} by {decision}", most.packets, most.host)
    });
    format!("{} with {} bytes{}", counted(event.packets, "packet"), event.bytes, most.unwrap_or_default())
}

fn describe_probe(event: &ProbeEvent) -> String {
    let shown = if event.met {
        "test packets reach NetGuard's rules"
    } else {
        "not known whether test packets reach NetGuard's rules"
    };
    format!("{}: {shown}{}", event.responder, Because(&event.why))
}

fn describe_drift(event: &DriftEvent) -> String {
    let repaired = event
        .repaired_after_us
        .map_or_else(|| "NOT repaired".to_owned(), |micros| format!("repaired {}", elapsed(micros)));
    format!("{}: {} ({repaired})", event.responder, event.what)
}

fn describe_rollout(event: &RolloutEvent) -> String {
    let action = match event.action {
        RolloutAction::Opened => "OPENED",
        RolloutAction::Staged => "STAGED",
        RolloutAction::Promoted => "PROMOTED",
        RolloutAction::Reverted => "REVERTED",
    };
    let what = event.what.as_ref().map(|what| format!(" {what}")).unwrap_or_default();
    let canaries = event.canaries.as_ref().filter(|canaries| !canaries.is_empty());
    let canaries = canaries.map(|canaries| format!(" on {}", canaries.join(","))).unwrap_or_default();
    format!("{} {action}{what}{canaries}{}", event.rollout, Because(event.why.as_deref().unwrap_or_default()))
}

fn describe_breaker(event: &BreakerEvent) -> String {
    let action = match event.action {
        BreakerAction::Tripped => "TRIPPED",
        BreakerAction::Open => "OPEN",
        BreakerAction::Reset => "RESET",
    };
    let responder = event.responder.as_ref().map(|name| format!(" {name}")).unwrap_or_default();
    let why = event.why.as_ref().or(event.reason.as_ref());
    format!("{action}{responder}{}", Because(why.map(String::as_str).unwrap_or_default()))
}

fn describe_content(event: &ContentEvent) -> String {
    let action = match event.action {
        ContentAction::Added => "added",
        ContentAction::Staged => "given to its canaries",
        ContentAction::Promoted => "given to all sensors",
        ContentAction::RolledBack => "ROLLED BACK",
        ContentAction::Removed => "removed",
    };
    let version = event.version.map(|version| format!(" version {version}")).unwrap_or_default();
    format!("{}{version} {action}{}", event.content, Because(event.why.as_deref().unwrap_or_default()))
}

fn describe_allowlist(event: &AllowlistEvent) -> String {
    match event {
        AllowlistEvent::Added { prefix, reason, .. } => format!("{prefix} added{}", Because(reason)),
        AllowlistEvent::Removed { prefix } => format!("{prefix} removed"),
        AllowlistEvent::NeverBlockSet { owner, entries } => {
            format!("the never-block list of coordinator {owner} has {}", counted(*entries, "entry"))
        }
    }
}

fn describe_agent(event: &AgentEvent) -> String {
    let connection = |connection: &AgentConnection, action: &str| {
        let AgentConnection { role, agent, detail, .. } = connection;
        format!("{role} {agent} {action}{}", Because(detail))
    };
    match event {
        AgentEvent::Connected(agent) => connection(agent, "connected"),
        AgentEvent::Disconnected(agent) => connection(agent, "disconnected"),
        AgentEvent::Quarantined(agent) => connection(agent, "quarantined"),
        AgentEvent::Released(agent) => connection(agent, "released"),
        AgentEvent::Enrolled { role, agent, .. } => format!("{role} {agent} enrolled"),
        AgentEvent::Renewed { role, agent } => format!("{role} {agent} renewed its certificate"),
        AgentEvent::Revoked { role, agent, reason } => format!("{role} {agent} revoked{}", Because(reason)),
        AgentEvent::UnknownCertificate { role, agent, address } => {
            format!(
                "{role} {agent} uses a certificate that no coordinator is known to have issued{}",
                Because(address)
            )
        }
        AgentEvent::Pruned { agents } => {
            format!("{} removed, whose certificates expired long ago", counted(*agents, "agent"))
        }
        AgentEvent::EnrolRefused { why, attempts, source, sources, .. } => {
            let from = source.clone().unwrap_or_else(|| counted(*sources, "address"));
            format!("enrolment refused: {why} ({} from {from})", counted(*attempts, "attempt"))
        }
    }
}

fn describe_token(event: &TokenEvent) -> String {
    match event {
        TokenEvent::Created { token, role, name: Some(name) } => format!("{token} created for {role} {name}"),
        TokenEvent::Created { token, role, name: None } => format!("{token} created for a {role}"),
        TokenEvent::Revoked { token } => format!("{token} revoked"),
    }
}

fn describe_person(event: &PersonEvent) -> String {
    let PersonEvent { action, person, role, address, api_token, attempts } = event;
    let more = [
        api_token.as_ref().map(|token| format!(" {token}")),
        role.as_ref().map(|role| format!(" as {role}")),
        address.map(|address| format!(" from {address}")),
        attempts.map(|attempts| format!(", {}", counted(attempts, "attempt"))),
    ];
    let name = if person.is_empty() { "somebody" } else { person };
    format!("{name} {}{}", action.in_words(), more.into_iter().flatten().collect::<String>())
}

fn describe_membership(event: &MembershipEvent) -> String {
    match event {
        MembershipEvent::Initialise => "the cluster was created".to_owned(),
        MembershipEvent::Changed { what, .. } | MembershipEvent::Upgraded { what } => what.clone(),
        MembershipEvent::ClockSet { to } => format!("the clock of the cluster was set to {}", eve_time(*to)),
        MembershipEvent::Seen { leader, live, voters, .. } => {
            let leader = leader.map_or_else(|| "no leader".to_owned(), |leader| format!("leader {leader}"));
            let is_live = voters.iter().filter(|voter| live.contains(voter)).count();
            format!("{leader}, {is_live} of {} coordinators live", voters.len())
        }
    }
}

fn describe_loss(event: &LossEvent) -> String {
    let mut line = String::with_capacity(LOSS_CAPACITY + event.detail.len());
    line.extend([&event.sensor, ": "]);
    for (index, (name, count)) in event.losses.iter().enumerate() {
        line.extend([if index == 0 { "" } else { ", " }, name, " "]);
        // Writing to a string cannot fail.
        let _ = write!(line, "{count}");
    }
    let _ = write!(line, "{}", Because(&event.detail));
    line
}

fn describe_condition(event: &ConditionEvent) -> String {
    let agent = event.sensor.as_ref().or(event.responder.as_ref()).map(String::as_str).unwrap_or_default();
    let networks: Vec<_> = event.networks.iter().flatten().map(ToString::to_string).collect();
    format!("{agent}: {} {}{}", event.condition, event.action.name(), Because(&networks.join(", ")))
}

fn describe_log_source(event: &LogSourceEvent) -> String {
    let LogSourceEvent { sensor, log, state, why, remedy } = event;
    // A log that is not read has no path, and is named by what needs it.
    let the_log = if log.starts_with("for ") { "the log " } else { "" };
    let state = match state {
        LogState::Unreadable => "cannot be read",
        LogState::NotUnderstood => "is not understood",
        LogState::NotRead => "is not read",
        LogState::HidesClients => "names a proxy instead of its clients",
        LogState::Behind => "is judged too slowly",
        LogState::CannotBlock => "has a rule that cannot block",
        LogState::Read | LogState::BehindProxy => "is read",
        LogState::Gone if !the_log.is_empty() => "is not missing any more",
        LogState::Gone => "does not exist any more",
    };
    let why =
        [why.as_str(), remedy].into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join("; ");
    format!("{sensor}: {the_log}{log} {state}{}", Because(&why))
}

/// Formats all fields of an event that this version does not know as `name=value`.
fn describe_fields(event: &OtherEvent) -> String {
    let is_shown = |(name, value): &(&String, &Value)| {
        !value.is_null() && !matches!(name.as_str(), "trace_id" | "log_index" | "actor")
    };
    let fields = event.netguard.iter().filter(is_shown).map(|(name, value)| match value {
        Value::String(text) => format!("{name}={text}"),
        other => format!("{name}={other}"),
    });
    fields.collect::<Vec<_>>().join(" ")
}

fn elapsed(micros: u64) -> String {
    match micros {
        0..10_000 => format!("after {}.{} ms", micros / 1_000, micros % 1_000 / 100),
        10_000..1_000_000 => format!("after {}ms", micros / 1_000),
        _ => format!("after {}s", micros / 1_000_000),
    }
}
