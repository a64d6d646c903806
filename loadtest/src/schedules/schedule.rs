//! One schedule: its steps and its ending, determined by a seed.
//!
//! Invariant: only steps that are possible are drawn. For example, a responder is started only if it is not
//! running. Other programs change the firewall only while the responder can repair it: a responder that has
//! not reached the cluster since its start restores nothing (fail-static).

use crate::world::COORDINATORS;
use netguard_testkit::random::SeededRandom;
use std::{fmt, time::Duration};

/// Number of steps in one schedule.
const STEPS: std::ops::Range<usize> = 3..8;
/// Pause before each step.
const PAUSE: std::ops::Range<Duration> = Duration::from_millis(50)..Duration::from_millis(1_000);
/// Seconds for which the second attacker is blocked. The block expires during the schedule.
const SHORT_BLOCK_SECONDS: std::ops::Range<usize> = 3..7;
/// Seconds by which the host's clock is set ahead: small steps as from an NTP client, and a large one as by
/// hand. It is never set back by more than the time for which a rule may outlive its decision, since a
/// disconnected host would then keep its rules for longer.
const CLOCK_OFFSETS: [i32; 4] = [0, 3, -3, 30];

/// A network partition between the host and some of the coordinators.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Partition {
    /// The affected coordinators: `count` of them, beginning with the index `from` and continuing at the
    /// start of the list.
    pub(super) from: usize,
    pub(super) count: usize,
    pub(super) lost_packets: LostPackets,
}

/// The direction in which packets are lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LostPackets {
    FromHost,
    ToHost,
    Both,
}

impl Partition {
    pub(super) fn affects(self, coordinator: usize) -> bool {
        (coordinator + COORDINATORS - self.from) % COORDINATORS < self.count
    }
}

/// One step of a schedule. Coordinators are named by their index in the world's list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// Kills the responder with SIGKILL.
    Kill,
    /// Ends the responder with SIGTERM.
    Terminate,
    Start,
    /// Ends the old program with SIGTERM and starts the new one.
    Upgrade,
    Partition(Partition),
    Heal,
    /// Kills the coordinator with SIGKILL.
    KillCoordinator(usize),
    RestartCoordinator(usize),
    /// Takes down the link of the coordinator.
    Unplug(usize),
    Plug(usize),
    /// Another program changes the firewall. The number selects one of the ways that the backend has.
    Tamper(usize),
    /// Switches enforcement off with `netguard-responder flush`.
    Flush,
    Resume,
    /// Sets the host's clock this number of seconds ahead of all other clocks.
    SetClock(i32),
}

/// The last step of a schedule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    /// The decision is lifted, and the responder removes its rules.
    Lift,
    /// `netguard-responder panic` is called while the responder is running.
    Panic,
    /// The responder is stopped and uninstalled.
    Uninstall,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Schedule {
    pub(super) seed: u64,
    pub(super) short_block: Duration,
    pub(super) steps: Vec<(Duration, Step)>,
    pub(super) ending: Ending,
}

/// The state to which the steps so far have led.
#[derive(Debug, Clone, Copy)]
pub(super) struct State {
    pub(super) running: bool,
    /// Whether the responder has reached the cluster since it started.
    pub(super) has_reached_cluster: bool,
    /// Whether enforcement is switched off by hand.
    pub(super) is_switched_off: bool,
    pub(super) partition: Option<Partition>,
    pub(super) killed: Option<usize>,
    pub(super) unplugged: Option<usize>,
    /// Seconds by which the host's clock is ahead.
    pub(super) clock: i32,
}

impl State {
    /// The state at the start: the responder runs and enforces the decisions of the cluster.
    pub(super) const INITIAL: Self = Self {
        running: true,
        has_reached_cluster: true,
        is_switched_off: false,
        partition: None,
        killed: None,
        unplugged: None,
        clock: 0,
    };

    /// Returns whether the host can reach no running coordinator.
    pub(super) fn is_isolated(&self) -> bool {
        (0..COORDINATORS).all(|coordinator| {
            self.partition.is_some_and(|cut| cut.affects(coordinator))
                || self.killed == Some(coordinator)
                || self.unplugged == Some(coordinator)
        })
    }

    /// Returns the state after a step.
    pub(super) fn after(mut self, step: Step) -> Self {
        match step {
            Step::Kill | Step::Terminate => (self.running, self.has_reached_cluster) = (false, false),
            Step::Start | Step::Upgrade => (self.running, self.has_reached_cluster) = (true, false),
            Step::Partition(partition) => self.partition = Some(partition),
            Step::Heal => self.partition = None,
            Step::KillCoordinator(coordinator) => self.killed = Some(coordinator),
            Step::RestartCoordinator(_) => self.killed = None,
            Step::Unplug(coordinator) => self.unplugged = Some(coordinator),
            Step::Plug(_) => self.unplugged = None,
            Step::Flush => self.is_switched_off = true,
            Step::Resume => self.is_switched_off = false,
            Step::SetClock(ahead) => self.clock = ahead,
            Step::Tamper(_) => {}
        }
        self.has_reached_cluster |= self.running && !self.is_isolated();
        self
    }
}

impl Schedule {
    pub(super) fn from_seed(seed: u64) -> Self {
        let mut random = SeededRandom::new(seed);
        let short_block =
            u64::try_from(SHORT_BLOCK_SECONDS.start + random.below(SHORT_BLOCK_SECONDS.len())).unwrap_or(3);
        let mut state = State::INITIAL;
        let mut steps = Vec::new();
        for _ in 0..STEPS.start + random.below(STEPS.len()) {
            let Some(step) = draw_step(&mut random, state) else { break };
            steps.push((random.duration(PAUSE.start, PAUSE.end), step));
            state = state.after(step);
        }
        let ending = random.weighted(&[(2, Ending::Lift), (1, Ending::Panic), (2, Ending::Uninstall)]);
        Self {
            seed,
            short_block: Duration::from_secs(short_block),
            steps,
            ending: ending.unwrap_or(Ending::Lift),
        }
    }
}

fn draw_step(random: &mut SeededRandom, state: State) -> Option<Step> {
    let coordinator = random.below(COORDINATORS);
    let partition = Partition {
        from: coordinator,
        // The loss of all coordinators is the most important case.
        count: random.weighted(&[(1, 1), (1, 2), (3, COORDINATORS)]).unwrap_or(1),
        lost_packets: random
            .weighted(&[(1, LostPackets::FromHost), (1, LostPackets::ToHost), (1, LostPackets::Both)])
            .unwrap_or(LostPackets::Both),
    };
    let tamper = Step::Tamper(random.below(1 << 16));
    let offsets: Vec<_> = CLOCK_OFFSETS.into_iter().filter(|ahead| *ahead != state.clock).collect();
    let ahead = offsets.get(random.below(offsets.len())).copied().unwrap_or(0);
    let mut choices = vec![(2, Step::SetClock(ahead))];
    if state.running {
        choices.extend([(3, Step::Kill), (2, Step::Terminate), (3, Step::Upgrade)]);
    } else {
        choices.push((8, Step::Start));
    }
    choices.push(state.partition.map_or((3, Step::Partition(partition)), |_| (3, Step::Heal)));
    match (state.killed, state.unplugged) {
        // Two of the three coordinators must be available: nothing can be decided without a majority.
        (None, None) => {
            choices.extend([(2, Step::KillCoordinator(coordinator)), (1, Step::Unplug(coordinator))]);
        }
        (Some(killed), _) => choices.push((3, Step::RestartCoordinator(killed))),
        (None, Some(unplugged)) => choices.push((3, Step::Plug(unplugged))),
    }
    if state.is_switched_off {
        choices.push((4, Step::Resume));
    } else {
        choices.push((1, Step::Flush));
        if state.running && state.has_reached_cluster {
            choices.push((4, tamper));
        }
    }
    random.weighted(&choices)
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill => write!(f, "kill -9 of the responder"),
            Self::Terminate => write!(f, "SIGTERM to the responder"),
            Self::Start => write!(f, "the responder starts"),
            Self::Upgrade => write!(f, "the responder is upgraded"),
            Self::Partition(partition) => {
                let affected: Vec<_> = (0..COORDINATORS)
                    .filter(|coordinator| partition.affects(*coordinator))
                    .map(|coordinator| (coordinator + 1).to_string())
                    .collect();
                let lost = match partition.lost_packets {
                    LostPackets::FromHost => "packets to",
                    LostPackets::ToHost => "packets from",
                    LostPackets::Both => "all packets from and to",
                };
                write!(f, "{lost} coordinators {} are lost", affected.join(", "))
            }
            Self::Heal => write!(f, "packets are delivered again"),
            Self::KillCoordinator(coordinator) => write!(f, "kill -9 of coordinator {}", coordinator + 1),
            Self::RestartCoordinator(coordinator) => write!(f, "coordinator {} starts", coordinator + 1),
            Self::Unplug(coordinator) => write!(f, "coordinator {} loses its link", coordinator + 1),
            Self::Plug(coordinator) => write!(f, "coordinator {} has its link again", coordinator + 1),
            Self::Tamper(number) => write!(f, "another program changes the firewall ({number})"),
            Self::Flush => write!(f, "netguard-responder flush"),
            Self::Resume => write!(f, "netguard-responder resume"),
            Self::SetClock(ahead) => write!(f, "the host's clock is set: {ahead:+} s"),
        }
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (pause, step) in &self.steps {
            writeln!(f, "  after {:>4} ms: {step}", pause.as_millis())?;
        }
        let ending = match self.ending {
            Ending::Lift => "the decision is lifted",
            Ending::Panic => "netguard-responder panic, with the responder running",
            Ending::Uninstall => "the responder is uninstalled",
        };
        write!(f, "  at the end: {ending}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn a_seed_determines_the_schedule_and_only_possible_steps_are_drawn() {
        assert_eq!(Schedule::from_seed(5), Schedule::from_seed(5));
        let mut drawn = BTreeSet::new();
        for seed in 0..2_000 {
            let schedule = Schedule::from_seed(seed);
            assert!(STEPS.contains(&schedule.steps.len()));
            let mut state = State::INITIAL;
            for (_, step) in &schedule.steps {
                let possible = match step {
                    Step::Kill | Step::Terminate | Step::Upgrade => state.running,
                    Step::Start => !state.running,
                    Step::Partition(cut) => {
                        state.partition.is_none() && (1..=COORDINATORS).contains(&cut.count)
                    }
                    Step::Heal => state.partition.is_some(),
                    Step::KillCoordinator(_) | Step::Unplug(_) => {
                        state.killed.is_none() && state.unplugged.is_none()
                    }
                    Step::RestartCoordinator(index) => state.killed == Some(*index),
                    Step::Plug(index) => state.unplugged == Some(*index),
                    Step::Tamper(_) => state.running && state.has_reached_cluster && !state.is_switched_off,
                    Step::Flush => !state.is_switched_off,
                    Step::Resume => state.is_switched_off,
                    Step::SetClock(ahead) => *ahead != state.clock,
                };
                assert!(possible, "{step} in {state:?} of\n{schedule}");
                drawn.insert(step.to_string().split([' ', '(']).take(2).collect::<String>());
                state = state.after(*step);
            }
        }
        assert!(drawn.len() >= 13, "{drawn:?}");
    }

    #[test]
    fn a_host_is_isolated_if_it_reaches_no_running_coordinator() {
        let partition = Partition { from: 1, count: 2, lost_packets: LostPackets::Both };
        assert_eq!([0, 1, 2].map(|index| partition.affects(index)), [false, true, true]);
        let two_lost = State::INITIAL.after(Step::Partition(partition));
        assert!(!two_lost.is_isolated());
        assert!(two_lost.after(Step::KillCoordinator(0)).is_isolated());
        let started = two_lost.after(Step::Unplug(0)).after(Step::Kill).after(Step::Start);
        assert!(started.running && !started.has_reached_cluster);
        assert!(started.after(Step::Plug(0)).has_reached_cluster);
    }
}
