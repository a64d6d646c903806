//! Streams to all other coordinators, which carry the evidence that they own.
//!
//! Invariants: if a stream breaks, everything that waits for an acknowledgement on it fails and is forwarded again; the
//! judge here never receives evidence because a peer is slow; no message is larger than a peer accepts. A record that
//! is too large for a message is counted and dropped, since it would break the stream with every attempt.

use crate::{
    evidence::{sensor_count::SensorCount, sub_batch::SubBatch, trace_feedback::TraceFeedback},
    pipeline_metrics::PipelineMetrics,
};
use netguard_cluster::{peer_client::evidence_client, raft::Consensus, wall_clock::now};
use netguard_core::shard::NodeId;
use netguard_daemon::backoff::Backoff;
use netguard_proto::{MAX_MESSAGE_BYTES, peer};
use std::{
    collections::{HashMap, VecDeque},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::{
    sync::{mpsc, oneshot},
    time::Instant,
};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::Streaming;

/// The most sub-batches that wait for one peer: three of each of 10,000 sensors. The ingest limits their memory.
const LINK_QUEUE: usize = 32_768;
/// A bundle takes no further sub-batch once it has this number of them, or of bytes.
const BUNDLE_LENGTH: usize = 256;
const BUNDLE_BYTES: usize = 64 << 10;
/// A sub-batch with more records is sent alone, so that the acknowledgement of others does not wait for it.
const MAX_BUNDLED_RECORDS: usize = 64;
/// The most sub-batches or bundles sent without an acknowledgement. More would only wait in the peer's own queue.
const MAX_IN_FLIGHT: usize = 1_024;
/// The most messages between the link and the transport.
const TRANSPORT_QUEUE: usize = 32;
/// How long opening a stream may take, and how long a peer may send nothing while acknowledgements are due, before the
/// stream is given up.
const PEER_TIMEOUT: Duration = Duration::from_secs(3);
/// The most evidence in one message, in bytes. This is the limit for sensors as well.
const MAX_MESSAGE_EVIDENCE: usize = MAX_MESSAGE_BYTES / 4;

/// The first and the longest pause before a broken stream is opened again. A coordinator that restarts owns its
/// subjects immediately, and their evidence must not wait.
const MIN_REOPEN_PAUSE: Duration = Duration::from_millis(50);
const MAX_REOPEN_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct QueuedSubBatch {
    sub_batch: Arc<SubBatch>,
    accept: oneshot::Sender<()>,
}

/// The links to all other coordinators, which are opened when they are first needed. Clones share the same links.
#[derive(Debug, Clone)]
pub(crate) struct PeerLinks {
    consensus: Consensus,
    sensor_count: SensorCount,
    metrics: PipelineMetrics,
    trace_feedback: TraceFeedback,
    stop: CancellationToken,
    queues: Arc<Mutex<HashMap<NodeId, mpsc::Sender<QueuedSubBatch>>>>,
}

impl PeerLinks {
    pub(crate) fn new(
        consensus: Consensus,
        sensor_count: SensorCount,
        metrics: PipelineMetrics,
        trace_feedback: TraceFeedback,
        stop: CancellationToken,
    ) -> Self {
        Self { consensus, sensor_count, metrics, trace_feedback, stop, queues: Arc::default() }
    }

    /// Queues a sub-batch for a peer. Returns `None` if the queue is full.
    pub(crate) fn enqueue(&self, node: NodeId, sub_batch: Arc<SubBatch>) -> Option<oneshot::Receiver<()>> {
        let (accept, receiver) = oneshot::channel();
        let mut queues = self.queues.lock().unwrap_or_else(PoisonError::into_inner);
        let queue = queues.entry(node).or_insert_with(|| {
            let (sender, queue) = mpsc::channel(LINK_QUEUE);
            let link = Link { node, links: self.clone(), queue, in_flight: VecDeque::new(), bundles: 0 };
            tokio::spawn(self.stop.clone().run_until_cancelled_owned(link.run()));
            sender
        });
        match queue.try_send(QueuedSubBatch { sub_batch, accept }) {
            Ok(()) => Some(receiver),
            Err(_) => {
                self.metrics.count_dropped("routing", "peer_queue_full", 1);
                None
            }
        }
    }
}

/// The stream to one peer.
#[derive(Debug)]
struct Link {
    node: NodeId,
    links: PeerLinks,
    queue: mpsc::Receiver<QueuedSubBatch>,
    in_flight: VecDeque<InFlight>,
    /// The number of the last bundle.
    bundles: u64,
}

#[derive(Debug)]
struct InFlight {
    /// Sensor, epoch and sequence number. A bundle has only its own number.
    key: (Arc<str>, u64, u64),
    sent_at: Instant,
    /// The number of its messages that are not acknowledged yet.
    messages: usize,
    accepts: Vec<oneshot::Sender<()>>,
}

#[derive(Debug, thiserror::Error)]
enum LinkError {
    #[error("it is not a member, or its address is not known yet")]
    Unknown,
    #[error("no response within {PEER_TIMEOUT:?}")]
    Silent,
    #[error("it ended the stream")]
    Ended,
    #[error("{0}")]
    Status(#[from] Box<tonic::Status>),
}

impl Link {
    async fn run(mut self) {
        let mut backoff = Backoff::between(MIN_REOPEN_PAUSE, MAX_REOPEN_PAUSE);
        // The stream is opened only when there is something to send.
        while let Some(first) = self.queue.recv().await {
            let error = match self.open().await {
                Ok((sender, acks)) => {
                    backoff.reset();
                    match self.send_until_broken(first, &sender, acks).await {
                        Ok(()) => return,
                        Err(error) => error,
                    }
                }
                Err(error) => {
                    drop(first);
                    error
                }
            };
            tracing::warn!(peer = self.node, %error, "the stream to another coordinator failed; its evidence is routed again");
            // Dropping the entries fails them, and the router sends them to the current owner.
            let mut failed = self.in_flight.drain(..).count();
            while self.queue.try_recv().is_ok() {
                failed += 1;
            }
            tracing::debug!(peer = self.node, failed, "sub-batches to route again");
            backoff.wait().await;
        }
    }

    async fn open(
        &self,
    ) -> Result<(mpsc::Sender<peer::ForwardedEvidence>, Streaming<peer::ForwardAck>), LinkError> {
        let mut client = evidence_client(&self.links.consensus, self.node).ok_or(LinkError::Unknown)?;
        let (sender, receiver) = mpsc::channel(TRANSPORT_QUEUE);
        let acks = tokio::time::timeout(PEER_TIMEOUT, client.forward_evidence(ReceiverStream::new(receiver)))
            .await
            .map_err(|_| LinkError::Silent)?
            .map_err(Box::new)?;
        Ok((sender, acks.into_inner()))
    }

    /// Sends sub-batches until the stream breaks. Returns `Ok` when the queue has been closed.
    async fn send_until_broken(
        &mut self,
        first: QueuedSubBatch,
        sender: &mpsc::Sender<peer::ForwardedEvidence>,
        mut acks: Streaming<peer::ForwardAck>,
    ) -> Result<(), LinkError> {
        let (mut last_ack, mut unsent) = (Instant::now(), self.send(first));
        loop {
            let waiting_since =
                self.in_flight.front().map_or(last_ack, |oldest| oldest.sent_at.max(last_ack));
            tokio::select! {
                biased;
                ack = acks.message() => {
                    last_ack = Instant::now();
                    self.acknowledge(&ack.map_err(Box::new)?.ok_or(LinkError::Ended)?);
                }
                permit = sender.reserve(), if !unsent.is_empty() => {
                    let permit = permit.map_err(|_| LinkError::Ended)?;
                    if let Some(message) = unsent.pop_front() {
                        permit.send(message);
                    }
                    let pause = self.links.sensor_count.gather_for();
                    if !pause.is_zero() && unsent.is_empty() && self.queue.is_empty() {
                        tokio::time::sleep(pause).await;
                    }
                }
                queued = self.queue.recv(), if unsent.is_empty() && self.in_flight.len() < MAX_IN_FLIGHT => {
                    match queued {
                        Some(queued) => unsent = self.send(queued),
                        None => return Ok(()),
                    }
                }
                () = tokio::time::sleep_until(waiting_since + PEER_TIMEOUT), if !self.in_flight.is_empty() => {
                    return Err(LinkError::Silent);
                }
            }
        }
    }

    /// Encodes a sub-batch, in a bundle with those that wait behind it, and records them as sent. Returns the messages.
    fn send(&mut self, first: QueuedSubBatch) -> VecDeque<peer::ForwardedEvidence> {
        let (mut bundle, mut accepts, mut bytes) = (Vec::new(), Vec::new(), 0);
        let (mut next, mut unsent, sent_at) = (Some(first), VecDeque::new(), Instant::now());
        while let Some(QueuedSubBatch { sub_batch, accept }) = next.take() {
            let (messages, too_large) =
                sub_batch.peer_messages(now(), self.links.sensor_count.last_count(), MAX_MESSAGE_EVIDENCE);
            if too_large > 0 {
                self.links.metrics.count_dropped("routing", "record_too_large", too_large);
            }
            if messages.is_empty() {
                // No record is left to send. The receiver may have gone together with its sensor.
                let _ = accept.send(());
            } else if messages.len() == 1 && sub_batch.records.len() <= MAX_BUNDLED_RECORDS {
                bytes += messages.iter().map(|message| message.batch.len()).sum::<usize>();
                bundle.extend(messages);
                accepts.push(accept);
                if bundle.len() < BUNDLE_LENGTH && bytes < BUNDLE_BYTES {
                    next = self.queue.try_recv().ok();
                }
            } else {
                let key = (sub_batch.sensor.clone(), sub_batch.epoch, sub_batch.sequence);
                self.in_flight.push_back(InFlight {
                    key,
                    sent_at,
                    messages: messages.len(),
                    accepts: vec![accept],
                });
                unsent.extend(messages);
            }
        }
        if !bundle.is_empty() {
            self.bundles += 1;
            self.links.metrics.bundles_forwarded.inc();
            self.in_flight.push_back(InFlight {
                key: (Arc::default(), 0, self.bundles),
                sent_at,
                messages: 1,
                accepts,
            });
            unsent.push_front(peer::ForwardedEvidence {
                bundle,
                bundle_number: self.bundles,
                ..Default::default()
            });
        }
        unsent
    }

    /// Processes an acknowledgement. The peer sends one for each message once its judge has accepted it, in any order.
    /// An empty one only shows that the peer is alive.
    fn acknowledge(&mut self, ack: &peer::ForwardAck) {
        if let Some(batch) = &ack.decided {
            self.links.trace_feedback.report_to_sensor(&batch.sensor_id, batch.epoch, batch.sequence);
            return;
        }
        let matches =
            |f: &InFlight| *f.key.0 == *ack.sensor_id && f.key.1 == ack.epoch && f.key.2 == ack.sequence;
        let Some(at) = self.in_flight.iter().position(matches) else { return };
        if let Some(entry) = self.in_flight.get_mut(at)
            && entry.messages > 1
        {
            entry.messages -= 1;
        } else if let Some(entry) = self.in_flight.remove(at) {
            for accept in entry.accepts {
                // The receiver may have gone together with its sensor.
                let _ = accept.send(());
            }
        }
    }
}
