//! The file beside an identity that says from which login it is. It contains no credential.

use crate::Failure;
use netguard_client::replace;
use netguard_kubernetes::login::{Context, Release};
use serde::{Deserialize, Serialize};
use std::{fmt, fs, path::Path};

const FILE: &str = "kubernetes.json";

#[derive(Serialize, Deserialize)]
pub(super) struct SavedLogin {
    pub(super) context: Context,
    pub(super) release: Release,
}

impl SavedLogin {
    pub(super) fn load(directory: &Path) -> Result<Self, Failure> {
        let text = fs::read(directory.join(FILE)).map_err(|error| unusable(directory, error))?;
        serde_json::from_slice(&text)
            .map_err(|error| unusable(directory, format!("{error}; run `netguard login` again")))
    }

    pub(super) fn store(&self, directory: &Path) -> Result<(), Failure> {
        let text = serde_json::to_vec_pretty(self).map_err(|error| unusable(directory, error))?;
        replace::file(&directory.join(FILE), &text, 0o600).map_err(|error| unusable(directory, error))
    }
}

/// Returns whether the identity in `directory` is from a login.
pub(crate) fn exists(directory: &Path) -> bool {
    directory.join(FILE).exists()
}

pub(super) fn remove(directory: &Path) -> Result<(), Failure> {
    fs::remove_file(directory.join(FILE)).map_err(|error| unusable(directory, error))
}

fn unusable(directory: &Path, why: impl fmt::Display) -> Failure {
    Failure::usage(format!("{}: {why}", directory.join(FILE).display()))
}
