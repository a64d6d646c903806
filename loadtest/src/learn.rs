//! `netguard-lab learn`: measures learned models, each subject beside a simple rule and other implementations.

mod compare;
mod cost;
mod kdd;
mod peers;
mod ranking;
mod real;
mod traffic;
mod training;
mod week;

use crate::subjects::{self, Measure, Options};
use clap::{Args, builder::PossibleValuesParser};
use std::process::ExitCode;

/// `training` is the first, since it reports the peak memory of the process.
const SUBJECTS: [(&str, Measure); 7] = [
    ("training", training::measure),
    ("kdd", kdd::measure),
    ("ranking", ranking::measure),
    ("traffic", traffic::measure),
    ("real", real::measure),
    ("cost", cost::measure),
    ("week", week::measure),
];

/// Options of `netguard-lab learn`.
#[derive(Debug, Clone, Args)]
pub struct LearnArgs {
    /// Measure only these subjects.
    #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(SUBJECTS.map(|(name, _)| name)))]
    only: Vec<String>,
    /// Also fit models of scikit-learn and PyOD. The first run installs them into target/tools.
    #[arg(long)]
    peers: bool,
    /// Only play a fleet's first week, and show what its admin sees.
    #[arg(long, conflicts_with_all = ["only", "peers", "write"])]
    show: bool,
    #[command(flatten)]
    options: Options,
}

pub fn run(args: &LearnArgs) -> anyhow::Result<ExitCode> {
    if args.show {
        return subjects::run("learn", &[("week", week::show)], &[], &args.options);
    }
    let mut options = args.options.clone();
    options.peers = args.peers;
    subjects::run("learn", &SUBJECTS, &args.only, &options)
}
