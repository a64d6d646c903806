//! Compares the decisions in a capture with the known truth.

use super::{
    timeline::{JudgeDecision, JudgeWarning, as_names},
    truth::{Sources, Truth, TruthLabel},
};
use netguard_core::{
    decision::Verb,
    kind::Kind,
    policy,
    sign::{JOINING_KINDS, Mark},
};
use serde::Serialize;
use std::collections::BTreeSet;

/// Shorter floods are intentionally below every threshold: no decision could take effect in time.
const MIN_FLOOD_SECONDS: f64 = 1.0;
/// The entries of a host's list that a person reads.
const READ_ENTRIES: usize = 3;

/// The judge's results for one capture.
#[derive(Debug, Clone, Serialize)]
pub struct JudgedCapture {
    pub packets: u64,
    /// Seconds from the first packet to the last.
    pub seconds: f64,
    pub records: usize,
    pub decisions: Vec<JudgeDecision>,
    pub warnings: Vec<JudgeWarning>,
    /// The addresses with signs of a compromise, the most suspect first.
    pub suspects: Vec<netguard_suspects::RankedHost>,
    /// The subjects and reasons of what is only reported.
    pub alerts: BTreeSet<(String, String)>,
    /// Why the file could only be read partially.
    pub broken: Option<String>,
}

/// How a capture counts in the totals.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// An attack with a correct decision.
    Found,
    Missed,
    /// No attack, no decision and no warning.
    Silent,
    Alarmed,
}

/// A capture with its results, compared with the truth.
#[derive(Debug, Clone, Serialize)]
pub struct EvaluatedCapture {
    pub path: String,
    pub verdict: Option<TruthLabel>,
    /// The correct kinds, and those of them that can be detected.
    #[serde(serialize_with = "as_names")]
    pub kinds: Vec<Kind>,
    #[serde(serialize_with = "as_names")]
    pub expected: Vec<Kind>,
    /// `None` if the truth is not known.
    pub outcome: Option<Outcome>,
    /// Seconds from the first packet of the attack to the first correct decision.
    pub latency_s: Option<f64>,
    #[serde(flatten)]
    pub judged: JudgedCapture,
    /// Number of decisions during an attack that name an innocent source.
    pub wrong_sources: usize,
    /// For each decision, if the truth is known.
    #[serde(skip)]
    pub(super) are_false_alarms: Vec<bool>,
    /// Why the attack counts as missed.
    pub missed: Option<String>,
    /// Descriptions of all differences from the truth. Empty if there are none.
    pub wrong: Vec<String>,
}

impl Truth {
    /// Labels have `beacon` for every kind of infection.
    pub(super) fn is_infected(&self, host: &String) -> bool {
        self.kinds.contains(&Kind::Beacon)
            && matches!(&self.sources, Sources::Listed(hosts) if hosts.contains(host))
    }

    /// Returns whether a person would see this attack of a host: in its alert, or at the top of its list.
    pub(super) fn is_shown_by(&self, ranked: &netguard_suspects::RankedHost) -> bool {
        let is_guilty = matches!(&self.sources, Sources::Listed(hosts) if hosts.contains(&ranked.host));
        let mut first = ranked
            .signs
            .iter()
            .take(READ_ENTRIES)
            .map(|it| &it.sign)
            .filter(|sign| !sign.has(Mark::Explained));
        is_guilty
            && first.any(|sign| {
                let kind = sign.kind.detection();
                self.is_infected(&ranked.host) || JOINING_KINDS.contains(&kind) && self.kinds.contains(&kind)
            })
    }

    /// Returns whether the capture contains an attack.
    pub(crate) fn is_attack(&self) -> bool {
        matches!(self.verdict, TruthLabel::Attack | TruthLabel::Weak)
    }

    /// Returns whether a decision finds this attack: its kind and its source must be correct. A shield names
    /// no source, which is correct for a flood, or if there are too many sources.
    pub(super) fn is_found_by(&self, found: &JudgeDecision) -> bool {
        let mut correct_kinds = found.kinds.iter().filter(|kind| self.kinds.contains(kind));
        if found.is_about_source() {
            correct_kinds.next().is_some() && !self.exonerates(found)
        } else {
            correct_kinds.any(|kind| is_flood(*kind) || self.sources == Sources::Unattributable)
        }
    }

    /// Returns whether a decision names an innocent source. If sources are spoofed or very many, none may be
    /// blocked.
    pub(super) fn exonerates(&self, found: &JudgeDecision) -> bool {
        match &self.sources {
            Sources::Listed(attackers) => {
                found.is_about_source() && !attackers.contains(&found.target.without_ports().to_string())
            }
            Sources::None => found.is_about_source(),
            Sources::Unattributable => found.verb == Verb::Block,
        }
    }
}

/// Returns whether the kind affects a service or an address, whatever the sources are. Shields are for these
/// kinds.
fn is_flood(kind: Kind) -> bool {
    matches!(
        kind,
        Kind::SynFlood
            | Kind::UdpFlood
            | Kind::IcmpFlood
            | Kind::Amplification
            | Kind::TcpReflection
            | Kind::HttpFlood
            | Kind::DhcpFlood
            | Kind::ArpSpoof
    )
}

impl EvaluatedCapture {
    #[must_use]
    pub fn new(truth: Option<&Truth>, path: String, judged: JudgedCapture) -> Self {
        let are_false = |truth: &Truth| {
            judged.decisions.iter().map(|found| !truth.is_attack() || truth.exonerates(found)).collect()
        };
        let mut case = Self {
            are_false_alarms: truth.map(are_false).unwrap_or_default(),
            path,
            verdict: truth.map(|truth| truth.verdict),
            kinds: truth.map(|truth| truth.kinds.clone()).unwrap_or_default(),
            expected: Vec::new(),
            outcome: None,
            latency_s: None,
            judged,
            wrong_sources: 0,
            missed: None,
            wrong: Vec::new(),
        };
        case.expected =
            case.kinds.iter().copied().filter(|kind| policy::first_row(*kind).is_some()).collect();
        match truth {
            Some(truth) if truth.is_attack() => case.compare_with_attack(truth),
            Some(_) => case.expect_no_decision(),
            None => {}
        }
        case
    }

    fn compare_with_attack(&mut self, truth: &Truth) {
        let decisions = &self.judged.decisions;
        let answers = decisions.iter().filter(|found| truth.is_found_by(found));
        self.latency_s = answers.map(|found| found.seconds).min_by(f64::total_cmp);
        self.outcome = Some(if self.latency_s.is_some() { Outcome::Found } else { Outcome::Missed });
        self.missed = self.latency_s.is_none().then(|| explain_miss(truth, &self.expected, decisions));
        let innocent = decisions.iter().filter(|found| truth.exonerates(found));
        self.wrong = innocent
            .map(|found| format!("{} of {}, which is innocent: {}", found.verb, found.target, found.reason))
            .collect();
        self.wrong_sources = self.wrong.len();
        if self.judged.suspects.iter().any(|it| truth.is_shown_by(it)) {
            (self.outcome, self.missed) = (Some(Outcome::Found), None);
            return;
        }
        if self.latency_s.is_some()
            && decisions.iter().all(|found| found.is_unseen() || !truth.is_found_by(found))
        {
            self.outcome = Some(Outcome::Missed);
            self.missed =
                Some("only a simulated throttle, without an alert or one of the first entries".to_owned());
            self.wrong.extend(self.missed.clone().filter(|_| truth.verdict == TruthLabel::Attack));
        }
        let is_brief = self.judged.seconds < MIN_FLOOD_SECONDS;
        if is_brief && self.outcome == Some(Outcome::Missed) && truth.kinds.iter().copied().all(is_flood) {
            self.verdict = Some(TruthLabel::Weak);
        } else if truth.verdict == TruthLabel::Attack && !self.expected.is_empty() {
            self.wrong.extend(missing_decisions(&truth.sources, &self.expected, decisions));
        }
    }

    fn expect_no_decision(&mut self) {
        let JudgedCapture { decisions, warnings, suspects, .. } = &self.judged;
        let alerts: Vec<_> =
            suspects.iter().filter(|it| it.may_be_compromised()).map(|it| it.summary()).collect();
        let decisions: Vec<_> = decisions.iter().filter(|found| !found.is_unseen()).collect();
        let is_silent = alerts.is_empty() && decisions.is_empty() && warnings.is_empty();
        self.outcome = Some(if is_silent { Outcome::Silent } else { Outcome::Alarmed });
        let wrong = decisions.iter().map(|found| {
            format!("{} of {} for {}, but there was no attack", found.verb, found.target, found.reason)
        });
        let warned = warnings.iter().map(|warned| {
            format!("warning about {} for {}, but there was no attack", warned.subject, warned.reason)
        });
        self.wrong = wrong.chain(warned).chain(alerts).collect();
    }

    /// Returns whether a decision has this kind, whatever source it names.
    pub(super) fn detects(&self, kind: Kind) -> bool {
        self.judged.decisions.iter().any(|found| found.kinds.contains(&kind))
    }
}

/// Joins the names of the kinds with "or".
pub(super) fn join_kinds(kinds: &[Kind]) -> String {
    kinds.iter().copied().map(Kind::name).collect::<Vec<_>>().join(" or ")
}

fn explain_miss(truth: &Truth, expected: &[Kind], decisions: &[JudgeDecision]) -> String {
    let kinds = join_kinds(&truth.kinds);
    let has_correct_kind = |found: &&JudgeDecision| found.kinds.iter().any(|kind| truth.kinds.contains(kind));
    let mut reason = match (decisions.iter().find(has_correct_kind), decisions.first()) {
        (Some(found), _) => {
            format!("{kinds} was detected, but {} of {} is not a correct decision", found.verb, found.target)
        }
        (None, Some(found)) => {
            format!("{} of {} for {}, not {kinds}", found.verb, found.target, join_kinds(&found.kinds))
        }
        (None, None) => format!("no decision for {kinds}"),
    };
    if expected.is_empty() {
        reason.push_str(" (this kind has no detection yet)");
    }
    reason
}

/// Returns a description for kinds without a decision, and for sources that no decision names. A shield names
/// the service instead of its attackers.
fn missing_decisions(sources: &Sources, expected: &[Kind], decisions: &[JudgeDecision]) -> Vec<String> {
    let correct_decisions: Vec<_> =
        decisions.iter().filter(|found| found.kinds.iter().any(|kind| expected.contains(kind))).collect();
    let kinds = join_kinds(expected);
    if correct_decisions.is_empty() {
        return vec![format!("no decision for {kinds}")];
    }
    let Sources::Listed(attackers) = sources else { return Vec::new() };
    if correct_decisions.iter().any(|found| !found.is_about_source()) {
        return Vec::new();
    }
    let named = |source: &&String| {
        correct_decisions.iter().any(|found| found.target.without_ports().to_string() == **source)
    };
    let unnamed = attackers.iter().filter(|source| !named(source));
    unnamed.map(|source| format!("{source} was not named for {kinds}")).collect()
}

#[cfg(test)]
pub(super) mod tests;
