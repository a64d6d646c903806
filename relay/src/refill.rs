//! Fills a cache with the decisions in force: when its output starts, and whenever it has lost keys.
//!
//! Invariant: the output sends no events meanwhile, so that a page of decisions cannot undo a later unblock. The events
//! that it sends afterwards may be older than the pages, but they end with the current state.

use crate::{
    config::OutputConfig,
    coordinators::Coordinators,
    engine::{Progress, send},
    event::RelayEvent,
    installation::Installation,
    output::{Outcome, Sink},
};
use netguard_client::backoff::Backoff;
use netguard_proto::{
    MAX_MESSAGE_BYTES,
    v1::{ReadDecisionsRequest, relay_service_client::RelayServiceClient},
};
use std::{future::pending, mem, sync::Arc, time::Duration};
use tokio::time::sleep;

/// Interval at which the marker is replaced. It is a new value each time, so that an older snapshot is noticed too.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Shortest and longest bound of the random pause after the cache could not be filled.
const RETRY_PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));
/// Time limit for a coordinator to return a page.
const PAGE_TIMEOUT: Duration = Duration::from_secs(10);

/// Watches the target of one output, if that is a cache.
pub(crate) struct Refill {
    config: OutputConfig,
    coordinators: Coordinators,
    installation: Installation,
    progress: Arc<Progress>,
    sink: Option<Box<dyn Sink>>,
    /// The value that the marker has, unless the cache has lost keys.
    marker: Option<String>,
    is_filled: bool,
    /// Whether the progress shows a failure of a check or of filling.
    has_failed: bool,
    backoff: Backoff,
}

impl Refill {
    pub(crate) fn new(
        config: OutputConfig,
        coordinators: Coordinators,
        installation: Installation,
        progress: Arc<Progress>,
    ) -> Self {
        Self {
            config,
            coordinators,
            installation,
            progress,
            sink: None,
            marker: None,
            is_filled: false,
            has_failed: false,
            backoff: Backoff::between(RETRY_PAUSES.0, RETRY_PAUSES.1),
        }
    }

    /// Returns when the cache answers and has to be filled. Never returns for other targets.
    pub(crate) async fn due(&mut self) {
        if !self.config.target.output().is_cache() {
            return pending().await;
        }
        if self.has_failed {
            self.backoff.wait().await;
        }
        loop {
            // Coordinators that name no installation cannot list decisions either.
            if !self.installation.get().is_empty() {
                match self.check().await {
                    Ok(()) if !self.is_filled => return,
                    checked => self.record(checked),
                }
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    /// Sends all decisions in force. After a failure, that is [`due`](Self::due) again.
    pub(crate) async fn fill(&mut self) {
        let sent = self.send_pages().await;
        self.is_filled = sent.is_ok();
        self.record(sent);
    }

    async fn check(&mut self) -> Result<(), Outcome> {
        let name = format!("{}:{}", self.installation.get(), self.config.name());
        let value = format!("{:016x}", rand::random::<u64>());
        let mut sink = self.take_sink()?;
        let found = sink.replace_marker(&name, &value).await?;
        self.sink = Some(sink);
        if found != self.marker.replace(value) && mem::take(&mut self.is_filled) {
            tracing::warn!(output = self.config.name(), "the target has lost keys: it is filled again");
        }
        Ok(())
    }

    async fn send_pages(&mut self) -> Result<(), Outcome> {
        let (mut sink, format) = (self.take_sink()?, self.config.target.output().format());
        let (installation, mut after) = (Arc::<str>::from(self.installation.get()), String::new());
        loop {
            let request = ReadDecisionsRequest { after };
            let page = self.coordinators.call(PAGE_TIMEOUT, |channel| async move {
                let mut client =
                    RelayServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
                client.read_decisions(request).await
            });
            let page = page.await.map_err(|why| Outcome::Retry {
                after: None,
                why: format!("the decisions in force cannot be read: {why}"),
            })?;
            let mut events = Vec::with_capacity(page.events.len());
            for event in page.events {
                let event = RelayEvent::from(event).of_installation(&installation);
                if event.is_selected(&self.config.types) {
                    events.push(Arc::new(event));
                }
            }
            for outcome in send(sink.as_mut(), format.as_ref(), &events).await {
                if !matches!(outcome, Outcome::Delivered | Outcome::Refused(_)) {
                    return Err(outcome);
                }
            }
            if page.next.is_empty() {
                self.sink = Some(sink);
                return Ok(());
            }
            after = page.next;
        }
    }

    fn take_sink(&mut self) -> Result<Box<dyn Sink>, Outcome> {
        match self.sink.take() {
            Some(sink) => Ok(sink),
            None => {
                self.config.target.output().connect().map_err(|error| Outcome::Pause(format!("{error:#}")))
            }
        }
    }

    /// Shows a failure in the progress of the output, until a later attempt succeeds.
    fn record(&mut self, result: Result<(), Outcome>) {
        let had_failed = mem::replace(&mut self.has_failed, result.is_err());
        match result {
            Err(outcome) => self.progress.record_loss(outcome),
            Ok(()) if had_failed => {
                self.backoff.reset();
                self.progress.record_stored();
                self.progress.resume();
            }
            Ok(()) => {}
        }
    }
}
