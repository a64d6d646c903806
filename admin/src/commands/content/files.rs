//! Lists and reads files within the limits of a pack.

use netguard_core::content::{Bundle, MAX_CONTENT_BYTES};
use std::{
    fs,
    io::{self, Read},
    path::{Path, PathBuf},
};

/// Maximum depth of directories, which ends the search in a loop of links.
const MAX_DEPTH: usize = 16;

pub(super) fn is_yaml(file: &Path) -> bool {
    let ending = file.extension().unwrap_or_default();
    ["yaml", "yml"].iter().any(|yaml| ending.eq_ignore_ascii_case(yaml))
}

/// Adds the wanted files below a directory, without hidden ones.
pub(super) fn collect(
    directory: &Path,
    depth: usize,
    is_wanted: &dyn Fn(&Path) -> bool,
    files: &mut Vec<PathBuf>,
) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let is_hidden = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.'));
        if is_hidden || files.len() > Bundle::MAX_FILES {
            continue;
        }
        // A link without a target counts as a file, so that reading it returns an error with its name.
        let is_file = path.is_file() || !path.exists();
        if path.is_dir() && depth < MAX_DEPTH {
            collect(&path, depth + 1, is_wanted, files)?;
        } else if is_file && is_wanted(&path) {
            files.push(path);
        }
    }
    Ok(())
}

/// Reads a file of a pack that may have up to `left` bytes, and subtracts its size from `left`.
pub(super) fn read_limited(source: impl Read, left: &mut u64) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    let read = source.take(*left + 1).read_to_end(&mut content)? as u64;
    if read > *left {
        return Err(io::Error::other(format!("a pack has at most {} MiB", MAX_CONTENT_BYTES >> 20)));
    }
    *left -= read;
    Ok(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_than_the_limit_is_refused_before_it_is_read() {
        let mut left = 10;
        assert_eq!(read_limited(&b"1234567"[..], &mut left).unwrap().len(), 7);
        assert!(read_limited(io::repeat(0), &mut left).is_err());
    }
}
