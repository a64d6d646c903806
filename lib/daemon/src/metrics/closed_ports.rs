//! The ports for metrics that this process cannot open, if it runs without them.

use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// Why each port cannot be opened. `None` while that is an error.
static UNSERVED: Mutex<Option<BTreeMap<SocketAddr, String>>> = Mutex::new(None);

/// Makes [`super::serve_until`] wait in the background for a port that it cannot open, instead of failing. Only for a process
/// that reports [`unserved`] to people.
pub fn wait_for_ports() {
    ports().get_or_insert_default();
}

/// Returns the ports that this process waits for, each with the reason.
#[must_use]
pub fn unserved() -> BTreeMap<SocketAddr, String> {
    ports().clone().unwrap_or_default()
}

/// Records that a port cannot be opened. Returns whether this process waits for it.
pub(super) fn add(address: SocketAddr, error: &io::Error) -> bool {
    ports().as_mut().map(|ports| ports.insert(address, error.to_string())).is_some()
}

pub(super) fn remove(address: SocketAddr) {
    if let Some(ports) = ports().as_mut() {
        ports.remove(&address);
    }
}

fn ports() -> MutexGuard<'static, Option<BTreeMap<SocketAddr, String>>> {
    UNSERVED.lock().unwrap_or_else(PoisonError::into_inner)
}
