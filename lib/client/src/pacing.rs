//! Spreads the connections of a large fleet over time, after its coordinators were lost or could not be reached.
//!
//! Invariant: agents of a small fleet never pause here, nor does an agent that leaves a coordinator that still works.

use crate::replace;
use std::{
    fs,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::time::{Instant, sleep_until};

/// The most agents that may connect at the same moment: 100 hosts with sensor, responder and decoy.
pub const SMALL_FLEET: u32 = 300;
/// When one of three coordinators is lost, each of the others then gets about 400 connections a second.
const PAUSE_PER_AGENT: Duration = Duration::from_micros(400);
const LONGEST_PAUSE: Duration = Duration::from_secs(20);
/// An agent repeats a failed attempt within this time: three timeouts and its longest backoff.
const REPEATED_WITHIN: Duration = Duration::from_secs(20);
/// The file beside the identity with the number of agents. Small fleets need none.
const FILE: &str = "fleet";

/// When an agent may connect. Clones share the state.
#[derive(Debug, Clone, Default)]
pub(crate) struct Pacing(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    file: Option<PathBuf>,
    fleet_agents: u32,
    not_before: Option<Instant>,
    /// The beginning of the last attempt, until one succeeds.
    attempted_at: Option<Instant>,
}

impl Pacing {
    /// Reads the size of the fleet in the directory of an identity. Without it, the fleet counts as small.
    pub(crate) fn beside_identity(directory: &Path) -> Self {
        let file = directory.join(FILE);
        let fleet_agents = fs::read_to_string(&file).unwrap_or_default().trim().parse().unwrap_or(0);
        Self(Arc::new(Mutex::new(State { file: Some(file), fleet_agents, ..State::default() })))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn fleet_agents(&self) -> u32 {
        self.state().fleet_agents
    }

    /// Sets the size of the fleet, and stores it if the fleet has become large or small.
    pub(crate) fn set_fleet_agents(&self, agents: u32) {
        let mut state = self.state();
        if (agents > SMALL_FLEET) != (state.fleet_agents > SMALL_FLEET)
            && let Some(file) = &state.file
            && let Err(error) = replace::file(file, format!("{agents}\n").as_bytes(), 0o644)
        {
            tracing::warn!(file = %file.display(), %error, "cannot store the size of the fleet; check the disk");
        }
        state.fleet_agents = agents;
    }

    /// Delays the next attempt, after a failure that other agents probably have too.
    pub(crate) fn pause(&self) {
        let mut state = self.state();
        // If no coordinator could be reached, the whole fleet waits and not only the agents of one.
        let per_agent = if state.attempted_at.is_some() { PAUSE_PER_AGENT * 2 } else { PAUSE_PER_AGENT };
        let longest = (per_agent * state.fleet_agents.saturating_sub(SMALL_FLEET)).min(LONGEST_PAUSE);
        state.not_before = Some(Instant::now() + longest.mul_f64(rand::random_range(0.0..=1.0)));
    }

    /// Waits until the next attempt may begin.
    pub(crate) async fn wait(&self) {
        let not_before = self.state().not_before;
        if let Some(end) = not_before.filter(|end| *end > Instant::now()) {
            sleep_until(end).await;
        }
    }

    pub(crate) fn set_connecting(&self, is_connecting: bool) {
        self.state().attempted_at = is_connecting.then(Instant::now);
    }

    /// Returns whether the agent is trying to connect, so that a second connection would be wasted.
    pub(crate) fn is_connecting(&self) -> bool {
        let state = self.state();
        // Only agents on hosts learn of a large fleet, and they never stop trying.
        let keeps_trying = state.fleet_agents > SMALL_FLEET;
        state.attempted_at.is_some_and(|began| keeps_trying || began.elapsed() < REPEATED_WITHIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn pauses_grow_with_the_fleet_whose_size_survives_a_restart() {
        for (agents, expected_ms) in
            [(SMALL_FLEET, 0..=0), (20_000, 4_000..=8_000), (u32::MAX, 10_000..=20_001)]
        {
            let directory = tempfile::tempdir().unwrap();
            Pacing::beside_identity(directory.path()).set_fleet_agents(agents);
            let (pacing, mut longest) = (Pacing::beside_identity(directory.path()), 0);
            for _ in 0..100 {
                let began = Instant::now();
                pacing.pause();
                pacing.wait().await;
                longest = longest.max(began.elapsed().as_millis());
            }
            assert!(expected_ms.contains(&longest), "{agents} agents: {longest} ms");
        }
    }
}
