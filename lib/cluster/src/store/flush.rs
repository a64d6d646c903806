//! Makes writes durable, many with one sync.

use super::{StoreError, log_db::LogDb, sync_times::SyncTimes};
use crate::simulation::{PlantedFault, is_planted};
use std::{
    io,
    sync::{Arc, OnceLock},
    thread,
    time::Instant,
};
use tokio::sync::mpsc;

/// Largest number of writes that wait for the disk. Raft has a handful in flight; beyond this limit, writers wait.
const MAX_WAITING: usize = 1024;

pub(super) type Done = Box<dyn FnOnce(Result<(), StoreError>) + Send>;

/// Makes writes durable on a thread of its own. One sync serves all writes that wait, and their callbacks run in the
/// order of the writes.
///
/// After a failed sync the state of the disk is unknown (the kernel may have dropped the pages), so the thread never
/// syncs again and every later write fails.
#[derive(Debug, Clone)]
pub(super) struct Flusher {
    waiting: mpsc::Sender<Waiter>,
    failure: Arc<OnceLock<String>>,
}

struct Waiter(Done);

impl Flusher {
    pub(super) fn start(db: Arc<dyn LogDb>, syncs: SyncTimes) -> io::Result<Self> {
        let (waiting, mut queue) = mpsc::channel::<Waiter>(MAX_WAITING);
        let failure = Arc::new(OnceLock::new());
        let failed = Arc::clone(&failure);
        thread::Builder::new().name("log-flush".to_owned()).spawn(move || {
            let mut group = Vec::new();
            while queue.blocking_recv_many(&mut group, MAX_WAITING) > 0 {
                if failed.get().is_none() {
                    let began = Instant::now();
                    #[cfg(test)]
                    syncs.stall();
                    sync(&*db, &failed);
                    syncs.record(began.elapsed());
                }
                acknowledge(&mut group, &failed);
            }
        })?;
        Ok(Self { waiting, failure })
    }

    /// Does the same in a task of the current runtime, with the time that a simulated disk takes.
    #[cfg(feature = "simulation")]
    pub(super) fn simulated(
        db: Arc<dyn LogDb>,
        syncs: SyncTimes,
        sync_delay: impl Fn() -> std::time::Duration + Send + 'static,
    ) -> Self {
        let (waiting, mut queue) = mpsc::channel::<Waiter>(MAX_WAITING);
        let failure = Arc::new(OnceLock::new());
        let failed = Arc::clone(&failure);
        tokio::spawn(async move {
            let mut group = Vec::new();
            while queue.recv_many(&mut group, MAX_WAITING).await > 0 {
                if failed.get().is_none() {
                    let delay = sync_delay();
                    tokio::time::sleep(delay).await;
                    sync(&*db, &failed);
                    syncs.record(delay);
                }
                acknowledge(&mut group, &failed);
            }
        });
        Self { waiting, failure }
    }

    /// Calls `done` after the next sync.
    pub(super) async fn call_after_sync(&self, done: Done) -> Result<(), StoreError> {
        self.waiting
            .send(Waiter(done))
            .await
            .map_err(|_| StoreError::write("the thread that syncs the log has ended"))
    }

    /// Returns an error after a failed write or sync.
    pub(super) fn check(&self) -> Result<(), StoreError> {
        self.failure.get().map_or(Ok(()), |why| Err(StoreError::Write(why.clone())))
    }

    pub(super) fn fail(&self, error: &StoreError) {
        let _ = self.failure.set(cause(error));
    }
}

/// Returns the text of an error without the sentence that [`StoreError::Write`] puts around it again.
fn cause(error: &StoreError) -> String {
    match error {
        StoreError::Write(why) => why.clone(),
        other => other.to_string(),
    }
}

/// Makes all earlier writes durable, or records why that failed.
fn sync(db: &dyn LogDb, failure: &OnceLock<String>) {
    if is_planted(PlantedFault::AcknowledgeBeforeSync) {
        return;
    }
    if let Err(error) = db.sync() {
        tracing::error!(%error, "cannot make the log durable, so this node stops");
        let _ = failure.set(cause(&error));
    }
}

/// Calls the callbacks of a group of writes.
fn acknowledge(group: &mut Vec<Waiter>, failure: &OnceLock<String>) {
    for Waiter(done) in group.drain(..) {
        done(failure.get().map_or(Ok(()), |why| Err(StoreError::Write(why.clone()))));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::log_db::Batch;
    use std::{
        ops::RangeInclusive,
        sync::{
            Mutex,
            atomic::{AtomicU32, Ordering},
            mpsc as std_mpsc,
        },
    };

    /// A log whose syncs wait for a result from the test and return it.
    #[derive(Debug)]
    struct ControlledLog {
        disk: Mutex<std_mpsc::Receiver<Result<(), StoreError>>>,
        syncs: AtomicU32,
    }

    impl LogDb for ControlledLog {
        fn read(&self, _: RangeInclusive<u64>) -> Result<Vec<(u64, Vec<u8>)>, StoreError> {
            Ok(Vec::new())
        }
        fn read_up_to(&self, _: u64, _: usize) -> Result<Vec<(u64, Vec<u8>)>, StoreError> {
            Ok(Vec::new())
        }
        fn last(&self) -> Result<Option<(u64, Vec<u8>)>, StoreError> {
            Ok(None)
        }
        fn value(&self, _: &str) -> Result<Option<Vec<u8>>, StoreError> {
            Ok(None)
        }
        fn values(&self) -> Result<Vec<(String, Vec<u8>)>, StoreError> {
            Ok(Vec::new())
        }
        fn put_values(&self, _: &[(String, Vec<u8>)]) -> Result<(), StoreError> {
            Ok(())
        }
        fn write(&self, _: Batch) -> Result<(), StoreError> {
            Ok(())
        }
        fn sync(&self) -> Result<(), StoreError> {
            self.syncs.fetch_add(1, Ordering::SeqCst);
            self.disk.lock().unwrap().recv().unwrap()
        }
    }

    #[tokio::test]
    async fn one_sync_serves_all_waiting_writes_and_none_succeeds_after_a_failure() {
        let (disk, receiver) = std_mpsc::channel();
        let puppet = Arc::new(ControlledLog { disk: Mutex::new(receiver), syncs: AtomicU32::new(0) });
        let flusher = Flusher::start(puppet.clone(), SyncTimes::default()).unwrap();
        let (sender, mut results) = mpsc::unbounded_channel();
        let wait = async |number: u32| {
            let sender = sender.clone();
            let done = move |result: Result<(), StoreError>| sender.send((number, result.is_ok())).unwrap();
            flusher.call_after_sync(Box::new(done)).await.unwrap();
        };
        wait(0).await;
        disk.send(Ok(())).unwrap();
        assert_eq!(results.recv().await, Some((0, true)));

        for number in 1..=50 {
            wait(number).await;
        }
        disk.send(Ok(())).unwrap();
        disk.send(Ok(())).unwrap();
        for number in 1..=50 {
            assert_eq!(results.recv().await, Some((number, true)), "in the order of the writes");
        }
        let syncs = puppet.syncs.load(Ordering::SeqCst);
        assert!(syncs <= 3, "the first write may have its own sync, the others share one: {syncs}");
        if syncs == 2 {
            wait(51).await;
            assert_eq!(results.recv().await, Some((51, true)), "by the sync that was not used yet");
        }

        disk.send(Err(StoreError::write("no space left"))).unwrap();
        wait(52).await;
        assert_eq!(results.recv().await, Some((52, false)));
        assert!(flusher.check().is_err());
        wait(53).await;
        assert_eq!(results.recv().await, Some((53, false)));
        assert_eq!(puppet.syncs.load(Ordering::SeqCst), 4, "no further sync is tried");
    }
}
