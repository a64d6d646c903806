//! Follows the events of the cluster for one output.
//!
//! Invariants: after a lost connection, the events continue without a gap, at any coordinator. While the output
//! takes no events, there is no stream: they wait in the cluster's history, and no buffer fills up.

use crate::{coordinators::Coordinators, event::RelayEvent};
use anyhow::Context as _;
use netguard_client::backoff::Backoff;
use netguard_proto::{
    MAX_MESSAGE_BYTES,
    v1::{EventBatch, ReadEventsRequest, relay_service_client::RelayServiceClient},
};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::mpsc::{self, error::TrySendError},
    time::{Instant, timeout},
};
use tonic::transport::Channel;

/// Messages between a stream and its output. Each has up to 256 events.
const MAX_QUEUED: usize = 2;
/// Time limit for a coordinator to open a stream.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// Time after which the stream of an output that accepts no events is closed.
const STALLED_AFTER: Duration = Duration::from_secs(1);
/// After a stream of this duration, the next one starts without a delay.
const STABLE_AFTER: Duration = Duration::from_secs(10);

/// The position at which an output begins to read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Start {
    /// After a cursor.
    After(String),
    /// With the events of some seconds before `known_at`.
    Since { seconds: u64, known_at: Instant },
}

impl From<&Start> for ReadEventsRequest {
    fn from(start: &Start) -> Self {
        match start {
            Start::After(cursor) => Self { after: cursor.clone(), since_seconds: 0 },
            Start::Since { seconds, known_at } => {
                Self { after: String::new(), since_seconds: seconds + known_at.elapsed().as_secs() }
            }
        }
    }
}

/// Returns the events from a position on. Dropping the receiver ends the stream.
pub(crate) fn follow(coordinators: Coordinators, start: Start) -> mpsc::Receiver<Vec<RelayEvent>> {
    let (events, receiver) = mpsc::channel(MAX_QUEUED);
    let reader = Reader { coordinators, start, events: events.clone() };
    tokio::spawn(async move {
        tokio::select! {
            () = events.closed() => {}
            () = reader.run() => {}
        }
    });
    receiver
}

struct Reader {
    coordinators: Coordinators,
    start: Start,
    events: mpsc::Sender<Vec<RelayEvent>>,
}

impl Reader {
    async fn run(mut self) {
        let mut backoff = Backoff::new();
        loop {
            let began = Instant::now();
            match self.read().await {
                // The output accepts events again.
                Ok(()) => backoff.reset(),
                Err(error) => {
                    tracing::warn!(error = format!("{error:#}"), "cannot read events; trying again");
                    if began.elapsed() >= STABLE_AFTER {
                        backoff.reset();
                    }
                    backoff.wait().await;
                }
            }
        }
    }

    /// Reads one stream. If the stream was closed because the output accepted no events, returns when it accepts
    /// them again.
    ///
    /// Errors: the stream ended.
    async fn read(&mut self) -> anyhow::Result<()> {
        let (address, channel) = self.coordinators.connect().await?;
        let ended = self.read_from(channel).await;
        if ended.is_err() {
            self.coordinators.leave(&address).await;
        }
        ended.with_context(|| format!("coordinator {address}"))
    }

    async fn read_from(&mut self, channel: Channel) -> anyhow::Result<()> {
        let mut client = RelayServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
        let opened = timeout(OPEN_TIMEOUT, client.read_events(ReadEventsRequest::from(&self.start))).await;
        let mut stream = opened.context("it does not answer")??.into_inner();
        while let Some(batch) = stream.message().await? {
            self.start = Start::After(batch.cursor.clone());
            let Err(not_sent) = self.events.try_send(to_events(batch)) else { continue };
            let TrySendError::Full(events) = not_sent else { return Ok(()) };
            match timeout(STALLED_AFTER, self.events.reserve()).await {
                Ok(Ok(permit)) => permit.send(events),
                Ok(Err(_)) => return Ok(()),
                Err(_) => {
                    drop(stream);
                    if let Ok(permit) = self.events.reserve().await {
                        permit.send(events);
                    }
                    return Ok(());
                }
            }
        }
        anyhow::bail!("it ended the stream")
    }
}

/// Returns the events of a message. The last one has its cursor.
fn to_events(batch: EventBatch) -> Vec<RelayEvent> {
    let EventBatch { mut events, cursor, installation } = batch;
    let installation: Arc<str> = installation.into();
    if let Some(last) = events.last_mut() {
        last.cursor = cursor;
    }
    events.into_iter().map(|event| RelayEvent::from(event).of_installation(&installation)).collect()
}
