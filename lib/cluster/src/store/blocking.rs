//! Runs work that waits for the disk.

use crate::simulation;
use tokio::task::JoinError;

/// Runs work that waits for the disk, on a thread for such work. A simulation has a single thread, so that every run
/// with the same seed is alike.
///
/// Errors: the work has panicked.
pub async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    if simulation::time().is_some() {
        simulation::wait_for_disk().await;
        return Ok(work());
    }
    tokio::task::spawn_blocking(work).await
}
