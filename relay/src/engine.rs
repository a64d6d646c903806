//! The engine of every output: reads events, sends them in batches, and repeats failed requests.
//!
//! Invariants: each event is delivered or listed as refused, for every answer of the target. An output that cannot
//! send keeps a few batches in memory; all later events wait in the cluster's history. Outputs do not wait for each
//! other.

mod pace;
mod position;
mod progress;
mod queue;
mod refusals;
mod suspicion;

pub(crate) use progress::{Progress, Report, shortened};

use crate::{
    event::RelayEvent,
    format::{Encode, Unsendable},
    output::{Batch, Outcome, Output, Sink},
};
use pace::Pace;
use queue::{Queue, Sending};
use std::{collections::HashMap, sync::Arc, time::Duration};
use tokio::{
    sync::mpsc,
    task::{Id, JoinError, JoinSet},
    time::{Instant, sleep_until, timeout_at},
};
use tokio_util::sync::CancellationToken;

/// Time for which a stopping output waits for the answers to its last requests.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum sleep. If there is work, an earlier time is known.
const MAX_SLEEP: Duration = Duration::from_secs(3_600);

/// A finished request, or a finished flush.
struct Finished {
    sink: Box<dyn Sink>,
    outcomes: Vec<Outcome>,
    /// The number of events that the target has stored with a flush.
    flushed: Option<Result<usize, Outcome>>,
}

/// Sends the events of one output.
pub(crate) struct Engine {
    output: Arc<dyn Output>,
    format: Arc<dyn Encode>,
    types: Vec<String>,
    queue: Queue,
    pace: Pace,
    /// Connections without a request.
    idle: Vec<Box<dyn Sink>>,
    requests: JoinSet<Finished>,
    /// The numbers of the events in each request.
    in_flight: HashMap<Id, Vec<u64>>,
    progress: Arc<Progress>,
}

/// The reason for which an engine ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum End {
    /// It was stopped, or there are no more events.
    Stopped,
    /// The target lost events that it had accepted. The output starts again at the position in the progress.
    Lost(Outcome),
}

impl Engine {
    /// Creates the engine of an output that sends all events, or only those of some `types`. It records its work in
    /// `progress`.
    pub(crate) fn new(output: Arc<dyn Output>, types: Vec<String>, progress: Arc<Progress>) -> Self {
        let limits = output.limits();
        Self {
            format: output.format().into(),
            types,
            queue: Queue::new(limits, progress.listed_refusals()),
            pace: Pace::new(limits.in_flight),
            idle: Vec::new(),
            requests: JoinSet::new(),
            in_flight: HashMap::new(),
            progress,
            output,
        }
    }

    /// Sends events until `stop`, and then waits for the last answers. If it is dropped instead, requests in flight are
    /// abandoned.
    pub(crate) async fn run(
        mut self,
        mut events: mpsc::Receiver<Vec<RelayEvent>>,
        stop: CancellationToken,
    ) -> End {
        loop {
            self.send_due();
            let has_space = self.queue.has_space(self.pace.allowed());
            let wake_at = self.wake_at();
            tokio::select! {
                () = stop.cancelled() => break,
                Some(ended) = self.requests.join_next_with_id() => if let Err(outcome) = self.on_finished(ended) {
                    return End::Lost(outcome);
                },
                received = events.recv(), if has_space => match received {
                    Some(received) => self.on_events(received),
                    None => break,
                },
                () = self.progress.resumed() => {
                    self.pace.resume();
                    self.queue.forget_refusals();
                }
                () = sleep_until(wake_at) => {}
            }
            self.report();
        }
        self.finish().await
    }

    fn on_events(&mut self, events: Vec<RelayEvent>) {
        let now = Instant::now();
        let needs_extensions = self.needs_extensions();
        let events = events.into_iter().flat_map(|event| {
            let extensions = if needs_extensions { event.extensions() } else { Vec::new() };
            extensions.into_iter().chain([event])
        });
        for event in events {
            if event.is_selected(&self.types) && self.output.selects(&event) {
                self.queue.push(event, now);
            } else {
                self.queue.skip(event.cursor().to_owned(), now);
            }
        }
    }

    /// Returns whether the target learns of a new end only from a `decision` event.
    fn needs_extensions(&self) -> bool {
        let selects = |wanted: &str| self.types.iter().any(|selected| selected == wanted);
        self.output.keeps_decisions() || (selects("decision") && !selects("import"))
    }

    /// Sends all batches that are due, up to the maximum number of requests in flight.
    fn send_due(&mut self) {
        let now = Instant::now();
        while self.pace.may_send(self.in_flight.len(), now) {
            let Some(sending) = self.queue.next_batch(now, self.pace.max_events()) else { break };
            let Sending { numbers, events } = sending;
            match self.idle.pop().map_or_else(|| self.output.connect(), Ok) {
                Ok(mut sink) => {
                    let format = self.format.clone();
                    let request = self.requests.spawn(async move {
                        let outcomes = send(sink.as_mut(), format.as_ref(), &events).await;
                        Finished { sink, outcomes, flushed: None }
                    });
                    self.in_flight.insert(request.id(), numbers);
                }
                Err(error) => {
                    let outcome = Outcome::Pause(format!("{error:#}"));
                    self.on_answer(&numbers, vec![outcome; numbers.len()]);
                }
            }
        }
        self.flush_due(now);
    }

    /// Flushes the events that the target holds, over connections without a request, if that is due.
    fn flush_due(&mut self, now: Instant) {
        while let Some(index) = self.idle.iter().position(|sink| sink.flush_at().is_some_and(|at| at <= now))
        {
            let mut sink = self.idle.swap_remove(index);
            let request = self.requests.spawn(async move {
                let flushed = Some(sink.flush().await);
                Finished { sink, outcomes: Vec::new(), flushed }
            });
            self.in_flight.insert(request.id(), Vec::new());
        }
    }

    /// Processes a finished request or flush.
    ///
    /// Errors: the target lost events that it had accepted.
    fn on_finished(&mut self, ended: Result<(Id, Finished), JoinError>) -> Result<(), Outcome> {
        let (id, outcomes) = match ended {
            Ok((id, Finished { sink, outcomes, flushed })) => {
                match flushed {
                    Some(Ok(stored)) => self.on_flushed(stored),
                    Some(Err(outcome)) => return Err(outcome),
                    None => {}
                }
                self.idle.push(sink);
                (id, outcomes)
            }
            Err(error) => {
                tracing::error!(%error, "a request of an output ended unexpectedly: its events are sent again");
                if self.queue.has_held() {
                    let why = "a request ended unexpectedly: see the log of the relay".to_owned();
                    return Err(Outcome::Retry { after: None, why });
                }
                (error.id(), Vec::new())
            }
        };
        if let Some(numbers) = self.in_flight.remove(&id).filter(|numbers| !numbers.is_empty()) {
            self.on_answer(&numbers, outcomes);
        }
        Ok(())
    }

    /// Processes a flush, with which the target has stored this number of the events that it held.
    fn on_flushed(&mut self, stored: usize) {
        if stored > 0 {
            self.queue.confirm_held(stored);
            self.progress.add_delivered(stored as u64);
            self.progress.record_stored();
        }
    }

    fn on_answer(&mut self, numbers: &[u64], outcomes: Vec<Outcome>) {
        let (answered, now) = (self.queue.finish(numbers, outcomes), Instant::now());
        match answered.setback {
            Some(_) if answered.needs_comparison => {}
            Some(setback) => {
                self.pace.adapt(numbers.len(), answered.accepted);
                self.pace.set_back(setback, now);
            }
            None => self.pace.succeed(now),
        }
        for (event, why) in &answered.refused {
            self.progress.add_refused(event, why);
        }
        self.progress.add_delivered(answered.delivered);
    }

    /// Returns the time at which there is work, unless an event or an answer arrives earlier.
    fn wake_at(&self) -> Instant {
        let may_send = self.in_flight.len() < self.pace.allowed();
        let batch = self.queue.due_at().filter(|_| may_send);
        let batch = batch.map(|due| self.pace.resume_at().map_or(due, |resume| due.max(resume)));
        let flush = self.idle.iter().filter_map(|sink| sink.flush_at());
        batch.into_iter().chain(flush).min().unwrap_or_else(|| Instant::now() + MAX_SLEEP)
    }

    fn report(&mut self) {
        self.queue.set_listed_refusals(self.progress.listed_refusals());
        self.progress.update(self.queue.position(), self.pace.activity());
    }

    /// Sends the events up to the next position, waits for the answers to the last requests, and flushes the events
    /// that the target holds.
    async fn finish(mut self) -> End {
        let deadline = Instant::now() + STOP_TIMEOUT;
        let mut end = End::Stopped;
        self.queue.leave_later_events();
        self.send_due();
        while let Ok(Some(ended)) = timeout_at(deadline, self.requests.join_next_with_id()).await {
            if let Err(outcome) = self.on_finished(ended) {
                self.report();
                return End::Lost(outcome);
            }
            self.send_due();
        }
        for mut sink in std::mem::take(&mut self.idle) {
            if sink.flush_at().is_some() {
                match timeout_at(deadline, sink.flush()).await {
                    Ok(Ok(stored)) => self.on_flushed(stored),
                    Ok(Err(outcome)) => end = End::Lost(outcome),
                    Err(_) => {}
                }
            }
        }
        self.report();
        end
    }
}

/// Sends events in the format of the output. Returns the outcome of each; those that the format cannot represent are
/// refused.
pub(crate) async fn send(
    sink: &mut dyn Sink,
    format: &dyn Encode,
    events: &[Arc<RelayEvent>],
) -> Vec<Outcome> {
    let (batch, problems) = Batch::encode(events, format);
    let answers = if batch.is_empty() { Vec::new() } else { sink.send(&batch).await };
    let mut answers = answers.into_iter();
    let outcomes = problems.into_iter().map_while(|problem| match problem {
        Some(Unsendable(why)) => Some(Outcome::Refused(why)),
        None => answers.next(),
    });
    outcomes.collect()
}

#[cfg(test)]
mod tests;
