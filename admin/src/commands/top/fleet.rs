//! The state of the cluster: the latest answers, updated by the events since then.

use super::latency::{Latency, WINDOW};
use netguard_core::event::{DetectionEvent, EnforcedEvent, Event, EventRecord, HeldBackEvent, WarningEvent};
use netguard_proto::{
    json::{Blocklist, Decision, Status},
    v1,
};
use std::time::Duration;

/// Maximum number of suspicious sources without a decision; the oldest is dropped first.
const MAX_SUSPECTS: usize = 256;

/// The answers of one round of queries.
#[derive(Debug, Default)]
pub(super) struct Answers {
    pub(super) status: v1::Status,
    pub(super) decisions: v1::ListDecisionsResponse,
    pub(super) agents: v1::ListAgentsResponse,
}

/// An update from the feed.
#[derive(Debug)]
pub(super) enum Update {
    Answers(Box<Answers>),
    Event(Box<EventRecord>),
    /// How long an earlier decision took to reach one host.
    Enforced {
        at: u64,
        delay: Duration,
    },
    /// No coordinator answers, with the reason.
    Unreachable(String),
    /// The explanation that was requested for `what`, as text.
    Explained {
        what: String,
        text: String,
    },
}

/// A suspicious source without a decision.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Suspect {
    pub(super) target: String,
    pub(super) kinds: Vec<String>,
    /// From 0 to 100.
    pub(super) score: f64,
    pub(super) sensors: Vec<String>,
    /// The reason why there is no decision; empty if none was proposed.
    pub(super) held_back_by: String,
    at: u64,
}

impl Suspect {
    fn from_warning(warning: &WarningEvent, at: u64) -> Self {
        Self {
            target: warning.target.to_string(),
            kinds: warning.kinds.clone(),
            score: warning.score as f64,
            sensors: warning.sensors.clone(),
            held_back_by: String::new(),
            at,
        }
    }

    fn from_detection(detection: &DetectionEvent, at: u64) -> Self {
        Self {
            target: detection.target.to_string(),
            kinds: detection.kinds.clone(),
            score: detection.score as f64,
            sensors: detection.sensors.clone(),
            held_back_by: String::new(),
            at,
        }
    }

    fn from_held_back(event: &HeldBackEvent, at: u64) -> Self {
        let details = event.decision.details.as_deref();
        Self {
            target: event.decision.target.to_string(),
            kinds: details.map(|details| details.kinds.clone()).unwrap_or_default(),
            score: details.map(|details| details.score_milli as f64 / 1_000.0).unwrap_or_default(),
            sensors: details.map(|details| details.sensors.clone()).unwrap_or_default(),
            held_back_by: event.held_back_by.clone(),
            at,
        }
    }
}

/// The state of the cluster as `top` shows it.
#[derive(Debug, Clone, Default)]
pub(super) struct Fleet {
    pub(super) status: Option<Status>,
    /// The latest decisions, newest first.
    pub(super) decisions: Vec<Decision>,
    /// The agents of the first hosts, without revoked ones, and the sums of all.
    pub(super) agents: Vec<v1::Agent>,
    pub(super) hosts: v1::HostPage,
    pub(super) suspects: Vec<Suspect>,
    pub(super) latency: Latency,
    /// Time of the last answer, in microseconds since the Unix epoch.
    pub(super) answered_at: u64,
    /// Why no coordinator answers; `None` while one does.
    pub(super) unreachable: Option<String>,
}

impl Fleet {
    pub(super) fn apply_answers(&mut self, answers: Answers, now: u64) {
        let Answers { status, decisions, agents } = answers;
        self.decisions = Blocklist::from(decisions).decisions;
        self.hosts = agents.page.unwrap_or_default();
        self.agents = agents.agents.into_iter().filter(|agent| !agent.revoked).collect();
        self.status = Some(status.into());
        self.suspects.retain(|suspect| {
            now.saturating_sub(suspect.at) < WINDOW.as_secs() * 1_000_000
                && !self.decisions.iter().any(|decision| decision.target == suspect.target)
        });
        (self.answered_at, self.unreachable) = (now, None);
    }

    pub(super) fn apply_event(&mut self, record: &EventRecord, now: u64) {
        match &record.event {
            // An event without a decision summarises several.
            Event::Enforced(EnforcedEvent { decision: Some(_), after_commit_us: Some(took), .. }) => {
                self.latency.push(now, Duration::from_micros(*took));
            }
            Event::Warning(warning) => self.add_suspect(Suspect::from_warning(warning, now)),
            Event::Detection(detection) => self.add_suspect(Suspect::from_detection(detection, now)),
            Event::HeldBack(held_back) => self.add_suspect(Suspect::from_held_back(held_back, now)),
            _ => {}
        }
    }

    fn add_suspect(&mut self, suspect: Suspect) {
        self.suspects.retain(|known| known.target != suspect.target);
        if self.suspects.len() >= MAX_SUSPECTS {
            self.suspects.remove(0);
        }
        self.suspects.push(suspect);
    }

    /// Returns how many connected responders enforce a revision, and how many are connected.
    pub(super) fn enforced_on(&self, revision: u64) -> (usize, usize) {
        (self.hosts.enforcing(revision), self.hosts.enforcing(0))
    }
}
