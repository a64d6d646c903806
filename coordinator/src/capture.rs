//! Passes pauses and requests for packets to the sensors that are connected here.
//!
//! Invariants: packets are stored nowhere; a caller that reads them slowly never delays the sensor's evidence.

use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    escape::{beginning, one_line},
    time::saturating_micros,
};
use netguard_proto::v1::{self, PacketsChunk, sensor_instruction::Of};
use std::{
    collections::HashMap,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    time::Duration,
};
use tokio::{
    sync::{Semaphore, mpsc, watch},
    time::timeout,
};
use tokio_stream::{Stream, wrappers::ReceiverStream};
use tokio_util::sync::CancellationToken;
use tonic::Status;

/// Each transfer may hold its whole file of up to 64 MiB.
const MAX_TRANSFERS: usize = 2;
/// The largest file in chunks of 8 KiB.
const MAX_CHUNKS: usize = 8_192;
/// The time for a transfer after its capture: the largest file at 1 Mbit/s.
const TRANSFER_TIME: Duration = Duration::from_secs(600);
const MAX_PROBLEM: usize = 1_024;

/// A pcapng file. It ends with an error unless it is complete.
pub(crate) type Packets = Pin<Box<dyn Stream<Item = Result<PacketsChunk, Status>> + Send>>;
type Instructions = mpsc::Sender<Box<Result<v1::SensorInstruction, Status>>>;

#[derive(Debug)]
pub(crate) struct CaptureHub {
    consensus: Consensus,
    pause_changes: watch::Receiver<u64>,
    sensors: Mutex<HashMap<Arc<str>, Weak<CaptureLink>>>,
    transfers: Arc<Semaphore>,
}

/// The stream of one sensor. Dropping it ends the transfer.
#[derive(Debug)]
pub(crate) struct CaptureLink {
    instructions: Instructions,
    transfer: Mutex<Option<Transfer>>,
}

#[derive(Debug)]
struct Transfer {
    id: u64,
    bytes_left: usize,
    chunks: mpsc::Sender<PacketsChunk>,
}

impl CaptureHub {
    pub(crate) fn start(consensus: Consensus, stop: &CancellationToken) -> Arc<Self> {
        let (changes, pause_changes) = watch::channel(0);
        let (following, mut applied) = (consensus.clone(), consensus.applied());
        tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
            while applied.changed().await.is_ok() {
                let current = following.ledger().pause_changes();
                changes.send_if_modified(|known| std::mem::replace(known, current) != current);
            }
        }));
        let transfers = Arc::new(Semaphore::new(MAX_TRANSFERS));
        Arc::new(Self { consensus, pause_changes, sensors: Mutex::default(), transfers })
    }

    pub(crate) fn connect(&self, sensor: Arc<str>, instructions: Instructions) -> Arc<CaptureLink> {
        let (link, mut sensors) =
            (Arc::new(CaptureLink { instructions, transfer: Mutex::default() }), lock(&self.sensors));
        if sensors.len() == sensors.capacity() {
            sensors.retain(|_, link| link.strong_count() > 0);
        }
        sensors.insert(sensor, Arc::downgrade(&link));
        link
    }

    /// Sends a sensor the rest of its pause, now and after each change.
    pub(crate) async fn send_pauses(self: Arc<Self>, sensor: Arc<str>, instructions: Instructions) {
        let mut changes = self.pause_changes.clone();
        changes.mark_changed();
        while changes.changed().await.is_ok() {
            let left = self.consensus.ledger().paused_for(&sensor, now());
            send(&instructions, Of::PausedFor(saturating_micros(left))).await;
        }
    }

    /// Requests packets from a sensor.
    ///
    /// Errors: it is not connected here, or it or this coordinator is busy with other transfers.
    pub(crate) async fn fetch(&self, request: v1::SavePacketsRequest) -> Result<Packets, Status> {
        let name = request.sensor.clone();
        let link = lock(&self.sensors).get(name.as_str()).and_then(Weak::upgrade);
        let link = link
            .ok_or_else(|| Status::failed_precondition(format!("{name} has just disconnected: try again")))?;
        let busy = |which: &str| {
            Status::resource_exhausted(format!(
                "{which} is busy with another file: try again when that has ended"
            ))
        };
        let permit = self.transfers.clone().try_acquire_owned().map_err(|_| busy("the coordinator"))?;
        let (id, limit) = (rand::random(), Duration::from_secs(request.seconds.into()) + TRANSFER_TIME);
        let chunks = link.begin(id, request.max_bytes as usize).ok_or_else(|| busy(&name))?;
        send(&link.instructions, Of::Packets(v1::PacketsInstruction { id, request: Some(request) })).await;

        let (instructions, (caller, packets)) = (link.instructions.downgrade(), mpsc::channel(1));
        tokio::spawn(async move {
            let passed = timeout(limit, pass_on(chunks, &caller)).await;
            drop(permit);
            if let Err(problem) = passed.unwrap_or_else(|_| Err("the transfer took too long".to_owned())) {
                if let Some(instructions) = instructions.upgrade() {
                    send(&instructions, Of::Packets(v1::PacketsInstruction { id, request: None })).await;
                }
                // The caller may have gone.
                let _ = caller.send(Err(Status::failed_precondition(format!("{name}: {problem}")))).await;
            }
        });
        Ok(Box::pin(ReceiverStream::new(packets)))
    }
}

impl CaptureLink {
    /// Returns `None` during another transfer.
    fn begin(&self, id: u64, bytes_left: usize) -> Option<mpsc::Receiver<PacketsChunk>> {
        let mut transfer = lock(&self.transfer);
        transfer.as_ref().is_none_or(|earlier| earlier.chunks.is_closed()).then(|| {
            let (chunks, received) = mpsc::channel(MAX_CHUNKS);
            *transfer = Some(Transfer { id, bytes_left, chunks });
            received
        })
    }

    /// Queues a chunk for its caller. The last one ends the transfer, and so does one beyond the requested size.
    pub(crate) fn receive(&self, chunk: PacketsChunk) {
        let mut current = lock(&self.transfer);
        if let Some(transfer) = current.take_if(|transfer| transfer.id == chunk.id)
            && let Some(bytes_left) = transfer.bytes_left.checked_sub(chunk.data.len())
        {
            let is_last = chunk.end.is_some();
            if transfer.chunks.try_send(chunk).is_ok() && !is_last {
                *current = Some(Transfer { bytes_left, ..transfer });
            }
        }
    }
}

/// Errors: why the file is not complete.
async fn pass_on(
    mut chunks: mpsc::Receiver<PacketsChunk>,
    caller: &mpsc::Sender<Result<PacketsChunk, Status>>,
) -> Result<(), String> {
    const GONE: &str = "the caller has gone";
    loop {
        let chunk = tokio::select! {
            chunk = chunks.recv() => chunk.ok_or("it disconnected, or sent more than was requested")?,
            () = caller.closed() => return Err(GONE.to_owned()),
        };
        if let Some(end) = chunk.end.as_ref().filter(|end| !end.problem.is_empty()) {
            return Err(one_line(beginning(&end.problem, MAX_PROBLEM)).into_owned());
        }
        let is_last = chunk.end.is_some();
        caller.send(Ok(chunk)).await.map_err(|_| GONE)?;
        if is_last {
            return Ok(());
        }
    }
}

async fn send(instructions: &Instructions, of: Of) {
    // If the sensor has gone, its session ends.
    let _ =
        instructions.send(Box::new(Ok(v1::SensorInstruction { of: Some(of), ..Default::default() }))).await;
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
