//! Reads configuration files: strict YAML into the types of the caller.
//!
//! Invariants: a file is accepted completely or not at all. An unknown or repeated key, an anchor or a second
//! document is an error that names the file, the line and what to check. Nothing is expanded, so a small file
//! cannot use much memory.

mod duration;
mod file;
pub mod layers;
mod size;

pub use duration::{HumanDuration, parse_duration};
pub use file::{read_group_secret, read_secret};
pub use size::HumanSize;

use serde::de::DeserializeOwned;
use std::{
    io,
    path::{Path, PathBuf},
};

/// Maximum size of a configuration file, in bytes.
pub const MAX_FILE_BYTES: u64 = 1 << 20;

/// The reason why a file was refused. Every message names the file and what to check.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("{}: cannot be read: {source}; check the path and its permissions", path.display())]
    Unreadable { path: PathBuf, source: io::Error },
    #[error("{}: {problem}", path.display())]
    Unusable { path: PathBuf, problem: String },
    #[error("{}:{line}: {problem}", path.display())]
    Invalid { path: PathBuf, line: usize, problem: String },
}

impl ConfigError {
    /// Returns the number of the wrong line, from 1, if it is known.
    #[must_use]
    pub fn line(&self) -> Option<usize> {
        match self {
            Self::Invalid { line, .. } => Some(*line),
            Self::Unreadable { .. } | Self::Unusable { .. } => None,
        }
    }
}

/// Returns the file that a flag names, or else the default file if it exists.
fn chosen_file<'a>(named: Option<&'a Path>, default: &'a str) -> Option<&'a Path> {
    let default = Path::new(default);
    named.or_else(|| default.exists().then_some(default))
}

/// Reads a file into `T`. `T` and every type in it need `#[serde(deny_unknown_fields)]`.
pub fn load<T: DeserializeOwned>(path: &Path) -> Result<T, ConfigError> {
    let text = file::read(path, file::Secrecy::Public)?;
    parse(path, &text)
}

/// Reads a file that contains a secret. It is refused if group or others may read it.
pub fn load_secret<T: DeserializeOwned>(path: &Path) -> Result<T, ConfigError> {
    let text = file::read(path, file::Secrecy::Secret)?;
    parse(path, &text)
}

/// Parses `text`. `path` is only used in errors.
pub fn parse<T: DeserializeOwned>(path: &Path, text: &str) -> Result<T, ConfigError> {
    netguard_client::yaml::parse(text).map_err(|fault| match fault.line {
        Some(line) => ConfigError::Invalid { path: path.to_owned(), line, problem: fault.problem },
        None => ConfigError::Unusable { path: path.to_owned(), problem: fault.problem },
    })
}

#[cfg(test)]
mod form_tests;
#[cfg(test)]
mod tests;
