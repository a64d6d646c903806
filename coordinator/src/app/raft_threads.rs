//! The threads on which only Raft runs, with its connections and pings.

use std::io;
use tokio::runtime::{Builder, Handle, Runtime};

/// One answers heartbeats while the other applies entries.
const THREADS: usize = 2;

/// A runtime that a task of another one may drop.
#[derive(Debug, Default)]
pub(super) struct RaftThreads(Option<Runtime>);

impl RaftThreads {
    pub(super) fn start() -> io::Result<Self> {
        let mut builder = Builder::new_multi_thread();
        Ok(Self(Some(builder.worker_threads(THREADS).thread_name("netguard-raft").enable_all().build()?)))
    }

    /// Returns these threads, or those of the caller if none were started.
    pub(super) fn handle(&self) -> Handle {
        self.0.as_ref().map_or_else(Handle::current, |runtime| runtime.handle().clone())
    }

    /// Waits until all tasks are dropped, so that the store is closed before the process ends.
    pub(super) async fn stop(mut self) {
        if let Some(runtime) = self.0.take() {
            let _ = tokio::task::spawn_blocking(|| drop(runtime)).await;
        }
    }
}

impl Drop for RaftThreads {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
