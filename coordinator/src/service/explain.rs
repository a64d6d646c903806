//! Explains a decision, a source, a service, an account or a host: decisions about it, their effect on each host,
//! and what prevents others.

mod message;
mod reason;

use super::{Service, decisions::ListedDecision, error::ServiceError, rollouts, text};
use crate::{
    caller::Caller,
    enforcement::agents::{DecisionEffect, sum_up},
};
use netguard_core::{
    decision::{Decision, DecisionId, Target, Verb},
    identity::Role,
    kind::Kind,
    location::Location,
    net::Prefix,
    pod::PodName,
    policy,
    rules::RuleSet,
    subject::{self, Subject},
    time::Timestamp,
};
use netguard_intel::Indicator;
use netguard_ledger::{Detection, EndReason, EndedDecision, Ledger};
use netguard_proto::{
    hosts::SMALL_FLEET,
    json::Technique,
    v1::{self, Listing, OtherHosts},
};
use std::{cmp::Ordering, collections::BTreeMap, sync::Arc};
use tokio::task::JoinSet;

/// The most active decisions shown with their effect on every host, and the most ended ones.
const MAX_LIVE: usize = 32;
const MAX_ENDED: usize = 32;
/// The most detections shown.
const MAX_DETECTIONS: usize = 32;

/// The subject of an explanation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ExplainTarget {
    Decision(DecisionId),
    Source(Prefix),
    Service(subject::Service),
    /// An account or a host by its name, on which no firewall can act.
    Named(Subject),
    /// A DNS name, a URL or a JA4 fingerprint, which only feeds know.
    Indicator(String),
}

/// Why something is blocked or not.
#[derive(Debug)]
pub(crate) struct Explanation {
    pub(crate) decisions: Vec<ExplainedDecision>,
    /// What the judges know about the subject now, and what keeps a decision from being enforced.
    pub(crate) notes: Vec<String>,
    /// Those of the notes that are about scores and thresholds.
    pub(crate) scores: Vec<String>,
    pub(crate) balances: Vec<netguard_proto::v1::BalanceStatement>,
    pub(crate) revision: u64,
    /// Where the source is that was named, or that the named decision is about.
    pub(crate) location: Location,
    /// What feeds say about it.
    pub(crate) listings: Vec<Listing>,
    /// Whether the whole source is on the allowlist or the never-block list.
    pub(crate) never_blocked: bool,
    /// The enforced access rules that refuse it.
    pub(crate) refused_by: Vec<String>,
}

#[derive(Debug)]
pub(crate) struct ExplainedDecision {
    pub(crate) decision: ListedDecision,
    /// Whether it has neither expired nor was lifted.
    pub(crate) active: bool,
    /// The effect on each host; empty if it is only shown.
    pub(crate) hosts: Vec<DecisionEffect>,
    pub(crate) other_hosts: Vec<OtherHosts>,
    /// The MITRE ATT&CK techniques of its kinds.
    pub(crate) techniques: Vec<String>,
    /// Why it is enforced or only shown, and which policy would change that. Empty after it ended.
    pub(crate) because: String,
    /// When the decision became what it is: it was made, or extended by new evidence or a repeated import. `None`
    /// if that was too long ago.
    pub(crate) changed_at: Option<Timestamp>,
    /// The page of its trace in the tracing system.
    pub(crate) trace_url: Option<String>,
}

impl ExplainTarget {
    fn is_in_hole(&self, ledger: &Ledger, decision: &Decision) -> bool {
        matches!(self, Self::Source(prefix) if prefix.without(&ledger.holes_in(decision)).is_empty())
    }

    /// Parses an address or prefix, a service, an account, a host by its name, or the id of a decision.
    pub(crate) fn parse(what: &str) -> Result<Self, ServiceError> {
        if let Ok(id) = what.parse() {
            return Ok(Self::Decision(id));
        }
        if let Some(service) = text::parse_service(what) {
            return Ok(Self::Service(service));
        }
        if let Ok(subject @ (Subject::Account(_) | Subject::Host(_))) = what.parse() {
            return Ok(Self::Named(subject));
        }
        if matches!(Indicator::parse(what), Some(Indicator::Name(_) | Indicator::Url(_) | Indicator::Ja4(_)))
        {
            return Ok(Self::Indicator(what.to_owned()));
        }
        text::parse_prefix(what).map(Self::Source).map_err(|error| {
            ServiceError::invalid(format!(
                "{error}; or name a service as tcp/10.0.0.1:80, an account as account:alice, a host as host:web-1, or a decision by \
                 its 32 hex digits"
            ))
        })
    }

    fn matches(&self, decision: &Decision) -> bool {
        match (self, &decision.target) {
            (Self::Decision(id), _) => decision.id == *id,
            (Self::Source(prefix), Target::Source(source) | Target::SourceAt(_, source)) => {
                source.overlaps(prefix)
            }
            (Self::Source(prefix), target) => {
                prefix.is_host() && target.service().is_some_and(|service| prefix.contains(service.address))
            }
            (Self::Service(service), target) => target.service() == Some(*service),
            (Self::Named(account @ Subject::Account(_)), _) => {
                let word = account.to_string();
                decision.reason.split([' ', ',', ';']).any(|it| it.eq_ignore_ascii_case(&word))
            }
            (Self::Named(_) | Self::Indicator(_), _) => false,
        }
    }

    /// Whether a detection about something that no firewall can act on belongs to the explanation.
    fn includes(&self, detection: &Detection) -> bool {
        match (self, &detection.subject) {
            (Self::Source(prefix), Subject::Source(host)) => prefix.contains(*host),
            (Self::Named(Subject::Host(name)), Subject::Source(_)) => {
                detection.sensors.iter().any(|it| it == name.as_str())
            }
            // The subject of a pod is its name.
            (Self::Source(prefix), Subject::Host(name)) => {
                PodName::parse(name.as_str()).is_some()
                    && detection.sources.iter().any(|it| prefix.contains(*it))
            }
            (Self::Named(subject), detected) => subject == detected,
            (Self::Source(prefix), Subject::Network(network)) => network.overlaps(prefix),
            _ => false,
        }
    }

    /// Returns the subject that judges have evidence about.
    fn subject(&self, ledger: &Ledger) -> Option<Subject> {
        let of_target = |target: &Target| match target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => {
                prefix.is_host().then(|| Subject::Source(prefix.address()))
            }
            target => target.service().map(Subject::Service),
        };
        match self {
            Self::Source(prefix) => of_target(&Target::Source(*prefix)),
            Self::Service(service) => Some(Subject::Service(*service)),
            Self::Named(subject) => Some(subject.clone()),
            Self::Indicator(_) => None,
            Self::Decision(id) => ledger
                .decision(*id)
                .or_else(|| ledger.ended_decision(*id).map(|ended| &ended.decision))
                .and_then(|decision| of_target(&decision.target)),
        }
    }
}

/// Returns the MITRE ATT&CK techniques of the decision's kinds, without duplicates, in the order of the kinds.
fn techniques(decision: &Decision, rules: &RuleSet) -> Vec<String> {
    let technique = |kind: &Kind| match rules.get(*kind) {
        Some(rule) => rule.technique.clone(),
        None => policy::row_for_verb(*kind, decision.verb).map(|row| row.technique.to_owned()),
    };
    let mut techniques = Vec::new();
    for technique in decision.kinds.iter().filter_map(technique) {
        if !techniques.contains(&technique) {
            techniques.push(technique);
        }
    }
    techniques
}

impl Service {
    pub(crate) async fn explain(
        &self,
        _: &Caller,
        request: v1::ExplainRequest,
    ) -> Result<v1::Explanation, ServiceError> {
        let target = ExplainTarget::parse(&self.complete_id(&request.what).await?)?;
        let explanation = self.explanation(target, request.brief).await.into();
        Ok(self.locate_explanation(self.with_closed_endpoints(explanation)))
    }

    fn trace_page(&self, decision: &Decision) -> Option<String> {
        self.shared.trace_url.as_ref()?.for_trace(decision.trace.trace_id())
    }

    async fn explanation(&self, target: ExplainTarget, is_brief: bool) -> Explanation {
        let (ledger, rules) = (self.ledger(), self.shared.pipeline.rules());
        let mut live: Vec<Decision> = ledger
            .decisions()
            .filter(|decision| target.matches(decision) && !target.is_in_hole(&ledger, decision))
            .take(MAX_LIVE + 1)
            .cloned()
            .collect();
        // The decision that stops the most comes first.
        live.sort_by_key(|decision| {
            (decision.is_simulated(), decision.verb != Verb::Block, decision.target.ports())
        });
        let mut ended: Vec<&EndedDecision> =
            ledger.ended_decisions().filter(|ended| target.matches(&ended.decision)).collect();
        // An undo has restored these.
        ended.retain(|ended| ledger.decision(ended.decision.id).is_none());
        ended.reverse();
        ended.truncate(MAX_ENDED);
        let long_ago = match target {
            ExplainTarget::Decision(id) if live.is_empty() && ended.is_empty() => {
                self.ended_long_ago(id).await
            }
            _ => None,
        };
        ended.extend(&long_ago);

        let mut notes = Vec::new();
        if live.len() > MAX_LIVE {
            notes.push(format!(
                "more than {MAX_LIVE} decisions are active: name a narrower prefix to see the others"
            ));
        }
        let shown = live.get(..MAX_LIVE).unwrap_or(&live);
        let mut effects = self.effects_of(&ledger, shown, is_brief).await;
        let mut decisions = Vec::with_capacity(shown.len() + ended.len());
        for decision in shown {
            let (hosts, other_hosts) = effects.remove(&decision.id).unwrap_or_default();
            decisions.push(ExplainedDecision {
                decision: ListedDecision::new(&ledger, decision),
                active: true,
                hosts,
                other_hosts,
                techniques: techniques(decision, &rules),
                because: reason::enforcement_reason(&ledger, decision),
                changed_at: self.shared.consensus.committed_at(decision.revision),
                trace_url: self.trace_page(decision),
            });
        }
        for ended in ended {
            notes.push(describe_ended_decision(ended));
            decisions.push(ExplainedDecision {
                decision: ListedDecision::ended(&ended.decision),
                active: false,
                hosts: Vec::new(),
                other_hosts: Vec::new(),
                techniques: techniques(&ended.decision, &rules),
                because: String::new(),
                changed_at: None,
                trace_url: self.trace_page(&ended.decision),
            });
        }
        let detected = ledger.detections().filter(|detection| target.includes(detection));
        notes.extend(detected.take(MAX_DETECTIONS).map(describe_detection));
        let mut scores = Vec::new();
        let mut balances = Vec::new();
        if let Some(subject) = target.subject(&ledger) {
            let judged = self.shared.pipeline.explain(subject).await;
            notes.extend(judged.notes);
            scores = judged.scores;
            balances = judged.balances;
        }
        let source = match (&target, decisions.first().map(|first| first.decision.decision.target)) {
            (&ExplainTarget::Source(prefix), _)
            | (&ExplainTarget::Decision(_), Some(Target::Source(prefix) | Target::SourceAt(_, prefix))) => {
                Some(prefix)
            }
            _ => None,
        };
        let never_blocked = source.is_some_and(|prefix| {
            let entry = ledger.never_block().find_overlap(&prefix);
            entry.is_some_and(|entry| entry.prefix.prefix_len() <= prefix.prefix_len())
        });
        if long_ago.is_none() {
            // A brief explanation has room for only the first notes, and no score matters for such a source.
            let place = if never_blocked { 0 } else { notes.len() };
            notes.splice(place..place, reasons_for_inaction(&ledger, &target, &live));
        }
        let address = source.filter(Prefix::is_host).map(|it| it.address());
        let mut refused_by = Vec::new();
        if let Some(address) = address {
            notes.splice(..0, self.describe_pod(address));
            let closes_websites = |ports: netguard_core::decision::Ports| ports.contains(443);
            let is_blocked =
                live.iter().any(|it| !it.is_simulated() && it.target.ports().is_none_or(closes_websites));
            let (rules, open_sites) = self.explain_access(address, is_blocked).await;
            notes.splice(..0, open_sites);
            if is_blocked {
                notes.splice(..0, self.describe_open_services().await);
            }
            for rule in rules {
                notes.push(rule.note);
                refused_by.extend(rule.refuses.then_some(rule.name));
            }
        }
        let location = source.map(|prefix| self.shared.locations.lookup_prefix(prefix)).unwrap_or_default();
        let what = match &target {
            ExplainTarget::Indicator(what) => what.to_string(),
            _ => source.map(|prefix| prefix.to_string()).unwrap_or_default(),
        };
        let (listings, sets) = (self.listings(&what), self.shared.pipeline.feed_sets().current());
        let excepted: Vec<_> = sets
            .excepting(&what)
            .map(|feed| format!("the feed {feed} lists it, but it is excepted"))
            .collect();
        if matches!(target, ExplainTarget::Indicator(_)) {
            notes = Vec::from_iter(
                (listings.is_empty() && excepted.is_empty()).then(|| "no feed lists it".to_owned()),
            );
        }
        notes.extend(excepted);
        // That decisions are enforced is what people expect.
        scores.extend(
            notes.iter().find(|note| *note == reason::effect_of_mode(policy::Mode::Enforce)).cloned(),
        );
        Explanation {
            decisions,
            notes,
            scores,
            balances,
            revision: ledger.revision(),
            location,
            listings,
            never_blocked,
            refused_by,
        }
    }

    /// Says which pod has an address.
    fn describe_pod(&self, address: std::net::IpAddr) -> Option<String> {
        let map = self.shared.pipeline.cluster_map().borrow().clone();
        let pod = map.pod_at(address, netguard_cluster::wall_clock::now())?;
        let workload = match pod.workload.kind.as_str() {
            "Pod" => String::new(),
            kind => format!(" of the {kind} {}", pod.workload.name),
        };
        Some(format!("{address} is the pod {}{workload}, on {}", pod.name, pod.node))
    }

    /// Returns the effect of each enforced decision on each host. All are requested at once, so that a coordinator
    /// that does not answer delays the explanation by one timeout only. A decision in a pending rollout has no
    /// effect outside its canaries, whatever revision the other hosts have reached.
    async fn effects_of(
        &self,
        ledger: &Ledger,
        decisions: &[Decision],
        is_brief: bool,
    ) -> BTreeMap<DecisionId, (Vec<DecisionEffect>, Vec<OtherHosts>)> {
        let responders = ledger.agents_of(Role::Responder).filter(|row| row.revoked.is_none());
        let is_brief = is_brief && !decisions.is_empty() && responders.count() > SMALL_FLEET as usize;
        let fleet = if is_brief { Some(Arc::new(self.fleet().await)) } else { None };
        let mut queries = JoinSet::new();
        for decision in decisions.iter().filter(|decision| !decision.is_simulated()) {
            let (id, target) = (decision.id, (decision.verb, decision.target));
            let since = ledger.rollout_of(id).map_or(0, |rollout| rollout.revision).max(decision.revision);
            let (agents, consensus) = (self.shared.pipeline.agents().clone(), self.shared.consensus.clone());
            let pending = ledger.rollout_of(id).filter(|rollout| rollout.ended_at.is_none());
            let pending =
                pending.map(|rollout| (rollout.canaries.clone(), rollouts::pending_reason(rollout)));
            let fleet = fleet.clone();
            queries.spawn(async move {
                let (mut hosts, stopped) = match fleet {
                    Some(fleet) => agents.query_brief_effects(&consensus, &fleet, id, target, since).await,
                    None => (agents.query_effects(&consensus, id, target, since).await, (0, 0)),
                };
                if let Some((canaries, reason)) = pending {
                    for host in hosts.iter_mut().filter(|host| !canaries.contains(&host.responder)) {
                        (host.effective, host.effective_at, host.why_not) = (false, None, reason.clone());
                    }
                }
                let others = if is_brief { sum_up(&mut hosts, stopped) } else { Vec::new() };
                (id, (hosts, others))
            });
        }
        queries.join_all().await.into_iter().collect()
    }
}

fn describe_detection(detection: &Detection) -> String {
    let Detection { subject, kinds, score, sources, reason, detected_at, .. } = detection;
    let kinds: Vec<_> = kinds.iter().map(|kind| kind.name()).collect();
    let sources: Vec<_> = sources.iter().map(ToString::to_string).collect();
    let from = if sources.is_empty() { String::new() } else { format!("; seen from {}", sources.join(", ")) };
    let techniques = detection
        .technique_ids()
        .into_iter()
        .fold(String::new(), |text, id| text + "; " + &Technique::of(id).title());
    format!(
        "{subject} was reported at {} for {} with {} points: {reason}{from}{techniques}",
        text::format_time(*detected_at),
        kinds.join(", "),
        score.total_milli / 1000
    )
}

fn describe_ended_decision(ended: &EndedDecision) -> String {
    let why = match &ended.why {
        EndReason::Expired => "it expired".to_owned(),
        EndReason::Unblocked { by, reason } if reason.is_empty() => format!("{by} unblocked it"),
        EndReason::Unblocked { by, reason } => format!("{by} unblocked it: {reason}"),
        EndReason::Allowlisted { prefix } => format!("{prefix} was put on the allowlist"),
        EndReason::NeverBlock { owner } => format!("its target is on the never-block list of {owner}"),
        EndReason::Reverted { rollout, why } => format!("rollout {rollout} was reverted: {why}"),
        EndReason::Replaced { by } => format!("decision {by} replaced it"),
        EndReason::Evicted => {
            "the list of decisions was full, and a more important one took its place".to_owned()
        }
    };
    format!("decision {} ended at {}: {why}", ended.decision.id, text::format_time(ended.ended_at))
}

/// Returns the reasons why the cluster does not act, as far as the ledger shows them.
fn reasons_for_inaction(ledger: &Ledger, target: &ExplainTarget, live: &[Decision]) -> Vec<String> {
    let mut notes = Vec::new();
    let never_block = match target {
        ExplainTarget::Source(prefix) => {
            ledger.never_block().find_overlap(prefix).map(|entry| (prefix, entry))
        }
        _ => None,
    };
    if matches!(target, ExplainTarget::Named(_)) {
        return vec![
            "no firewall can act on it: what is found is reported as an event of the type `detection`"
                .to_owned(),
        ];
    }
    if let Some((prefix, entry)) = never_block {
        let (spared, why) = (entry.prefix, entry.why.trim_end_matches(": "));
        notes.push(match spared.prefix_len().cmp(&prefix.prefix_len()) {
            Ordering::Equal => format!("{prefix} is never blocked ({why})"),
            Ordering::Less => format!("{prefix} is never blocked: it overlaps {spared} ({why})"),
            Ordering::Greater => format!("{prefix} contains {spared}, which is never blocked ({why})"),
        });
    } else if live.is_empty() && !matches!(target, ExplainTarget::Decision(_)) {
        notes.push(reason::effect_of_mode(ledger.policy().mode).to_owned());
    }
    notes.extend(reason::lack_of_room(ledger.decision_room(), ledger.decision_count()));
    if live.is_empty()
        && let ExplainTarget::Decision(id) = target
        && ledger.ended_decision(*id).is_none()
    {
        notes.push(format!("there is no active or recently ended decision {id}"));
    }
    if let ExplainTarget::Source(prefix) = target
        && !prefix.is_host()
    {
        notes.push("evidence is stored per address: name a single address to see it".to_owned());
    }
    notes
}

#[cfg(test)]
mod tests {
    use super::{super::detections::tests::ledger_with_detections, *};
    use netguard_core::decision::Verb;

    #[test]
    fn only_valid_targets_are_parsed() {
        assert_eq!(
            ExplainTarget::parse("192.0.2.1").unwrap(),
            ExplainTarget::Source("192.0.2.1".parse().unwrap())
        );
        assert!(matches!(ExplainTarget::parse("tcp/192.0.2.1:80").unwrap(), ExplainTarget::Service(_)));
        assert_eq!(
            ExplainTarget::parse(&format!("{:032x}", 7)).unwrap(),
            ExplainTarget::Decision(DecisionId(7))
        );
        for bad in ["", "host", "192.0.2.1/33", "010.0.0.1", "tcp/192.0.2.1", &"f".repeat(33)] {
            let refused = ExplainTarget::parse(bad).unwrap_err();
            assert!(refused.to_string().contains("or name a service"), "{refused}");
        }
    }

    #[test]
    fn notes_explain_why_there_is_no_decision() {
        let ledger = Ledger::default();
        let loopback = ExplainTarget::parse("127.0.0.1").unwrap();
        let notes = reasons_for_inaction(&ledger, &loopback, &[]);
        assert_eq!(notes, ["127.0.0.1 is never blocked: it overlaps 127.0.0.0/8 (loopback)"]);
        let notes = reasons_for_inaction(&ledger, &ExplainTarget::parse("::1").unwrap(), &[]);
        assert_eq!(notes, ["::1 is never blocked (loopback)"]);
        let notes = reasons_for_inaction(&ledger, &ExplainTarget::parse("126.0.0.0/7").unwrap(), &[]);
        assert_eq!(notes[0], "126.0.0.0/7 contains 127.0.0.0/8, which is never blocked (loopback)");
        let notes = reasons_for_inaction(&ledger, &ExplainTarget::parse("192.0.2.1").unwrap(), &[]);
        assert_eq!(
            notes,
            [
                "the policy's mode is `simulate`: a decision would be shown but not enforced, except for detections with a mode of \
              their own; under `enforce` it would act"
            ]
        );
    }

    #[test]
    fn detections_about_an_account_are_part_of_its_explanation() {
        let ledger = ledger_with_detections(&["account:alice", "account:bob", "198.51.100.0/22"]);
        let detected = |what: &str| -> Vec<String> {
            let target = ExplainTarget::parse(what).unwrap();
            let included = ledger.detections().filter(|detection| target.includes(detection));
            included.map(describe_detection).collect()
        };
        assert_eq!(
            detected("account:alice"),
            [
                "account:alice was reported at 1970-01-01 00:16:40 UTC for acme/shared-password with 80 points: 3 logins from \
                 different addresses within 10 min; seen from 203.0.113.7"
            ]
        );
        assert_eq!((detected("host:alice").len(), detected("198.51.100.7").len()), (0, 1));
    }

    #[test]
    fn techniques_depend_on_kind_and_verb() {
        let of = |kind, verb| {
            let target = Target::Source("192.0.2.1".parse().unwrap());
            techniques(&reason::tests::decision(kind, verb, target), &RuleSet::default())
        };
        assert_eq!(of(Kind::Anomaly, Verb::Shield), ["T1498"], "a group's limit");
        assert_eq!(of(Kind::Anomaly, Verb::Throttle), ["T1496"], "an unusual host");
        assert_eq!(of(Kind::SynFlood, Verb::Shield), ["T1498.001"], "half-open connections");
        assert_eq!(of(Kind::SynFlood, Verb::Block), ["T1499.001"], "connections without data");
    }
}
