//! `netguard-lab evaluate`: judges capture files and compares the decisions with what the files are known to
//! contain.
//!
//! It uses the same sensor pipeline and the same judge as a cluster, in the time of the capture, so that a
//! file leads to the same decisions on every machine. Each capture is judged alone, and then all of them
//! together as those of one fleet. It can also judge the generated ordinary traffic of a fleet, in which
//! every decision is wrong.

mod activity;
mod comparison;
mod defaults;
mod gain;
mod gains;
pub(crate) mod learning;
mod made;
mod merged;
mod ordinary;
mod planted;
mod private_addresses;
mod quality;
mod recall;
mod replay;
mod report;
mod sensors;
mod timeline;
mod totals;
mod truth;

pub use comparison::{EvaluatedCapture, JudgedCapture, Outcome};
pub use defaults::DefaultSettings;
pub use gain::Gain;
pub use gains::Detector;
pub use made::{GeneratedArgs, GeneratedResults, evaluate_generated, find_outdated_rows};
pub use merged::{MergedResult, UnjustifiedDecision};
pub(crate) use ordinary::ordinary_frames;
pub use ordinary::{FalseAlarm, OrdinaryArgs, OrdinaryTrafficResult};
pub use quality::QualityFigure;
pub use recall::Recall;
pub use timeline::{JudgeDecision, JudgeWarning};
pub use totals::{Alarms, Confusion, Evaluation, KindTotals, NOTHING};
pub use truth::{Sources, Truth, TruthLabel};

use crate::figures::{conclude, write_section};
use anyhow::{Context, ensure};
use clap::Args;
use netguard_core::policy::{Mode, Policy};
use replay::{CaptureEvidence, Detectors};
use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

/// Options of `netguard-lab evaluate`.
#[derive(Debug, Clone, Args)]
pub struct EvaluateArgs {
    /// Capture files (pcap or pcapng) to judge.
    pub files: Vec<PathBuf>,
    /// Directory with TRUTH.tsv. Without files, every capture named there is judged; given files are compared
    /// with it.
    #[arg(long, env = "NETGUARD_DATA")]
    pub data: Option<PathBuf>,
    #[command(flatten)]
    pub ordinary: OrdinaryArgs,
    #[command(flatten)]
    pub made: GeneratedArgs,
    /// Your own addresses or networks in the traffic, separated by commas [default: all]
    #[arg(long, value_name = "PREFIX", value_delimiter = ',')]
    pub own: Vec<netguard_core::net::Prefix>,
    /// Judge the captures again with these detectors, and show what each adds to the rules.
    #[arg(long, value_delimiter = ',', conflicts_with = "is_requested")]
    pub with: Vec<Detector>,
    /// The file of a model for `--with model`, as `netguard-coordinator train` writes it.
    #[arg(long, value_name = "FILE", requires = "with")]
    pub model: Option<PathBuf>,
    /// Print the result as one JSON object on the last line.
    #[arg(long)]
    pub json: bool,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    /// With `--made`, write the whole page (docs/reference/rates.md).
    #[arg(long)]
    pub write: Option<PathBuf>,
}

impl EvaluateArgs {
    fn command(&self) -> String {
        let data = self.data.iter().map(|data| format!(" --data {}", data.display()));
        let files = self.files.iter().map(|file| format!(" {}", file.display()));
        let ordinary = self.ordinary.command();
        format!("netguard-lab evaluate{}{ordinary}", data.chain(files).collect::<String>())
    }
}

/// Judges the captures and the ordinary traffic. The exit code is a failure if a capture is not judged as
/// expected, or if ordinary traffic leads to an alarm.
///
/// Errors: there is nothing to judge, TRUTH.tsv is missing, or a file is not a capture.
pub fn run(args: &EvaluateArgs) -> anyhow::Result<ExitCode> {
    if args.made.is_requested {
        return run_generated(args);
    }
    let has_captures = !args.files.is_empty() || args.data.is_some();
    let mut evaluation = if has_captures || args.ordinary.span.is_none() {
        let with = |lacks_parsers| {
            evaluate_with(
                &args.files,
                args.data.as_deref(),
                &Detectors { lacks_parsers, own: args.own.clone(), ..Detectors::default() },
            )
        };
        let mut evaluation = with(false)?;
        // A pipe can be read only once.
        if args.files.iter().all(|file| file.is_file() || file.is_dir()) {
            let defaults = DefaultSettings::of(&with(true)?.cases);
            println!("{defaults}");
            defaults.false_alarms.iter().chain(&defaults.compromised).for_each(|line| println!("  {line}"));
            println!("\nWith `application: on`:");
            evaluation.ok &= defaults.false_alarms.is_empty();
            evaluation.default_settings = Some(defaults);
        }
        evaluation
    } else {
        Evaluation::new(Vec::new(), None)
    };
    if let Some(ordinary) = args.ordinary.judge() {
        evaluation.add(ordinary);
    }
    report::print(&evaluation);
    evaluation.gains = gains::measure(args, &evaluation)?;
    evaluation.ok &= evaluation.gains.iter().all(Gain::is_harmless);
    evaluation.gains.iter().for_each(|gain| println!("{gain}"));
    if let Some(path) = &args.write {
        let defaults =
            evaluation.default_settings.as_ref().map(|it| format!("{it} With `application: on`:\n\n"));
        write_section(
            path,
            "evaluation",
            &args.command(),
            &(defaults.unwrap_or_default() + &report::markdown(&evaluation)),
        )?;
    }
    conclude(&evaluation, evaluation.ok, args.json)
}

fn run_generated(args: &EvaluateArgs) -> anyhow::Result<ExitCode> {
    let made = args.made.judge(args.ordinary.seed)?;
    println!("{made}");
    if let Some(path) = &args.write {
        std::fs::write(path, made.render_reference())
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    conclude(&made, made.ok, args.json)
}

/// Judges `files`. Without files, judges every capture that TRUTH.tsv in `data` names.
///
/// Errors: the same as for [`run`].
pub fn evaluate(files: &[PathBuf], data: Option<&Path>) -> anyhow::Result<Evaluation> {
    evaluate_with(files, data, &Detectors::default())
}

fn evaluate_with(
    files: &[PathBuf],
    data: Option<&Path>,
    detectors: &Detectors,
) -> anyhow::Result<Evaluation> {
    ensure!(
        !files.is_empty() || data.is_some(),
        "name capture files, or a directory with TRUTH.tsv with --data"
    );
    let truths = data.map(Truth::read).transpose()?.unwrap_or_default();
    let with_truth = |file: &PathBuf| {
        let truth = truths.iter().find(|truth| file.ends_with(&truth.path));
        (file.clone(), file.display().to_string(), truth)
    };
    let captures: Vec<_> = match data {
        Some(data) if files.is_empty() => {
            truths.iter().map(|truth| (data.join(&truth.path), truth.path.clone(), Some(truth))).collect()
        }
        _ => files.iter().map(with_truth).collect(),
    };
    let policy = Policy { mode: Mode::Enforce, ..Policy::default() };
    let (mut cases, mut truths_with_label, mut recordings) = (Vec::new(), Vec::new(), Vec::new());
    for (file, name, truth) in captures {
        let recording = CaptureEvidence::from_file(&file, detectors)?;
        let truth = truth.map(|truth| truth.for_capture(recording.has_one_direction()));
        let case = EvaluatedCapture::new(truth.as_ref(), name, recording.judge(&policy));
        if let (Some(truth), Some(verdict)) = (truth, case.verdict) {
            truths_with_label.push(Truth { verdict, ..truth });
            recordings.push(recording);
        }
        cases.push(case);
    }
    let labelled_recordings: Vec<_> = truths_with_label.iter().zip(recordings).collect();
    // With a single capture, the result would be the same.
    let merged = (labelled_recordings.len() > 1).then(|| MergedResult::new(&labelled_recordings, &policy));
    Ok(Evaluation::new(cases, merged))
}
