//! Keeps a file for each block, by which nginx without Lua refuses visitors.
//!
//! Invariants:
//! * The files follow the entries of forward authentication, so all exceptions apply to them.
//! * nginx heeds them only with a lease, which lasts half a minute at most. It is renewed only while no file is left
//!   whose block has ended, so a responder that fails or is killed blocks nobody for longer.
//! * They have a thread of their own, so the firewall never waits for them.

mod directory;
#[cfg(test)]
mod tests;
mod writer;

pub(crate) use directory::{end_leases, remove_directory};

use crate::{
    clock::now,
    forward_auth::{BlockChange, ForwardAuth},
};
use directory::Directory;
use netguard_access::nginx::block_files::LEASE_SECONDS;
use std::{
    io,
    path::Path,
    sync::mpsc::{Receiver, RecvTimeoutError},
    thread::{self, JoinHandle},
    time::{Duration, SystemTime},
};
use tokio::sync::watch;
use writer::Writer;

/// Blocks that end within this time of each other lose their files together.
const MIN_PAUSE: Duration = Duration::from_millis(250);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct State {
    /// Whether nginx heeds the files.
    pub(crate) has_lease: bool,
    /// Why some blocks have no file, with the remedy.
    pub(crate) problem: Option<String>,
}

/// The thread that keeps the files. Dropping it removes them.
#[derive(Debug)]
pub(crate) struct BlockFiles {
    answers: ForwardAuth,
    pub(crate) state: watch::Receiver<State>,
    thread: Option<JoinHandle<()>>,
}

impl BlockFiles {
    pub(crate) fn start(run_dir: &Path, answers: ForwardAuth) -> io::Result<Self> {
        let (report, state) = watch::channel(State::default());
        let changes = answers.follow_blocks();
        let writer = Writer::new(Directory::within(run_dir), answers.clone());
        let thread = thread::Builder::new()
            .name("block-files".to_owned())
            .spawn(move || run(writer, &changes, &report))?;
        Ok(Self { answers, state, thread: Some(thread) })
    }
}

impl Drop for BlockFiles {
    fn drop(&mut self) {
        self.answers.stop_following();
        self.thread.take().map(JoinHandle::join);
    }
}

fn run(mut writer: Writer, changes: &Receiver<BlockChange>, report: &watch::Sender<State>) {
    let mut pending = vec![BlockChange::All];
    loop {
        // nginx knows only the wall clock, while blocks end by the cluster's time.
        let seconds = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        report.send_replace(writer.update(&pending, now(), seconds / LEASE_SECONDS));
        let next_lease = Duration::from_secs(LEASE_SECONDS - seconds % LEASE_SECONDS);
        let pause = writer.next_end().map_or(next_lease, |end| end.since(now()).clamp(MIN_PAUSE, next_lease));
        pending = match changes.recv_timeout(pause) {
            Ok(first) => [first].into_iter().chain(changes.try_iter()).collect(),
            Err(RecvTimeoutError::Timeout) => Vec::new(),
            Err(RecvTimeoutError::Disconnected) => break,
        };
    }
    if let Err(error) = writer.remove_all() {
        tracing::warn!(%error, "cannot remove the files of blocks; nginx ignores them within half a minute");
    }
}
