//! Finds out why the data directory of a coordinator cannot be used.
//!
//! Only a start shows the state of the log, and only other coordinators know of a later state. So the coordinator records what has
//! stopped it, for the commands on its host.

use crate::{
    authority::{Authorities, AuthorityError, read_public, write_public},
    node::{DataDir, Node},
};
use netguard_daemon::identity::IdentityDir;
use serde::{Deserialize, Serialize};
use std::{fs, path::Path};

/// The file with the record.
pub(crate) const FILE: &str = "unfit.json";

/// Why a coordinator must not run with its data directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{why}")]
pub struct Unfit {
    pub cause: Cause,
    /// A description for people, which names the file or the other coordinator.
    pub why: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// `node.json` or a certificate of the coordinator is damaged. A recovery from the same directory makes new ones.
    DamagedNode,
    /// The log or the keys of the fleet are damaged.
    DamagedData,
    /// Other coordinators know a later state of this one.
    Reverted,
    /// A recovery has replaced its cluster.
    Replaced,
}

impl Unfit {
    /// Checks the small files of the coordinator in `data_dir`, and reads what has stopped it last.
    #[must_use]
    pub fn find(data_dir: &Path) -> Option<Self> {
        let damaged = |cause, why: String| Some(Self { cause, why });
        if let Some(recorded) = Self::recorded(data_dir) {
            return Some(recorded);
        }
        match Authorities::load(data_dir) {
            // Only the service may have the key with which they are encrypted.
            Ok(_) | Err(AuthorityError::Encryption(_)) => {}
            Err(error) => {
                return damaged(
                    Cause::DamagedData,
                    format!("{} is damaged: {error}", data_dir.join("ca").display()),
                );
            }
        }
        if let Err(error) = Node::load(data_dir) {
            return damaged(Cause::DamagedNode, error.to_string());
        }
        let places = DataDir::at(data_dir);
        let identities = [places.agents_identity(), places.peers_identity()].map(IdentityDir::at);
        damaged(Cause::DamagedNode, identities.iter().find_map(IdentityDir::damage)?.to_string())
    }

    pub(crate) fn recorded(data_dir: &Path) -> Option<Self> {
        serde_json::from_str(&read_public(&data_dir.join(FILE)).ok()?).ok()
    }

    pub(crate) fn record(&self, data_dir: &Path) {
        let text = serde_json::to_vec(self).unwrap_or_default();
        if let Err(error) = write_public(&data_dir.join(FILE), &text) {
            tracing::warn!(%error, "cannot record why this coordinator stops");
        }
    }

    /// Deletes the record, so that the next start checks the directory again.
    pub fn forget(data_dir: &Path) {
        // There is usually none.
        let _ = fs::remove_file(data_dir.join(FILE));
    }
}
