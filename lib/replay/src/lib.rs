//! `netguard replay`: runs saved logs through the sensor, the encoding, the judge and the ledger, by the logs' own clock.
//!
//! Invariants: nothing is written and nothing is sent; a line that a block would have prevented is not judged; memory does
//! not grow with the number of lines.

mod cluster;
mod files;
mod missed;
mod summary;
#[cfg(test)]
mod tests;
mod traffic;

pub use summary::Summary;

use anyhow::Context as _;
use clap::{Args, ValueEnum};
use cluster::Cluster;
use files::{Files, Read};
use netguard_client::progress::Progress;
use netguard_core::{
    decision::Decision,
    evidence::{EvidenceRecord, Fact},
    net::Prefix,
    policy::{Mode, Policy, Strictness},
    time::Timestamp,
};
use netguard_detect::logs::AccessFormat;
use netguard_sensor::logs::ReplaySensor;
use serde::Serialize;
use std::{
    fs,
    io::{self, Write as _},
    path::PathBuf,
};

/// The options of `netguard replay`.
#[derive(Debug, Clone, Default, Args)]
pub struct Replay {
    /// Logs, also rotated and compressed ones, directories with logs, or - for standard input; captures, Zeek's conn.log or its directory
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Program that wrote the logs, such as nginx or gitea, or the YAML file of an application [default: recognised in each file]
    #[arg(long)]
    pub program: Option<String>,
    /// Format of access logs, as in nginx's log_format or Apache's LogFormat [default: as in the server's settings, or the usual ones]
    #[arg(long)]
    pub format: Option<String>,
    /// Policy to try in place of the default one; it is replayed in the mode enforce
    #[arg(long, value_name = "FILE")]
    pub policy: Option<PathBuf>,
    /// Strictness to try: gentle, normal or strict; for files, the summary shows what it changes
    #[arg(long)]
    pub strictness: Option<Strictness>,
    /// Your own addresses or networks in the traffic, separated by commas [default: those that Zeek marks as local, or all]
    #[arg(long, value_name = "PREFIX", value_delimiter = ',')]
    pub own: Vec<netguard_core::net::Prefix>,
    /// Parse the payloads in captures, as `application: on` does
    #[arg(long)]
    pub application: bool,
    /// What to print: a summary, or a line of JSON for each block and each suspect host
    #[arg(short, long, value_enum, default_value = "table")]
    pub output: Output,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Output {
    #[default]
    Table,
    Json,
}

/// A block, or the extension of one.
#[derive(Debug, Clone, Serialize)]
pub struct Block {
    pub target: Prefix,
    /// The line that led to it, counted from 1; 0 for traffic.
    pub line: u64,
    /// For how long it lasts from that line on.
    pub seconds: u64,
    pub file: String,
    /// What a scoped block closes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ports: Option<String>,
    pub reason: String,
    #[serde(skip)]
    pub at: Timestamp,
}

impl Block {
    fn new(decision: Decision, file: &str, line: u64, at: Timestamp) -> Option<Self> {
        Some(Self {
            target: decision.target.source()?,
            line,
            seconds: decision.expires_at.since(at).as_secs(),
            file: file.to_owned(),
            ports: decision.target.ports().map(|ports| ports.to_string()),
            reason: decision.reason,
            at,
        })
    }
}

/// Whether a record has more than successes and announcements.
fn is_against_source(record: &EvidenceRecord) -> bool {
    record.entries.iter().any(|entry| entry.class.is_failure())
        || !record.logs.is_empty() && record.counters.get(Fact::AcceptedLogin) == 0
}

impl Replay {
    /// Replays the logs, and prints the result.
    ///
    /// Errors: as [`Self::run`].
    pub fn print(&self) -> anyhow::Result<()> {
        let mut out = io::BufWriter::new(io::stdout().lock());
        let printed = self
            .run(&mut |block| match self.output {
                Output::Json => writeln!(out, "{}", serde_json::to_string(block)?),
                Output::Table => Ok(()),
            })
            .and_then(|summary| {
                match self.output {
                    Output::Json => {
                        for suspect in &summary.traffic.suspects {
                            writeln!(out, "{}", serde_json::to_string(suspect)?)?;
                        }
                        write!(io::stderr(), "{}", summary.omissions())?;
                    }
                    Output::Table => write!(out, "{summary}{}", self.comparison(&summary)?)?,
                }
                Ok(out.flush()?)
            });
        // `head` has seen enough.
        printed.or_else(|error| match error.downcast_ref::<io::Error>() {
            Some(cause) if cause.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            _ => Err(error),
        })
    }

    /// Replays the logs, and passes each block to `on_block`.
    ///
    /// Errors: a named file has no readable line, an option is invalid, or a coordinator would refuse the sensor's evidence.
    pub fn run(&self, on_block: &mut dyn FnMut(&Block) -> io::Result<()>) -> anyhow::Result<Summary> {
        self.run_with_refusals(on_block, &mut |_| {})
    }

    /// Does the same, and passes to `on_refusal` the number of each line that a connected web server would have refused.
    ///
    /// Errors: as [`Self::run`].
    pub fn run_with_refusals(
        &self,
        on_block: &mut dyn FnMut(&Block) -> io::Result<()>,
        on_refusal: &mut dyn FnMut(u64),
    ) -> anyhow::Result<Summary> {
        let is_printing = self.output == Output::Json && io::IsTerminal::is_terminal(&io::stdout());
        let progress = if is_printing { Progress::default() } else { Progress::start("replaying") };
        let (mut sensor, mut summary, policy) = (ReplaySensor::default(), Summary::default(), self.policy()?);
        let format = self.format.as_deref().map(AccessFormat::parse).transpose().context("--format")?;
        let mut logs = Self { files: Vec::new(), ..self.clone() };
        for path in &self.files {
            match traffic::open(path)? {
                Some(input) => self.run_traffic(path, input, &mut summary, on_block)?,
                None => logs.files.push(path.clone()),
            }
        }
        if logs.files.is_empty() {
            return Ok(summary);
        }
        let files = Files::open(&logs, format, &mut sensor, &mut summary)?;
        let mut cluster = Cluster::new(policy, files.first_time())?;
        let (mut done, opened) = (0_u64, files.logs());
        for read in files.read_ahead()? {
            let ((file, log), line) = match read {
                Read::Line(place, line) => (&opened[place], line),
                Read::Ended(place, log) => {
                    let (name, id) = &opened[place];
                    summary.add_file(name, &log);
                    sensor.remove_log(*id);
                    continue;
                }
                Read::Skipped(path, error) => {
                    summary.skip(&path, &error);
                    continue;
                }
            };
            done += 1;
            if done.is_multiple_of(8_192) {
                progress.count(done, 0, "lines");
            }
            let (number, at, Some(visit)) = (line.number, line.at, line.visit) else { continue };
            if let Some(blocked) = cluster.block_of(&visit, at) {
                summary.add_stopped(&visit, blocked);
                continue;
            }
            let (mut has_evidence, refusable) = (false, sensor.refusable());
            for record in sensor.judge(*log, line) {
                has_evidence |= is_against_source(&record);
                for decision in
                    cluster.observe(&record, at).with_context(|| format!("{file}, line {number}"))?
                {
                    let Some(block) = Block::new(decision, file, number, at) else { continue };
                    on_block(&block)?;
                    summary.add_block(block, sensor.standing(visit.source, at));
                }
            }
            if sensor.refusable() > refusable {
                on_refusal(number);
                summary.add_refusable(&visit);
            }
            summary.add_passed(&visit, has_evidence, || {
                (sensor.standing(visit.source, at), cluster.exemption(visit.source))
            });
        }
        summary.alerts = cluster.alerts;
        Ok(summary)
    }

    /// Replays the files again without `--strictness`. A pipe can be read only once.
    fn comparison(&self, summary: &Summary) -> anyhow::Result<String> {
        if self.strictness.is_none()
            || !self.files.iter().chain(&self.policy).all(|path| path.is_file() || path.is_dir())
        {
            return Ok(String::new());
        }
        let usual = Self { strictness: None, ..self.clone() };
        let strictness = usual.policy()?.strictness;
        if self.strictness == Some(strictness) {
            return Ok(String::new());
        }
        Ok(summary.compared_with(&usual.run(&mut |_| Ok(()))?, strictness.name()))
    }

    fn policy(&self) -> anyhow::Result<Policy> {
        let chosen = match &self.policy {
            Some(path) => {
                let name = path.display().to_string();
                let text = fs::read_to_string(path).with_context(|| format!("cannot read {name}"))?;
                netguard_client::policy::read(&name, &text).map_err(anyhow::Error::msg)?
            }
            None => Policy::default(),
        };
        let strict_thresholds = chosen.strict_thresholds.filter(|mode| *mode == Mode::Off);
        Ok(Policy {
            mode: Mode::Enforce,
            strict_thresholds,
            strictness: self.strictness.unwrap_or(chosen.strictness),
            ..chosen
        })
    }
}
