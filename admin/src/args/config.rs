//! The commands about the file that declares a fleet.

use clap::{Args, Subcommand};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum ConfigCommand {
    /// Print policy, allowlist, feeds, rule packs, users, bouncers and labels as one file, without secrets
    Export {
        /// Write it there [default: standard output]
        file: Option<PathBuf>,
    },
    /// Show what `apply` would change; the exit code is 1 if it would change something
    Diff(ConfigFile),
    /// Make the fleet as the file declares it; an invalid file changes nothing
    Apply(ConfigFile),
    /// Print the JSON Schema of the file, for editors; needs no cluster
    Schema,
}

#[derive(Debug, Args)]
pub struct ConfigFile {
    /// The file; - for standard input
    pub file: PathBuf,
    /// Also remove the entries that a section of the file no longer has
    #[arg(long)]
    pub prune: bool,
}
