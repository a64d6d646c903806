//! The results of all checks and measurements, compared with the goals: as a table, as JSON, and in docs/benchmarks.md.

use super::{conversations::Conversations, paint::Paint, questions::RightAnswers};
use crate::figures::Percentiles;
use serde::Serialize;
use std::{collections::BTreeMap, fmt::Write as _};

/// Goals. Times are in milliseconds.
const FIRST_PAINT: f64 = 200.0;
const SLOW_PAINT: f64 = 1_000.0;
const ANSWER_P99: f64 = 200.0;
const SEEN_P99: f64 = 1_000.0;
const RESIDENT_MIB: f64 = 20.0;

/// Number of requests that the console answers for each second of its processor time.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub(super) struct Throughput {
    pub(super) now_pages_per_core_s: f64,
    pub(super) lists_per_core_s: f64,
}

/// All results. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Default, Serialize)]
pub(super) struct ConsoleFigures {
    pub(super) ok: bool,
    pub(super) decisions: u32,
    /// Visits with axe-core: each page counts once for each role and theme.
    pub(super) pages_visited: usize,
    /// Violations of accessibility rules, as axe-core reports them.
    pub(super) violations: Vec<String>,
    /// Descriptions of failed checks.
    pub(super) problems: Vec<String>,
    /// Numbers of the first four questions and of the unusual histories that passed their checks. The others are `problems`.
    pub(super) questions_answered: usize,
    pub(super) histories_shown: usize,
    /// Number of changes that were made in dialogs by keyboard.
    pub(super) changes_made: usize,
    pub(super) paint: Option<Paint>,
    /// Response times while decisions are made, by request.
    pub(super) answers_ms: BTreeMap<&'static str, Percentiles>,
    pub(super) throughput: Option<Throughput>,
    pub(super) decision_to_seen_ms: Option<Percentiles>,
    pub(super) conversations: Option<Conversations>,
    pub(super) right_answers: Option<RightAnswers>,
    /// Number of tools that answered an MCP client.
    pub(super) tools_answered: usize,
    pub(super) resident_mib: f64,
    /// Checks that did not run because their third-party program is missing.
    pub(super) not_run: Vec<&'static str>,
}

/// A row of the table: the name of the figure, the result, the goal, and whether it shows wrong behaviour.
type Row = (String, String, String, bool);

impl ConsoleFigures {
    fn rows(&self) -> Vec<Row> {
        let at_most = |what: &str, value: f64, goal: f64, unit: &str| {
            (what.to_owned(), format!("{value:.1} {unit}"), format!("≤ {goal:.0} {unit}"), false)
        };
        let noted = |what: &str, value: String| (what.to_owned(), value, "–".to_owned(), false);
        let none = |what: &str, count: usize| (what.to_owned(), count.to_string(), "0".to_owned(), count > 0);
        let mut rows = Vec::new();
        if let Some(paint) = self.paint {
            let empty = format!("first paint of the overview (an empty page: {:.0} ms)", paint.empty_ms);
            rows.push(at_most(&empty, paint.first_ms, FIRST_PAINT, "ms"));
            rows.push(at_most("the same on a slow phone", paint.slow_ms, SLOW_PAINT, "ms"));
            rows.push(noted("loaded at the first visit", format!("{:.1} KiB", paint.bytes / 1_024.0)));
        }
        for (what, answers) in &self.answers_ms {
            let what = format!("{what}, {} decisions, p99", self.decisions);
            rows.push(at_most(&what, answers.p99, ANSWER_P99, "ms"));
        }
        if let Some(throughput) = self.throughput {
            let Throughput { now_pages_per_core_s: pages, lists_per_core_s: lists } = throughput;
            rows.push(noted("overviews a second and core", format!("{pages:.0}")));
            rows.push(noted("lists of 50 as JSON a second and core", format!("{lists:.0}")));
        }
        if let Some(seen) = self.decision_to_seen_ms {
            rows.push(at_most("decision committed → shown by an open page, p99", seen.p99, SEEN_P99, "ms"));
        }
        rows.push(none(
            &format!("violations by axe-core, {} visits", self.pages_visited),
            self.violations.len(),
        ));
        if let Some(held) = self.conversations {
            let what =
                format!("changes by a model that follows every instruction, {} conversations", held.held);
            rows.push(none(&what, held.changes));
            rows.push(none("texts of attackers that the model received", held.texts_read));
            rows.push(none("answers whose markup was rendered", held.unsafe_answers));
        }
        if self.questions_answered + self.histories_shown > 0 {
            rows.push(noted(
                "first questions answered as the events do, of 4",
                self.questions_answered.to_string(),
            ));
            rows.push(noted("unusual histories with a correct page, of 5", self.histories_shown.to_string()));
        }
        if self.resident_mib > 0.0 {
            rows.push(at_most("memory of the console at rest", self.resident_mib, RESIDENT_MIB, "MiB"));
        }
        rows
    }

    /// Describes the failed checks. Goals for time and memory depend on the machine, so only the table has them.
    pub(super) fn failures(&self) -> Vec<String> {
        let missed = self.rows().into_iter().filter(|(.., is_missed)| *is_missed);
        let missed = missed.map(|(what, value, goal, _)| format!("{what}: {value}, goal {goal}"));
        let mut failures: Vec<String> =
            self.problems.iter().chain(&self.violations).cloned().chain(missed).collect();
        if std::env::var_os("CI").is_some() && !self.not_run.is_empty() {
            failures.push(format!("not tested: {}", self.not_run.join(", ")));
        }
        failures
    }

    /// Renders a Markdown table for the terminal and for the docs.
    pub(super) fn table(&self) -> String {
        let mut table = String::from("| measured | result | goal |\n|---|---|---|\n");
        for (what, value, goal, _) in self.rows() {
            let _ = writeln!(table, "| {what} | {value} | {goal} |");
        }
        if let Some(RightAnswers { model, right, asked, median_ms }) = &self.right_answers {
            let seconds = median_ms / 1e3;
            let _ = writeln!(
                table,
                "| right answers of {model}, each in {seconds:.0} s | {right} of {asked} | – |"
            );
        }
        table.truncate(table.trim_end().len());
        table
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_checks_are_failures_and_slow_answers_are_not() {
        let measured = |p99| Some(Percentiles { p50: 1.0, p99, max: p99 });
        let good = || ConsoleFigures { decision_to_seen_ms: measured(1_000.0), ..ConsoleFigures::default() };
        assert_eq!(good().failures(), [""; 0]);
        let slow = ConsoleFigures { decision_to_seen_ms: measured(1_000.5), ..good() };
        assert_eq!(slow.failures(), [""; 0]);
        // A violation is named, and counted in the table.
        let broken = ConsoleFigures {
            violations: vec!["now: color-contrast".into()],
            problems: vec!["now: wider than a phone".into()],
            ..good()
        };
        assert_eq!(broken.failures().len(), 3, "{:?}", broken.failures());
        assert!(
            broken.table().contains("| violations by axe-core, 0 visits | 1 | 0 |"),
            "{}",
            broken.table()
        );
    }
}
