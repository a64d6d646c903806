//! Commands about learned models and the quality of detection.

use clap::{Args, Subcommand};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum ModelCommand {
    /// Show the state, what happens next, and the versions (the default without a subcommand)
    List,
    /// Show where a version comes from, and its figures beside those of a simple rule
    Show {
        /// Its number, as `models list` shows it [default: the newest]
        version: Option<u64>,
    },
    /// Train a new version in the background. It is silent until it has passed its shadow phase and is activated
    Train {
        /// The same samples and seed give the same model [default: a random one]
        #[arg(long)]
        seed: Option<u64>,
        /// Wait until the training has ended, and list the versions then
        #[arg(long)]
        wait: bool,
    },
    /// Let a version raise alerts. To take a version back, activate an earlier one
    #[command(after_help = "Example:\n  netguard models activate 3 --preview")]
    Activate {
        /// Its number, as `models list` shows it
        version: u64,
    },
    /// Show in which measures the last week differs from the data of the model
    Drift,
    /// Stop sampling, training and scoring. Detection rules go on
    Off,
    /// Start them again
    On,
}

#[derive(Debug, Args)]
pub struct QualityArgs {
    /// Number of days to show
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u32).range(1..=400))]
    pub days: u32,
    #[command(subcommand)]
    pub command: Option<QualityCommand>,
}

#[derive(Debug, Subcommand)]
pub enum QualityCommand {
    /// Store a run of the lab beside today's figures, marked as a lab result
    #[command(after_help = "Example:\n  netguard quality import evaluation.json")]
    Import {
        /// The output of `netguard-lab evaluate --json`, or - for standard input
        file: PathBuf,
    },
}
