//! What a judge knows about a subject, and why it proposed nothing. The text for people is made here and nowhere else.

use super::{
    Exemption, Fleet,
    evaluate::measure_all,
    measure::{Measurement, PROVING_ENDPOINTS, measure_rule_matches},
    policy_scope::PolicyScope,
    reason::unit,
    rulebook::Rulebook,
    score,
    subject::{SubjectKey, SubjectState},
    wording::{describe_matches, rounded},
};
use netguard_core::{
    balance::Tries,
    decision::{Target, Verb},
    evidence::LogSummary,
    kind::{Kind, KindSet},
    net::Prefix,
    plural::counted,
    policy::{KindSettings, Measure, Mode, Policy, Rule, Suppression},
    rules::{RuleKey, Whitelisted, describe_leak},
    standing::Standing,
    subject::Subject,
    time::Timestamp,
};
use std::{collections::BTreeMap, fmt, net::IpAddr, sync::Arc, time::Duration};

/// One thing that a judge knows about a subject.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Explanation {
    Evidence(ExplainedEvidence),
    /// A balance, with the points and the words of each row.
    Balance {
        subject: Subject,
        heading: String,
        rows: Vec<(String, String)>,
    },
    Standing {
        address: IpAddr,
        standing: Standing,
    },
    /// Why automatic decisions spare the address.
    Exempt {
        address: IpAddr,
        exemption: Exemption,
    },
    /// The entry of a pack's whitelist because of which automatic decisions spare the address.
    Whitelisted {
        address: IpAddr,
        entry: Whitelisted,
    },
    /// From how many points on a decision is proposed, and how many sensors reported evidence.
    ActScore {
        subject: Subject,
        act_score: u32,
        sensors: usize,
    },
    /// A proposal that was made, and when it can be repeated at the earliest.
    Proposed {
        target: Target,
        verb: Verb,
        ago: Duration,
        repeat_in: Duration,
    },
    /// A detection about something that no firewall can act on, and when it can be reported again at the earliest.
    Reported {
        subject: Subject,
        ago: Duration,
        repeat_in: Duration,
    },
    /// The address is on one of the policy's lists of trusted addresses.
    Trusted {
        address: IpAddr,
        list: &'static str,
    },
    Suppressed {
        address: IpAddr,
        suppression: Suppression,
    },
    /// What the addresses in the /24 of a source did, in the words of the reason for its block.
    Botnet {
        network: Prefix,
        addresses: String,
    },
    /// Lines of a log that name the subject.
    Logged(LoggedLines),
    /// The last finding of the model, and the most points that it adds now, in thousandths.
    Finding {
        source: IpAddr,
        ago: Duration,
        why: String,
        points_milli: u64,
    },
    /// A recent contact of one of our hosts with what a feed lists, or of a source with a decoy or a honeytoken.
    Contact {
        host: IpAddr,
        ago: Duration,
        contact: String,
    },
}

impl Explanation {
    /// Returns whether it is about scores and thresholds, and not about what the subject did.
    #[must_use]
    pub const fn is_about_score(&self) -> bool {
        matches!(
            self,
            Self::Evidence(_) | Self::ActScore { .. } | Self::Proposed { .. } | Self::Reported { .. }
        )
    }
}

/// Lines of one host's log that name a subject.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoggedLines {
    pub subject: Subject,
    pub sensor: Box<str>,
    pub summary: LogSummary,
    /// For how long there was no further line.
    pub ago: Duration,
    /// For a pack's rule that never leads to a decision by itself: its points, and those that a decision needs.
    pub support: Option<(u32, u32)>,
}

/// Evidence of one kind, compared with its threshold.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExplainedEvidence {
    pub subject: Subject,
    pub kind: Kind,
    pub measure: Measure,
    /// What a pack's rule counts, in words for people.
    pub unit: Option<Arc<str>>,
    pub value: u64,
    pub threshold: u64,
    pub window: Duration,
    /// In thousandths, at most 100,000.
    pub points_milli: u64,
    /// What the policy does with evidence of this kind. Under `off` and `observe` it has no effect.
    pub mode: Mode,
    /// Number of completed handshakes if more are needed to prove the address of a scan's source.
    pub unproven_handshakes: Option<u64>,
    /// The port of the last refused login.
    pub login_port: Option<u16>,
    /// For a pack's rule that counts in a leaky bucket, where `value` is what the bucket held.
    pub bucket: Option<ExplainedBucket>,
}

/// What was poured into a rule's bucket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExplainedBucket {
    /// All matches since it was empty, including those that leaked.
    pub matches: u64,
    /// The number of hosts on which the rule matched.
    pub hosts: u64,
    /// After how long it loses a match.
    pub leak: Duration,
}

impl ExplainedEvidence {
    fn new(about: &ExplainedSubject<'_>, measurement: &Measurement, mode: Mode) -> Self {
        let measure = measurement.rule.row.measure;
        let needs_proof = matches!(
            measure,
            Measure::FailedPorts
                | Measure::FailedHosts
                | Measure::DailyFailedPorts
                | Measure::DailyFailedHosts
        );
        let login_port = (measure == Measure::ShortLoginSessions).then(|| about.state.rare().login_port);
        Self {
            subject: about.subject.clone(),
            kind: measurement.rule.row.kind,
            measure,
            unit: measurement.unit.clone(),
            value: measurement.value,
            threshold: measurement.threshold,
            window: measurement.window,
            points_milli: score::points_milli(measurement).min(score::FULL_MILLI),
            mode,
            unproven_handshakes: (needs_proof && !measurement.is_proven).then_some(measurement.handshakes),
            login_port,
            bucket: measurement.rule.bucket.map(|bucket| ExplainedBucket {
                matches: measurement.matches,
                hosts: measurement.hosts,
                leak: bucket.leak,
            }),
        }
    }

    /// Whether both are about the same rule, which two packs have, with the same effect.
    fn is_from_other_pack(&self, other: &Self) -> bool {
        let (Kind::Rule(own), Kind::Rule(others)) = (self.kind, other.kind) else { return false };
        let effect =
            |evidence: &Self| (evidence.value, evidence.threshold, evidence.points_milli, evidence.mode);
        own != others && own.name_in_pack() == others.name_in_pack() && effect(self) == effect(other)
    }
}

/// What is explained.
pub(super) struct ExplainedSubject<'a> {
    pub(super) key: &'a SubjectKey,
    pub(super) subject: &'a Subject,
    pub(super) state: &'a SubjectState,
    pub(super) scope: PolicyScope,
}

/// Explains the state of one subject. `all` has the rules of all kinds, also of disabled ones, and
/// `in_force` the rules that apply.
pub(super) fn explain(
    about: &ExplainedSubject<'_>,
    act_score: u32,
    all: &Rulebook,
    in_force: &Rulebook,
    now: Timestamp,
) -> Vec<Explanation> {
    let ExplainedSubject { key, subject, state, scope } = *about;
    let sensors = state.reporters.sensors().count();
    let fleet = Fleet::with_one_judge(sensors);
    let (rules, no_kinds) = (all.rules(scope, key), KindSet::EMPTY);
    let mut measurements = measure_all(key, state, rules, &no_kinds, now, fleet, true);
    measurements.extend(measure_rule_matches(key, state, scope, all, &no_kinds, (now, now)));
    let in_force_rules = in_force.rules(scope, key);
    let mode_of = |measured: &Rule| {
        let is_same =
            |rule: &&Rule| (rule.row.kind, rule.row.measure) == (measured.row.kind, measured.row.measure);
        match measured.row.kind {
            Kind::Rule(rule) => in_force.mode_of_pack_rule(scope, key, rule),
            _ => in_force_rules.iter().find(is_same).map_or(Mode::Off, |rule| rule.mode),
        }
    };
    let mut evidence: Vec<ExplainedEvidence> = Vec::new();
    for measurement in measurements.iter().filter(|measurement| measurement.statement.is_none()) {
        let found = ExplainedEvidence::new(about, measurement, mode_of(&measurement.rule));
        if !evidence.iter().any(|known| known.is_from_other_pack(&found)) {
            evidence.push(found);
        }
    }
    let support = |rule: &str| {
        let rule = all.pack_rule(scope, key.rule_subject()?, RuleKey::of(rule))?;
        (rule.bucket.is_some() && rule.weight < act_score).then_some((rule.weight, act_score))
    };
    let is_judged = evidence.iter().any(|evidence| evidence.mode != Mode::Off);
    let act_score = is_judged.then(|| Explanation::ActScore { subject: subject.clone(), act_score, sensors });
    let proposed = state.rare().proposed.iter().map(|proposed| {
        let (ago, repeat_in) = (now.since(proposed.at), proposed.repeat_after().since(now));
        match key.target_with(proposed.signature) {
            Some(target) => {
                let target =
                    target.source().map_or(target, |source| Target::of_source(source, proposed.ports));
                Explanation::Proposed { target, verb: proposed.verb, ago, repeat_in }
            }
            None => Explanation::Reported { subject: subject.clone(), ago, repeat_in },
        }
    });
    let logged = state.rare().logs.read().into_iter().map(|note| {
        Explanation::Logged(LoggedLines {
            subject: subject.clone(),
            sensor: note.sensor,
            ago: now.since(note.summary.last),
            support: support(&note.summary.rule),
            summary: note.summary,
        })
    });
    let touches = state.rare().touches.iter().flat_map(|touches| touches.all.iter().rev());
    let mut touches: Vec<_> = touches
        .filter_map(|touch| {
            let contact = format!("{}, reported by {}", touch.words, touch.agent);
            Some(Explanation::Contact { host: key.address()?, ago: now.since(touch.at), contact })
        })
        .collect();
    touches.dedup();
    evidence
        .into_iter()
        .map(Explanation::Evidence)
        .chain(act_score)
        .chain(touches)
        .chain(logged)
        .chain(proposed)
        .collect()
}

/// Explains each balance by the lowest limit that applies to the source.
pub(super) fn explain_balances(
    about: &ExplainedSubject<'_>,
    rules: &[Rule],
    standing: Standing,
    now: Timestamp,
) -> Vec<Explanation> {
    let mut explanations = Vec::new();
    for tries in [Tries::Logins, Tries::Probes] {
        let applies = |rule: &&Rule| {
            rule.row.measure.tries() == Some(tries)
                && (standing < Standing::User || !rule.row.measure.is_strict())
        };
        let rule = rules.iter().filter(applies).max_by_key(|rule| (rule.mode, rule.row.measure.is_strict()));
        for statement in rule.into_iter().flat_map(|rule| about.state.statements(rule, now)) {
            explanations.push(Explanation::Balance {
                subject: about.subject.clone(),
                heading: statement.heading(),
                rows: statement.rows(now),
            });
        }
    }
    explanations
}

/// Returns why kinds are ignored for an address.
pub(super) fn explain_ignored_kinds(policy: &Policy, address: IpAddr) -> impl Iterator<Item = Explanation> {
    let lists = policy.trusted.lists().into_iter();
    let trusted = lists
        .filter(move |(_, members, _)| {
            policy.ranges.overlaps(members, netguard_core::net::Prefix::host(address))
        })
        .map(move |(list, ..)| Explanation::Trusted { address, list });
    let suppressed = policy
        .suppressions
        .iter()
        .filter(move |suppression| suppression.matches_source(address))
        .map(move |suppression| Explanation::Suppressed { address, suppression: suppression.clone() });
    trusted.chain(suppressed)
}

/// Returns the policy in which all disabled kinds are observed instead.
pub(super) fn with_all_kinds(policy: &Policy) -> Policy {
    let observe = |mode: &mut Mode| *mode = (*mode).max(Mode::Observe);
    let observe_kinds = |kinds: &mut BTreeMap<String, KindSettings>| {
        kinds.values_mut().filter_map(|settings| settings.mode.as_mut()).for_each(observe);
    };
    let mut policy = policy.clone();
    observe(&mut policy.mode);
    observe_kinds(&mut policy.kinds);
    for group in policy.groups.values_mut() {
        group.mode.iter_mut().for_each(observe);
        observe_kinds(&mut group.kinds);
    }
    policy
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Evidence(evidence) => evidence.fmt(f),
            Self::Balance { subject, heading, .. } => write!(f, "{subject}: {heading}"),
            Self::ActScore { subject, act_score, sensors } => {
                let sensors = counted(*sensors, "sensor");
                write!(f, "{subject}: a decision needs {act_score} points; reported by {sensors}")
            }
            Self::Proposed { target, verb, ago, repeat_in } => write!(
                f,
                "{target}: {verb} proposed {} ago; it can be proposed again in {}",
                rounded(*ago),
                rounded(*repeat_in)
            ),
            Self::Reported { subject, ago, repeat_in } => write!(
                f,
                "{subject}: reported {} ago, since no firewall can act on it; it can be reported again in {}",
                rounded(*ago),
                rounded(*repeat_in)
            ),
            Self::Finding { source, ago, why, points_milli } => write!(
                f,
                "{source}: {why} ({} ago); up to {} supporting points for a throttle, none for a block",
                rounded(*ago),
                points_milli / 1000
            ),
            Self::Botnet { network, addresses } => write!(f, "{network}: {addresses}"),
            Self::Standing { address, standing } => write!(f, "{address} {}", standing.describe()),
            Self::Exempt { address, exemption } => write!(f, "{address} {}", exemption.describe()),
            Self::Whitelisted { address, entry: Whitelisted { prefix, pack, reason } } => {
                let spared = Exemption::Whitelisted.describe();
                write!(f, "{address} {spared}: the pack {pack} has {prefix} ({reason})")
            }
            Self::Logged(lines) => lines.fmt(f),
            Self::Contact { host, ago, contact } => write!(f, "{} ago, {host} {contact}", rounded(*ago)),
            Self::Trusted { address, list } => {
                write!(f, "{address} is on the policy's list of trusted {list}")
            }
            Self::Suppressed { address, suppression } => {
                let Suppression { targets, kinds, reason, .. } = suppression;
                let kinds = if kinds.is_empty() { "everything".to_owned() } else { kinds.join(", ") };
                write!(f, "the policy suppresses {kinds} of {address}")?;
                for (index, target) in targets.iter().enumerate() {
                    write!(f, "{}{target}", if index == 0 { " at " } else { ", " })?;
                }
                write!(f, ": {reason}")
            }
        }
    }
}

impl fmt::Display for LoggedLines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { subject, sensor, summary, ago, support } = self;
        let LogSummary { log, rule, lines, workload, .. } = summary;
        let lines = counted(*lines, "line");
        // The path of a container's log has only its id.
        let log = if workload.is_empty() { log } else { workload };
        write!(f, "{subject}: {lines} of {log} on {sensor}, the last {} ago: {rule}", rounded(*ago))?;
        if let Some((points, needed)) = support {
            write!(f, " (worth {points} points at most, a decision needs {needed})")?;
        }
        let samples: Vec<&str> = summary.fields().collect();
        if !samples.is_empty() {
            write!(f, ", such as {}", samples.join("; "))?;
        }
        summary.obstacles().try_for_each(|why| write!(f, "; the rule matched, but cannot block where {why}"))
    }
}

impl fmt::Display for ExplainedEvidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { subject, kind, value, threshold, .. } = self;
        let unit = self.unit.as_deref().unwrap_or_else(|| unit(self.measure));
        write!(f, "{subject}: {kind}: ")?;
        match self.bucket {
            Some(ExplainedBucket { matches, hosts, leak }) => write!(
                f,
                "{}, of which {value} count (threshold {threshold}, minus one each {})",
                describe_matches(matches, unit, hosts),
                describe_leak(leak)
            )?,
            None => {
                let counted = describe_matches(*value, unit, 0);
                write!(f, "{counted} within {} (threshold {threshold})", rounded(self.window))?;
            }
        }
        write!(f, ", {}.{} points", self.points_milli / 1000, self.points_milli % 1000 / 100)?;
        if let Some(handshakes) = self.unproven_handshakes {
            write!(
                f,
                "; not proven ({handshakes} of {PROVING_ENDPOINTS} completed handshakes): at most a throttle"
            )?;
        }
        if let Some(port) = self.login_port {
            write!(f, ", last on port {port}")?;
        }
        let why = match self.mode {
            Mode::Off => "turns this detection off",
            Mode::Observe => "only observes this detection",
            Mode::Simulate | Mode::Enforce => return Ok(()),
        };
        write!(
            f,
            "; it has no effect, because the policy {why} (`mode`, `kinds.{kind}.mode`, or the mode of the hosts' \
             group)"
        )
    }
}
