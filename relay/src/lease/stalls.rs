//! Finds the outputs whose targets have accepted nothing for some time.

use crate::{conditions::condition, engine::Report};
use netguard_core::output::OutputActivity;
use netguard_proto::v1::RelayCondition;
use std::{collections::BTreeMap, mem, time::Duration};
use tokio::time::Instant;

/// Time for which a target may be away or busy before that is a condition.
const PATIENCE: Duration = Duration::from_secs(30);

/// For each output that waits: since when, and the number of events that it had delivered then.
#[derive(Debug, Default)]
pub(super) struct Stalls(BTreeMap<String, (Instant, u64)>);

impl Stalls {
    /// Returns the conditions of the outputs with these names and reports.
    pub(super) fn update(&mut self, reports: Vec<(String, Report)>) -> Vec<RelayCondition> {
        let (before, mut found) = (mem::take(&mut self.0), Vec::new());
        for (name, report) in reports {
            let OutputActivity::Waiting { why } = &report.activity else { continue };
            let stall = before.get(&name).filter(|(_, delivered)| *delivered == report.delivered);
            let since = stall.map_or_else(Instant::now, |(since, _)| *since);
            if since.elapsed() >= PATIENCE {
                let what = format!("its events wait, so check its target: {why}");
                found.push(condition(format!("output {name}"), "output.waiting", &what));
            }
            self.0.insert(name, (since, report.delivered));
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_dead_target_is_a_condition_and_a_busy_one_is_not() {
        let waiting = |name: &str, delivered| {
            let activity = OutputActivity::Waiting { why: "refused".to_owned() };
            (name.to_owned(), Report { activity, delivered, ..Report::default() })
        };
        let mut stalls = Stalls::default();
        assert!(stalls.update(vec![waiting("dead", 5), waiting("busy", 5)]).is_empty());
        tokio::time::advance(PATIENCE).await;
        let found = stalls.update(vec![waiting("dead", 5), waiting("busy", 6)]);
        assert_eq!(found.iter().map(|it| it.component.as_str()).collect::<Vec<_>>(), ["output dead"]);
        assert!(stalls.update(vec![("dead".to_owned(), Report::default())]).is_empty());
    }
}
