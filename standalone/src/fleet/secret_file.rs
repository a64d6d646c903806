//! Stores the secrets of channels.

use anyhow::Context as _;
use netguard_daemon::{ownership, replace};
use std::{
    fs,
    os::unix::fs::{MetadataExt as _, chown},
    path::Path,
};

/// Writes a file for the group of its directory.
pub(super) fn store_secret(file: &Path, content: &[u8]) -> anyhow::Result<()> {
    let directory = file.parent().unwrap_or(file);
    ownership::create_private_dir(directory)?;
    replace::file(file, content, 0o640).with_context(|| file.display().to_string())?;
    Ok(chown(file, None, Some(fs::metadata(directory)?.gid()))?)
}
