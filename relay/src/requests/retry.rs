//! Sends refused events to their target again.

use crate::{
    config::OutputConfig,
    engine::{Progress, send},
    event::RelayEvent,
    format::Encode,
    output::{Outcome, Sink, reason},
};
use netguard_core::plural::counted;
use std::{collections::VecDeque, mem, slice, sync::Arc};
use tokio::time::Instant;

/// The work on one request. The events are sent one by one, so that one which is refused again does not affect others.
/// Events that the target only holds are confirmed together, so that they are in one file instead of one for each.
pub(super) struct Retry<'a> {
    sink: Box<dyn Sink>,
    format: Box<dyn Encode>,
    progress: &'a Progress,
    /// The ids of the events that the target holds but could still lose, the oldest first.
    held: VecDeque<String>,
    delivered: usize,
    refused: usize,
    /// Number of events that no coordinator has any more.
    gone: usize,
}

impl<'a> Retry<'a> {
    /// Errors: the settings of the output are wrong.
    pub(super) fn new(output: &OutputConfig, progress: &'a Progress) -> anyhow::Result<Self> {
        let target = output.target.output();
        Ok(Self {
            sink: target.connect()?,
            format: target.format(),
            progress,
            held: VecDeque::new(),
            delivered: 0,
            refused: 0,
            gone: 0,
        })
    }

    /// Removes an event from the list of refused ones, because it is no longer in the history.
    pub(super) fn skip(&mut self, id: &str) {
        self.progress.add_accepted(id.to_owned());
        self.gone += 1;
    }

    /// Sends events.
    ///
    /// Errors: why the target accepts none now.
    pub(super) async fn send(&mut self, events: &[Arc<RelayEvent>]) -> Result<(), String> {
        for event in events {
            let outcome = send(self.sink.as_mut(), self.format.as_ref(), slice::from_ref(event)).await.pop();
            let why = match outcome {
                Some(Outcome::Delivered) => {
                    self.accept(event.id().to_owned());
                    continue;
                }
                Some(Outcome::Held) => {
                    self.held.push_back(event.id().to_owned());
                    continue;
                }
                Some(Outcome::Retry { why, .. } | Outcome::Pause(why)) => return Err(why),
                None => return Err("the target did not answer".to_owned()),
                Some(Outcome::TooLarge) => {
                    format!("the target does not accept an event of {} bytes", event.json().len())
                }
                Some(Outcome::BatchRefused(why) | Outcome::Refused(why)) => why,
            };
            self.progress.add_refused(event, &why);
            self.refused += 1;
        }
        if self.sink.flush_at().is_some_and(|due| due <= Instant::now()) {
            self.flush().await?;
        }
        Ok(())
    }

    /// Waits until the target has stored all events that it holds. Returns a summary for people.
    ///
    /// Errors: the target lost events, which stay listed as refused.
    pub(super) async fn finish(&mut self) -> Result<String, String> {
        while self.sink.flush_at().is_some() {
            self.flush().await?;
        }
        let (delivered, refused) = (self.delivered, self.refused);
        let gone = match self.gone {
            0 => String::new(),
            gone => format!(", {gone} are no longer in the history"),
        };
        Ok(format!("{} delivered, {refused} refused again{gone}", counted(delivered, "event")))
    }

    /// Confirms the events that the target holds, and returns a summary for people with the reason for which the work ended.
    pub(super) async fn give_up(&mut self, why: &str) -> String {
        // The first reason is the one that matters.
        let _ = self.finish().await;
        format!("{} delivered, and then no more: {why}", counted(self.delivered, "event"))
    }

    async fn flush(&mut self) -> Result<(), String> {
        let stored = self.sink.flush().await.map_err(reason)?;
        let uncertain = self.held.split_off(stored.min(self.held.len()));
        for id in mem::replace(&mut self.held, uncertain) {
            self.accept(id);
        }
        Ok(())
    }

    fn accept(&mut self, id: String) {
        self.progress.add_accepted(id);
        self.progress.add_delivered(1);
        self.delivered += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{metrics::OutputMetrics, testing::events};
    use std::fs;

    #[tokio::test]
    async fn refused_events_are_written_to_one_file() {
        let directory = tempfile::tempdir().unwrap();
        let output = serde_json::json!({ "to": "parquet", "path": directory.path() });
        let output: OutputConfig = crate::testing::settings(output).unwrap();
        let progress = Progress::new(3, OutputMetrics::default());
        let events = events(3);
        let mut retry = Retry::new(&output, &progress).unwrap();
        for event in &events {
            retry.send(slice::from_ref(event)).await.unwrap();
            assert_eq!(progress.report().accepted, Vec::<String>::new(), "the file is not complete");
        }
        assert_eq!(retry.finish().await.unwrap(), "3 events delivered, 0 refused again");
        let ids: Vec<&str> = events.iter().map(|event| event.id()).collect();
        assert_eq!(progress.report().accepted, ids);
        let days = fs::read_dir(directory.path().join("events")).unwrap();
        let files = days.flat_map(|day| fs::read_dir(day.unwrap().path()).unwrap());
        assert_eq!(files.count(), 1);
    }
}
