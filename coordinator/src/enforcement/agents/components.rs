//! The conditions of components that have no stream to a coordinator: outputs, channels, and the console of a single host.
//!
//! Invariant: a condition ends unless it is reported again, so that a relay that has stopped leaves none behind.

use netguard_core::alert::Problem;
use netguard_proto::{
    convert::{AgentStatus, Condition},
    v1::{ChannelBackup, RelayRank},
};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::time::Instant;

/// The role under which coordinators describe these components to each other.
pub(crate) const COMPONENT_ROLE: &str = "component";
/// Time for which a report counts. It is repeated every 5 s at least.
const VALID_FOR: Duration = Duration::from_secs(15);
/// The most programs whose reports are kept. A cluster has two or three relays.
const MAX_REPORTERS: usize = 16;
/// The most conditions of one program: one for each output and channel of a relay, and a few more.
const MAX_CONDITIONS: usize = 128;

/// The name of a component, such as `channel slack`, and its condition.
pub type ComponentCondition = (String, Condition);

/// What programs have reported to this coordinator. Clones share the same state.
#[derive(Debug, Clone, Default)]
pub struct Components(Arc<Mutex<Reports>>);

#[derive(Debug, Default)]
struct Reports {
    by_reporter: BTreeMap<String, (Instant, Vec<ComponentCondition>)>,
    is_without_relay: bool,
    /// Conditions that this coordinator has found, by component, each until a time.
    held: BTreeMap<String, (Instant, Condition)>,
    channels: Option<ChannelBackup>,
    /// When a relay of each rank reported last.
    relay_ranks: BTreeMap<RelayRank, Instant>,
    settings_file: Option<String>,
}

impl Components {
    /// Replaces the conditions that a program has reported.
    pub fn report(&self, reporter: &str, mut conditions: Vec<ComponentCondition>) {
        let mut reports = self.reports();
        reports.by_reporter.retain(|name, (at, _)| name != reporter && at.elapsed() < VALID_FOR);
        if !conditions.is_empty() && reports.by_reporter.len() < MAX_REPORTERS {
            conditions.truncate(MAX_CONDITIONS);
            reports.by_reporter.insert(reporter.to_owned(), (Instant::now(), conditions));
        }
    }

    /// Shows a condition of a component for some time.
    pub(crate) fn hold(&self, component: String, condition: Condition, time: Duration) {
        let (held, now) = (&mut self.reports().held, Instant::now());
        held.retain(|name, (until, _)| *until > now && *name != component);
        if held.len() < MAX_CONDITIONS {
            held.insert(component, (now + time, condition));
        }
    }

    /// Does the same with the usual text of a problem.
    pub(crate) fn hold_problem(&self, component: String, kind: &str, time: Duration) {
        self.hold(component, Condition { name: kind.to_owned(), what: Problem::describe(kind) }, time);
    }

    /// Returns the latest alert channels that this coordinator knows.
    pub(crate) fn channels(&self) -> Option<ChannelBackup> {
        self.reports().channels.clone()
    }

    /// Keeps channels, unless later ones are known.
    pub(crate) fn set_channels(&self, channels: ChannelBackup) {
        let known = &mut self.reports().channels;
        *known = known.take().into_iter().chain([channels]).max_by_key(|found| found.received_at);
    }

    pub(crate) fn record_relay(&self, rank: RelayRank) {
        self.reports().relay_ranks.insert(rank, Instant::now());
    }

    /// Returns the earliest rank among the relays that report to this coordinator.
    pub(crate) fn first_relay_rank(&self) -> Option<RelayRank> {
        self.reports().relay_ranks.iter().find(|(_, at)| at.elapsed() < VALID_FOR).map(|(rank, _)| *rank)
    }

    /// Records whether a single host needs a relay, whatever its earlier settings have left in the ledger.
    pub fn expect_relay(&self, is_needed: bool) {
        self.reports().is_without_relay = !is_needed;
    }

    /// Records the configuration file of `netguard run`, for remedies.
    pub fn set_settings_file(&self, file: String) {
        self.reports().settings_file = Some(file);
    }

    pub(crate) fn settings_file(&self) -> Option<String> {
        self.reports().settings_file.clone()
    }

    pub(crate) fn may_have_relay(&self) -> bool {
        !self.reports().is_without_relay
    }

    /// Describes each component with a condition like an agent.
    pub(super) fn describe_all(&self) -> Vec<AgentStatus> {
        let reports = self.reports();
        let valid = reports.by_reporter.values().filter(|(at, _)| at.elapsed() < VALID_FOR);
        let describe = |(component, condition): &ComponentCondition| AgentStatus {
            id: component.clone(),
            role: COMPONENT_ROLE.to_owned(),
            connected: true,
            conditions: vec![condition.name.clone()],
            explained: vec![condition.clone()],
            ..AgentStatus::default()
        };
        let held = reports.held.iter().filter(|(_, (until, _))| *until > Instant::now());
        let held = held.map(|(component, (_, condition))| describe(&(component.clone(), condition.clone())));
        valid.flat_map(|(_, conditions)| conditions).map(describe).chain(held).collect()
    }

    fn reports(&self) -> MutexGuard<'_, Reports> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_condition_ends_with_the_next_report_or_without_any() {
        let components = Components::default();
        let condition = Condition { name: "channel.failing".to_owned(), what: "why".to_owned() };
        components.report("relay-1", vec![("channel mail".to_owned(), condition.clone())]);
        components.report("relay-2", vec![("channel slack".to_owned(), condition)]);
        components.report("relay-1", Vec::new());
        let names: Vec<_> = components.describe_all().into_iter().map(|component| component.id).collect();
        assert_eq!(names, ["channel slack"]);
        tokio::time::advance(VALID_FOR).await;
        assert!(components.describe_all().is_empty());
    }
}
