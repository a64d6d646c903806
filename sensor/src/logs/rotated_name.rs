//! Recognises the names that logrotate gives to the older files of a log.

use std::{
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

/// Ending of the compressed files that can be read. These are the ones that logrotate creates by default.
const COMPRESSED: &[u8] = b".gz";
/// Endings of all usual compressed files.
const COMPRESSED_ENDINGS: [&str; 6] = ["gz", "bz2", "xz", "zst", "lz4", "zip"];

/// Number of digits in the shortest usual date, such as 261224.
const DIGITS_OF_DATE: usize = 6;

/// Whether a path is that of a compressed file, to which no lines are added.
pub(super) fn is_compressed(path: &Path) -> bool {
    let ending = path.extension().unwrap_or_default();
    COMPRESSED_ENDINGS.iter().any(|known| ending.eq_ignore_ascii_case(known))
}

/// Whether a path is that of an older file of a log, in the same directory.
pub(super) fn is_rotated_path(path: &Path, log: &Path) -> bool {
    let (Some(name), Some(log_name)) = (path.file_name(), log.file_name()) else { return false };
    path.parent() == log.parent() && is_rotated(name.as_bytes(), log_name.as_bytes())
}

/// Removes rotated files if their log is among the paths too, in the same directory or, with logrotate's `olddir`, above.
pub(super) fn without_rotated(paths: Vec<PathBuf>) -> Vec<PathBuf> {
    let is_earlier = |path: &PathBuf| {
        let has_digit = path.file_name().is_some_and(|name| name.as_bytes().iter().any(u8::is_ascii_digit));
        let is_its_log = |log: &PathBuf| {
            let (name, log_name) =
                (path.file_name().unwrap_or_default(), log.file_name().unwrap_or_default());
            is_rotated(name.as_bytes(), log_name.as_bytes())
                && log.parent().is_some_and(|above| path.starts_with(above))
        };
        has_digit && paths.iter().any(is_its_log)
    };
    paths.iter().filter(|path| !is_earlier(path)).cloned().collect()
}

/// Whether a name is that of an older file of a log: `access.log.1`, `access.log-20261224`, `access.log.2.gz`, or
/// with the option `extension` also `access-20261224.log` and `access.1.log`.
pub(super) fn is_rotated(name: &[u8], log: &[u8]) -> bool {
    let name = name.strip_suffix(COMPRESSED).unwrap_or(name);
    if name.strip_prefix(log).is_some_and(is_number_or_date) {
        return true;
    }
    let Some(dot) = log.iter().rposition(|byte| *byte == b'.').filter(|dot| *dot > 0) else { return false };
    let (stem, extension) = log.split_at(dot);
    let inner = name.strip_prefix(stem).and_then(|rest| rest.strip_suffix(extension));
    // A single digit is no date: `shop-2.log` is the log of another website.
    let is_date = |inner: &[u8]| inner.iter().filter(|byte| byte.is_ascii_digit()).count() >= DIGITS_OF_DATE;
    inner.is_some_and(|inner| is_number_or_date(inner) && (inner.starts_with(b".") || is_date(inner)))
}

/// Whether a text is a separator with a number or date after it, such as `.1`, `-20261224` or `.2026-12-24_10`.
fn is_number_or_date(text: &[u8]) -> bool {
    let Some((b'.' | b'-' | b'_', rest)) = text.split_first() else { return false };
    rest.first().is_some_and(u8::is_ascii_digit)
        && rest.iter().all(|byte| byte.is_ascii_digit() || matches!(byte, b'-' | b'_' | b'.' | b':' | b'T'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_files_of_a_log_are_recognised_and_other_logs_are_not() {
        let is = |name: &str, log: &str| is_rotated(name.as_bytes(), log.as_bytes());
        for name in [
            "access.log.1",
            "access.log.12.gz",
            "access.log-20261224",
            "access.log-20261224-1798109000.gz",
            "access.log.2026-12-24_10",
            "access-20261224.log",
            "access.1.log.gz",
        ] {
            assert!(is(name, "access.log"), "{name}");
        }
        for name in [
            "access.log",
            "access.log.gz",
            "access.log.old",
            "access.log.1.xz",
            "access-shop.log",
            "access-2.log",
            "ssl-access.log.1",
            "error.log.1",
        ] {
            assert!(!is(name, "access.log"), "{name}");
        }
        assert!(is("secure-20261224", "secure") && !is("secure.log", "secure"));
    }
}
