//! `netguard-lab logs filters`: converts the installed filters of fail2ban, and compares the packs with `fail2ban-regex`.

use super::finish;
use clap::Args;
use netguard_fail2ban::comparison::{Comparison, SAMPLES, SETTINGS};
use serde::Serialize;
use std::{path::PathBuf, process::ExitCode};

/// Options of `netguard-lab logs filters`.
#[derive(Debug, Clone, Args)]
pub struct FiltersArgs {
    /// Directory with further samples in logs/fail2ban, each named after its filter.
    #[arg(long, value_name = "DIR", env = "NETGUARD_DATA")]
    pub data: Option<PathBuf>,
    /// Print the figures as one JSON object on the last line.
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, Serialize)]
struct Figures {
    ok: bool,
    #[serde(flatten)]
    comparison: Comparison,
}

pub(super) fn run(args: &FiltersArgs) -> anyhow::Result<ExitCode> {
    let mut samples = vec![PathBuf::from(SAMPLES)];
    samples.extend(args.data.iter().map(|data| data.join("logs/fail2ban")));
    for directory in &samples {
        anyhow::ensure!(
            directory.is_dir(),
            "no samples in {}: install fail2ban, and check --data",
            directory.display()
        );
    }
    let comparison = Comparison::of_all(SETTINGS.as_ref(), &samples)?;
    for (filter, why) in &comparison.refused {
        println!("{filter} does not convert: {why}");
    }
    let Comparison { converted, found_lines, expected_lines, .. } = &comparison;
    println!(
        "{converted} filters convert. Their packs find {found_lines} of the {expected_lines} lines that fail2ban finds."
    );
    let failures = comparison.failures();
    finish(&Figures { ok: failures.is_empty(), comparison }, &failures, args.json)
}
