//! The longest times for which clients had no answer, and their comparison with the goal.

use crate::figures::round;
use serde::Serialize;
use std::{collections::BTreeMap, fmt::Write as _, time::Instant};

/// The goal for the time between two answers to the same kind of client, in milliseconds.
const BETWEEN_ANSWERS_MS: f64 = 1_000.0;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Client {
    Admin,
    Responders,
    Sensors,
    Bouncer,
}

impl Client {
    const fn success_condition(self) -> &'static str {
        match self {
            Self::Admin => "`netguard-admin block` succeeds",
            Self::Responders => "all responders enforce the block",
            Self::Sensors => "all sensors are connected",
            Self::Bouncer => "a bouncer reads the block",
        }
    }
}

/// The longest times of one phase of the measurement.
#[derive(Debug, Default, Serialize)]
pub(super) struct Pauses {
    blocks: u32,
    /// From the first attempt of a client to its answer.
    longest_wait_ms: BTreeMap<Client, f64>,
    /// Between two answers to one kind of client. This includes the turns of the others, in which an interruption may begin.
    longest_between_answers_ms: f64,
    #[serde(skip)]
    last_answers: BTreeMap<Client, Instant>,
}

impl Pauses {
    pub(super) fn record(&mut self, client: Client, began: Instant, answered: Instant) {
        let since = |earlier| round(answered.duration_since(earlier).as_secs_f64() * 1e3);
        let wait = self.longest_wait_ms.entry(client).or_default();
        *wait = wait.max(since(began));
        let previous = self.last_answers.insert(client, answered).unwrap_or(began);
        self.longest_between_answers_ms = self.longest_between_answers_ms.max(since(previous));
        self.blocks += u32::from(client == Client::Admin);
    }
}

/// All results. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Serialize)]
pub(super) struct Figures {
    ok: bool,
    rotations: u32,
    before: Pauses,
    during: Pauses,
}

impl Figures {
    pub(super) fn new(rotations: u32, before: Pauses, during: Pauses) -> Self {
        Self { ok: during.longest_between_answers_ms <= BETWEEN_ANSWERS_MS, rotations, before, during }
    }

    pub(super) fn failures(&self) -> Vec<String> {
        let longest = self.during.longest_between_answers_ms;
        let missed = format!("a client had no answer for {longest:.0} ms, goal ≤ {BETWEEN_ANSWERS_MS:.0} ms");
        if self.ok { Vec::new() } else { vec![missed] }
    }

    /// Renders a Markdown table for the terminal and for the docs.
    pub(super) fn table(&self) -> String {
        let Self { rotations, before, during, .. } = self;
        let mut table = format!(
            "| longest time | without a rotation, {} blocks | during {rotations} rotations, {} blocks | goal |\n|---|---|---|---|\n",
            before.blocks, during.blocks
        );
        for (client, wait) in &during.longest_wait_ms {
            let usual = before.longest_wait_ms.get(client).copied().unwrap_or_default();
            let _ = writeln!(
                table,
                "| until {} | {usual:.0} ms | {wait:.0} ms | – |",
                client.success_condition()
            );
        }
        let _ = write!(
            table,
            "| between two answers to the same kind of client | {:.0} ms | {:.0} ms | ≤ {BETWEEN_ANSWERS_MS:.0} ms |",
            before.longest_between_answers_ms, during.longest_between_answers_ms
        );
        table
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn a_pause_counts_from_the_previous_answer_and_not_from_the_first_attempt() {
        let start = Instant::now();
        let at = |milliseconds| start + Duration::from_millis(milliseconds);
        for (second_answer, failures) in [(1_010, 0), (1_011, 1)] {
            let mut pauses = Pauses::default();
            pauses.record(Client::Bouncer, at(0), at(10));
            pauses.record(Client::Admin, at(10), at(600));
            pauses.record(Client::Bouncer, at(600), at(second_answer));
            let figures = Figures::new(1, Pauses::default(), pauses);
            assert_eq!((figures.failures().len(), figures.ok), (failures, failures == 0));
            let row = "| until `netguard-admin block` succeeds | 0 ms | 590 ms | – |";
            assert!(figures.table().contains(row), "{}", figures.table());
        }
    }
}
