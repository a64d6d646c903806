//! Measures a model on packets that it has not learnt from: its false alarms, and the planted behaviours that it finds.

use crate::{
    evaluate::{
        Truth,
        learning::{Learnt, Observed, Size, highest_hour},
    },
    subjects::{Measured, Options},
    traffic::{
        START_TIME,
        fleet::{Fleet, MAX_HOSTS},
    },
};
use netguard_core::subject::Subject;
use netguard_learn::{Digests, Measure, Sample, Vector};
use netguard_sensor::learning::Scorer;
use serde_json::json;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::OnceLock,
};

/// All traffic, which several subjects share.
#[derive(Debug)]
pub(super) struct Material {
    size: Size,
    pub(super) learnt: Learnt,
    fleets: Vec<Observed>,
    harmless_captures: Vec<Observed>,
    attackers: Vec<Sample>,
    planted: Observed,
}

/// Windows to learn from, and others to score. Those of attacks are of the sources that rules decide on.
#[derive(Debug)]
pub(super) struct Windows {
    pub(super) learn: Vec<Sample>,
    pub(super) ordinary: Vec<Sample>,
    pub(super) attacks: Vec<Sample>,
    pub(super) planted: Vec<Sample>,
}

pub(super) fn material(options: &Options) -> anyhow::Result<&'static Material> {
    static MATERIAL: OnceLock<Material> = OnceLock::new();
    if let Some(material) = MATERIAL.get() {
        return Ok(material);
    }
    let size = if options.quick { Size::QUICK } else { Size::FULL };
    let learnt = Learnt::new(&options.data, size)?;
    let model = Some(&learnt.model);
    let [first, planted] = Observed::fleets(size, [(1, false), (8, true)], model);
    let mut fleets = vec![first];
    if !options.quick {
        fleets.extend(Observed::fleets(size, [4, 5, 6, 7].map(|seed| (seed, false)), model));
    }
    let (mut harmless_captures, mut attackers) = (Vec::new(), Vec::new());
    for truth in Truth::read(&options.data)?.iter().filter(|truth| !learnt.is_from(&truth.path)) {
        let observed = Observed::capture(&options.data, truth, model)?;
        if truth.kinds.is_empty() {
            harmless_captures.push(observed);
        } else {
            let sources: Vec<_> = observed.decided.iter().copied().map(digest).collect();
            attackers.extend(observed.samples().filter(|it| sources.contains(&it.address)).cloned());
        }
    }
    Ok(MATERIAL.get_or_init(|| Material { size, learnt, fleets, harmless_captures, attackers, planted }))
}

pub(super) fn windows(options: &Options) -> anyhow::Result<Windows> {
    let Material { learnt, fleets, harmless_captures, attackers, planted, .. } = material(options)?;
    // Other sensors see only the ordinary work of a host.
    let of_initiator = |(_, address): &(&str, IpAddr)| {
        let own = Fleet { size: MAX_HOSTS }.host_of(*address).map(|host| usize::from(host.0));
        let sensors = planted
            .by_sensor
            .iter()
            .enumerate()
            .filter(move |(number, _)| own.is_none_or(|own| own == *number));
        let address = digest(*address);
        sensors.flat_map(|(_, samples)| samples).filter(move |sample| sample.address == address)
    };
    let is_busy = |sample: &&Sample| sample.window.is_busy();
    Ok(Windows {
        learn: learnt.from.iter().flat_map(Observed::samples).filter(is_busy).cloned().collect(),
        ordinary: fleets
            .iter()
            .chain(harmless_captures)
            .flat_map(Observed::samples)
            .filter(is_busy)
            .cloned()
            .collect(),
        attacks: attackers.iter().filter(is_busy).cloned().collect(),
        planted: planted.planted.iter().flat_map(of_initiator).filter(is_busy).cloned().collect(),
    })
}

pub(super) fn digest(address: IpAddr) -> u64 {
    Digests::new(Scorer::REPLAY_KEY).address(address)
}

/// The addresses about which a detector raises an alarm.
type Alarms<'a> = Box<dyn Fn(&Observed) -> BTreeSet<u64> + 'a>;

impl Material {
    /// Raises an alarm for an hour above the highest learnt one, with a margin in percent.
    fn above_learnt<'a>(&self, margin: u32, score: impl Fn(&Sample) -> u32 + 'a) -> Alarms<'a> {
        let limit = u64::from(highest_hour(&self.learnt.from, &score)) * u64::from(100 + margin) / 100;
        Box::new(move |observed| {
            let hours = observed.highest_hours(&score).into_iter();
            hours.filter(|(_, score)| u64::from(*score) > limit).map(|(address, _)| address).collect()
        })
    }

    fn simple_rule(&self) -> Alarms<'_> {
        let rules = Measure::ALL.map(|measure| {
            self.above_learnt(10, move |it| measure.value(&it.window.vector).try_into().unwrap_or(u32::MAX))
        });
        Box::new(move |observed| rules.iter().flat_map(|rule| rule(observed)).collect())
    }

    #[expect(clippy::cast_possible_truncation, reason = "the scores are between 0 and 1")]
    fn peer_forest(&self) -> anyhow::Result<Option<Alarms<'_>>> {
        let learn: Vec<Vector> =
            self.learnt.from.iter().flat_map(Observed::samples).map(|it| it.window.vector).collect();
        let others = self.fleets.iter().chain(&self.harmless_captures).chain([&self.planted]);
        let all: Vec<Vector> =
            others.flat_map(Observed::samples).map(|it| it.window.vector).chain(learn.clone()).collect();
        let Some(forest) = super::peers::score(&learn, &all, 1, false)?.pop() else { return Ok(None) };
        let scores: BTreeMap<_, _> = all.into_iter().zip(forest.scores).collect();
        // A forest's scores hardly grow beyond the learnt ones, so a margin would silence it.
        Ok(Some(self.above_learnt(0, move |it| {
            scores.get(&it.window.vector).map_or(0, |score| (score * 1e6) as u32)
        })))
    }
}

fn findings_of_sensors(observed: &Observed) -> BTreeSet<u64> {
    let address = |subject: &Subject| {
        if let Subject::Source(address) = subject { Some(digest(*address)) } else { None }
    };
    observed.findings.keys().filter_map(address).collect()
}

pub(super) fn measure(options: &Options) -> anyhow::Result<Measured> {
    let material = material(options)?;
    let Material { size, fleets, harmless_captures: captures, planted, .. } = material;
    let host_days = f64::from(size.hosts) * f64::from(size.minutes) * fleets.len() as f64 / 1_440.0;
    let with_windows = captures.iter().filter(|it| it.samples().next().is_some()).count();
    let could_alarm = captures.iter().filter(|it| !it.highest_hours(&|_| 0).is_empty()).count();
    let mut rows = vec![[
        "harmless captures; with a window; with the ten in an hour that an alarm takes".to_owned(),
        format!("{}; {with_windows}; {could_alarm}", captures.len()),
        String::new(),
    ]];
    let detectors: [(_, Option<Alarms<'_>>, _); 3] = [
        (
            "our model",
            Some(Box::new(findings_of_sensors)),
            "0; ≤ 1 in 41; half, and no fewer than scikit-learn",
        ),
        ("simple rule (any measure a tenth above its highest learnt hour)", Some(material.simple_rule()), ""),
        ("scikit-learn's forest", if options.peers { material.peer_forest()? } else { None }, ""),
    ];
    let mut results = Vec::new();
    for (name, alarms, aim) in detectors {
        let Some(alarms) = alarms else { continue };
        let [in_captures, in_fleets] =
            [captures, fleets].map(|all| all.iter().map(|it| alarms(it).len()).sum::<usize>());
        let alarmed = alarms(planted);
        let found = planted.planted.iter().filter(|(_, address)| alarmed.contains(&digest(*address)));
        let found: Vec<_> = found.map(|(name, _)| name).collect();
        rows.push([
            format!(
                "{name}: alarms in these; in {host_days:.1} host-days; behaviours found in {} minutes",
                size.minutes
            ),
            format!("{in_captures}; {in_fleets}; {} of {}", found.len(), planted.planted.len()),
            aim.to_owned(),
        ]);
        results.push(json!({ "name": name, "alarms_in_captures": in_captures, "alarms_in_fleets": in_fleets, "found": found }));
    }
    for (name, address) in &planted.planted {
        let result = match planted.findings.get(&Subject::Source(*address)) {
            Some(finding) => {
                format!("after {} minutes, {}", finding.end.since(START_TIME).as_secs() / 60, finding.peer)
            }
            None => "missed".to_owned(),
        };
        rows.push([format!("planted: {name}"), result, String::new()]);
    }
    let false_alarms = captures.iter().chain(fleets).flat_map(|it| {
        it.findings.values().map(|finding| format!("{}: {}: {}", it.name, finding.subject, finding.peer))
    });
    let figures = json!({
        "captures": captures.len(), "captures_with_windows": with_windows, "captures_that_could_alarm": could_alarm,
        "host_days": host_days, "planted": planted.planted.len(), "planted_but_found_by_rules": planted.found_by_rules,
        "detectors": results, "false_alarms": false_alarms.collect::<Vec<_>>(),
    });
    let found = planted
        .planted
        .iter()
        .filter(|(_, address)| planted.findings.contains_key(&Subject::Source(*address)))
        .count();
    let in_fleets: usize = fleets.iter().map(|fleet| fleet.findings.len()).sum();
    // At the aim of one in 41 host-days, chance exceeds three times the expected number in one run of fifty.
    let ok = captures.iter().all(|capture| capture.findings.is_empty())
        && found > 0
        && found * 2 >= planted.planted.len()
        && in_fleets as f64 <= (3.0 * host_days / 41.0).max(1.0);
    Ok(Measured { rows, figures, ok })
}
