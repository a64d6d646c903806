//! The reasons why a log file cannot be read, and what an operator can do about each.

use crate::logs::{
    containers::{GRANT, is_in_image},
    registry::LogFault,
    source::user_name,
};
use std::{env, fs::Metadata, io, os::unix::fs::FileTypeExt as _, path::Path};

/// Why a file cannot be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum FileError {
    #[error("there is no such file")]
    Missing,
    #[error("permission denied")]
    NotPermitted,
    /// Reading the file could block for ever, or have a side effect.
    #[error("it is {0}, not a regular file")]
    NotRegular(&'static str),
    #[error("it is compressed, so no new lines are added to it")]
    Compressed,
    #[error(transparent)]
    Other(io::Error),
}

impl From<io::Error> for FileError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => Self::Missing,
            io::ErrorKind::PermissionDenied => Self::NotPermitted,
            _ => Self::Other(error),
        }
    }
}

impl FileError {
    /// Checks that a file is regular.
    ///
    /// Errors: [`Self::NotRegular`].
    pub(super) fn check_type(metadata: &Metadata) -> Result<(), Self> {
        let found = metadata.file_type();
        let kind = match () {
            () if found.is_file() => return Ok(()),
            () if found.is_dir() => "a directory",
            () if found.is_fifo() => "a FIFO",
            () if found.is_socket() => "a socket",
            () => "a device",
        };
        Err(Self::NotRegular(kind))
    }

    /// Describes the error for an operator, with the command that repairs it.
    pub(super) fn fault(&self, path: &Path) -> LogFault {
        let remedy = match self {
            // An ACL would be narrower, but its mask changes what the file's group may do.
            Self::NotPermitted if is_in_unit() => GRANT.to_owned(),
            Self::NotPermitted => format!(
                "add the user {} to the file's group, or start the sensor as root with CAP_DAC_READ_SEARCH",
                user_name()
            ),
            Self::NotRegular(_) => "set logs.files[].path to a regular file".to_owned(),
            Self::Compressed => format!(
                "set logs.files[].path to the log that is being written; `netguard sensor logs explain {}` shows what this file contains",
                path.display()
            ),
            Self::Missing if is_in_image() => {
                "mount its directory into NetGuard's container, at the same path".to_owned()
            }
            Self::Missing | Self::Other(_) => String::new(),
        };
        LogFault { why: self.to_string(), remedy }
    }
}

/// Returns whether systemd has started this process as a service that reports its state (sd_notify(3)).
fn is_in_unit() -> bool {
    env::var_os("NOTIFY_SOCKET").is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remedy_for_a_closed_log_changes_the_sensor_and_not_the_file() {
        let fault = FileError::NotPermitted.fault(Path::new("/srv/shop/access.log"));
        assert_eq!(fault.why, "permission denied");
        let expected = if is_in_unit() { "--allow-reading" } else { "to the file's group" };
        assert!(fault.remedy.contains(expected), "{fault:?}");
    }
}
