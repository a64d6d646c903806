//! Trials: each generates an attack at one rate, or ordinary traffic, and judges it.

use super::{
    access_log,
    attack::{Attack, Observer},
    capture::{Capture, Direction},
    ordinary::{self, Conditions, OrdinaryScenario},
};
use crate::{
    bench::engine::recording::Recording,
    evaluate::{
        comparison::{EvaluatedCapture, JudgedCapture, Outcome},
        replay::CaptureEvidence,
        sensors::HostSensors,
        truth::{Sources, Truth, TruthLabel},
    },
    traffic::{Traffic, fleet::Fleet},
};
use anyhow::Context;
use netguard_core::{
    kind::Kind,
    policy::{Mode, Policy},
};
use netguard_sensor::capture::{FrameSource, NextFrame};
use std::{fs::File, io::BufWriter, path::Path};

/// The rate that reaches the threshold.
pub(super) const THRESHOLD_RATE: u64 = 100;
/// The fleet in which the traffic takes place.
const FLEET: Fleet = Fleet { size: 12 };

/// The traffic of a trial.
#[derive(Debug, Clone, Copy)]
pub(super) enum Scenario {
    /// An attack, with its rate in percent of the threshold.
    Attack(&'static Attack, u64),
    /// Ordinary traffic, as a multiple of the usual amount.
    Ordinary(&'static OrdinaryScenario, u64),
}

impl Scenario {
    /// Returns the kind of the attack, or the one that the ordinary traffic resembles.
    pub(super) fn kind(self) -> Kind {
        match self {
            Self::Attack(attack, _) => attack.kind(),
            Self::Ordinary(ordinary, _) => ordinary.resembles,
        }
    }
}

/// One scenario with one seed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Trial {
    pub(super) what: Scenario,
    pub(super) seed: u64,
}

/// A trial and its result.
#[derive(Debug)]
pub(super) struct TrialResult {
    pub(super) trial: Trial,
    pub(super) case: EvaluatedCapture,
    /// Whether it was only tried to find the lowest rate.
    pub(super) is_search_step: bool,
}

/// What is seen of ordinary traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum View {
    /// A capture of all packets, as at a switch.
    Switch,
    /// A sensor on each host of the fleet.
    Hosts,
    /// A capture of one direction, as behind asymmetric routing or at a mirror port.
    OneWay(Direction),
}

impl View {
    /// Returns the view for a seed. Eight consecutive seeds have each view with both IP versions.
    fn of(seed: u64) -> Self {
        match (seed >> 1) & 3 {
            0 => Self::Switch,
            1 => Self::Hosts,
            2 => Self::OneWay(Direction::Inbound),
            _ => Self::OneWay(Direction::Outbound),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Switch => "one capture",
            Self::Hosts => "a sensor on each host",
            Self::OneWay(Direction::Inbound) => "only inbound packets",
            Self::OneWay(Direction::Outbound) => "only outbound packets",
        }
    }
}

impl Trial {
    /// Returns a description for people, which is also the name of the capture file.
    pub(super) fn name(&self) -> String {
        let seed = self.seed;
        match self.what {
            Scenario::Attack(attack, rate) => {
                let shape = attack.shape(seed);
                let family = if shape.is_ipv6 { "IPv6" } else { "IPv4" };
                let view = if shape.is_one_way { "one way" } else { "both ways" };
                let sources = if shape.has_many_sources { "many sources" } else { "one source" };
                format!("{} at {rate} % ({family}, {view}, {sources}, seed {seed})", attack.name)
            }
            Scenario::Ordinary(ordinary, rate) => {
                let view = self.view_name();
                format!("{} at {rate} times the usual amount ({view}, seed {seed})", ordinary.name)
            }
        }
    }

    /// Returns the IP version of ordinary traffic, and what is seen of it.
    pub(super) fn view_name(&self) -> String {
        let family = if is_ipv6(self.seed) { "IPv6" } else { "IPv4" };
        format!("{family}, {}", View::of(self.seed).name())
    }

    /// Generates the traffic, and returns the expected result.
    fn generate(&self) -> (Traffic, Truth) {
        match self.what {
            Scenario::Attack(attack, rate) => {
                let attempt = attack.attempt(rate, self.seed);
                let mut traffic = Traffic::new(FLEET, attempt.span(), self.seed ^ (rate << 32));
                let sources = (attack.generate)(&mut traffic, attempt);
                let verdict = if rate < THRESHOLD_RATE { TruthLabel::Weak } else { TruthLabel::Attack };
                let truth = Truth { path: self.name(), verdict, kinds: attack.kinds.to_vec(), sources };
                (traffic, truth)
            }
            Scenario::Ordinary(ordinary, rate) => {
                let mut traffic = Traffic::new(FLEET, ordinary.duration, self.seed ^ (rate << 32));
                let conditions = Conditions { rate, is_ipv6: is_ipv6(self.seed) };
                if let View::OneWay(_) = View::of(self.seed) {
                    ordinary::connect_now_and_then(&mut traffic, conditions);
                }
                (ordinary.generate)(&mut traffic, conditions);
                let truth = Truth {
                    path: self.name(),
                    verdict: TruthLabel::Benign,
                    kinds: Vec::new(),
                    sources: Sources::None,
                };
                (traffic, truth)
            }
        }
    }

    pub(super) fn judge(&self) -> TrialResult {
        let (mut traffic, truth) = self.generate();
        let policy = Policy { mode: Mode::Enforce, ..Policy::default() };
        let judged = match self.observer() {
            Observer::Hosts => judge_at_hosts(&mut traffic, &policy),
            Observer::AccessLog => access_log::judge(&mut traffic, &policy),
            Observer::Capture => {
                let begins_at = traffic.now();
                CaptureEvidence::from_generated(&mut self.capture(&mut traffic), begins_at).judge(&policy)
            }
        };
        let mut case = EvaluatedCapture::new(Some(&truth), truth.path.clone(), judged);
        // A policy can enforce these decisions, so their look-alikes must not cause them.
        for found in case.judged.decisions.iter().filter(|found| found.is_unseen() && !truth.is_attack()) {
            case.outcome = Some(Outcome::Alarmed);
            case.wrong.push(format!("{} of {} for {}", found.verb, found.target, found.reason));
        }
        TrialResult { trial: *self, case, is_search_step: false }
    }

    fn observer(&self) -> Observer {
        match self.what {
            Scenario::Attack(attack, _) => attack.observer,
            Scenario::Ordinary(..) if View::of(self.seed) == View::Hosts => Observer::Hosts,
            Scenario::Ordinary(..) => Observer::Capture,
        }
    }

    fn capture<'a>(&self, traffic: &'a mut Traffic) -> Capture<'a> {
        let direction = match (self.what, View::of(self.seed)) {
            (Scenario::Attack(attack, _), _) => {
                let of_attacker = if attack.is_inside { Direction::Outbound } else { Direction::Inbound };
                attack.shape(self.seed).is_one_way.then_some(of_attacker)
            }
            (Scenario::Ordinary(..), View::OneWay(direction)) => Some(direction),
            (Scenario::Ordinary(..), _) => None,
        };
        Capture::new(traffic, direction)
    }

    /// Writes the capture to a file in `directory`.
    pub(super) fn write(&self, directory: &Path) -> anyhow::Result<()> {
        let mut traffic = self.generate().0;
        let mut capture = self.capture(&mut traffic);
        let mut recording = Recording::default();
        while let Ok(NextFrame::Frame(frame)) = capture.next() {
            recording.push(&frame);
        }
        let name = self.name().replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
        let path = directory.join(format!("{name}.pcap"));
        let context = || format!("cannot write {}", path.display());
        std::fs::create_dir_all(directory).with_context(context)?;
        recording.write_pcap(&mut BufWriter::new(File::create(&path).with_context(context)?))
    }
}

impl TrialResult {
    pub(super) fn is_found(&self) -> bool {
        self.case.outcome == Some(Outcome::Found)
    }

    /// Returns whether an attack that reaches its threshold was missed, or an innocent source was named.
    pub(super) fn is_wrong(&self) -> bool {
        !self.case.wrong.is_empty()
    }
}

fn judge_at_hosts(traffic: &mut Traffic, policy: &Policy) -> JudgedCapture {
    let seconds = traffic.span().as_secs_f64();
    let mut sensors = HostSensors::new(traffic.fleet, policy, traffic.now());
    while let Some(sent) = traffic.next() {
        sensors.process(&sent);
    }
    JudgedCapture {
        suspects: sensors.listed(),
        alerts: [].into(),
        packets: sensors.packets(),
        seconds,
        records: usize::try_from(sensors.records).unwrap_or(usize::MAX),
        decisions: sensors.found.clone(),
        warnings: sensors.warnings(),
        broken: None,
    }
}

fn is_ipv6(seed: u64) -> bool {
    seed & 1 == 1
}
