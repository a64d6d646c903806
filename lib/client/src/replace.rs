//! Replaces a file atomically, so that readers see either the old or the new content.

use crate::ownership::{create_anew, directory_of, give_to_directory_owner};
use std::{
    fs::{self, File, Permissions},
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown},
    path::{Path, PathBuf},
};

/// Writes `content` into a temporary file beside `path`, syncs it, renames it to `path`, and syncs the directory.
/// The new file has `mode` as its permissions. If root writes it, it belongs to the owner of the directory.
///
/// Errors: the file system's. The old file is then unchanged.
pub fn file(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    replace(path, |file| write(file, path, content, mode).and_then(|()| file.sync_all()))?;
    File::open(directory_of(path))?.sync_all()
}

/// Does the same without waiting for the disk. The file is complete after a kill, but not always after a power cut.
///
/// Errors: as for [`file()`].
pub fn file_without_sync(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    replace(path, |file| write(file, path, content, mode))
}

/// Does the same as [`file()`] with a file of another program, which keeps its owner and group.
///
/// Errors: as for [`file()`].
pub fn foreign_file(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    replace(path, |file| {
        write(file, path, content, mode)?;
        if let Ok(old) = fs::metadata(path) {
            fchown(&*file, Some(old.uid()), Some(old.gid()))?;
        }
        file.sync_all()
    })?;
    File::open(directory_of(path))?.sync_all()
}

/// Returns the name of the temporary file for `path`.
pub(crate) fn temporary(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".netguard-new");
    name.into()
}

fn replace(path: &Path, fill: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<()> {
    let temporary = temporary(path);
    let filled = create_anew(&temporary, 0o600).and_then(|mut file| fill(&mut file));
    filled.and_then(|()| fs::rename(&temporary, path)).inspect_err(|_| drop(fs::remove_file(&temporary)))
}

fn write(file: &mut File, path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    file.set_permissions(Permissions::from_mode(mode))?;
    give_to_directory_owner(file, directory_of(path))?;
    file.write_all(content)
}
