//! Totals of all captures: attacks found, false alarms, and which kinds were confused.

use super::{
    comparison::{EvaluatedCapture, Outcome},
    gain::Gain,
    merged::MergedResult,
    ordinary::OrdinaryTrafficResult,
    quality::{self, QualityFigure},
    recall::Recall,
    truth::TruthLabel,
};
use crate::figures::Spread;
use netguard_core::{kind::Kind, policy::KINDS};
use serde::Serialize;
use std::collections::BTreeMap;

/// Number of captures without an attack, and of those with any decision.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Alarms {
    pub files: usize,
    pub alarmed: usize,
}

/// Number of captures by their actual kind and by the kind of the decision. [`NOTHING`] stands for no attack,
/// and for no decision.
pub type Confusion = BTreeMap<&'static str, BTreeMap<&'static str, usize>>;

pub const NOTHING: &str = "nothing";

/// Totals of one kind over all captures, whatever source was named.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct KindTotals {
    /// Attacks of this kind, and how many of them led to a decision.
    pub attacks: usize,
    pub detected: usize,
    /// The same for weak attacks.
    pub weak: usize,
    pub weak_detected: usize,
    /// Captures without an attack that led to a decision of this kind.
    pub false_positives: usize,
}

/// The results of all captures. The totals include kinds without a detection, which count as missed.
#[derive(Debug, Clone, Serialize)]
pub struct Evaluation {
    pub attack: Recall,
    pub weak: Recall,
    pub benign: Alarms,
    pub hard: Alarms,
    /// Number of decisions during attacks that name an innocent source.
    pub wrong_source: usize,
    /// Median of all attacks that were found; see [`EvaluatedCapture::latency_s`].
    pub median_latency_s: Option<f64>,
    #[serde(rename = "files")]
    pub cases: Vec<EvaluatedCapture>,
    pub confusion: Confusion,
    pub kinds: BTreeMap<&'static str, KindTotals>,
    /// `None` if the truth of fewer than two captures is known.
    pub merged: Option<MergedResult>,
    /// `None` if it was not requested.
    pub ordinary: Option<OrdinaryTrafficResult>,
    pub quality: Vec<QualityFigure>,
    /// What the detectors of `--with` add.
    pub gains: Vec<Gain>,
    /// All other fields are with `application: on`.
    pub default_settings: Option<super::DefaultSettings>,
    /// Whether every capture, judged alone, has the expected decisions, and ordinary traffic led to no alarm.
    pub ok: bool,
}

impl Evaluation {
    pub(super) fn new(cases: Vec<EvaluatedCapture>, merged: Option<MergedResult>) -> Self {
        let count = |verdict, outcome: Option<Outcome>| {
            let matches = |case: &&EvaluatedCapture| {
                case.verdict == Some(verdict) && (outcome.is_none() || case.outcome == outcome)
            };
            cases.iter().filter(matches).count()
        };
        let recall =
            |verdict| Recall { files: count(verdict, None), found: count(verdict, Some(Outcome::Found)) };
        let alarms =
            |verdict| Alarms { files: count(verdict, None), alarmed: count(verdict, Some(Outcome::Alarmed)) };
        Self {
            attack: recall(TruthLabel::Attack),
            weak: recall(TruthLabel::Weak),
            benign: alarms(TruthLabel::Benign),
            hard: alarms(TruthLabel::Hard),
            wrong_source: cases.iter().map(|case| case.wrong_sources).sum(),
            median_latency_s: median_latency(&cases),
            confusion: confusion(&cases),
            kinds: kind_totals(&cases),
            merged,
            ordinary: None,
            quality: quality::figures(&cases),
            gains: Vec::new(),
            default_settings: None,
            ok: cases.iter().all(|case| case.wrong.is_empty()),
            cases,
        }
    }

    pub(super) fn add(&mut self, ordinary: OrdinaryTrafficResult) {
        self.ok &= ordinary.decisions.is_empty() && ordinary.warnings.is_empty();
        self.ordinary = Some(ordinary);
    }
}

fn median_latency(cases: &[EvaluatedCapture]) -> Option<f64> {
    let attacks = cases.iter().filter(|case| case.verdict == Some(TruthLabel::Attack));
    let latencies: Vec<_> = attacks.filter_map(|case| case.latency_s).collect();
    Spread::of(&latencies).map(|spread| spread.p50)
}

/// A capture counts once for each kind that was decided in it. If several kinds are right, the decided one
/// counts, or else the first.
fn confusion(cases: &[EvaluatedCapture]) -> Confusion {
    let mut confusion = Confusion::new();
    for case in cases.iter().filter(|case| case.verdict.is_some()) {
        let truth = case.kinds.first().copied();
        let decided = case.judged.decisions.iter().map(|found| {
            let correct_kind = found.kinds.iter().find(|kind| case.kinds.contains(kind)).copied();
            (correct_kind.or(truth), correct_kind.or(found.kinds.first().copied()))
        });
        let mut cells: Vec<(Option<Kind>, Option<Kind>)> = decided.collect();
        cells.sort_unstable();
        cells.dedup();
        if cells.is_empty() {
            cells.push((truth, None));
        }
        for (truth, found) in cells {
            let [truth, found] = [truth, found].map(|kind| kind.map_or(NOTHING, Kind::name));
            *confusion.entry(truth).or_default().entry(found).or_default() += 1;
        }
    }
    confusion
}

/// Returns the totals of each kind. If several kinds are right, one of them is enough.
fn kind_totals(cases: &[EvaluatedCapture]) -> BTreeMap<&'static str, KindTotals> {
    let mut tallies = BTreeMap::new();
    for kind in KINDS.iter().map(|row| row.kind) {
        let mut tally = KindTotals::default();
        for case in cases {
            let detected = case.expected.iter().any(|kind| case.detects(*kind));
            match case.verdict {
                Some(TruthLabel::Attack) if case.expected.contains(&kind) => {
                    tally.attacks += 1;
                    tally.detected += usize::from(detected);
                }
                Some(TruthLabel::Weak) if case.expected.contains(&kind) => {
                    tally.weak += 1;
                    tally.weak_detected += usize::from(detected);
                }
                Some(TruthLabel::Benign | TruthLabel::Hard) => {
                    tally.false_positives += usize::from(case.detects(kind));
                }
                _ => {}
            }
        }
        tallies.insert(kind.name(), tally);
    }
    tallies
}

#[cfg(test)]
mod tests {
    use super::{
        super::comparison::tests::{case, found, truth},
        *,
    };
    use netguard_core::decision::Verb;

    fn cases() -> Vec<EvaluatedCapture> {
        let scan = || found(Verb::Block, "10.0.0.1", Kind::PortScan);
        let sweep = || found(Verb::Throttle, "10.0.0.9", Kind::PortSweep);
        let either = truth(TruthLabel::Attack, &[Kind::PortSweep, Kind::PortScan], "10.0.0.1");
        let tunnel = truth(TruthLabel::Attack, &[Kind::DnsTunnel], "10.0.0.1");
        let weak = truth(TruthLabel::Weak, &[Kind::PortScan], "10.0.0.1");
        vec![
            case(&either, vec![scan(), scan(), sweep()]),
            case(&either, vec![]),
            case(&tunnel, vec![scan()]),
            case(&weak, vec![]),
            case(&truth(TruthLabel::Benign, &[], "-"), vec![]),
            case(&truth(TruthLabel::Hard, &[], "-"), vec![sweep(), sweep()]),
        ]
    }

    #[test]
    fn totals_count_captures_and_every_kind() {
        let evaluation = Evaluation::new(cases(), None);
        assert_eq!(evaluation.attack, Recall { files: 3, found: 1 });
        assert_eq!(evaluation.weak, Recall { files: 1, found: 0 });
        assert_eq!(evaluation.benign, Alarms { files: 1, alarmed: 0 });
        assert_eq!(evaluation.hard, Alarms { files: 1, alarmed: 1 });
        assert_eq!((evaluation.wrong_source, evaluation.median_latency_s), (1, Some(1.0)));
        assert!(!evaluation.ok);
        let weak_missed = cases().remove(3);
        assert!(Evaluation::new(vec![weak_missed], None).ok);
    }

    #[test]
    fn confused_kinds_are_counted() {
        let row = |cells: &[(&'static str, usize)]| cells.iter().copied().collect::<BTreeMap<_, _>>();
        let expected = [
            ("port_sweep", row(&[("port_sweep", 1), (NOTHING, 1)])),
            ("port_scan", row(&[("port_scan", 1), (NOTHING, 1)])),
            ("dns_tunnel", row(&[("port_scan", 1)])),
            (NOTHING, row(&[("port_sweep", 1), (NOTHING, 1)])),
        ];
        assert_eq!(confusion(&cases()), expected.into());
    }

    #[test]
    fn totals_are_counted_for_each_kind() {
        let expected = KindTotals { attacks: 2, detected: 1, weak: 1, ..KindTotals::default() };
        assert_eq!(kind_totals(&cases())["port_scan"], expected);
        let expected = KindTotals { attacks: 2, detected: 1, false_positives: 1, ..KindTotals::default() };
        assert_eq!(kind_totals(&cases())["port_sweep"], expected);
    }

    #[test]
    fn the_totals_come_first_in_json() {
        let json = serde_json::to_string(&Evaluation::new(Vec::new(), None)).unwrap();
        let begins = r#"{"attack":{"files":0,"found":0},"weak":{"files":0,"found":0},"benign":{"files":0,"alarmed":0},"hard":{"files":0,"alarmed":0},"wrong_source":0,"median_latency_s":null,"files":[],"confusion":{},"kinds":{"#;
        assert!(json.starts_with(begins), "{json}");
    }
}
