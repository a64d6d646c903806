//! `netguard-lab decoys`: measures decoys beside the real servers, Cowrie and OpenCanary.

mod commands;
mod compare;
mod counterparts;
mod engage;
mod escape;
mod fleet;
mod load;

use crate::subjects::{self, Measure, Options};
use clap::{Args, builder::PossibleValuesParser};
use std::process::ExitCode;

const SUBJECTS: [(&str, Measure); 7] = [
    ("latency", fleet::latency),
    ("compare", compare::measure),
    ("commands", commands::measure),
    ("load", load::measure),
    ("escape", escape::measure),
    ("adapt", fleet::adapt),
    ("engage", engage::measure),
];

/// Options of `netguard-lab decoys`.
#[derive(Debug, Clone, Args)]
pub struct DecoysArgs {
    /// Measure only these subjects.
    #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(SUBJECTS.map(|(name, _)| name)))]
    only: Vec<String>,
    #[command(flatten)]
    options: Options,
}

pub fn run(args: &DecoysArgs) -> anyhow::Result<ExitCode> {
    subjects::run("decoys", &SUBJECTS, &args.only, &args.options)
}
