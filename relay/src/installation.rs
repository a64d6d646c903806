//! The id that distinguishes this relay's cluster from all others at the targets, and the address of its console.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};
use tokio::sync::watch;

/// The name of the file in the data directory.
const FILE: &str = "installation";

/// The id as the coordinators last named it. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Installation {
    id: Arc<watch::Sender<String>>,
    file: Option<PathBuf>,
    console_url: watch::Sender<String>,
}

impl Default for Installation {
    fn default() -> Self {
        Self {
            id: Arc::new(watch::Sender::new(String::new())),
            file: None,
            console_url: watch::Sender::default(),
        }
    }
}

impl Installation {
    /// Keeps the id in a data directory, for the message of a relay that starts while the cluster is away.
    pub(crate) fn stored_in(directory: &Path) -> Self {
        let file = directory.join(FILE);
        let stored =
            fs::read_to_string(&file).ok().filter(|id| id.bytes().all(|byte| byte.is_ascii_hexdigit()));
        Self {
            id: Arc::new(watch::Sender::new(stored.unwrap_or_default())),
            file: Some(file),
            ..Self::default()
        }
    }

    /// Returns the id. It is empty until a coordinator has named it.
    pub(crate) fn get(&self) -> String {
        self.id.borrow().clone()
    }

    /// Returns the address of the web console, or an empty text.
    pub(crate) fn console_url(&self) -> String {
        self.console_url.borrow().clone()
    }

    /// Records the address of the web console, unless it is empty.
    pub(crate) fn set_console_url(&self, url: &str) {
        if !url.is_empty() {
            self.console_url.send_replace(url.trim_end_matches('/').to_owned());
        }
    }

    /// Records the id that a coordinator has named.
    pub(crate) fn set(&self, id: &str) {
        if id.is_empty() || self.get() == id {
            return;
        }
        self.id.send_replace(id.to_owned());
        if let Some(Err(error)) = self.file.as_ref().map(|file| fs::write(file, id)) {
            tracing::warn!(%error, "the id of the installation cannot be stored in the data directory");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_is_known_after_a_restart_without_a_coordinator() {
        let directory = tempfile::tempdir().unwrap();
        let installation = Installation::stored_in(directory.path());
        installation.set("5f3a9c0e7b21d864");
        installation.set("");
        assert_eq!(Installation::stored_in(directory.path()).get(), "5f3a9c0e7b21d864");
    }

    #[test]
    fn the_id_of_each_release_is_read() {
        for release in ["0.3.0", "0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let installation = Installation::stored_in(Path::new(&fixtures));
            assert_eq!(
                *installation.id.borrow(),
                std::fs::read_to_string(format!("{fixtures}/installation")).unwrap()
            );
        }
    }
}
