//! Steps of the store at which a test can stop the process, in order to kill it there. Compiled only for tests.

use std::{
    io::Write as _,
    sync::{Mutex, PoisonError},
    thread,
};

/// A snapshot was written under its temporary name.
pub(crate) const SNAPSHOT_WRITTEN: &str = "snapshot aside";
/// The snapshot has its final name, and older ones still exist.
pub(crate) const SNAPSHOT_IN_PLACE: &str = "snapshot in place";
/// The log is marked as purged, and the entries still exist.
pub(crate) const PURGE_MARKED: &str = "purge marked";
/// The purged entries are removed.
pub(crate) const PURGED: &str = "purged";

static STOP_AT: Mutex<Option<String>> = Mutex::new(None);

/// Makes this process stop at `step`, and print each step before it.
pub(crate) fn stop_at(step: &str) {
    *STOP_AT.lock().unwrap_or_else(PoisonError::into_inner) = Some(step.to_owned());
}

/// Reports a step of the store. Never returns if the process has to stop there.
pub(crate) fn reached(step: &str) {
    let stop_at = STOP_AT.lock().unwrap_or_else(PoisonError::into_inner).clone();
    let Some(stop_at) = stop_at else { return };
    writeln!(std::io::stdout(), "\nreached: {step}").unwrap();
    if stop_at == step {
        loop {
            thread::park();
        }
    }
}
