//! The switches with the feature `simulation`. A process simulates one cluster, on one thread.

use super::PlantedFault;
use netguard_core::time::Timestamp;
use netguard_ledger::{Command, Ledger, Request, RequestId, TokenId, TokenState};
use std::{
    sync::atomic::{AtomicI64, AtomicU8, Ordering::Relaxed},
    time::Duration,
};

/// Value of [`TIME`] outside a simulation.
const REAL_TIME: i64 = i64::MIN;
/// Maximum time that a simulated disk needs for a snapshot, in milliseconds.
const MAX_SNAPSHOT_MILLIS: u64 = 40;

static TIME: AtomicI64 = AtomicI64::new(REAL_TIME);
/// The planted fault as a number, or 0.
static PLANTED: AtomicU8 = AtomicU8::new(0);

/// Plants a fault in every coordinator of this process.
pub fn plant(fault: PlantedFault) {
    PLANTED.store(fault as u8, Relaxed);
}

/// Returns whether this fault is planted.
pub fn is_planted(fault: PlantedFault) -> bool {
    PLANTED.load(Relaxed) == fault as u8
}

/// Returns the simulated time in microseconds since the Unix epoch, or `None` outside a simulation.
pub fn time() -> Option<i64> {
    Some(TIME.load(Relaxed)).filter(|time| *time != REAL_TIME)
}

/// Sets the simulated time, in microseconds since the Unix epoch.
pub fn set_time(micros: i64) {
    TIME.store(micros, Relaxed);
}

/// Waits for the time that a simulated disk needs for a snapshot.
pub async fn wait_for_disk() {
    let millis = rand::random_range(1..=MAX_SNAPSHOT_MILLIS);
    tokio::time::sleep(Duration::from_millis(millis)).await;
}

/// Changes a committed request according to the planted fault, before a replica applies it.
pub fn with_planted_faults(ledger: &mut Ledger, log_index: u64, mut request: Request) -> Request {
    if is_planted(PlantedFault::ReplicasUseOwnTime)
        && let Some(now) = time()
    {
        request.at = Timestamp::from_micros(u64::try_from(now).unwrap_or_default());
    }
    if is_planted(PlantedFault::RepeatedCommandTakesEffect) {
        request.id = RequestId(log_index.into());
    }
    if is_planted(PlantedFault::TokenUsedTwice) {
        reuse_token(ledger, log_index, &mut request);
    }
    request
}

/// Creates a second join token with each one, and replaces the first by it when the first was used.
fn reuse_token(ledger: &mut Ledger, log_index: u64, request: &mut Request) {
    let spare_of = |token: TokenId| TokenId(!token.0);
    let mut spare = request.clone();
    match (&mut request.command, &mut spare.command) {
        (Command::TokenCreate { .. }, Command::TokenCreate { id, .. }) => {
            *id = spare_of(*id);
            spare.id = RequestId(!request.id.0);
            ledger.apply(log_index, &spare);
        }
        (Command::Enrol { token, .. }, _)
            if ledger.token(*token).is_some_and(|known| known.state != TokenState::Open) =>
        {
            *token = spare_of(*token);
        }
        _ => {}
    }
}
