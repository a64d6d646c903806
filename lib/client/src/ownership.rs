//! Ownership of files. Daemons run as their own users, but operators enrol hosts as root. What root writes into a
//! daemon's directory is given to the owner of that directory, since the daemon could not read its own key
//! otherwise.

mod root_paths;
mod spare_space;

pub use root_paths::{check_links_below, check_only_root_writes, pinned};
pub use spare_space::{keep_spare_space, with_spare_space};

use root_paths::check_links;
use rustix::{
    fs::{Access, access},
    process::geteuid,
};
use std::{
    fs::{self, DirBuilder, File},
    io::{self, Write as _},
    os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, fchown, lchown},
    path::{Path, PathBuf},
};

const ROOT: u32 = 0;
/// Maximum number of entries that are checked. The data directory of a daemon has dozens.
const MAX_CHECKED: usize = 10_000;
/// Size of the file that tests a directory: about that of the certificates that a start writes.
const TEST_BYTES: usize = 64 << 10;

/// Creates an empty file in place of one that was left behind. Never follows a link: the owner of the directory
/// could have made it, to have root overwrite another file. Others can never read more than `mode` allows.
///
/// Errors: those of the file system.
pub fn create_anew(path: &Path, mode: u32) -> io::Result<File> {
    check_links(directory_of(path))?;
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    File::options().write(true).create_new(true).mode(mode).open(path)
}

/// Gives a file that root has just created to the owner of its directory. Files of other users stay unchanged.
///
/// Errors: those of the file system.
pub fn give_to_directory_owner(file: &File, directory: &Path) -> io::Result<()> {
    let (made, place) = (file.metadata()?, fs::metadata(directory)?);
    if made.uid() == ROOT && place.uid() != ROOT {
        fchown(file, Some(place.uid()), Some(place.gid()))?;
    }
    Ok(())
}

/// Returns the directory that contains a path, which may be relative.
pub(crate) fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|above| !above.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Gives `path`, and everything below it that root created, to the owner of the directory that contains `path`.
///
/// Errors: those of the file system.
pub fn give_all_to_directory_owner(path: &Path) -> io::Result<()> {
    let above = directory_of(path);
    let place = fs::metadata(above)?;
    if place.uid() == ROOT {
        return Ok(());
    }
    pinned(above, |above| give_all(&above.join(path.file_name().unwrap_or_default()), &place))?
}

fn give_all(path: &Path, owner: &fs::Metadata) -> io::Result<()> {
    let made = fs::symlink_metadata(path)?;
    if made.is_dir() {
        pinned(path, |path| fs::read_dir(path)?.try_for_each(|entry| give_all(&entry?.path(), owner)))??;
    }
    // A file with several hard links may belong to somebody else who linked it here.
    if made.uid() == ROOT && (made.is_dir() || made.nlink() == 1) {
        lchown(path, Some(owner.uid()), Some(owner.gid()))?;
    }
    Ok(())
}

/// Creates a directory that only its owner can enter, with all missing directories above it. Its owner is that of
/// the nearest directory that existed before.
///
/// Errors: those of the file system.
pub fn create_private_dir(path: &Path) -> io::Result<()> {
    check_links(path)?;
    let above = directory_of(path);
    match DirBuilder::new().mode(0o700).create(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists && path.is_dir() => return Ok(()),
        Err(error) if error.kind() == io::ErrorKind::NotFound && !above.exists() => {
            create_private_dir(above)?;
            return create_private_dir(path);
        }
        made => made?,
    }
    let (made, place) = (fs::symlink_metadata(path)?, fs::metadata(above)?);
    if made.uid() == ROOT && place.uid() != ROOT {
        // The owner of the directory above could have replaced it by a link in the meantime, which is not followed.
        lchown(path, Some(place.uid()), Some(place.gid()))?;
    }
    Ok(())
}

/// Checks that this process can use everything in its data directory. Changes nothing.
///
/// Errors: the first entry that the process cannot read and write, with what to do.
pub fn check_access(data_dir: &Path) -> anyhow::Result<()> {
    let me = geteuid();
    let mut remaining: Vec<PathBuf> = vec![data_dir.to_owned()];
    let mut checked = 0;
    while let Some(path) = remaining.pop() {
        // A daemon that runs replaces and deletes files meanwhile.
        let is_gone = || {
            checked > 0 && fs::symlink_metadata(&path).is_err_and(|it| it.kind() == io::ErrorKind::NotFound)
        };
        let found = match fs::metadata(&path) {
            Err(_) if is_gone() => continue,
            found => {
                found.map_err(|error| anyhow::anyhow!("{} cannot be checked: {error}", path.display()))?
            }
        };
        let wanted = if found.is_dir() {
            Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK
        } else {
            Access::READ_OK | Access::WRITE_OK
        };
        access(&path, wanted).or_else(|error| if is_gone() { Ok(()) } else { Err(error) }).map_err(
            |error| {
                if error == rustix::io::Errno::ROFS {
                    return anyhow::anyhow!(
                        "{} is on a read-only file system: mount it for writing, or choose another directory",
                        path.display()
                    );
                }
                anyhow::anyhow!(
                    "{} belongs to user {} and cannot be used by user {} ({error}): run `chown -R {} {}`",
                    path.display(),
                    found.uid(),
                    me.as_raw(),
                    me.as_raw(),
                    data_dir.display()
                )
            },
        )?;
        checked += 1;
        if found.is_dir() && checked < MAX_CHECKED {
            remaining.extend(fs::read_dir(&path)?.filter_map(|entry| Some(entry.ok()?.path())));
        }
    }
    Ok(())
}

/// Writes a file to a data directory, or to the nearest directory above it that exists, and removes it.
///
/// Errors: the file cannot be written, with what to do.
pub fn check_writing(data_dir: &Path) -> anyhow::Result<()> {
    let directory = data_dir.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
    let path = directory.join(format!(".write-test-{}", std::process::id()));
    let written = create_anew(&path, 0o600).and_then(|mut file| {
        file.write_all(&vec![1; TEST_BYTES])?;
        file.sync_all()
    });
    // An error means that the file was not created.
    let _ = fs::remove_file(&path);
    written.map_err(|error| {
        let remedy = match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => "make space on its file system",
            io::ErrorKind::ReadOnlyFilesystem => {
                "mount its file system for writing, or choose another directory"
            }
            _ => "run as root, or choose another directory",
        };
        anyhow::anyhow!("cannot write to {}: {error}: {remedy}", directory.display())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt as _;

    /// Any user except root, whether or not it has a name on this host.
    const DAEMON: u32 = 54_321;

    #[test]
    fn files_that_root_creates_belong_to_the_owner_of_the_directory() {
        let root = tempfile::tempdir().unwrap();
        let data = root.path().join("data");
        create_private_dir(&data.join("identity")).unwrap();
        create_private_dir(&data.join("identity")).unwrap();
        assert_eq!(fs::metadata(&data).unwrap().permissions().mode() & 0o777, 0o700);
        let mine = geteuid().as_raw();
        assert_eq!(fs::metadata(data.join("identity")).unwrap().uid(), mine);
        check_access(&data).unwrap();
        if mine != ROOT {
            return;
        }
        lchown(&data, Some(DAEMON), Some(DAEMON)).unwrap();
        create_private_dir(&data.join("ca/old")).unwrap();
        let file = File::create(data.join("ca/key.pem")).unwrap();
        give_to_directory_owner(&file, &data.join("ca")).unwrap();
        create_private_dir(&data.join("log")).unwrap();
        fs::create_dir(data.join("log/part")).unwrap();
        fs::write(data.join("log/part/1"), "").unwrap();
        give_all_to_directory_owner(&data.join("log")).unwrap();
        for path in ["ca", "ca/old", "ca/key.pem", "log", "log/part", "log/part/1"] {
            let found = fs::metadata(data.join(path)).unwrap();
            assert_eq!((found.uid(), found.gid()), (DAEMON, DAEMON), "{path}");
        }
    }
}
