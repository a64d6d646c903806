//! `host.json`, which a host has while it is in a fleet. The membership is kept here, so that the settings stay as they are.

use crate::sources::{Sources, insert};
use anyhow::Context as _;
use netguard_core::identity::Role;
use netguard_daemon::{config::layers::Written, replace};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

/// Only the record says where the settings are, so there are two copies.
const FILES: [&str; 2] = ["host.json", "applied/host.json"];

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Record {
    /// It has a directory for each role.
    pub(super) data_dir: PathBuf,
    pub(super) sources: Sources,
    /// The addresses that `init` and `join` have chosen, as settings by the names of roles.
    pub(super) addresses: BTreeMap<String, Written>,
    /// Whether the decoy was set up for `decoys` in the host's settings, and so ends with them.
    pub(super) has_declared_decoy: bool,
    /// Whether the settings file has existed, so that its loss is a mistake.
    pub(super) has_file: bool,
    pub(super) pending: Option<Pending>,
}

/// A change of the data directory, which the next command or start completes after an interruption.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Pending {
    /// Each role gets its own user.
    Separate,
    /// Before that, the `staged` identities replace the present ones, which move `aside`.
    Join { staged: PathBuf, aside: PathBuf },
}

impl Record {
    pub(super) const fn new(data_dir: PathBuf, sources: Sources) -> Self {
        Self {
            data_dir,
            sources,
            addresses: BTreeMap::new(),
            has_declared_decoy: false,
            has_file: false,
            pending: None,
        }
    }

    pub(super) fn exists(home: &Path) -> bool {
        FILES.iter().any(|name| home.join(name).exists())
    }

    /// Returns `None` if there is no record, or both copies are damaged.
    pub(super) fn load(home: &Path) -> Option<Self> {
        FILES.iter().find_map(|name| Self::read(&home.join(name)))
    }

    fn read(file: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(file).ok()?).ok()
    }

    /// Writes the record if it has changed, so that a host also starts with a full disk.
    pub(super) fn store(&self, home: &Path) -> anyhow::Result<()> {
        for file in
            FILES.iter().map(|name| home.join(name)).filter(|file| Self::read(file).as_ref() != Some(self))
        {
            fs::create_dir_all(file.parent().unwrap_or(home))?;
            replace::file(&file, &serde_json::to_vec_pretty(self)?, 0o644)
                .with_context(|| format!("cannot write {}", file.display()))?;
            fs::set_permissions(file, fs::Permissions::from_mode(0o644))?;
        }
        Ok(())
    }

    pub(super) fn delete(home: &Path) -> anyhow::Result<()> {
        Ok(FILES
            .iter()
            .map(|name| home.join(name))
            .filter(|file| file.exists())
            .try_for_each(fs::remove_file)?)
    }

    pub(super) fn set_address(&mut self, role: Role, name: &str, value: Value) {
        insert(self.addresses.entry(role.to_string()).or_default(), name, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_record_of_0_5_0_is_read_and_written_alike() {
        let released = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/0.5.0"));
        let written = serde_json::to_string_pretty(&Record::load(released).unwrap()).unwrap();
        for name in FILES {
            assert_eq!(written, fs::read_to_string(released.join(name)).unwrap());
        }
    }
}
