//! The stream of a connected agent.

use super::{AgentState, Agents, reputation::QuarantineChange};
use netguard_cluster::wall_clock::now;
use netguard_core::{content::UsedContent, identity::Role, logs::LogStatus};
use netguard_proto::{
    convert::{Condition, LogReport},
    v1::{DecoyReport, EvidenceTotals},
};
use prometheus_client::metrics::gauge::Gauge;
use std::collections::{BTreeMap, BTreeSet};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The condition of a host whose clock is wrong. Responders report it themselves under the same name.
const CLOCK_OFF: &str = "clock.off";
/// The most loss counters stored for a sensor, by "stage.reason"; there are a few dozen.
const MAX_LOSSES: usize = 256;

/// An agent's stream. Dropping it marks the agent as disconnected.
#[derive(Debug)]
pub struct Connection {
    agents: Agents,
    key: (Role, String),
    serial: u64,
    /// Cancelled when the same agent opens another stream.
    pub replaced: CancellationToken,
    /// The address from which the replaced stream came, if there was one.
    pub replaced_address: Option<String>,
}

/// What an agent reports about itself when it connects.
#[derive(Debug, Clone, Default)]
pub struct ConnectingAgent {
    pub id: String,
    pub version: String,
    pub address: String,
    /// The firewall backend; responders only.
    pub backend: String,
    /// Identifies the process of a responder, or is 0.
    pub process: u64,
}

impl Agents {
    /// Marks an agent as connected until the [`Connection`] is dropped.
    #[must_use]
    pub fn connect(&self, role: Role, arriving: ConnectingAgent) -> Connection {
        let key = (role, arriving.id);
        let replaced = CancellationToken::new();
        let mut table = self.table();
        table.connections = table.connections.wrapping_add(1);
        let serial = table.connections;
        table.evict_disconnected();
        let agent = table.agents.entry(key.clone()).or_default();
        let before = agent.connection.replace((serial, replaced.clone()));
        let replaces = before.as_ref().map(|_| agent.address.clone());
        agent.last_seen = now();
        if matches!(role, Role::Sensor | Role::Decoy) {
            // They are found again in the messages of the new stream.
            agent.explained.clear();
        }
        agent.stopped.reconnect(agent.last_seen);
        if role == Role::Responder {
            agent.stopped.add_to(&self.stopped);
        }
        agent.processes.record(arriving.process, [&arriving.address, &agent.address], agent.last_seen);
        agent.version = arriving.version;
        agent.address = arriving.address;
        agent.backend = arriving.backend;
        agent.contents = None;
        drop(table);
        match before {
            Some((_, token)) => token.cancel(),
            None => self.adjust_connected_metric(role, 1),
        }
        Connection { agents: self.clone(), key, serial, replaced, replaced_address: replaces }
    }

    fn adjust_connected_metric(&self, role: Role, by: i64) {
        if let Some(gauge) = self.connected_metric(role) {
            gauge.inc_by(by);
        }
    }

    pub(super) fn connected_metric(&self, role: Role) -> Option<&Gauge> {
        match role {
            Role::Sensor => Some(&self.metrics.sensors_connected),
            Role::Responder => Some(&self.metrics.responders_connected),
            Role::Decoy => Some(&self.metrics.decoys_connected),
            _ => None,
        }
    }
}

impl Connection {
    #[must_use]
    pub fn id(&self) -> &str {
        &self.key.1
    }

    /// Records that a batch of the sensor arrived, with what the sensor dropped.
    pub fn record_batch(&self, losses: &BTreeMap<String, u64>) {
        self.update(|agent| {
            agent.last_seen = now();
            for (what, count) in losses {
                if agent.losses.len() < MAX_LOSSES || agent.losses.contains_key(what) {
                    let total = agent.losses.entry(what.clone()).or_default();
                    *total = total.saturating_add(*count);
                }
            }
        });
    }

    /// Replaces the conditions that a sensor reports, and returns the previous ones.
    #[must_use]
    pub fn replace_conditions(&self, conditions: &BTreeSet<String>) -> BTreeSet<String> {
        let mut before = BTreeSet::new();
        self.update(|agent| before = std::mem::replace(&mut agent.conditions, conditions.clone()));
        before
    }

    /// Records how the clock of a sensor's host is wrong, such as "15m behind", or that it is correct.
    pub fn record_clock(&self, offset: Option<String>) {
        let what = offset.map(|offset| { format!(
                "the host's clock is {offset}; the times of its evidence are corrected: check the host's time \
                 synchronisation, `timedatectl set-ntp true`"
            ) });
        self.explain(CLOCK_OFF, what);
    }

    /// Sets or removes the text of a sensor's condition that the coordinator has found.
    pub(crate) fn explain(&self, name: &str, what: Option<String>) {
        self.update(|agent| {
            agent.explained.retain(|it| it.name != name);
            agent.explained.extend(what.map(|what| Condition { name: name.to_owned(), what }));
        });
    }

    /// Records the invalid records of a batch. Returns whether the sensor is quarantined, and whether that has changed.
    #[must_use]
    pub fn record_invalid(&self, foreign: u64, malformed: u64) -> (bool, Option<QuarantineChange>) {
        let (mut quarantined, mut change) = (false, None);
        self.update(|agent| {
            change = agent.reputation.record_batch(foreign, malformed, now());
            quarantined = agent.reputation.is_quarantined();
        });
        (quarantined, change)
    }

    /// Records what became of all records of a sensor or decoy since its start.
    pub fn record_totals(&self, totals: EvidenceTotals) {
        self.update(|agent| agent.totals = Some(Box::new(totals)));
    }

    pub fn record_decoy(&self, report: DecoyReport) {
        self.update(|agent| {
            (agent.decoy, agent.last_seen) = (Some(Box::new(report)), now());
            agent.long_reports += 1;
        });
    }

    /// Records what content a sensor uses.
    pub fn record_content(&self, contents: Vec<UsedContent>) {
        self.update(|agent| {
            agent.contents = Some((Instant::now(), contents));
            agent.long_reports += 1;
        });
    }

    /// Replaces the states of the logs and services on a sensor's host. Returns the previous ones of its logs.
    #[must_use]
    pub fn replace_logs(&self, report: LogReport) -> Option<Vec<LogStatus>> {
        let mut before = None;
        self.update(|agent| {
            before = agent.logs.replace(report.logs);
            let is_same =
                before == agent.logs && agent.services == report.services && agent.pods == report.pods;
            agent.long_reports += u64::from(!is_same);
            (agent.services, agent.pods) = (report.services, report.pods);
        });
        before
    }

    /// Records that the judges received everything up to this sequence number.
    pub fn record_acknowledged(&self, sequence: u64) {
        self.update(|agent| agent.acknowledged = sequence);
    }

    fn update(&self, change: impl FnOnce(&mut AgentState)) {
        let mut table = self.agents.table();
        if let Some(agent) = table.agents.get_mut(&self.key)
            && agent.connection.as_ref().is_some_and(|(serial, _)| *serial == self.serial)
        {
            change(agent);
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let mut left = false;
        self.update(|agent| {
            agent.connection = None;
            (agent.decoy, agent.totals) = (None, None);
            agent.stopped.leave_sums();
            agent.last_seen = now();
            left = true;
        });
        if left {
            self.agents.adjust_connected_metric(self.key.0, -1);
        }
    }
}
