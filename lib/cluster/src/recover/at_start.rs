//! A recovery that is requested while the coordinator runs and carried out at its next start. Pods need this: no
//! command can run in them while the coordinator is stopped.

use super::Recovery;
use anyhow::Context as _;
use netguard_daemon::ownership;
use serde::{Deserialize, Serialize};
use std::{fs, io, path::Path, path::PathBuf};

/// Name of the request's file in the data directory.
const REQUEST: &str = "recover.json";

/// A request for the next start of a coordinator.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RecoveryRequest {
    /// The directory or backup to recover from; `None` means the coordinator's own directory.
    pub from: Option<PathBuf>,
    /// Recover even if a majority of the cluster still answers.
    pub force: bool,
}

impl RecoveryRequest {
    /// Writes the request to the data directory.
    ///
    /// Errors: the file cannot be written.
    pub fn save(&self, data_dir: &Path) -> anyhow::Result<()> {
        let path = data_dir.join(REQUEST);
        let bytes = serde_json::to_vec(self)?;
        let written = ownership::create_anew(&path, 0o644)
            .and_then(|mut file| std::io::Write::write_all(&mut file, &bytes))
            .and_then(|()| ownership::give_all_to_directory_owner(&path));
        written.with_context(|| format!("{} cannot be written", path.display()))
    }

    /// Reads the request and removes its file first, so that it is carried out at most once.
    fn take(data_dir: &Path) -> anyhow::Result<Option<Self>> {
        let path = data_dir.join(REQUEST);
        let read = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read?,
        };
        fs::remove_file(&path)?;
        Ok(Some(serde_json::from_slice(&read)?))
    }
}

/// Carries out the recovery that was requested, if any. If it is refused or fails, the error is logged and the
/// coordinator starts with the data that it has.
pub async fn recover_at_start(recover: Recovery) {
    let done = async {
        let Some(request) = RecoveryRequest::take(&recover.data_dir)? else { return Ok(()) };
        let from = request.from.unwrap_or_else(|| recover.data_dir.clone());
        let plan = Recovery { from, ..recover }.plan().await?;
        match plan.why_unnecessary() {
            Some(why) if !request.force => anyhow::bail!("{why}"),
            _ => tracing::warn!("{plan}"),
        }
        let node = plan.execute().await?;
        tracing::warn!(node = node.node_id, "this coordinator is the only one of its cluster now");
        Ok(())
    };
    if let Err(error) = done.await {
        tracing::error!("the recovery was not carried out: {error:#}");
    }
}
