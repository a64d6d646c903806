//! Installs a recovered node in a data directory, completely or not at all.
//!
//! The node is written to `recovery.new`, which is renamed to `recovery` when all of it is on the disk. From then on
//! the recovery is completed in any case, by this command or by the next start: the old files are moved away, and the
//! new ones take their places, `node.json` last.

use crate::{
    authority::{create_private_dir, make_durable},
    kubernetes::owner_dir,
    node::DataDir,
    store,
    unfit::Unfit,
};
use anyhow::Context as _;
use netguard_core::shard::NodeId;
use netguard_daemon::ownership;
use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// The files of a node, in the order in which the old ones are moved away. The new ones are moved in the reverse order.
const NODE_FILES: [&str; 11] = [
    "node.json",
    "raft.begun",
    "raft",
    "identity",
    "ca",
    "content",
    "history",
    crate::admission::FILE,
    crate::backup::CHANNELS_FILE,
    super::RESTORED_CHANNELS_FILE,
    super::REPLACED_FILE,
];
const STAGING_DIR: &str = "recovery.new";
/// The directory of a node that is joining. It stays after an interruption, since it has the key for which a token was spent.
const JOINING_DIR: &str = "joining.new";
/// The file that marks a new node which keeps nothing of the old one.
const CLEAN_START: &str = "clean";
const RECOVERY_DIR: &str = "recovery";
/// The file that contains the name of the directory for the old files.
const OLD_FILES_NAME: &str = "kept";

/// The directory in which a recovered node is written.
#[derive(Debug)]
pub(super) struct StagedNode {
    data_dir: PathBuf,
    path: PathBuf,
}

impl StagedNode {
    pub(super) fn new(data_dir: &Path) -> anyhow::Result<Self> {
        let path = data_dir.join(STAGING_DIR);
        remove(&path)?;
        create_private_dir(&path)?;
        Ok(Self { data_dir: data_dir.to_owned(), path })
    }

    /// Returns the place for a node that joins a cluster, and replaces all files of an old node.
    pub(super) fn for_joining(data_dir: &Path) -> anyhow::Result<Self> {
        let place = Self { data_dir: data_dir.to_owned(), path: data_dir.join(JOINING_DIR) };
        if !DataDir::at(&place.path).node_file().exists() {
            // An interrupted attempt may have written a part of the answer.
            ["ca", "identity"].iter().try_for_each(|name| remove(&place.path.join(name)))?;
        }
        place.add(CLEAN_START, &[])?;
        Ok(place)
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn add(&self, name: &str, content: &[u8]) -> anyhow::Result<()> {
        let path = self.path.join(name);
        path.parent().map(create_private_dir).transpose()?;
        Ok(io::Write::write_all(&mut ownership::create_anew(&path, 0o600)?, content)?)
    }

    /// Moves the node into the data directory. Returns the directory of the old files, if there were any.
    pub(super) fn commit(self, node_id: NodeId) -> anyhow::Result<Option<PathBuf>> {
        let kept = self.unused_name(node_id);
        self.add(OLD_FILES_NAME, kept.as_bytes())?;
        ownership::give_all_to_directory_owner(&self.path)?;
        sync_all(&self.path)?;
        fs::rename(&self.path, self.data_dir.join(RECOVERY_DIR))?;
        make_durable(&self.data_dir)?;
        finish(&self.data_dir)?;
        Ok(Some(self.data_dir.join(kept)).filter(|kept| kept.exists()))
    }

    /// Returns a name for the directory of the old files. Two recoveries from backups of the same cluster result in the same id.
    fn unused_name(&self, node_id: NodeId) -> String {
        let (mut name, mut number) = (format!("before-{node_id}"), 1_u64);
        while self.data_dir.join(&name).exists() {
            number += 1;
            name = format!("before-{node_id}.{number}");
        }
        name
    }
}

/// Completes a recovery that was interrupted after all of it was on the disk. Does nothing if there is none.
///
/// Errors: those of the file system.
pub fn finish(data_dir: &Path) -> anyhow::Result<()> {
    let new = data_dir.join(RECOVERY_DIR);
    if !new.exists() {
        return Ok(());
    }
    let kept = fs::read_to_string(new.join(OLD_FILES_NAME))
        .with_context(|| format!("{} is incomplete", new.display()))?;
    let kept = data_dir.join(Path::new(&kept).file_name().context("the recovery names no directory")?);
    create_private_dir(&kept)?;
    // As long as a file is in `recovery`, the one in the data directory is the old one.
    let is_old = |file: &str| new.join(file).exists() || new.join(CLEAN_START).exists();
    for file in NODE_FILES.iter().filter(|file| is_old(file) && data_dir.join(file).exists()) {
        fs::rename(data_dir.join(file), kept.join(file))?;
        make_durable(&kept)?;
        make_durable(data_dir)?;
    }
    Unfit::forget(data_dir);
    if new.join(CLEAN_START).exists() {
        fs::remove_file(new.join(CLEAN_START))?;
        make_durable(&new)?;
    }
    for file in NODE_FILES.iter().rev().filter(|file| new.join(file).exists()) {
        fs::rename(new.join(file), data_dir.join(file))?;
        make_durable(data_dir)?;
    }
    // The identity that commands in a pod use contains the old node id. The next start creates a new one.
    let owner = owner_dir(data_dir);
    if owner.exists() {
        fs::rename(owner, kept.join("owner"))?;
    }
    // The directory is removed if it is empty, because there were no old files.
    let _ = fs::remove_dir(kept);
    remove(&new)?;
    Ok(make_durable(data_dir)?)
}

/// Returns whether a recovery or a join has not moved all of its files yet.
#[must_use]
pub fn is_unfinished(data_dir: &Path) -> bool {
    data_dir.join(RECOVERY_DIR).exists()
}

/// Checks that no coordinator is running on this directory.
///
/// Errors: a coordinator is running on it.
pub(super) fn check_not_running(data_dir: &Path) -> anyhow::Result<()> {
    let runs = store::is_in_use(&data_dir.join("raft"))?;
    anyhow::ensure!(!runs, "a coordinator is running on {}: stop it first", data_dir.display());
    Ok(())
}

pub(super) fn copy_dir(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let to = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_dir(&entry.path(), &to)?
        } else {
            fs::copy(entry.path(), to).map(drop)?
        }
    }
    Ok(())
}

fn sync_all(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            sync_all(&entry?.path())?;
        }
    }
    fs::File::open(path)?.sync_all()
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}
