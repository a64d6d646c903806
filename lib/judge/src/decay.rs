//! Reduces points by their age.

use std::time::Duration;

/// Returns what is left of earlier points: half after each half-life, with linear interpolation in between, so that
/// every machine computes the same number.
pub(super) fn halved(points: u64, age: Duration, half_life: Duration) -> u64 {
    let age = age.as_micros();
    let half_life = half_life.as_micros().max(1);
    let halvings = u32::try_from(age / half_life).unwrap_or(u32::MAX);
    let whole = points.checked_shr(halvings).unwrap_or(0);
    let part = u128::from(whole) * (age % half_life) / half_life / 2;
    whole.saturating_sub(u64::try_from(part).unwrap_or(u64::MAX))
}
