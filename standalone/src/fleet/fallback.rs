//! Gives a role its former settings back if it does not start with new ones, which only a start can show.

use super::host::Host;
use netguard_core::identity::Role;
use netguard_daemon::{
    config::layers::{Written, applied_file},
    replace,
};
use std::{fs, os::unix::fs::MetadataExt as _, path::PathBuf};

impl Host {
    /// Returns the file with the reason, which keeps the unit's retries from stopping the role again and again.
    pub(super) fn refusal_file(&self) -> PathBuf {
        self.home.join("applied/refused")
    }

    /// Errors: a role did not start with the settings, and they have not changed since.
    pub(super) fn check_refusal(&self) -> anyhow::Result<()> {
        let changed_at =
            |file: &PathBuf| file.metadata().ok().map(|found| (found.ctime(), found.ctime_nsec()));
        let file = self.refusal_file();
        let is_current = changed_at(&self.record.sources.file) < changed_at(&file);
        anyhow::ensure!(!is_current, fs::read_to_string(file)?);
        Ok(())
    }

    pub(super) fn forget_refusal(&self) {
        // There is usually none.
        let _ = fs::remove_file(self.refusal_file());
    }

    /// Starts a role with its `former` share, and returns the message for the admin.
    pub(super) async fn fall_back(&self, role: Role, former: Written) -> anyhow::Result<String> {
        let service = self.service(role);
        let message = format!(
            "the {role} does not start with the new settings: correct {}, or remove the cause and run `netguard join`. {}",
            self.record.sources.file.display(),
            service.end_of_log()
        );
        service.stop().await?;
        self.write_share(role, &applied_file(&self.role_file(role)), former)?;
        replace::file(&self.refusal_file(), message.as_bytes(), 0o600)?;
        service.launch().await?;
        Ok(message)
    }
}
