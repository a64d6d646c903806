//! Finds the paths that match a pattern such as `/srv/*/access.log`.

use crate::logs::log_access;
use std::{
    ffi::OsStr,
    os::unix::ffi::OsStrExt as _,
    path::{Component, Path, PathBuf},
};

/// Most paths that one pattern may match.
const MAX_PATHS: usize = 4_096;

/// Returns the existing paths that match. A path without `*` is returned whether it exists or not.
pub(super) fn matching_paths(pattern: &Path) -> Vec<PathBuf> {
    let mut found = vec![PathBuf::new()];
    let is_pattern = pattern.as_os_str().as_bytes().contains(&b'*');
    for component in pattern.components() {
        found = match component {
            Component::Normal(name) if name.as_bytes().contains(&b'*') => {
                found.iter().flat_map(|directory| matching_names(directory, name)).take(MAX_PATHS).collect()
            }
            other => found.iter().map(|directory| directory.join(other)).collect(),
        };
    }
    // In a directory without read permission, it is unknown whether the file exists. It is kept, so that its reader
    // reports the permission.
    found.retain(|path| !is_pattern || path.try_exists().unwrap_or(true));
    found
}

fn matching_names(directory: &Path, pattern: &OsStr) -> Vec<PathBuf> {
    let entries = log_access::list(directory).into_iter().flatten();
    let mut paths: Vec<_> = entries
        .filter(|entry| {
            let name = entry.path.file_name().unwrap_or_default();
            // As in a shell, hidden files have to be named.
            let is_hidden = name.as_bytes().starts_with(b".") && !pattern.as_bytes().starts_with(b".");
            !is_hidden && matches(name.as_bytes(), pattern.as_bytes())
        })
        .map(|entry| entry.path)
        .collect();
    paths.sort();
    paths
}

/// Whether a name matches a pattern in which `*` stands for any characters.
fn matches(name: &[u8], pattern: &[u8]) -> bool {
    let mut parts = pattern.split(|byte| *byte == b'*');
    let Some(mut rest) = parts.next().and_then(|start| name.strip_prefix(start)) else { return false };
    let mut parts = parts.peekable();
    while let Some(part) = parts.next() {
        if parts.peek().is_none() {
            return rest.ends_with(part);
        }
        let Some(at) = memchr::memmem::find(rest, part) else { return false };
        rest = rest.get(at + part.len()..).unwrap_or_default();
    }
    // There was no `*`.
    rest.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_star_stands_for_any_characters() {
        let is = |name: &str, pattern: &str| matches(name.as_bytes(), pattern.as_bytes());
        for (name, pattern) in
            [("access.log", "*.log"), ("a", "*"), ("a-b-c", "a*b*c"), ("ab", "a*b"), ("x", "x")]
        {
            assert!(is(name, pattern), "{name} {pattern}");
        }
        for (name, pattern) in [("access.log.1", "*.log"), ("aXc", "a*b*c"), ("a", "a*a"), ("xy", "x")] {
            assert!(!is(name, pattern), "{name} {pattern}");
        }
    }

    #[test]
    fn directories_may_have_a_star_too() {
        let root = tempfile::tempdir().unwrap();
        for file in ["b/access.log", "a/access.log", "a/.hidden.log", "c/error.log"] {
            let path = root.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        let found = matching_paths(&root.path().join("*/a*.log"));
        assert_eq!(found, [root.path().join("a/access.log"), root.path().join("b/access.log")]);
        assert_eq!(matching_paths(Path::new("/no/such.log")), [PathBuf::from("/no/such.log")]);
    }
}
