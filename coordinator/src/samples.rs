//! Stores the samples that sensors send here, and collects those of all coordinators for a training.
//!
//! Invariants: no sensor's stream waits for the disk; a coordinator that is lost costs only its share.

mod files;
mod share;
mod writer;

use crate::{
    enforcement::agents::{Components, query_peers},
    pipeline_metrics::PipelineMetrics,
};
use netguard_cluster::{raft::Consensus, store::run_blocking};
use netguard_learn::{Batch, Random, Sample, ScoredHour};
use netguard_proto::{
    peer::{CountSamplesRequest, ReadSamplesRequest, SampleCounts},
    v1,
};
use std::{path::Path, sync::Arc, time::Duration};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch},
    time::timeout,
};
use tokio_stream::{StreamExt as _, wrappers::ReceiverStream};
use tokio_util::sync::CancellationToken;

/// What waits for the disk: a message of each of 10,000 sensors, which all send at the end of a minute.
const QUEUED_MESSAGES: usize = 10_000;
const QUEUED_BYTES: usize = 16 << 20;
/// How long another coordinator may take to send its samples.
const READ_TIMEOUT: Duration = Duration::from_secs(60);
const STAGE: &str = "samples";

type Queued = (v1::Samples, OwnedSemaphorePermit);

/// Clones share the same store.
#[derive(Debug, Clone)]
pub(crate) struct Samples {
    consensus: Consensus,
    directory: Arc<Path>,
    queue: mpsc::Sender<Queued>,
    room: Arc<Semaphore>,
    instruction: watch::Sender<v1::LearningInstruction>,
    counts: watch::Sender<SampleCounts>,
    metrics: PipelineMetrics,
}

impl Samples {
    pub(crate) fn start(
        consensus: Consensus,
        (data_dir, max_bytes): (&Path, u64),
        components: Components,
        metrics: PipelineMetrics,
        stop: &CancellationToken,
    ) -> Self {
        let (queue, received) = mpsc::channel(QUEUED_MESSAGES);
        let samples = Self {
            instruction: watch::Sender::new(v1::LearningInstruction { key: key(&consensus), one_in: 1 }),
            consensus,
            directory: data_dir.join("samples").into(),
            queue,
            room: Arc::new(Semaphore::new(QUEUED_BYTES)),
            counts: watch::Sender::default(),
            metrics,
        };
        tokio::spawn(stop.clone().run_until_cancelled_owned(samples.clone().follow_key()));
        tokio::spawn(
            stop.clone().run_until_cancelled_owned(samples.clone().write(received, max_bytes, components)),
        );
        samples
    }

    async fn follow_key(self) {
        let mut applied = self.consensus.applied();
        applied.mark_changed();
        while applied.changed().await.is_ok() {
            let key = key(&self.consensus);
            self.instruction.send_if_modified(|sent| std::mem::replace(&mut sent.key, key) != sent.key);
        }
    }

    pub(crate) fn instruction(&self) -> watch::Receiver<v1::LearningInstruction> {
        self.instruction.subscribe()
    }

    pub(crate) fn receive(&self, samples: v1::Samples) {
        let room =
            self.room.clone().try_acquire_many_owned(samples.batch.len().try_into().unwrap_or(u32::MAX));
        if !room.is_ok_and(|room| self.queue.try_send((samples, room)).is_ok()) {
            self.metrics.count_dropped(STAGE, "queue_full", 1);
        }
    }

    pub(crate) fn own_counts(&self) -> SampleCounts {
        self.counts.borrow().clone()
    }

    /// Counts what all live coordinators have stored.
    pub(crate) async fn counts(&self) -> SampleCounts {
        let others = query_peers(&self.consensus, |mut peer| async move {
            peer.count_samples(CountSamplesRequest {}).await
        })
        .await;
        let mut all = self.own_counts();
        for SampleCounts { windows, scored_hours } in others.into_iter().filter_map(|(_, counts)| counts) {
            windows.into_iter().for_each(|(hour, count)| *all.windows.entry(hour).or_default() += count);
            scored_hours
                .into_iter()
                .for_each(|(version, count)| *all.scored_hours.entry(version).or_default() += count);
        }
        all
    }

    /// Returns the windows of all live coordinators from a Unix hour on, thinned evenly to about `at_most`.
    pub(crate) async fn windows(&self, since: u32, at_most: usize) -> Vec<Sample> {
        let stored: u64 = self
            .counts()
            .await
            .windows
            .into_iter()
            .filter(|(hour, _)| *hour >= since)
            .map(|(_, count)| count)
            .sum();
        let one_in = stored.div_ceil(at_most.max(1) as u64).max(1).try_into().unwrap_or(u32::MAX);
        self.collect(ReadSamplesRequest { since, one_in, version: 0 }).await.samples
    }

    /// Returns the hours that the sensors of all live coordinators have scored with a version.
    pub(crate) async fn scored_hours(&self, version: u64) -> Vec<ScoredHour> {
        self.collect(ReadSamplesRequest { since: 0, one_in: 0, version }).await.hours
    }

    async fn collect(&self, request: ReadSamplesRequest) -> Batch {
        let (mut all, mut own) = (Batch::default(), self.read_own(request));
        let mut add = |batch: Batch| {
            all.samples.extend(batch.samples);
            all.hours.extend(batch.hours);
        };
        while let Some(batch) = own.next().await {
            add(batch);
        }
        for (node, stream) in
            query_peers(&self.consensus, |mut peer| async move { peer.read_samples(request).await }).await
        {
            let read = async {
                let mut stream = stream?;
                while let Some(samples) = stream.message().await.ok()? {
                    add(Batch::from_bytes(&samples.batch).ok()?);
                }
                Some(())
            };
            if timeout(READ_TIMEOUT, read).await != Ok(Some(())) {
                tracing::warn!(
                    node,
                    "cannot read all samples of another coordinator; continuing without them"
                );
            }
        }
        all
    }

    pub(crate) fn read_own(&self, request: ReadSamplesRequest) -> ReceiverStream<Batch> {
        let (directory, (batches, received)) = (self.directory.clone(), mpsc::channel(1));
        let hours: Vec<u32> =
            files::kept_hours(files::current_hour()).filter(|hour| *hour >= request.since).collect();
        tokio::spawn(async move {
            for hour in hours {
                let directory = directory.clone();
                let read =
                    run_blocking(move || files::split(&select(files::read(&directory, hour), request)));
                for batch in read.await.ok()? {
                    batches.send(batch).await.ok()?;
                }
            }
            Some(())
        });
        ReceiverStream::new(received)
    }
}

fn key(consensus: &Consensus) -> Vec<u8> {
    consensus.ledger().model_key().map(Vec::from).unwrap_or_default()
}

/// Keeps whole hours of addresses, independently of how sensors have selected them.
fn select(mut batch: Batch, request: ReadSamplesRequest) -> Batch {
    let is_selected = |sample: &Sample| {
        Random(sample.address.swap_bytes() ^ u64::from(sample.hour())).below(request.one_in as usize) == 0
    };
    batch.samples.retain(|sample| request.one_in > 0 && is_selected(sample));
    batch.hours.retain(|hour| hour.version == request.version);
    batch
}
