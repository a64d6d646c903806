//! Decides how many agents a coordinator releases, so that they spread evenly again after another one was away.
//!
//! Invariant: releases that bring no agents to the emptiest coordinator are repeated ever more rarely. Agents may know
//! only one address, or be behind a load balancer that always chooses the same.

use netguard_client::pacing::SMALL_FLEET;

/// Releasing begins this many percent above the mean, and ends at the second number.
const BEGIN_PERCENT: u64 = 5;
const END_PERCENT: u64 = 1;
/// Seconds for which members and the number of all agents must have been steady.
const CALM_SECONDS: u32 = 5;
/// Seconds after which releases must have had an effect.
const TRIAL_SECONDS: u32 = 10;
/// The same while released agents are still connecting. A coordinator that has just started can be slow to accept them.
const SLOW_TRIAL_SECONDS: u32 = 60;
/// Seconds of the first pause after releases without effect. It doubles up to 128 times that, which is 21 hours.
const REST_SECONDS: u32 = 600;
const MAX_DOUBLINGS: u32 = 7;

/// What a coordinator remembers from one second to the next.
#[derive(Debug, Default)]
pub(super) struct Balance {
    others: usize,
    total: u64,
    wait_seconds: u32,
    failures: u32,
    trial: Option<Trial>,
}

/// The releases since their effect was last checked.
#[derive(Debug, Default)]
struct Trial {
    seconds: u32,
    released: u64,
    emptiest_before: u32,
    total_before: u64,
}

impl Balance {
    /// Returns the number of agents to release in this second. `others` has those of the coordinators that accept more.
    pub(super) fn step(&mut self, own: u32, others: &[u32]) -> u32 {
        let total: u64 = others.iter().chain([&own]).copied().map(u64::from).sum();
        if others.len() != self.others {
            *self = Self { others: others.len(), ..Self::default() };
        }
        if total.abs_diff(self.total) > total / 50 {
            self.wait_seconds = self.wait_seconds.max(CALM_SECONDS);
        }
        self.total = total;
        self.wait_seconds = self.wait_seconds.saturating_sub(1);

        let mean = total / (others.len() as u64 + 1);
        let margin = if self.trial.is_some() { END_PERCENT } else { BEGIN_PERCENT };
        if total <= u64::from(SMALL_FLEET) || u64::from(own) <= mean + mean * margin / 100 {
            self.trial = None;
            return 0;
        }
        if self.wait_seconds > 0 {
            return 0;
        }
        self.release(own.div_ceil(100), others.iter().copied().min().unwrap_or(own))
    }

    fn release(&mut self, agents: u32, emptiest: u32) -> u32 {
        if let Some(trial) = self.trial.as_mut().filter(|trial| trial.seconds >= TRIAL_SECONDS) {
            let has_effect = u64::from(emptiest.saturating_sub(trial.emptiest_before)) * 8 >= trial.released;
            let are_connecting = trial.total_before.saturating_sub(self.total) * 8 >= trial.released;
            if !has_effect && are_connecting && trial.seconds < SLOW_TRIAL_SECONDS {
                trial.seconds += 1;
                return 0;
            }
            self.trial = None;
            if !has_effect {
                self.wait_seconds = REST_SECONDS << self.failures.min(MAX_DOUBLINGS);
                self.failures += 1;
                return 0;
            }
        }
        let new = Trial { emptiest_before: emptiest, total_before: self.total, ..Trial::default() };
        let trial = self.trial.get_or_insert(new);
        trial.seconds += 1;
        trial.released += u64::from(agents);
        agents
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of releases. `target` chooses the next coordinator from the last one and a running number.
    fn run(agents: &mut [u32; 3], seconds: u32, target: fn(usize, usize) -> usize) -> usize {
        let (mut balances, mut released) = (<[Balance; 3]>::default(), 0);
        for _ in 0..seconds {
            for (node, balance) in balances.iter_mut().enumerate() {
                for _ in 0..balance.step(agents[node], &[agents[(node + 1) % 3], agents[(node + 2) % 3]]) {
                    agents[node] -= 1;
                    agents[target(node, released)] += 1;
                    released += 1;
                }
            }
        }
        released
    }

    #[test]
    fn agents_spread_evenly_again_also_behind_a_load_balancer_and_then_stay() {
        let targets: [fn(usize, usize) -> usize; 2] = [|left, n| (left + 1 + n % 2) % 3, |_, n| n % 3];
        for target in targets {
            let mut agents = [10_000, 10_000, 0];
            run(&mut agents, 150, target);
            assert!(agents.iter().all(|own| (6_400..6_900).contains(own)), "{agents:?}");
            assert_eq!(run(&mut agents, 3_600, target), 0);
        }
    }

    #[test]
    fn small_fleets_and_agents_that_cannot_move_are_left_alone() {
        assert_eq!(run(&mut [SMALL_FLEET, 0, 0], 3_600, |_, n| n % 3), 0);
        let in_a_day = run(&mut [10_000, 0, 0], 86_400, |left, _| left);
        assert!((1..10_000).contains(&in_a_day), "{in_a_day}");
    }

    #[test]
    fn a_coordinator_that_is_slow_to_accept_agents_gets_its_share() {
        let (mut balances, mut agents) = (<[Balance; 2]>::default(), [10_000, 10_000, 0]);
        // Each entry has the agents that arrive in one of the next 15 seconds.
        let mut connecting = std::collections::VecDeque::from([0; 15]);
        for _ in 0..150 {
            agents[2] += connecting.pop_front().unwrap();
            let released =
                [0, 1].map(|node| balances[node].step(agents[node], &[agents[1 - node], agents[2]]));
            (agents[0], agents[1]) = (agents[0] - released[0], agents[1] - released[1]);
            connecting.push_back(released.iter().sum());
        }
        assert!(agents.iter().all(|own| *own > 5_000), "{agents:?}");
    }
}
