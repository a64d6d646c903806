//! Takes windows from generated traffic and from captures with the sensor's own code, and learns a model from them.

use super::{
    ordinary, planted,
    replay::{CaptureEvidence, Detectors},
    sensors::HostSensors,
    truth::{Truth, TruthLabel},
};
use crate::traffic::{Traffic, fleet::Fleet};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    net::Prefix,
    policy::{Mode, Policy},
    subject::Subject,
};
use netguard_learn::{HourScore, Model, Sample, ScoredHour, Training, threshold_for, train};
use netguard_sensor::{capture::Filter, read::Input};
use std::{collections::BTreeMap, net::IpAddr, path::Path, sync::Arc, thread, time::Duration};

/// The default of `models.false_alarms`.
const BUDGET: f64 = 0.01;

/// The size of the traffic of one seed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Size {
    pub(crate) hosts: u8,
    pub(crate) minutes: u32,
}

impl Size {
    pub(crate) const QUICK: Self = Self { hosts: 15, minutes: 15 };
    /// Without optimisation, a seed with a hundred hosts takes minutes.
    pub(crate) const FULL: Self = Self { hosts: if cfg!(debug_assertions) { 20 } else { 100 }, minutes: 120 };
}

/// What the sensors of one fleet or one capture reported.
#[derive(Debug, Default)]
pub(crate) struct Observed {
    pub(crate) name: String,
    pub(crate) by_sensor: Vec<Vec<Sample>>,
    /// The model's first finding about each subject.
    pub(crate) findings: BTreeMap<Subject, EvidenceRecord>,
    /// The sources in a capture that rules decide on.
    pub(crate) decided: Vec<IpAddr>,
    /// The planted behaviours that no rule has noticed, and the names of the others.
    pub(crate) planted: Vec<(&'static str, IpAddr)>,
    pub(crate) found_by_rules: Vec<&'static str>,
}

impl Observed {
    /// Generates the traffic of each seed in a thread of its own, with planted behaviours if its flag is set.
    pub(crate) fn fleets<const N: usize>(
        size: Size,
        seeds: [(u64, bool); N],
        model: Option<&Arc<Model>>,
    ) -> [Self; N] {
        thread::scope(|scope| {
            let threads =
                seeds.map(|(seed, plants)| scope.spawn(move || Self::fleet(size, seed, plants, model)));
            threads.map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
        })
    }

    fn fleet(size: Size, seed: u64, plants: bool, model: Option<&Arc<Model>>) -> Self {
        let mut traffic =
            Traffic::new(Fleet { size: size.hosts }, Duration::from_secs(60) * size.minutes, seed);
        ordinary::start_all(&mut traffic);
        let planted = if plants { planted::begin(&mut traffic) } else { Vec::new() };
        let policy = Policy { mode: Mode::Enforce, ..Policy::default() };
        let mut sensors = HostSensors::new(traffic.fleet, &policy, traffic.now());
        sensors.score_with(model);
        while let Some(sent) = traffic.next() {
            sensors.process(&sent);
        }
        let (found, planted): (Vec<_>, _) =
            planted.into_iter().partition(|(_, address)| sensors.has_named(*address));
        Self {
            name: format!("seed {seed}"),
            by_sensor: sensors.take_samples(),
            findings: first_findings(sensors.findings),
            planted,
            decided: Vec::new(),
            found_by_rules: found.into_iter().map(|(name, _)| name).collect(),
        }
    }

    pub(crate) fn capture(data: &Path, truth: &Truth, model: Option<&Arc<Model>>) -> anyhow::Result<Self> {
        let own = match Input::open(&data.join(&truth.path), Filter::default())? {
            Input::Rows(mut log, _) => {
                log.by_ref().for_each(drop);
                log.local.iter().copied().map(Prefix::host).collect()
            }
            Input::Packets(_) => Vec::new(),
        };
        let detectors = Detectors { own, model: model.cloned(), keeps_samples: true, ..Detectors::default() };
        let mut read = CaptureEvidence::from_file(&data.join(&truth.path), &detectors)?;
        let findings = read.sent.extract_if(.., |(_, record)| record.counters.get(Fact::UnusualHour) > 0);
        let findings = first_findings(findings.map(|(_, record)| record).collect());
        let decisions = read.judge(&Policy { mode: Mode::Enforce, ..Policy::default() }).decisions;
        let decided = decisions
            .iter()
            .flat_map(|decision| decision.target.without_ports().to_string().parse())
            .collect();
        Ok(Self {
            name: truth.path.clone(),
            by_sensor: vec![read.samples],
            findings,
            decided,
            ..Self::default()
        })
    }

    pub(crate) fn samples(&self) -> impl Iterator<Item = &Sample> {
        self.by_sensor.iter().flatten()
    }

    /// Returns the score of each address's highest hour at one sensor.
    pub(crate) fn highest_hours(&self, score: &dyn Fn(&Sample) -> u32) -> BTreeMap<u64, u32> {
        let mut hours = BTreeMap::<_, HourScore>::new();
        for (sensor, samples) in self.by_sensor.iter().enumerate() {
            samples.iter().for_each(|it| {
                hours.entry((it.address, sensor, it.hour())).or_default().add(it.minute, score(it))
            });
        }
        let mut highest = BTreeMap::new();
        for ((address, ..), hour) in hours {
            if let Some(score) = hour.lasting() {
                highest.entry(address).and_modify(|it| *it = score.max(*it)).or_insert(score);
            }
        }
        highest
    }
}

fn first_findings(records: Vec<EvidenceRecord>) -> BTreeMap<Subject, EvidenceRecord> {
    records.into_iter().rev().map(|record| (record.subject.clone(), record)).collect()
}

/// A model of the ordinary traffic of the seeds 2 and 3, and of every second benign capture.
#[derive(Debug)]
pub(crate) struct Learnt {
    pub(crate) from: Vec<Observed>,
    pub(crate) model: Arc<Model>,
}

impl Learnt {
    pub(crate) fn new(data: &Path, size: Size) -> anyhow::Result<Self> {
        let truths = Truth::read(data)?;
        let [first, mut second] = Observed::fleets(size, [(2, false), (3, false)], None);
        second.by_sensor.iter_mut().flatten().for_each(|sample| sample.minute += 24 * 60);
        let mut from = vec![first, second];
        for truth in truths.iter().filter(|truth| truth.verdict == TruthLabel::Benign).step_by(2) {
            from.push(Observed::capture(data, truth, None)?);
        }
        let samples = from.iter().flat_map(Observed::samples).cloned().collect();
        let model = train(samples, Training { short: true, ..Training::new(1) })?.model;
        // The same traffic stands for the shadow phase. It is too short for the budget to allow an alarm.
        let highest = vec![(0, highest_hour(&from, &|sample| model.score(&sample.window)))];
        let hour = ScoredHour { addresses: 1, highest, ..ScoredHour::default() };
        let threshold = threshold_for(BUDGET, &[hour], &|_, _| false, model.threshold()).score;
        Ok(Self { from, model: Arc::new(model.with(1, threshold)) })
    }

    pub(crate) fn is_from(&self, capture: &str) -> bool {
        self.from.iter().any(|observed| capture.ends_with(&observed.name))
    }
}

pub(crate) fn highest_hour(observed: &[Observed], score: &dyn Fn(&Sample) -> u32) -> u32 {
    observed.iter().flat_map(|it| it.highest_hours(score).into_values()).max().unwrap_or(0)
}
