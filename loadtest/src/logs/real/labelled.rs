//! A log whose sources have labels, and what a list of blocks achieves in it.

use anyhow::{Context as _, bail, ensure};
use netguard_core::{
    net::{Prefix, Publisher},
    time::Timestamp,
};
use netguard_detect::logs::AccessFormat;
use netguard_replay::{Block, Replay};
use netguard_sensor::logs::{Outcome, SavedLog, Visit};
use serde::Serialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt, fs,
    net::IpAddr,
    path::{Path, PathBuf},
    time::Duration,
};

#[derive(Debug, Default)]
pub struct LabelledLog {
    pub name: String,
    pub path: PathBuf,
    pub(super) lines: Vec<VisitLine>,
    /// Or Dovecot.
    pub(super) has_postfix: bool,
    attackers: BTreeSet<IpAddr>,
    innocents: BTreeSet<IpAddr>,
}

#[derive(Debug)]
pub(super) struct VisitLine {
    pub(super) number: u64,
    pub(super) at: Timestamp,
    pub(super) written_at: Timestamp,
    pub(super) visit: Visit,
}

/// A block by any of the three programs.
#[derive(Debug)]
pub(super) struct BlockSpan {
    pub(super) target: Prefix,
    pub(super) after_line: u64,
    pub(super) until: Timestamp,
}

#[derive(Debug, Serialize)]
pub struct Score {
    pub stopped: usize,
    /// Of all attempts, rounded down.
    pub percent: usize,
    /// The same with the requests that a connected web server refuses.
    pub percent_connected: usize,
    /// Those that were blocked at any time, also as part of a network.
    pub innocents: Vec<IpAddr>,
}

impl fmt::Display for Score {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} % ({})", self.percent, self.innocents.len())?;
        if self.percent_connected > self.percent {
            write!(f, ", connected {} %", self.percent_connected)?;
        }
        Ok(())
    }
}

impl LabelledLog {
    /// Reads the logs that `logs/real/LABELS.tsv` names.
    pub fn read_all(data: &Path) -> anyhow::Result<Vec<Self>> {
        let path = data.join("logs/real/LABELS.tsv");
        let labels = fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let mut logs = BTreeMap::<&str, Self>::new();
        for row in labels.lines().filter(|row| !row.trim().is_empty()).skip(1) {
            let [name, source, label, ..] = row.split('\t').collect::<Vec<_>>()[..] else {
                bail!(
                    "{}: the row {row:?} lacks a log, a source and a label, with tabs between them",
                    path.display()
                );
            };
            let source =
                source.parse().with_context(|| format!("{}: {source:?} is no address", path.display()))?;
            let log = logs.entry(name).or_default();
            match label {
                "attacker" => log.attackers.insert(source),
                "other" => continue,
                _ => log.innocents.insert(source),
            };
        }
        ensure!(!logs.is_empty(), "{} names no log", path.display());
        let read = |(name, log): (&str, Self)| {
            log.with_lines(name, &path.with_file_name(name))
                .with_context(|| format!("cannot read the log {name}"))
        };
        logs.into_iter().map(read).collect()
    }

    fn with_lines(self, name: &str, directory: &Path) -> anyhow::Result<Self> {
        let files: Vec<_> = fs::read_dir(directory)?.collect::<Result<_, _>>()?;
        let [file] = files.as_slice() else { bail!("its directory must have exactly one file") };
        self.with_file(name, &file.path())
    }

    /// Reads a log without labels. Sources with a success count as innocents, and others with a failure as attackers.
    pub(super) fn read_own(name: &str, path: &Path) -> anyhow::Result<Self> {
        let mut log = Self::default().with_file(name, path).with_context(|| path.display().to_string())?;
        for VisitLine { visit, .. } in &log.lines {
            if visit.outcome == Outcome::Success || Publisher::of(visit.source).is_some() {
                log.innocents.insert(visit.source);
            } else if visit.outcome != Outcome::Request {
                log.attackers.insert(visit.source);
            }
        }
        log.attackers.retain(|source| !log.innocents.contains(source));
        Ok(log)
    }

    fn with_file(mut self, name: &str, path: &Path) -> anyhow::Result<Self> {
        let mut saved = SavedLog::open(path, None, AccessFormat::default())?;
        while let Some(line) = saved.next_line()? {
            self.has_postfix |= line.program.starts_with("postfix") || line.program.starts_with("dovecot");
            self.lines.extend(line.visit.map(|visit| VisitLine {
                number: line.number,
                at: line.at,
                written_at: line.written_at,
                visit,
            }));
        }
        Ok(Self { name: name.to_owned(), path: path.to_owned(), ..self })
    }

    /// Returns the first line of each failed SSH connection, refused login and request of the attackers.
    pub(super) fn attempts(&self) -> impl Iterator<Item = &VisitLine> {
        self.lines.iter().filter(|VisitLine { visit, .. }| {
            visit.is_new
                && (visit.outcome != Outcome::Success || visit.port == 443)
                && self.attackers.contains(&visit.source)
        })
    }

    /// Scores `netguard replay` with its default settings.
    pub fn replay(&self) -> anyhow::Result<Score> {
        let (mut blocks, mut refused) = (Vec::new(), BTreeSet::new());
        let mut on_block = |block: &Block| {
            let until = block.at.saturating_add(Duration::from_secs(block.seconds));
            blocks.push(BlockSpan { target: block.target, after_line: block.line, until });
            Ok(())
        };
        let replay = Replay { files: vec![self.path.clone()], ..Replay::default() };
        replay.run_with_refusals(&mut on_block, &mut |line| refused.extend([line]))?;
        Ok(self.score_with_refusals(&blocks, &refused))
    }

    pub(super) fn score(&self, blocks: &[BlockSpan]) -> Score {
        self.score_with_refusals(blocks, &BTreeSet::new())
    }

    /// `refused` has the numbers of the lines that a connected web server refuses.
    fn score_with_refusals(&self, blocks: &[BlockSpan], refused: &BTreeSet<u64>) -> Score {
        let is_stopped = |line: &&VisitLine| {
            blocks.iter().any(|it| {
                it.after_line < line.number && line.at < it.until && it.target.contains(line.visit.source)
            })
        };
        let stopped = self.attempts().filter(is_stopped).count();
        let connected =
            self.attempts().filter(|line| is_stopped(line) || refused.contains(&line.number)).count();
        let innocents =
            self.innocents.iter().filter(|source| blocks.iter().any(|it| it.target.contains(**source)));
        Score {
            stopped,
            percent: stopped * 100 / self.attempts().count().max(1),
            percent_connected: connected * 100 / self.attempts().count().max(1),
            innocents: innocents.copied().collect(),
        }
    }
}
