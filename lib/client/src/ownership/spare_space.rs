//! Space that is set aside in a data directory, so that certificates can be renewed on a full disk.

use super::create_anew;
use std::{
    fs,
    io::{self, Write as _},
    path::Path,
};

const FILE_NAME: &str = "netguard.spare";
/// An identity takes less than a tenth of this.
const SPARE_BYTES: usize = 256 << 10;
/// Identities are at most this far below the data directory.
const MAX_DEPTH: usize = 3;

/// Sets the space aside, or as much of it as the disk has.
///
/// Errors: the directory cannot be written for another reason.
pub fn keep_spare_space(data_dir: &Path) -> io::Result<()> {
    // Zeros take no space on a file system that compresses.
    let bytes: Vec<u8> = rand::random_iter().take(SPARE_BYTES).collect();
    match create_anew(&data_dir.join(FILE_NAME), 0o600).and_then(|mut file| file.write_all(&bytes)) {
        Err(error) if error.kind() == io::ErrorKind::StorageFull => Ok(()),
        result => result,
    }
}

/// Frees the space of the data directory above `directory`, if it has any, while `replace` runs.
pub fn with_spare_space<T>(directory: &Path, replace: impl FnOnce() -> T) -> T {
    let freed =
        directory.ancestors().skip(1).take(MAX_DEPTH).find(|it| fs::remove_file(it.join(FILE_NAME)).is_ok());
    let result = replace();
    if let Some(Err(error)) = freed.map(keep_spare_space) {
        tracing::warn!(%error, "cannot set space aside for certificates: make space on the disk, and restart");
    }
    result
}
