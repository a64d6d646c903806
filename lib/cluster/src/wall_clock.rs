//! The clock of the evidence pipeline.

use crate::simulation;
use netguard_core::time::Timestamp;
use netguard_daemon::clock;

/// Returns the cluster's time once [`clock::follow`] was called, before that the machine's. A clock before 1970 counts
/// as 1970. In a simulation, it is the simulated time.
#[must_use]
pub fn now() -> Timestamp {
    if let Some(micros) = simulation::time() {
        return Timestamp::from_micros(u64::try_from(micros).unwrap_or_default());
    }
    Timestamp::from(clock::now()).min(Timestamp::MAX_SANE)
}
