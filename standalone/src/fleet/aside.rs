//! Moves the files of a role aside. No command deletes keys, a ledger or a history.
//!
//! They stay in the role's directory, since that may be a volume, and has the right owner.

use super::host::Host;
use anyhow::Context as _;
use netguard_cluster::{backup, wall_clock::now};
use netguard_core::identity::Role;
use netguard_daemon::{ownership::create_private_dir, remark};
use std::{fs, path::PathBuf};

/// The beginning of the name of each directory with former files, also of those that a recovery makes.
pub(super) const PREFIX: &str = "before-";
/// The files that are a role's own, in a directory that a person has chosen and that may have others.
const OWN_FILES: [&str; 7] = ["identity", "node.json", "ca", "raft", "raft.begun", "history", "channels"];

impl Host {
    /// Stops a role for good, and moves its files aside. Backups stay where they are.
    pub(super) async fn remove(&self, role: Role) -> anyhow::Result<()> {
        self.service(role).disable().await?;
        let directory = self.directory(role)?;
        let mut moving = Vec::new();
        for entry in fs::read_dir(&directory).into_iter().flatten().flatten() {
            let (name, path) = (entry.file_name().to_string_lossy().into_owned(), entry.path());
            if name.starts_with(PREFIX)
                || !(directory.ends_with(role.name()) || OWN_FILES.contains(&name.as_str()))
            {
                continue;
            }
            if backup::is_backup(&path) {
                remark!(
                    "The backups in {} are kept, and contain the keys of the fleet and the secrets of its alert channels. Copy those that you need: new daily backups replace old ones.",
                    path.display()
                );
            } else if role == Role::Sensor && name != "identity" {
                // Nothing would enforce the age limit of the log lines that a sensor keeps.
                let remove = if entry.file_type()?.is_dir() { fs::remove_dir_all } else { fs::remove_file };
                remove(&path).with_context(|| format!("cannot delete {}", path.display()))?;
            } else {
                moving.push(name);
            }
        }
        self.move_aside(role, &moving)
    }

    /// Moves the identity of a role aside, if it has one.
    pub(super) fn move_identity_aside(&self, role: Role) -> anyhow::Result<()> {
        let exists = self.directory(role)?.join("identity").exists();
        self.move_aside(role, exists.then(|| "identity".to_owned()).as_slice())
    }

    fn move_aside(&self, role: Role, names: &[String]) -> anyhow::Result<()> {
        if names.is_empty() {
            return Ok(());
        }
        let (directory, aside) = (self.directory(role)?, self.unused_place(role)?);
        create_private_dir(&aside).with_context(|| format!("cannot create {}", aside.display()))?;
        for name in names {
            let from = directory.join(name);
            fs::rename(&from, aside.join(name)).with_context(|| format!("cannot move {}", from.display()))?;
        }
        remark!("The former files of the {role} are kept in {}.", aside.display());
        Ok(())
    }

    fn unused_place(&self, role: Role) -> anyhow::Result<PathBuf> {
        let directory = self.directory(role)?;
        let mut places = (now().as_secs()..).map(|seconds| directory.join(format!("{PREFIX}{seconds}")));
        places.find(|place| place.symlink_metadata().is_err()).context("there is no unused name")
    }
}
