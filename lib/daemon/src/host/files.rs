//! Reads files of other programs: only regular ones, and limited in size and number.

use std::{
    fs, io,
    io::Read as _,
    path::{Path, PathBuf},
};

/// Maximum size of a file in bytes; larger ones are ignored.
const MAX_BYTES: usize = 1 << 20;
/// Maximum number of files read from one directory.
const MAX_FILES: usize = 64;

/// The file system below a root, which is `/` except in tests. Files that cannot be read are treated as empty.
#[derive(Debug, Clone)]
pub struct Files {
    root: PathBuf,
}

impl Files {
    #[must_use]
    pub fn with_root(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// Returns the path of an absolute `path` below the root.
    #[must_use]
    pub fn path(&self, path: &str) -> PathBuf {
        self.root.join(path.trim_start_matches('/'))
    }

    /// Returns the text of a file.
    #[must_use]
    pub fn read(&self, path: &str) -> String {
        read_file(&self.path(path))
    }

    /// Returns the texts of all files in a directory whose names have this ending, sorted by name.
    #[must_use]
    pub fn read_all(&self, directory: &str, ending: &str) -> Vec<String> {
        let Ok(entries) = fs::read_dir(self.path(directory)) else { return Vec::new() };
        let mut paths: Vec<_> = entries
            .flatten()
            .map(|entry| entry.path())
            .filter(|path| path.file_name().is_some_and(|name| name.to_string_lossy().ends_with(ending)))
            .collect();
        paths.sort();
        paths.truncate(MAX_FILES);
        paths.iter().map(|path| read_file(path)).collect()
    }

    /// Returns a table of the network namespace of this thread, which may differ from that of the process. Its size
    /// is not limited.
    #[must_use]
    pub fn network_table(&self, name: &str) -> String {
        fs::read_to_string(self.path(&format!("/proc/thread-self/net/{name}"))).unwrap_or_default()
    }
}

fn read_file(path: &Path) -> String {
    // Opening a named pipe would wait for a writer.
    if !fs::metadata(path).is_ok_and(|metadata| metadata.is_file()) {
        return String::new();
    }
    let bytes = read_prefix(path, MAX_BYTES + 1).unwrap_or_default();
    if bytes.len() > MAX_BYTES { String::new() } else { String::from_utf8_lossy(&bytes).into_owned() }
}

/// Reads up to `limit` bytes from the start of a file.
///
/// Errors: the file cannot be opened or read.
pub fn read_prefix(path: &Path, limit: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    fs::File::open(path)?.take(limit as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn only_regular_files_of_limited_size_are_read() {
        let root = tempfile::tempdir().unwrap();
        let files = Files::with_root(root.path());
        fs::create_dir_all(files.path("/etc/some.d")).unwrap();
        for (path, content) in [
            ("/etc/some.d/b.conf", b"b\xff".to_vec()),
            ("/etc/some.d/a.conf", b"a".to_vec()),
            ("/etc/some.d/a.conf.bak", b"x".to_vec()),
            ("/etc/huge", vec![b'x'; MAX_BYTES + 1]),
        ] {
            fs::write(files.path(path), content).unwrap();
        }
        assert!(Command::new("mkfifo").arg(files.path("/etc/pipe")).status().unwrap().success());
        assert_eq!(files.read_all("/etc/some.d", ".conf"), ["a", "b\u{fffd}"]);
        for nothing in ["/etc/huge", "/etc/pipe", "/etc/some.d", "/etc/missing"] {
            assert_eq!(files.read(nothing), "", "{nothing}");
        }
        assert_eq!(files.read_all("/etc/missing", ""), [] as [String; 0]);
    }
}
