//! The reasons why a file is of no use as a database.

use std::io;

/// Why a file is of no use. The text follows the name of the file.
#[derive(Debug, thiserror::Error)]
pub enum Unreadable {
    #[error("cannot be read ({0})")]
    Io(#[from] io::Error),
    #[error("is no regular file")]
    NoFile,
    #[error("is larger than {0} MiB")]
    TooLarge(u64),
    #[error("is packed with {0} and has to be unpacked")]
    Packed(&'static str),
    #[error("is truncated, or has neither the format of IPFire nor that of MaxMind")]
    Foreign,
    #[error("has version {0} of IPFire's format, and only version 1 can be read")]
    Version(u8),
    #[error("is truncated")]
    Truncated,
    #[error("is damaged ({0})")]
    Damaged(String),
}

impl Unreadable {
    pub(super) fn damaged(how: &str) -> Self {
        Self::Damaged(how.to_owned())
    }
}
