//! Finds the files that an `include` of nginx names.

use glob::{MatchOptions, Pattern};
use std::{
    fs,
    io::{self, ErrorKind},
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

/// What changes when a file is written, replaced, or given other permissions.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Version {
    inode: u64,
    /// Seconds and nanoseconds.
    changed_at: (i64, i64),
}

/// Files with their versions. One that is missing has none.
pub(super) type Versions = Vec<(PathBuf, Option<Version>)>;

/// Returns the files of an `include`. A path without wildcards is returned whether it exists or not.
///
/// Errors: a directory cannot be listed, or nginx may read the pattern differently.
pub(super) fn versions(pattern: &Path) -> io::Result<Versions> {
    let text = pattern.to_string_lossy();
    if text.contains(['\\', char::REPLACEMENT_CHARACTER]) || text.contains("[:") {
        return Err(io::Error::other("only paths in UTF-8 with `*`, `?` and `[a-z]` are understood"));
    }
    let with_version = |file: PathBuf| {
        let found = fs::metadata(&file).ok();
        (file, found.map(|it| Version { inode: it.ino(), changed_at: (it.ctime(), it.ctime_nsec()) }))
    };
    Ok(matching_files(pattern)?.into_iter().map(with_version).collect())
}

fn has_wildcards(text: &str) -> bool {
    text.contains(['*', '?', '['])
}

fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
}

/// `glob::glob` would take a directory that is closed to this process for an empty one.
fn matching_files(pattern: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = vec![PathBuf::new()];
    for component in pattern {
        let name = component.to_string_lossy();
        if has_wildcards(&name) {
            found = matching_entries(&found, &name)?;
        } else {
            found.iter_mut().for_each(|path| path.push(component));
        }
    }
    if has_wildcards(&pattern.to_string_lossy()) {
        found.retain(|path| !path.symlink_metadata().is_err_and(|error| is_absent(&error)));
    }
    found.sort();
    Ok(found)
}

fn matching_entries(directories: &[PathBuf], name: &str) -> io::Result<Vec<PathBuf>> {
    // The C library, which nginx uses, has two spellings for these.
    let pattern = Pattern::new(&name.replace("[^", "[!").replace("**", "*")).map_err(io::Error::other)?;
    let options = MatchOptions { require_literal_leading_dot: true, ..MatchOptions::new() };
    let mut paths = Vec::new();
    for directory in directories {
        let entries = match fs::read_dir(Path::new(".").join(directory)) {
            Err(error) if is_absent(&error) => continue,
            entries => entries?,
        };
        for entry in entries {
            let found = entry?.file_name();
            if pattern.matches_with(&found.to_string_lossy(), options) {
                paths.push(directory.join(found));
            }
        }
    }
    Ok(paths)
}
