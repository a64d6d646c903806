//! Format 2 of backups: a backup of format 1, and then the files of the data directory that a restore needs.
//!
//! Each item has a length of 8 bytes, and a file consists of two: its path and its content. The SHA-256 of all bytes comes last.

use super::{DIGEST_BYTES, Files};
use crate::{authority::AuthoritySet, raft::ClusterState};
use anyhow::Context as _;
use sha2::{Digest as _, Sha256};
use std::{
    fs,
    io::{self, Write},
    path::Path,
};

const MAGIC: &[u8] = b"netguard backup 2\n";

/// The first version of the ledger whose releases read this format.
const SINCE_VERSION: u16 = 6;

/// The copy of the alert channels in a coordinator's data directory.
pub const CHANNELS_FILE: &str = "channels";

const CONTENT: &str = "content";
const HISTORY: &str = "history";

/// Writes a backup, with one file in memory at a time. While the cluster could return to an earlier release, it has the format of that.
///
/// Errors: a file cannot be read, or `out` fails.
pub fn write_to(
    out: &mut dyn Write,
    state: &ClusterState,
    authorities: &AuthoritySet,
    data_dir: &Path,
    with_history: bool,
) -> anyhow::Result<()> {
    let first = super::write(state, authorities)?;
    if state.ledger.version() < SINCE_VERSION && !with_history {
        return Ok(out.write_all(&first)?);
    }
    let mut paths = vec![CHANNELS_FILE.to_owned()];
    for directory in [CONTENT].into_iter().chain(with_history.then_some(HISTORY)) {
        let entries = fs::read_dir(data_dir.join(directory)).into_iter().flatten().flatten();
        paths.extend(
            entries
                .filter(|entry| entry.path().is_file())
                .map(|entry| format!("{directory}/{}", entry.file_name().display())),
        );
    }
    out.write_all(MAGIC)?;
    let mut digest = Sha256::new_with_prefix(MAGIC);
    let mut add = |item: &[u8]| {
        [&(item.len() as u64).to_be_bytes(), item].into_iter().try_for_each(|bytes| {
            digest.update(bytes);
            out.write_all(bytes)
        })
    };
    add(&first)?;
    for path in paths.iter().filter(|path| is_allowed(path)) {
        match fs::read(data_dir.join(path)) {
            // Files that are no longer needed are deleted meanwhile.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            content => {
                add(path.as_bytes())?;
                add(&content.with_context(|| format!("cannot read {path}"))?)?;
            }
        }
    }
    Ok(out.write_all(&digest.finalize())?)
}

fn is_allowed(path: &str) -> bool {
    match path.split_once('/') {
        Some((CONTENT | HISTORY, name)) => {
            name.starts_with(|first: char| first.is_ascii_alphanumeric()) && !name.contains('/')
        }
        _ => path == CHANNELS_FILE,
    }
}

/// Splits a backup of either format into one of format 1, and the further files.
pub(super) fn unpack(bytes: &[u8]) -> anyhow::Result<(&[u8], Files)> {
    const DAMAGED: &str = "it is damaged or incomplete: use another one";
    if !bytes.starts_with(MAGIC) {
        return Ok((bytes, Vec::new()));
    }
    let verified = bytes
        .split_last_chunk::<DIGEST_BYTES>()
        .filter(|(content, digest)| Sha256::digest(content).as_slice() == *digest);
    let mut rest = verified.and_then(|(content, _)| content.strip_prefix(MAGIC)).context(DAMAGED)?;
    let mut next = || {
        let (length, after) = rest.split_first_chunk()?;
        rest = after;
        rest.split_off(..usize::try_from(u64::from_be_bytes(*length)).ok()?)
    };
    let (first, mut files) = (next().context(DAMAGED)?, Vec::new());
    while let Some(path) = next() {
        let path = str::from_utf8(path).ok().filter(|path| is_allowed(path)).context(DAMAGED)?;
        files.push((path.to_owned(), next().context(DAMAGED)?.to_vec()));
    }
    Ok((first, files))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_backup_writes_only_to_its_own_places() {
        assert!(["channels", "content/ab12", "history/01.events"].into_iter().all(super::is_allowed));
        assert!(
            !["node.json", "content/..", "content/a/../../x", "/content/a", "ca/agents.key.pem"]
                .into_iter()
                .any(super::is_allowed)
        );
    }
}
