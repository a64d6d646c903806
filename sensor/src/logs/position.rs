//! Stores on disk how far each log was read.
//!
//! Invariants: a position moves forward once the cluster has the evidence of everything before it. The file on disk
//! follows within [`STORE_EVERY`] after evidence. So after a kill, the sensor reports the evidence of about a second twice,
//! and misses no line.

mod stored;

use netguard_daemon::replace;
pub use stored::{FilePosition, InvalidPositions, LogPosition, StoredPositions};
pub(super) use stored::{advance_file, digest};

use super::symbol::Symbol;
use std::{
    fs::{self, File},
    io::{self, Read as _},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant, SystemTime},
};
use tokio::sync::oneshot;

/// Interval at which positions are written to the file after lines with evidence, and after other lines.
pub(super) const STORE_EVERY: Duration = Duration::from_secs(1);
const STORE_QUIET_EVERY: Duration = Duration::from_secs(30);
/// Interval at which the file is also synchronised with the disk. Doing that each time would slow down other
/// programs.
const SYNC_EVERY: Duration = Duration::from_secs(300);
/// The name of the file in the data directory.
const FILE_NAME: &str = "log-positions.json";
/// Largest size of the file. All that [`StoredPositions`] can contain is smaller.
const MAX_BYTES: u64 = 64 << 20;

/// The position after a batch of lines.
#[derive(Debug)]
pub enum PositionMark {
    /// The source cannot be read again, so there is no position.
    None,
    /// The sender waits for a confirmation that its lines are safe. If the mark is dropped instead, it sends them
    /// again.
    Confirm(oneshot::Sender<()>),
    /// The position of a log with this name.
    Stored(Symbol, LogPosition),
}

/// The positions of all logs. Clones share them.
#[derive(Debug, Clone)]
pub struct Positions(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    /// `None` if the positions are not stored.
    path: Option<PathBuf>,
    stored_at: Option<SystemTime>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    positions: StoredPositions,
    is_changed: bool,
    /// Until when a change may stay unwritten. `None`: not at all.
    may_wait_until: Option<Instant>,
    synchronised_at: Option<Instant>,
    is_failing: bool,
}

impl Positions {
    /// Reads the positions in a data directory. If that fails, logs the error, and each log is read from its end.
    #[must_use]
    pub fn open(data_dir: &Path) -> Self {
        let path = data_dir.join(FILE_NAME);
        let positions = match read(&path) {
            Ok(positions) => positions,
            Err(error) => {
                tracing::warn!(
                    file = %path.display(), error = format!("{error:#}"),
                    "cannot read how far the logs were read: continuing at their ends"
                );
                StoredPositions::default()
            }
        };
        let stored_at = fs::metadata(&path).and_then(|metadata| metadata.modified()).ok();
        let state = Mutex::new(State { positions, ..State::default() });
        Self(Arc::new(Shared { path: Some(path), stored_at, state }))
    }

    /// Creates positions that are not stored, for tests and tools.
    #[must_use]
    pub fn in_memory() -> Self {
        Self(Arc::new(Shared { path: None, stored_at: None, state: Mutex::default() }))
    }

    /// Records that the cluster has the evidence of all lines before `mark`. Marks have to be committed in the
    /// order of their batches.
    pub fn commit(&self, mark: PositionMark) {
        match mark {
            PositionMark::None => {}
            PositionMark::Confirm(sender) => {
                // Sending fails if the sender has disconnected.
                let _ = sender.send(());
            }
            PositionMark::Stored(log, position) => {
                let mut state = self.lock();
                // A log without a stored position is read from its end.
                if state.positions.get(&log).is_none() {
                    state.may_wait_until = None;
                }
                state.positions.advance(&log, position);
                state.is_changed = true;
            }
        }
    }

    /// Removes the position of a log that will not return.
    pub(super) fn forget(&self, log: &str) {
        self.lock().positions.remove(log);
    }

    /// Returns the position of a log, or `None` if it was never read.
    #[must_use]
    pub fn of(&self, log: &str) -> Option<LogPosition> {
        self.lock().positions.get(log).cloned()
    }

    /// Returns when positions were last stored before this program started, or `None` if they never were.
    #[must_use]
    pub(super) fn stored_at(&self) -> Option<SystemTime> {
        self.0.stored_at
    }

    /// Records that the cluster has new evidence, whose lines must not be judged again.
    pub(super) fn store_soon(&self) {
        self.lock().may_wait_until = None;
    }

    pub(super) fn store_if_due(&self) {
        if self.lock().may_wait_until.is_none_or(|until| until <= Instant::now()) {
            self.store();
        }
    }

    /// Writes the positions to the file if they have changed. An error is logged once, and the next call tries
    /// again.
    pub fn store(&self) {
        let Some(path) = &self.0.path else { return };
        let (encoded, synchronise) = {
            let mut state = self.lock();
            if !std::mem::take(&mut state.is_changed) {
                return;
            }
            state.may_wait_until = Some(Instant::now() + STORE_QUIET_EVERY);
            (state.positions.encode(), state.synchronised_at.is_none_or(|at| at.elapsed() >= SYNC_EVERY))
        };
        let write = if synchronise { replace::file } else { replace::file_without_sync };
        let stored = write(path, &encoded, 0o600);
        let mut state = self.lock();
        if synchronise && stored.is_ok() {
            state.synchronised_at = Some(Instant::now());
        }
        if let Err(error) = &stored {
            state.is_changed = true;
            if !state.is_failing {
                tracing::warn!(
                    file = %path.display(), %error,
                    "cannot store how far the logs were read: after a restart, lines are read twice; check the disk"
                );
            }
        }
        state.is_failing = stored.is_err();
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Reads the file. If there is none, returns no positions.
fn read(path: &Path) -> anyhow::Result<StoredPositions> {
    let file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(StoredPositions::default()),
        opened => opened?,
    };
    let mut encoded = Vec::new();
    let bytes = file.take(MAX_BYTES + 1).read_to_end(&mut encoded)?;
    anyhow::ensure!(bytes as u64 <= MAX_BYTES, "it is too long");
    Ok(StoredPositions::decode(&encoded)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cursor(text: &str) -> LogPosition {
        LogPosition::Cursor(text.to_owned())
    }

    #[test]
    fn committed_positions_survive_a_restart() {
        let directory = tempfile::tempdir().unwrap();
        let positions = Positions::open(directory.path());
        assert_eq!(positions.of("journal"), None);
        positions.commit(PositionMark::Stored("journal".into(), cursor("s=1")));
        positions.commit(PositionMark::None);
        positions.store();
        let again = Positions::open(directory.path());
        assert_eq!((again.of("journal"), again.of("syslog")), (Some(cursor("s=1")), None));
        let (confirm, mut confirmed) = oneshot::channel();
        positions.commit(PositionMark::Confirm(confirm));
        assert_eq!(confirmed.try_recv(), Ok(()));
    }

    #[test]
    fn a_damaged_file_is_replaced() {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join(FILE_NAME), b"{\"version\":").unwrap();
        let positions = Positions::open(directory.path());
        assert_eq!(positions.of("journal"), None);
        positions.commit(PositionMark::Stored("journal".into(), cursor("s=2")));
        positions.store();
        assert_eq!(Positions::open(directory.path()).of("journal"), Some(cursor("s=2")));
    }

    #[test]
    fn positions_that_could_not_be_stored_are_stored_later() {
        let parent = tempfile::tempdir().unwrap();
        let directory = parent.path().join("later");
        let positions = Positions::open(&directory);
        positions.commit(PositionMark::Stored("journal".into(), cursor("s=3")));
        positions.store();
        fs::create_dir(&directory).unwrap();
        positions.store();
        assert_eq!(Positions::open(&directory).of("journal"), Some(cursor("s=3")));
    }
}
