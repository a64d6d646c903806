//! The clocks of this machine, or of the simulated one.

use crate::simulation;
use netguard_daemon::clock;

/// Returns the time of the steady clock in microseconds, see [`clock::steady`].
pub(super) fn steady() -> i64 {
    simulation::time().unwrap_or_else(clock::steady)
}

/// Returns the time of the wall clock in microseconds, see [`clock::wall`].
pub(super) fn wall() -> i64 {
    simulation::time().unwrap_or_else(clock::wall)
}
