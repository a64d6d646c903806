//! The condition under which a bucket allows an event.

use std::time::Duration;

/// Checks whether a bucket allows an event. Tokens are given as the time in which the bucket regains them: those that
/// are `used`, those that the event `costs`, and the `capacity`. A full bucket allows any one event.
///
/// Errors: the time to wait until it does.
#[inline]
pub(super) fn check(used: Duration, costs: Duration, capacity: Duration) -> Result<(), Duration> {
    let limit = capacity.saturating_sub(costs);
    if used > limit { Err(used - limit) } else { Ok(()) }
}
