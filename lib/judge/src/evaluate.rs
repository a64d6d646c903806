//! Evaluates the evidence about one subject, with a proposal, a warning or an explanation as the result.

use super::{
    Exemption, Fleet, JudgeOutput, Proposal, RecordContext, Warning,
    attacked_service::attacked_service,
    balance::Balance,
    compact_time::CompactTime,
    floods,
    measure::{self, Measurement, measure_rule_matches},
    reason,
    reporters::ReporterView,
    rulebook::Rulebook,
    score,
    sensors::SensorRegistry,
    subject::{PastProposal, SubjectKey, SubjectState},
    subject_windows::SubjectWindows,
    traits::traits_of,
};
use crate::reach;
use netguard_core::{
    decision::{Behaviour, Ports, Proof, Score, SimulationCause, Target, Verb},
    evidence::Fact,
    kind::{Kind, KindSet},
    policy::{Measure, Mode, Policy, Rule, RuleTraits},
    rules::RuleSet,
    signature::Signature,
    standing::Standing,
    subject::Subject,
    time::Timestamp,
};
use std::time::Duration;

/// Interval at which a warning about a source is repeated if it continues.
const WARNING_INTERVAL: Duration = Duration::from_secs(3600);
/// Interval at which the alert about a spared source is prolonged while it attacks. The alert ends after an hour.
const SPARED_INTERVAL: Duration = Duration::from_secs(600);
/// A shield stays up with this fraction of the points that it takes to raise it.
const SHIELD_HYSTERESIS: u64 = 2;

pub(super) fn evaluate(
    key: &SubjectKey,
    state: &mut SubjectState,
    case: &RecordContext<'_>,
    rulebook: &Rulebook,
    sensors: &SensorRegistry,
) -> JudgeOutput {
    let now = case.arrival.now;
    let rules = rulebook.rules(case.scope, key);
    state.add_record(case.record, case.counts, case.at, now, rulebook.retention);
    if !case.record.rules.is_empty() {
        state.rare_mut().matches.add(case.record, case.at, now, rulebook.packs());
    }
    let severest = key.severest_verb();
    let is_enforced = |kind: Kind| match kind {
        Kind::Rule(rule) => rulebook.mode_of_pack_rule(case.scope, key, rule) == Mode::Enforce,
        kind => rules.iter().any(|rule| rule.row.kind == kind && rule.mode == Mode::Enforce),
    };
    let signature = match key {
        SubjectKey::Service(service) => {
            floods::signature_to_shield(&floods::signatures(service, case.record), state, is_enforced, now)
        }
        _ => Signature::default(),
    };
    // What a web scanner tries next is still reported.
    let is_web_scanner = state.rare().proposed.iter().any(|proposed| proposed.kind == Kind::WebScan);
    if !is_web_scanner && state.is_already_proposed((severest, signature, None), false, is_enforced, now) {
        return JudgeOutput::default();
    }
    let ignored_kinds = rulebook.ignored_kinds(key).union(case.ignored_kinds.clone());
    let mut measurements = measure_all(key, state, rules, &ignored_kinds, now, case.fleet, false);
    let oldest_match = case.record.first_match().unwrap_or(now);
    measurements.extend(measure_rule_matches(
        key,
        state,
        case.scope,
        rulebook,
        &ignored_kinds,
        (oldest_match, now),
    ));
    let standing = rulebook.users.standing(key, state, case.policy);
    let exemption = if measurements.is_empty() { None } else { rulebook.exemption_of(key, case) };
    rulebook.remove_traffic_of_pods(&mut measurements, key, exemption);
    reach::narrow(&mut measurements, state, standing, exemption, case.policy);
    // A balance outlasts its block. Only the next failure leads to another one.
    measurements.retain(|it| {
        it.statement.as_ref().is_none_or(|statement| statement.balance.is_charged_by(case.record))
    });
    // A jail that has reached its limit counts from the beginning. Neither a single further failure nor the use of other
    // services renews its block.
    measurements.retain(|it| {
        let is_jail = rulebook.packs().get(it.rule.row.kind).is_some_and(|rule| rule.is_jail);
        let is_of_record =
            !case.record.rules.is_empty() && it.last_packet.as_secs() >= oldest_match.min(case.at).as_secs();
        !is_jail || is_of_record
    });
    // A visitor who has solved the challenge goes on browsing. Only further attacks renew that block.
    if case.policy.has_challenges
        && case.record.rules.is_empty()
        && state.rare().proposed.iter().any(|it| it.ports == Some(Ports::Web))
    {
        measurements.retain(|it| {
            it.ports_to_close != Some(Ports::Web)
                || match it.rule.row.measure {
                    Measure::Balance(_) | Measure::Strict(_) => true,
                    Measure::FactCount(fact) | Measure::DailyLogins(fact) => {
                        case.record.counters.get(fact) > 0
                    }
                    _ => {
                        case.record.counters.iter().any(|(fact, _)| !crate::standing::is_about_standing(fact))
                    }
                }
        });
    }
    if measurements.is_empty() {
        return JudgeOutput::default();
    }
    let faded = score::decayed_points(&state.carried, now);
    let [actions, strict, alerts] = by_effect(&measurements);
    score::store_points(&mut state.carried, &actions, now);
    let act_milli = u64::from(case.policy.act_score) * 1000;
    // An active shield needs fewer points than it takes to raise one, so that it does not come and go while a flood
    // fluctuates.
    let is_active = severest == Verb::Shield && state.shield(&signature, now).is_some();
    let act_milli = if is_active { act_milli / SHIELD_HYSTERESIS } else { act_milli };
    let supports = rulebook.supporters.of(key, rules, &ignored_kinds, now);
    let groups = [
        (false, &actions, faded, supports.as_slice()),
        (false, &strict, Default::default(), &[]),
        (true, &alerts, Default::default(), &[]),
    ];
    let proposed = groups.iter().find_map(|(alert, measurements, faded, supports)| {
        let is_new = |it: &score::Assessment<'_>| {
            // The limit for strangers has a mode of its own.
            let is_enforced = |kind| if it.is_strict() { it.is_enforced() } else { is_enforced(kind) };
            !state.is_already_proposed((it.verb, signature, it.ports), *alert, is_enforced, now)
        };
        Some((*alert, reach::assess(measurements, faded, supports, act_milli).into_iter().find(is_new)?))
    });
    let Some((alert, assessment)) = proposed else {
        let has_alert = rules.iter().any(|rule| rule.row.kind == Kind::MemberAttack)
            && !ignored_kinds.contains(Kind::MemberAttack);
        let is_proxy = case.record.counters.get(Fact::DeclaredProxy) > 0;
        let exemption = exemption.filter(|it| has_alert && !(*it == Exemption::Pod && is_proxy));
        let detection = exemption.and_then(|it| report_spared(key, state, case, sensors, &measurements, it));
        let warning = warn(key, state, case, sensors, &measurements, &faded);
        let model = rulebook.supporters.of_model(key, rules, &ignored_kinds, now);
        let assessment =
            model.and_then(|model| score::assess_with_model(&actions, &faded, supports, model, act_milli));
        let proposal =
            assessment.and_then(|assessment| propose_with_model(key, state, case, sensors, &assessment));
        return JudgeOutput { rests_on_model: proposal.is_some(), proposal, warning, detection };
    };
    if let (None, Some(leading)) = (key.target(), assessment.measurements.first()) {
        state.remember_proposal(PastProposal::of_detection(assessment.verb, &leading.rule, now));
        let since = now.saturating_sub(leading.window);
        let detection = describe(key, state, case, sensors, &assessment, since);
        return JudgeOutput { detection: Some(detection), ..JudgeOutput::default() };
    }
    let mut proposal = if has_single_member(key, state, &assessment, now) {
        None
    } else {
        propose(key, state, case, sensors, &assessment, signature)
    };
    if let Some(proposal) = &mut proposal {
        // Further evidence never shortens the block that the limit for strangers has earned.
        let outweighed = strict.iter().filter(|it| !alert && assessment.outweighs(it));
        proposal.ttl = outweighed.map(|it| ttl_of(it, case.policy)).fold(proposal.ttl, Duration::max);
        if matches!(standing, Standing::Visitor | Standing::User) && !case.policy.lacks_scopes {
            let behaviour = proposal.behaviour.get_or_insert_default();
            behaviour.is_user |= standing == Standing::User;
            behaviour.had_successes = true;
        }
        let mut proposed = PastProposal::of(proposal, signature, alert, now);
        // Rules that only report are never enforced, whatever the mode.
        proposed.simulated &=
            !assessment.measurements.first().is_some_and(|first| first.rule.row.measure.is_report_only());
        state.remember_proposal(proposed);
    }
    JudgeOutput { proposal, ..JudgeOutput::default() }
}

/// Returns the measurements that can lead to decisions: by normal thresholds, by strict ones, and by rules that only
/// report. Each group is evaluated by itself, so that none is enforced because of another.
pub(super) fn by_effect(measurements: &[Measurement]) -> [Vec<&Measurement>; 3] {
    let [mut actions, mut strict, mut alerts] = [const { Vec::new() }; 3];
    for measurement in measurements.iter().filter(|it| it.rule.mode > Mode::Observe && !it.is_spared) {
        match measurement.rule.row {
            row if row.measure.is_strict() => strict.push(measurement),
            row if row.report_only_by_default => alerts.push(measurement),
            _ => actions.push(measurement),
        }
    }
    [actions, strict, alerts]
}

/// Returns the detection about a source that would have a decision without its exemption.
fn report_spared(
    key: &SubjectKey,
    state: &mut SubjectState,
    case: &RecordContext<'_>,
    sensors: &SensorRegistry,
    measurements: &[Measurement],
    exemption: Exemption,
) -> Option<Warning> {
    let (SubjectKey::Source(source), Some(alert)) = (*key, exemption.alert()) else { return None };
    let now = case.arrival.now;
    if now.since(state.rare().last_spared.begin()) < SPARED_INTERVAL {
        return None;
    }
    let would_act = |it: &&Measurement| {
        it.is_spared && it.rule.mode > Mode::Observe && !it.rule.row.measure.is_report_only()
    };
    let spared: Vec<_> = measurements.iter().filter(would_act).collect();
    let act_milli = u64::from(case.policy.act_score) * 1000;
    let assessment = reach::assess(&spared, &Default::default(), &[], act_milli).into_iter().next()?;
    state.rare_mut().last_spared = CompactTime::of(now);
    let attack = describe(key, state, case, sensors, &assessment, now);
    Some(Warning {
        kinds: vec![Kind::MemberAttack],
        score: Score { parts: Vec::new(), ..attack.score },
        sources: vec![source],
        reason: format!("{alert}: {}", attack.reason),
        ..attack
    })
}

/// Proposes a throttle that needs the support of the model, unless there is a decision already. It has no proof and no traits,
/// and other evidence is judged as if it had not been made.
fn propose_with_model(
    key: &SubjectKey,
    state: &mut SubjectState,
    case: &RecordContext<'_>,
    sensors: &SensorRegistry,
    assessment: &score::Assessment<'_>,
) -> Option<Proposal> {
    let (now, signature) = (case.arrival.now, Signature::default());
    let mut decisions = state.rare().proposed.iter().filter(|past| past.kind == Kind::Model || !past.alert);
    if decisions.any(|past| now < past.repeat_after() && !(past.simulated && assessment.is_enforced())) {
        return None;
    }
    let proposal = propose(key, state, case, sensors, assessment, signature)?;
    let mut proposed = PastProposal::of(&proposal, signature, true, now);
    proposed.kind = Kind::Model;
    state.remember_proposal(proposed);
    Some(Proposal { proof: Proof::None, behaviour: None, ..proposal })
}

/// Whether a neighbourhood had only one member in the window. That source is judged by itself.
fn has_single_member(
    key: &SubjectKey,
    state: &SubjectState,
    assessment: &score::Assessment<'_>,
    now: Timestamp,
) -> bool {
    let window = assessment.measurements.first().map_or(Duration::ZERO, |measurement| measurement.window);
    matches!(key, SubjectKey::Neighbourhood(_)) && state.members_since(now.saturating_sub(window)).len() < 2
}

/// Returns a warning if the subject is suspicious though nothing is proposed. Repeats it at long intervals.
pub(super) fn warn(
    key: &SubjectKey,
    state: &mut SubjectState,
    case: &RecordContext<'_>,
    sensors: &SensorRegistry,
    measurements: &[Measurement],
    faded: &score::FamilyPoints,
) -> Option<Warning> {
    let now = case.arrival.now;
    // This check runs for every record of a source that continues.
    if now.since(state.rare().last_warning.begin()) < WARNING_INTERVAL || state.is_decided(now) {
        return None;
    }
    let severest = key.severest_verb();
    let assessment = score::add_up(severest, measurements.iter().collect(), faded);
    let warn_milli = u64::from(case.policy.warn_score) * 1000;
    if assessment.score.total_milli < warn_milli || has_single_member(key, state, &assessment, now) {
        return None;
    }
    state.rare_mut().last_warning = CompactTime::of(now);
    Some(describe(key, state, case, sensors, &assessment, now.saturating_sub(WARNING_INTERVAL)))
}

/// Describes suspicious behaviour, with the addresses that took part after `since`.
fn describe(
    key: &SubjectKey,
    state: &SubjectState,
    case: &RecordContext<'_>,
    sensors: &SensorRegistry,
    assessment: &score::Assessment<'_>,
    since: Timestamp,
) -> Warning {
    let subject = key.subject(&case.record.subject);
    let has_sources = matches!(subject, Subject::Account(_) | Subject::Host(_));
    Warning {
        subject,
        kinds: assessment.kinds(),
        sensors: state.reporters.names(sensors, &assessment.reporters()),
        sources: if has_sources { state.members_since(since) } else { Vec::new() },
        reason: reason_of(key, state, assessment),
        score: assessment.score.clone(),
        trace: case.arrival.trace.clone(),
        first_packet_at: assessment.first_packet().unwrap_or(case.at),
        pack_techniques: Vec::new(),
    }
}

/// Returns the techniques of the packs' rules in a score. Only judges have these rules.
pub(super) fn pack_techniques(kinds: &[Kind], packs: &RuleSet) -> Vec<String> {
    kinds.iter().filter_map(|kind| packs.get(*kind)?.technique.clone()).collect()
}

pub(super) fn propose(
    key: &SubjectKey,
    state: &SubjectState,
    case: &RecordContext<'_>,
    sensors: &SensorRegistry,
    assessment: &score::Assessment<'_>,
    signature: Signature,
) -> Option<Proposal> {
    let leading = assessment.measurements.first()?;
    let target = assessment.narrow(key.target_with(signature)?);
    let is_enforceable = assessment.is_enforced() && !target.is_whole_host();
    // A throttle is proven too if nobody can cause any of its evidence in another's name.
    let is_proven = match assessment.verb {
        Verb::Block => true,
        Verb::Throttle => {
            assessment.measurements.iter().all(|it| it.is_proven && !it.rule.row.report_only_by_default)
        }
        Verb::Shield => false,
    };
    let traits = if is_proven { traits_of(state) } else { Vec::new() };
    let is_user = (target.ports() == Some(Ports::Mail) || assessment.verb == Verb::Throttle)
        && state.rare().balances.all().iter().any(Balance::may_be_household);
    let behaviour =
        Behaviour { traits, is_user, workloads: state.rare().logs.workloads(), ..Behaviour::default() };
    Some(Proposal {
        verb: assessment.verb,
        target,
        kinds: assessment.kinds(),
        proof: if is_proven { Proof::Handshake } else { Proof::None },
        sensors: state.reporters.names(sensors, &assessment.reporters()),
        witness: Some(state.reporters.witness(sensors).unwrap_or(case.arrival.sensor).to_owned()),
        sample_flows: state.sample_flows(),
        reason: reason_of(key, state, assessment),
        ttl: ttl_of(leading, case.policy),
        simulated_because: (!is_enforceable).then(|| simulation_cause(&leading.rule, &target)),
        trace: case.arrival.trace.clone(),
        batches: state.reporters.batches(sensors, case.arrival, leading.window),
        first_packet_at: assessment.first_packet().unwrap_or(case.at),
        threshold_at: case.record.last_packet,
        service: key.address().and_then(|_| attacked_service(leading, state, case.record, case.arrival.now)),
        score: assessment.score.clone(),
        behaviour: (behaviour != Behaviour::default()).then(|| Box::new(behaviour)),
        served_by: state.rare().logs.served_by(),
    })
}

/// Returns the length of a first decision. A kind's own TTL is binding, and so is the last step of the ladder.
fn ttl_of(leading: &Measurement, policy: &Policy) -> Duration {
    let statement = leading.statement.as_ref().filter(|_| !leading.rule.has_fixed_ttl);
    statement
        .map(|statement| statement.block_length().0)
        .min(policy.ladder_ttl(&[leading.rule.row.kind], usize::MAX))
        .unwrap_or_default()
        .max(leading.rule.ttl)
}

/// Returns why a proposal is not enforced. The ledger does not know the packs, so it has to learn which rules only
/// report.
fn simulation_cause(leading: &Rule, target: &Target) -> SimulationCause {
    match leading.row {
        RuleTraits { kind: Kind::Rule(_), report_only_by_default: true, .. } => {
            SimulationCause::ReportOnlyRule
        }
        _ => SimulationCause::of_unenforced(target),
    }
}

pub(super) fn reason_of(
    key: &SubjectKey,
    state: &SubjectState,
    assessment: &score::Assessment<'_>,
) -> String {
    let names = reason::ReasonContext {
        service: key.service(),
        login_port: state.rare().login_port,
        peer: &state.rare().last_peers,
    };
    let mut sentence = reason::sentence(&assessment.measurements, names);
    sentence.push_str(&state.rare().logs.accounts());
    sentence.push_str(&state.rare().logs.sources());
    assessment.supported_by.iter().for_each(|support| sentence.extend(["; ", support]));
    sentence
}

pub(super) fn measure_all(
    key: &SubjectKey,
    state: &SubjectState,
    rules: &[Rule],
    ignored_kinds: &KindSet,
    now: Timestamp,
    fleet: Fleet,
    thorough: bool,
) -> Vec<Measurement> {
    let view = ReporterView::new(&state.reporters);
    let mut windows = SubjectWindows::new(&state.rings, !matches!(key, SubjectKey::Service(_)), now);
    let mut measurements: Vec<Measurement> = Vec::new();
    for rule in rules {
        if rule.row.measure.tries().is_some() && !ignored_kinds.contains(rule.row.kind) {
            measurements.extend(measure::measure_balances(rule, state, &view, &mut windows, now));
            continue;
        }
        // Most rules have no evidence for most subjects.
        if !measure::has_evidence(rule.row.measure, &windows.all) || ignored_kinds.contains(rule.row.kind) {
            continue;
        }
        // If the fast rule of a kind has matched, its rule for slow scans is skipped.
        let is_found =
            |known: &Measurement| known.rule.row.kind == rule.row.kind && known.value >= known.threshold;
        if !rule.row.measure.is_long_term() || !measurements.iter().any(is_found) {
            measurements.extend(measure::measure(rule, &view, &mut windows, fleet, thorough));
        }
    }
    for rate in measurements.iter_mut().filter(|it| measure::is_rate_of_refusals(it.rule.row.measure)) {
        rate.threshold = rate.threshold.saturating_mul(state.rare().balances.accounts().max(1).into());
    }
    measurements
}
