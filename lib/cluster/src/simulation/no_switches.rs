//! The switches without the feature `simulation`.

use super::PlantedFault;
use netguard_ledger::{Ledger, Request};

/// Returns `None`, since there is no simulated time.
#[inline]
pub const fn time() -> Option<i64> {
    None
}

/// Returns `false`, since no fault is planted.
#[inline]
pub const fn is_planted(_: PlantedFault) -> bool {
    false
}

/// Returns at once, since there is no simulated disk.
#[inline]
pub async fn wait_for_disk() {}

/// Returns the request unchanged.
#[inline]
pub fn with_planted_faults(_: &mut Ledger, _: u64, request: Request) -> Request {
    request
}
