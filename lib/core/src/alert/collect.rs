//! Converts events to changes of alerts.

use super::{
    AlertChange, AlertNews, Basis, Concern, MAX_NAMED_SOURCES, Problem, Sighting, Silences,
    change::later_end,
    problem::{
        CONTENT_WITHDRAWN, ENFORCEMENT_OFF, ENROLMENT_REFUSED, FIREWALL_CHANGED, HOST_LEFT, MODEL_WITHDRAWN,
        NOT_EFFECTIVE, ROLLOUT_REVERTED,
    },
};
use crate::{
    decision::Origin,
    escape::beginning,
    event::{
        AgentEvent, ConditionAction, DecisionDetails, DecisionEvent, Event, EventRecord, EventSubject,
        EventTarget, MembershipEvent, Severity,
    },
    kind::Kind,
    net::Prefix,
    sign::JOINING_KINDS,
    time::Timestamp,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// Time for which an attack without a decision stays open after its last event.
const HOUR: Duration = Duration::from_secs(3_600);
/// Time for which an unrepaired, reverted or withdrawn change stays open, unless a person resolves it.
const DAY: Duration = Duration::from_secs(86_400);
/// Maximum number of changes in a command. Each has less than 1 KiB, and a log entry may have up to 64 KiB.
const MAX_CHANGES: usize = 60;
/// Longest summary and kind, in bytes.
pub(super) const MAX_SUMMARY: usize = 300;
const MAX_KIND: usize = 64;
/// Longest summary that lists the signs of a host. Its change names no sources, and so stays below 1 KiB.
pub const MAX_SIGNS_SUMMARY: usize = 850;

/// The changes that result from some events.
#[derive(Debug, Default)]
pub struct Collector {
    found: Vec<Found>,
    /// The index in `found` of each problem to which later events can add.
    open: BTreeMap<(String, Concern), usize>,
    has_lifted: bool,
    /// Whether the cluster collects signs, so that their kinds need no alerts of their own.
    pub joins_signs: bool,
}

#[derive(Debug)]
struct Found {
    kind: String,
    concern: Concern,
    /// `None`: the problem ended.
    seen: Option<Gathered>,
}

/// The combined information of several events about the same problem.
#[derive(Debug)]
struct Gathered {
    sighting: Sighting,
    sources: BTreeSet<Prefix>,
    new_sources: BTreeSet<Prefix>,
}

/// The information of one event about a problem.
struct Observation {
    kind: String,
    concern: Concern,
    /// `None`: the problem ended.
    seen: Option<Seen>,
}

struct Seen {
    least_severity: Severity,
    sources: Vec<Prefix>,
    /// Whether no earlier event counted the sources.
    are_new: bool,
    basis: Basis,
    ends_at: Option<Timestamp>,
}

impl Collector {
    /// Adds an event. `now` is used for silences only.
    pub fn add(&mut self, record: &EventRecord, silences: &Silences, now: Timestamp) {
        self.has_lifted |=
            matches!(record.event, Event::Unblock(_) | Event::Allowlist(_) | Event::Rollout(_));
        let Some(Observation { kind, concern, seen }) = observe(record) else { return };
        let is_enforced = matches!(&record.event, Event::Decision(event) if !event.decision.is_simulated());
        if self.joins_signs && !is_enforced && JOINING_KINDS.iter().any(|joining| joining.name() == kind) {
            return;
        }
        let key = (kind.clone(), concern.clone());
        let Some(seen) = seen else {
            self.open.remove(&key);
            self.found.push(Found { kind, concern, seen: None });
            return;
        };
        let is_silenced = silences.hides_sources(&kind, &concern, &seen.sources, now);
        let gathered = Gathered::new(record, seen, is_silenced);
        if let Some(place) = self.open.get(&key)
            && let Some(Found { seen: Some(known), .. }) = self.found.get_mut(*place)
        {
            known.merge(gathered);
            return;
        }
        self.open.insert(key, self.found.len());
        self.found.push(Found { kind, concern, seen: Some(gathered) });
    }

    /// Returns whether the changes fill a command. Further events belong to the next one.
    #[must_use]
    pub const fn is_full(&self) -> bool {
        self.found.len() >= MAX_CHANGES
    }

    /// Returns whether the events change no alert.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.found.is_empty()
    }

    /// Returns whether decisions may have ended before their time. [`super::lifted`] then finds the alerts that
    /// ended.
    #[must_use]
    pub const fn has_lifted(&self) -> bool {
        self.has_lifted
    }

    /// Returns whether people should be notified immediately: of a problem without an open alert.
    #[must_use]
    pub fn is_urgent(&self, alerts: &super::Alerts, now: Timestamp) -> bool {
        self.found.iter().any(|found| {
            let known = alerts.about(&found.kind, &found.concern).filter(|alert| alert.is_open(now));
            found.seen.is_some() != known.is_some()
        })
    }

    /// Returns the changes, in the order of the events.
    #[must_use]
    pub fn into_changes(self) -> Vec<AlertChange> {
        let change = |found: Found| AlertChange {
            kind: found.kind,
            concern: found.concern,
            news: found.seen.map_or(AlertNews::Over, |seen| AlertNews::Seen(seen.into_sighting())),
        };
        self.found.into_iter().map(change).collect()
    }
}

impl Gathered {
    fn new(record: &EventRecord, seen: Seen, is_silenced: bool) -> Self {
        let Seen { least_severity, sources, are_new, basis, ends_at } = seen;
        let named = sources.iter().take(MAX_NAMED_SOURCES).map(ToString::to_string);
        let lists_signs =
            matches!(&record.event, Event::Detection(event) if event.compromised_host().is_some());
        let sighting = Sighting {
            severity: record.severity().max(least_severity),
            summary: beginning(&summary(record), if lists_signs { MAX_SIGNS_SUMMARY } else { MAX_SUMMARY })
                .to_owned(),
            sources: 0,
            new_sources: 0,
            named_sources: named.collect(),
            first_at: record.at,
            last_at: record.at,
            basis,
            ends_at,
            is_silenced,
        };
        let sources: BTreeSet<Prefix> = sources.into_iter().collect();
        Self { sighting, new_sources: if are_new { sources.clone() } else { BTreeSet::new() }, sources }
    }

    fn merge(&mut self, later: Self) {
        self.sources.extend(later.sources);
        self.new_sources.extend(later.new_sources);
        let (known, later) = (&mut self.sighting, later.sighting);
        super::change::merge_names(&mut known.named_sources, &later.named_sources);
        known.severity = known.severity.max(later.severity);
        known.first_at = known.first_at.min(later.first_at);
        known.last_at = known.last_at.max(later.last_at);
        known.ends_at = later_end(known.ends_at, later.ends_at);
        known.basis = later.basis;
        known.is_silenced &= later.is_silenced;
        known.summary = later.summary;
    }

    fn into_sighting(self) -> Sighting {
        let count = |sources: BTreeSet<Prefix>| sources.len() as u64;
        Sighting { sources: count(self.sources), new_sources: count(self.new_sources), ..self.sighting }
    }
}

/// Describes the problem in an event. The event of a condition has only its name, which says little to a person on call.
fn summary(record: &EventRecord) -> String {
    // The alert has its own state, so this text also has to be true after the repair.
    if let Event::Drift(event) = &record.event {
        return crate::escape::one_line(&event.what).into_owned();
    }
    let Event::Condition(event) = &record.event else { return record.describe() };
    let Some(Problem { meaning, .. }) = Problem::of_kind(&event.condition) else { return record.describe() };
    let networks: Vec<_> = event.networks.iter().flatten().map(ToString::to_string).collect();
    if networks.is_empty() { (*meaning).to_owned() } else { format!("{meaning}: {}", networks.join(", ")) }
}

/// Returns the information of an event about a problem. There is one row for each event type that can cause an
/// alert.
fn observe(record: &EventRecord) -> Option<Observation> {
    let later = |after: Duration| Some(record.at.saturating_add(after));
    let host = |name: &String| Concern::Host(name.clone());
    match &record.event {
        Event::Decision(event) => observe_decision(event),
        Event::Detection(event) if event.is_of_model() => {
            let EventTarget::Source(source) = event.target else { return None };
            let seen = Seen::occurrence(later(DAY)).with_sources(vec![source]);
            Some(Observation::seen(Kind::Model.name(), Concern::of_hosts(&event.sensors), seen))
        }
        Event::Model(event) if event.alarm => {
            Some(Observation::seen(MODEL_WITHDRAWN, Concern::Cluster, Seen::occurrence(later(DAY))))
        }
        Event::Detection(event) => {
            if let Some(name) = event.compromised_host() {
                return Some(Observation::seen(
                    Kind::Compromised.name(),
                    host(&name),
                    Seen::occurrence(later(DAY)),
                ));
            }
            let sources = event.seen_from.iter().map(|address| Prefix::host(*address)).collect();
            let seen = Seen::occurrence(later(HOUR)).with_sources(sources);
            Some(Observation::seen(event.kinds.first()?, Concern::of_hosts(&event.sensors), seen))
        }
        Event::Honeytoken(event) => {
            let sources = match event.target {
                Some(EventTarget::Source(source)) => vec![source],
                _ => Vec::new(),
            };
            // A leak stays open until a person resolves it, and its repeated use notifies nobody again.
            let ends_at = if event.credential { None } else { later(DAY) };
            let seen = Seen { are_new: false, sources, ..Seen::occurrence(ends_at) };
            // Each honeytoken has its own alert, so that no place hides another, and no opened link hides a leak.
            let suffix = if event.credential { "" } else { "-link" };
            let concern = Concern::Host(format!("honeytoken-{}{suffix}", event.honeytoken));
            Some(Observation::seen(Kind::Honeytoken.name(), concern, seen))
        }
        Event::Policy(event) if event.ends_enforcement() => {
            Some(Observation::seen(ENFORCEMENT_OFF, Concern::Cluster, Seen::occurrence(later(DAY))))
        }
        Event::Policy(event) if event.previous_mode.is_some() => {
            Some(Observation::over(ENFORCEMENT_OFF, Concern::Cluster))
        }
        Event::NotEffective(event) => {
            Some(Observation::seen(NOT_EFFECTIVE, host(&event.responder), Seen::condition()))
        }
        Event::Drift(event) if event.repaired_after_us.is_some() => {
            Some(Observation::over(FIREWALL_CHANGED, host(&event.responder)))
        }
        Event::Drift(event) => {
            let seen = Seen::occurrence(later(DAY));
            Some(Observation::seen(FIREWALL_CHANGED, host(&event.responder), seen))
        }
        Event::HostSummary(event) if event.alarm => {
            let (kind, seen) = match event.summary_of.as_str() {
                "not_effective" => (NOT_EFFECTIVE, Seen::condition()),
                "drift" => (FIREWALL_CHANGED, Seen::occurrence(later(DAY))),
                _ => (event.condition.as_deref()?, Seen::condition()),
            };
            Some(Observation::seen(kind, Concern::Cluster, seen))
        }
        Event::Rollout(event) if event.alarm => {
            Some(Observation::seen(ROLLOUT_REVERTED, Concern::Cluster, Seen::occurrence(later(DAY))))
        }
        Event::Content(event) if event.alarm => {
            Some(Observation::seen(CONTENT_WITHDRAWN, Concern::Cluster, Seen::occurrence(later(DAY))))
        }
        Event::Condition(event) => {
            let concern = event.sensor.as_ref().or(event.responder.as_ref()).map_or(Concern::Cluster, host);
            Some(match event.action {
                ConditionAction::Ends => Observation::over(&event.condition, concern),
                ConditionAction::Begins | ConditionAction::Holds => {
                    Observation::seen(&event.condition, concern, Seen::condition())
                }
            })
        }
        Event::Agent(AgentEvent::EnrolRefused { source, .. }) => {
            let sources = source.iter().filter_map(|source| source.parse().ok()).collect();
            let seen = Seen::occurrence(later(HOUR)).with_sources(sources);
            Some(Observation::seen(ENROLMENT_REFUSED, Concern::Cluster, seen))
        }
        Event::Membership(MembershipEvent::Changed { left_host: Some(name), .. }) => {
            Some(Observation::seen(HOST_LEFT, host(name), Seen::occurrence(later(DAY))))
        }
        // An unknown event of a newer coordinator also causes an alert if it is severe.
        Event::Other(event) if record.severity() >= Severity::Warning => {
            let concern = match record.subject() {
                EventSubject::Host(host) => Concern::Host(host),
                EventSubject::Target(_) | EventSubject::Cluster => Concern::Cluster,
            };
            Some(Observation::seen(&event.event_type, concern, Seen::occurrence(later(DAY))))
        }
        _ => None,
    }
}

/// Returns the information of an automatic decision. People are not notified of decisions by people or lists.
fn observe_decision(event: &DecisionEvent) -> Option<Observation> {
    let decision = &event.decision;
    let automatic = [Origin::Detector, Origin::Decoy].map(Origin::name);
    decision.origin.as_deref().filter(|origin| automatic.contains(origin))?;
    let DecisionDetails { kinds, score_parts, sensors, .. } = decision.details.as_deref()?;
    // The block of a pod has the alert of its detection.
    if kinds.iter().any(|kind| kind == Kind::Compromised.name()) {
        return None;
    }
    let parts = score_parts.iter().map(|part| (part.kind.as_str(), part.points_milli));
    let kind = strongest_kind(parts, kinds.first().map(String::as_str))?;
    // A decoy on the Internet is contacted all the time, and a honeytoken has the alert of its own event.
    if matches!(Kind::built_in(kind), Some(Kind::DecoyContact | Kind::Honeytoken)) {
        return None;
    }
    let sources = match decision.target {
        EventTarget::Source(prefix) => vec![prefix],
        EventTarget::Service(_) | EventTarget::Flood { .. } | EventTarget::Other(_) => Vec::new(),
    };
    let seen = Seen {
        least_severity: Severity::Notice,
        sources,
        are_new: event.extended != Some(true),
        basis: Basis::Decisions,
        ends_at: decision.expires_at,
    };
    Some(Observation::seen(kind, Concern::of_hosts(sensors), seen))
}

/// Returns the kind that contributed the most points to a decision. `first` is used for decisions without a score.
pub(super) fn strongest_kind<'a>(
    parts: impl Iterator<Item = (&'a str, u64)>,
    first: Option<&'a str>,
) -> Option<&'a str> {
    let strongest = parts.reduce(|best, next| if next.1 > best.1 { next } else { best });
    strongest.map(|(kind, _)| kind).or(first)
}

impl Observation {
    fn seen(kind: &str, concern: Concern, seen: Seen) -> Self {
        Self { kind: beginning(kind, MAX_KIND).to_owned(), concern, seen: Some(seen) }
    }

    fn over(kind: &str, concern: Concern) -> Self {
        Self { kind: beginning(kind, MAX_KIND).to_owned(), concern, seen: None }
    }
}

impl Seen {
    const fn condition() -> Self {
        Self {
            least_severity: Severity::Warning,
            sources: Vec::new(),
            are_new: true,
            basis: Basis::Condition,
            ends_at: None,
        }
    }

    fn occurrence(ends_at: Option<Timestamp>) -> Self {
        Self { least_severity: Severity::Notice, basis: Basis::Occurrence, ends_at, ..Self::condition() }
    }

    fn with_sources(self, sources: Vec<Prefix>) -> Self {
        Self { sources, ..self }
    }
}
