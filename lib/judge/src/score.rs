//! Converts measurements to points, and points to a verb.
//!
//! `points = min(measured / threshold, 10) * weight * agreement * history`, in thousandths. A score has at most 100
//! points.
//!
//! * *History*: a scan counts a fifth less if far more connections of its source work than fail.
//! * *Agreement of sensors*: each further sensor that reports the evidence adds a tenth, up to five of them. Does not
//!   apply to sweeps, where each host has its own sensor anyway, nor to floods, which a single sensor sees.
//! * *Agreement of kinds*: the strongest kind counts in full, and the strongest kind of each other family counts
//!   half. Kinds of one family depend on the same packets, so their agreement adds nothing.
//! * *Decay*: the points of a family decay with its half-life after its window has passed. Decayed points only
//!   support another family. By themselves they propose nothing, and neither do negligible measurements.
//! * *Proof*: a block needs enough points from proven evidence alone. Unproven evidence can only throttle.
//! * *Support*: see [`super::support`].

use super::{
    compact_time::CompactTime,
    decay::halved,
    measure::{Measurement, is_negligible},
    reporters::ReporterSummary,
    subject::CarriedPoints,
    support::{self, Support},
};
use netguard_core::{
    decision::{Ports, Score, ScorePart, Target, Verb},
    kind::Kind,
    policy::{Family, Measure, Mode},
    time::Timestamp,
};
use std::time::Duration;

/// The points of each [`Family`], in the order of its variants.
pub(super) type FamilyPoints = [u64; Family::COUNT];
/// Measurements count up to ten times their threshold, which limits the decay to a few half-lives.
const MAX_RATIO_MILLI: u128 = 10_000;
/// The highest score, and the most that one kind can add to it.
pub(super) const FULL_MILLI: u64 = 100_000;
/// Fraction of a scan's points that remains if its source has a good history.
const HISTORY_MILLI: u128 = 800;
/// Fraction of its points by which a measurement rises for each further sensor that reports it.
const AGREEMENT_STEP_MILLI: u64 = 100;
/// Number of further sensors that raise the points.
const MAX_AGREEING: u64 = 5;

/// Returns the points of a measurement, in thousandths.
pub(super) fn points_milli(measurement: &Measurement) -> u64 {
    let threshold = u128::from(measurement.threshold.max(1));
    let ratio = (u128::from(measurement.value) * 1000 / threshold).min(MAX_RATIO_MILLI);
    let agreeing = measurement.sensors.count.saturating_sub(1).min(MAX_AGREEING);
    let agreement = match measurement.rule.row.measure {
        Measure::FailedPorts | Measure::ShortLoginSessions => 1000 + AGREEMENT_STEP_MILLI * agreeing,
        _ => 1000,
    };
    let has_history =
        measurement.rule.row.measure == Measure::FailedPorts && measurement.sensors.has_good_history;
    let history = if has_history { HISTORY_MILLI } else { 1000 };
    let points = ratio * u128::from(measurement.rule.weight) * u128::from(agreement) * history / 1_000_000;
    u64::try_from(points).unwrap_or(u64::MAX)
}

fn decayed(carried: CarriedPoints, now: Timestamp) -> u64 {
    halved(
        carried.points_milli.into(),
        now.since(carried.at.begin()),
        Duration::from_secs(carried.half_life_seconds.into()),
    )
}

/// The measurements that support one verb, with their score.
#[derive(Debug)]
pub(super) struct Assessment<'a> {
    pub(super) verb: Verb,
    /// What a scoped block closes.
    pub(super) ports: Option<Ports>,
    pub(super) score: Score,
    /// The measurements that count, the strongest first.
    pub(super) measurements: Vec<&'a Measurement>,
    /// The supporting points in the score, in words.
    pub(super) supported_by: Vec<String>,
}

impl Assessment<'_> {
    /// Returns the kinds, the strongest first.
    pub(super) fn kinds(&self) -> Vec<Kind> {
        self.measurements.iter().map(|measurement| measurement.rule.row.kind).collect()
    }

    /// Returns whether the policy enforces decisions of the strongest kind.
    pub(super) fn is_enforced(&self) -> bool {
        self.measurements.first().is_some_and(|strongest| strongest.rule.mode == Mode::Enforce)
    }

    pub(super) fn is_strict(&self) -> bool {
        self.measurements.first().is_some_and(|strongest| strongest.rule.row.measure.is_strict())
    }

    /// Whether this is the block to which another measurement would have led by itself.
    pub(super) fn outweighs(&self, other: &Measurement) -> bool {
        let is_alike = |first: &&Measurement| first.rule.mode == other.rule.mode && !first.rule.has_fixed_ttl;
        self.verb == Verb::Block
            && self.ports == other.ports_to_close
            && other.value >= other.threshold
            && self.measurements.first().is_some_and(is_alike)
    }

    /// Returns a subject's target at the ports of the decision.
    pub(super) fn narrow(&self, target: Target) -> Target {
        target.source().map_or(target, |source| Target::of_source(source, self.ports))
    }

    /// Returns the time of the first packet of all evidence.
    pub(super) fn first_packet(&self) -> Option<Timestamp> {
        self.measurements.iter().map(|measurement| measurement.first_packet).min()
    }

    pub(super) fn reporters(&self) -> Vec<&ReporterSummary> {
        self.measurements.iter().map(|measurement| &measurement.sensors).collect()
    }
}

/// Returns the severest verb for which the evidence reaches `act_milli` points, or `None`. `faded` contains the
/// decayed points of each family.
pub(super) fn assess<'a>(
    measurements: &[&'a Measurement],
    faded: &FamilyPoints,
    supporting: &[Support],
    act_milli: u64,
) -> Option<Assessment<'a>> {
    let mut verbs = [Verb::Block, Verb::Throttle, Verb::Shield].into_iter();
    verbs.find_map(|verb| assess_verb(verb, measurements, faded, supporting, act_milli))
}

/// Returns the throttle for which the evidence is enough only with the support of the model.
pub(super) fn assess_with_model<'a>(
    measurements: &[&'a Measurement],
    faded: &FamilyPoints,
    mut supporting: Vec<Support>,
    model: Support,
    act_milli: u64,
) -> Option<Assessment<'a>> {
    if assess(measurements, faded, &supporting, act_milli).is_some() {
        return None;
    }
    supporting.push(model);
    assess_verb(Verb::Throttle, measurements, faded, &supporting, act_milli)
}

fn assess_verb<'a>(
    verb: Verb,
    measurements: &[&'a Measurement],
    faded: &FamilyPoints,
    supporting: &[Support],
    act_milli: u64,
) -> Option<Assessment<'a>> {
    let eligible: Vec<_> =
        measurements.iter().copied().filter(|measurement| supports(measurement, verb)).collect();
    let faded = if verb == Verb::Block { &[0; Family::COUNT] } else { faded };
    let mut assessment = add_up(verb, eligible, faded);
    assessment.supported_by = support::add(&mut assessment.score, supporting, act_milli);
    (assessment.score.total_milli >= act_milli).then_some(assessment)
}

/// Whether a measurement supports a verb. Evidence for a block also supports a throttle.
fn supports(measurement: &Measurement, verb: Verb) -> bool {
    let own = measurement.rule.verb(measurement.is_proven);
    own == Some(verb) || (own == Some(Verb::Block) && verb == Verb::Throttle)
}

/// Returns the kind whose position ranks a kind among others with the same points. An SQL injection often contains
/// another attack, such as `union select load_file('/etc/passwd')`, and is named instead of that one.
fn rank(kind: Kind) -> Kind {
    match kind {
        Kind::WebSqli => Kind::WebPathTraversal,
        Kind::WebPathTraversal => Kind::WebSqli,
        other => other,
    }
}

pub(super) fn add_up<'a>(
    verb: Verb,
    mut measurements: Vec<&'a Measurement>,
    faded: &FamilyPoints,
) -> Assessment<'a> {
    measurements.sort_by_key(|measurement| {
        std::cmp::Reverse((points_milli(measurement), rank(measurement.rule.row.kind)))
    });
    let mut score = Score::default();
    let mut counted = [false; Family::COUNT];
    let mut counting = Vec::new();
    for measurement in measurements {
        if is_negligible(measurement.value, measurement.threshold) {
            continue;
        }
        let family = measurement.rule.row.measure.family() as usize;
        if std::mem::replace(counted.get_mut(family).unwrap_or(&mut false), true) {
            continue;
        }
        let fresh = points_milli(measurement);
        let points_milli = if counting.is_empty() {
            fresh.min(FULL_MILLI)
        } else {
            fresh.max(faded.get(family).copied().unwrap_or(0)).min(FULL_MILLI) / 2
        };
        score.total_milli = score.total_milli.saturating_add(points_milli);
        score.parts.push(ScorePart {
            kind: measurement.rule.row.kind,
            measured: measurement.value,
            threshold: measurement.threshold,
            weight: measurement.rule.weight,
            sensors: u32::try_from(measurement.sensors.count).unwrap_or(u32::MAX),
            points_milli,
        });
        counting.push(measurement);
    }
    if !counting.is_empty() {
        // Families without current evidence still support the others.
        let silent = faded.iter().zip(counted).filter(|(_, counted)| !counted);
        let support = silent.map(|(points, _)| (*points).min(FULL_MILLI) / 2);
        score.total_milli = support.fold(score.total_milli, u64::saturating_add).min(FULL_MILLI);
    }
    Assessment { verb, ports: None, score, measurements: counting, supported_by: Vec::new() }
}

/// Stores the points of each family, unless its decayed points are higher.
pub(super) fn store_points(carried: &mut Vec<CarriedPoints>, measurements: &[&Measurement], now: Timestamp) {
    for measurement in measurements {
        let family = measurement.rule.row.measure.family() as u8;
        let fresh = CarriedPoints {
            at: CompactTime::of(now),
            points_milli: u32::try_from(points_milli(measurement)).unwrap_or(u32::MAX),
            half_life_seconds: u32::try_from(measurement.rule.half_life.as_secs()).unwrap_or(u32::MAX),
            family,
        };
        match carried.iter_mut().find(|carried| carried.family == family) {
            Some(known) if u64::from(fresh.points_milli) >= decayed(*known, now) => *known = fresh,
            Some(_) => {}
            None => {
                carried.reserve_exact(1);
                carried.push(fresh);
            }
        }
    }
}

/// Returns the decayed points of all families.
pub(super) fn decayed_points(carried: &[CarriedPoints], now: Timestamp) -> FamilyPoints {
    let mut faded = [0; Family::COUNT];
    for carried in carried {
        if let Some(points) = faded.get_mut(usize::from(carried.family)) {
            *points = decayed(*carried, now);
        }
    }
    faded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn points_halve_with_every_half_life() {
        let at = CompactTime::of(Timestamp::from_secs(1_000));
        let carried = CarriedPoints { points_milli: 100_000, at, half_life_seconds: 300, family: 0 };
        let after = |seconds| decayed(carried, Timestamp::from_secs(1_000 + seconds));
        assert_eq!(after(0), 100_000);
        assert_eq!(after(150), 75_000);
        assert_eq!(after(300), 50_000);
        assert_eq!(after(600), 25_000);
        assert_eq!(after(300 * 64), 0);
        assert_eq!(after(u64::from(u32::MAX)), 0);
    }
}
