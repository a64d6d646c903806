//! Backs up the whole cluster.

use super::{Service, error::ServiceError, writer::ChangeContext};
use netguard_cluster::backup;
use netguard_ledger::Command;

impl Service {
    /// Returns a file with everything that a cluster needs to serve again, including the authorities' private keys.
    /// The audit trail records who requested it, even if the file never arrives.
    pub(crate) async fn save_snapshot(&self, by: ChangeContext) -> Result<Vec<u8>, ServiceError> {
        let what = "save a backup of everything, including the authorities' keys".to_owned();
        self.writer("snapshot.save", by).commit_chunk(0, Command::MembershipChanged { what }).await?;
        let cluster_state = self.shared.consensus.cluster_state().await?;
        let authorities = self.shared.ring.set();
        let written = tokio::task::spawn_blocking(move || backup::write(&cluster_state, &authorities)).await;
        let bytes = written.map_err(anyhow::Error::from).and_then(|written| written);
        bytes.map_err(|error| ServiceError::internal(format!("{error:#}")))
    }
}
