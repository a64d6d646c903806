//! The times of all tasks at one size, and their comparison with those at the other.

use crate::bench::single_host::Cost;
use serde::Serialize;
use std::fmt::Write as _;

/// Shorter times are mostly the start of a program, and vary too much to compare them.
const SHORTEST_MILLISECONDS: f64 = 50.0;

/// How the work of a task depends on the size.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Job {
    Constant,
    Linear,
}

impl Job {
    /// Returns the growth that is still expected with ten times the size. Larger data also misses the processor's caches.
    const fn most_growth(self) -> f64 {
        match self {
            Self::Constant => 3.0,
            Self::Linear => 15.0,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Timings {
    tasks: Vec<(String, Job, Cost)>,
    pub(super) failures: Vec<String>,
}

/// A task at both sizes.
#[derive(Debug, Serialize)]
pub(super) struct Row {
    task: String,
    job: Job,
    small: Cost,
    large: Cost,
}

impl Timings {
    /// Records the cost of a task, or why it has failed. Of several costs, the shortest counts.
    pub(super) fn add(&mut self, task: &str, job: Job, result: anyhow::Result<Cost>) {
        match (result, self.tasks.iter_mut().find(|(name, ..)| name == task)) {
            (Ok(cost), None) => self.tasks.push((task.to_owned(), job, cost)),
            (Ok(cost), Some((.., known))) if cost.milliseconds < known.milliseconds => *known = cost,
            (Ok(_), Some(_)) => {}
            (Err(error), _) => self.failures.push(format!("{task}: {error:#}")),
        }
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.tasks.iter().map(|(name, ..)| name.as_str())
    }

    pub(super) fn beside(self, large: Self) -> Vec<Row> {
        let row = |(task, job, large)| {
            let (.., small) = self.tasks.iter().find(|(name, ..)| *name == task)?;
            Some(Row { task, job, small: *small, large })
        };
        large.tasks.into_iter().filter_map(row).collect()
    }
}

impl Row {
    fn grows_too_fast(&self) -> bool {
        self.large.milliseconds > SHORTEST_MILLISECONDS.max(self.small.milliseconds * self.job.most_growth())
    }
}

pub(super) fn table(rows: &[Row], size: u32) -> String {
    let mut table = format!("| task | ms at {} | ms at {size} | growth | CPU ms | MiB | |\n", size / 10);
    table += "|---|---|---|---|---|---|---|\n";
    for row in rows {
        let (small, Cost { milliseconds: large, cpu_milliseconds: cpu, mib }) =
            (row.small.milliseconds, row.large);
        let (task, growth) = (&row.task, large / small);
        let remark = if row.grows_too_fast() { "grows faster than its job" } else { "" };
        let _ = writeln!(
            table,
            "| {task} | {small:.0} | {large:.0} | {growth:.1} | {cpu:.0} | {mib:.0} | {remark} |"
        );
    }
    let too_fast = rows.iter().filter(|row| row.grows_too_fast()).count();
    format!("{table}\n{} tasks, of which {too_fast} grow faster than their jobs", rows.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_growth_beyond_that_of_the_job_is_remarked() {
        let timings = |times: [f64; 4]| {
            let (mut timings, jobs) =
                (Timings::default(), [Job::Constant, Job::Constant, Job::Linear, Job::Linear]);
            for ((name, job), milliseconds) in ["a", "b", "c", "d"].into_iter().zip(jobs).zip(times) {
                timings.add(name, job, Ok(Cost { milliseconds: milliseconds * 2.0, ..Cost::default() }));
                timings.add(name, job, Ok(Cost { milliseconds, ..Cost::default() }));
            }
            timings
        };
        let rows = timings([4.0, 20.0, 20.0, 20.0]).beside(timings([40.0, 200.0, 200.0, 2_000.0]));
        assert_eq!(rows.iter().map(Row::grows_too_fast).collect::<Vec<_>>(), [false, true, false, true]);
    }
}
