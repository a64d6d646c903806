//! The result of a run. Processor time and memory are those of all three coordinators, unless a name says otherwise.

use crate::figures::{Percentiles, round};
use serde::Serialize;
use std::{collections::BTreeMap, time::Duration};

#[derive(Debug, Default, Serialize)]
pub(super) struct Figures {
    pub(super) ok: bool,
    /// The checks that failed, each with what was found instead.
    pub(super) failed: Vec<String>,
    pub(super) hosts: u32,
    pub(super) sent: u64,
    pub(super) judged: u64,
    pub(super) shed: BTreeMap<String, u64>,
    pub(super) sums_equal: bool,
    /// Includes repeated records and those of the real hosts.
    pub(super) judged_by_coordinators: f64,
    /// In the second quarter of the load, as acknowledged. In the first, sensors begin to gather evidence.
    pub(super) judged_per_second: f64,
    pub(super) attack_found: bool,
    pub(super) attack_found_seconds: Option<f64>,
    /// Terms of Raft, without the one that a killed leader needs.
    pub(super) elections: u64,
    /// In the history that lacks most.
    pub(super) events_lost: Option<u64>,
    pub(super) events: usize,
    pub(super) events_per_decision: f64,
    pub(super) decisions: usize,
    /// Under load; that of single decisions if the load has none.
    pub(super) convergence_ms: Option<Percentiles>,
    pub(super) single_decision_ms: Option<Percentiles>,
    /// The mean time from a commit until a real host has read the rule back.
    pub(super) kernel_ms: f64,
    pub(super) digests_compared: u64,
    /// Subscriptions since all responders were first connected.
    pub(super) resubscriptions: u32,
    /// The growth of resident memory until the load begins.
    pub(super) kib_per_agent: f64,
    /// Includes the decisions and subjects of the load.
    pub(super) kib_per_agent_after_load: f64,
    pub(super) idle_cores: f64,
    /// Of a single decision, beyond the idle time.
    pub(super) cpu_ms_per_decision: f64,
    /// Their system calls that write, for the same decision.
    pub(super) writes_per_decision: f64,
    /// One small TLS write to each host, and reading it.
    pub(super) floor_cpu_ms: f64,
    /// `cpu_ms_per_decision` as a multiple of that.
    pub(super) push_times_floor: f64,
    /// Digests and their answers while the fleet is idle. A real sensor adds as many flow summaries and totals at most.
    pub(super) idle_messages_per_host_and_minute: f64,
    pub(super) enrolment_seconds: Option<f64>,
    pub(super) preload_seconds: f64,
    /// Until every responder also has its snapshot.
    pub(super) connect_seconds: f64,
    /// From the kill until all agents are connected.
    pub(super) back_seconds: Option<f64>,
    /// From the restart until the agents are spread evenly.
    pub(super) spread_seconds: Option<f64>,
    pub(super) status_ms: Option<Percentiles>,
    /// The JSON of a page of `netguard-admin responders`.
    pub(super) page_bytes: usize,
    pub(super) content: Option<ContentFigures>,
    /// The time that each `cpu_seconds` refers to.
    pub(super) load_seconds: f64,
    pub(super) simulator_lag_ms: f64,
    pub(super) simulators: Vec<ProcessFigures>,
    pub(super) coordinators: Vec<ProcessFigures>,
    /// On each coordinator at the end.
    pub(super) agents: Vec<f64>,
}

#[derive(Debug, Serialize)]
pub(super) struct ProcessFigures {
    pub(super) cpu_seconds: f64,
    /// System calls that write. Each message takes one, unless it shares it with others.
    pub(super) writes: f64,
    pub(super) peak_mib: f64,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct ContentFigures {
    pub(super) bytes: u64,
    pub(super) seconds: f64,
    pub(super) most_at_once: u32,
}

impl Figures {
    /// Notes a failed check, after which the run goes on.
    pub(super) fn check<T>(&mut self, result: anyhow::Result<T>) -> Option<T> {
        result.map_err(|error| self.failed.push(format!("{error:#}"))).ok()
    }
}

pub(super) fn seconds(duration: Duration) -> f64 {
    round(duration.as_secs_f64())
}
