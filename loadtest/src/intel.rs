//! `netguard-lab intel`: measures threat intelligence, each subject beside its counterpart.

mod campaigns;
mod fleet;
mod matching;
mod sets;
mod sharing;

use crate::subjects::{self, Measure, Measured, Options};
use clap::{Args, builder::PossibleValuesParser};
use std::process::ExitCode;

const SUBJECTS: [(&str, Measure); 5] = [
    ("sets", sets::measure),
    ("matching", matching::measure),
    ("fleet", fleet::measure),
    ("sharing", sharing::measure),
    ("campaigns", campaigns::measure),
];

/// Options of `netguard-lab intel`.
#[derive(Debug, Clone, Args)]
pub struct IntelArgs {
    /// Measure only these subjects.
    #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(SUBJECTS.map(|(name, _)| name)))]
    only: Vec<String>,
    #[command(flatten)]
    options: Options,
}

pub fn run(args: &IntelArgs) -> anyhow::Result<ExitCode> {
    subjects::run("intel", &SUBJECTS, &args.only, &args.options)
}
