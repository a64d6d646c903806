//! Sums up a replay for people.

use crate::Block;
use netguard_core::{escape::one_line, net::Prefix, standing::Standing};
use netguard_sensor::logs::{Outcome, SavedLog, Visit};
use std::{cmp::Reverse, collections::BTreeMap, fmt, path::Path};

/// Most blocked sources that are remembered, at some 300 bytes each.
const MAX_SOURCES: usize = 100_000;
/// Most rows about sources without successes, and most skipped files that are named.
const MAX_ROWS: usize = 20;

#[derive(Debug, Default)]
pub struct Summary {
    files: u64,
    pub lines: u64,
    pub unreadable: u64,
    /// Refused logins, requests with evidence, and all requests of a source from its first block on.
    pub attempts: u64,
    pub stopped: u64,
    /// The files that were skipped, by their reason.
    skipped: BTreeMap<String, Vec<String>>,
    /// The place of a line that could not be read.
    example: String,
    sources: BTreeMap<Prefix, Blocked>,
    pub(crate) traffic: Traffic,
}

/// What captures and the logs of Zeek show about our own hosts.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    pub(crate) recordings: u64,
    pub(crate) packets: u64,
    pub(crate) suspects: Vec<netguard_suspects::RankedHost>,
    pub(crate) lacks_own: bool,
    /// The recordings in which no address of `--own` calls a peer.
    pub(crate) without_own: Vec<String>,
}

impl fmt::Display for Traffic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "Read the traffic of {} in {}.",
            count(self.packets, "packet"),
            count(self.recordings, "recording")
        )?;
        if self.lacks_own {
            writeln!(f, "Every address counts as one of your hosts: name yours with --own.")?;
        }
        for name in &self.without_own {
            writeln!(f, "No address of --own called a peer in {}: check these addresses.", one_line(name))?;
        }
        let alerts = self.suspects.iter().filter(|it| it.may_be_compromised()).count();
        writeln!(
            f,
            "NetGuard would have reported {} as possibly compromised.",
            count(alerts as u64, "host")
        )?;
        for suspect in self.suspects.iter().take(MAX_ROWS) {
            let verdict =
                if suspect.may_be_compromised() { "may be compromised" } else { "has only weak signs" };
            writeln!(f, "\n{} {verdict} ({} points)", suspect.host, suspect.points)?;
            for it in &suspect.signs {
                let parts: Vec<_> = [it.sign.text.as_str()]
                    .into_iter()
                    .chain(it.sign.circumstances().map(|words| words as &str))
                    .collect();
                writeln!(f, "{:5}  {}: {}", it.points, it.sign.kind.name(), parts.join("; "))?;
            }
        }
        if self.suspects.len() > MAX_ROWS {
            writeln!(f, "\nand {} more: `-o json` prints every host", self.suspects.len() - MAX_ROWS)?;
        }
        writeln!(f)
    }
}

#[derive(Debug, Default)]
struct Blocked {
    blocks: u64,
    stopped: u64,
    has_successes: bool,
    /// Those of its last block.
    ports: Option<String>,
    reason: String,
}

impl Summary {
    pub(crate) fn skip(&mut self, path: &Path, error: &anyhow::Error) {
        self.skipped.entry(format!("{error:#}")).or_default().push(path.display().to_string());
    }

    pub(crate) fn add_file(&mut self, name: &str, log: &SavedLog) {
        if let Some(line) = log.first_unreadable {
            self.example = format!("line {line} of {}", one_line(name));
        }
        self.files += 1;
        self.lines += log.lines;
        self.unreadable += log.unreadable;
    }

    pub(crate) fn add_block(&mut self, block: Block, standing: Standing) {
        if self.sources.len() < MAX_SOURCES || self.sources.contains_key(&block.target) {
            let source = self.sources.entry(block.target).or_default();
            source.blocks += 1;
            source.has_successes |= standing >= Standing::Visitor;
            // The kind, the proof and the log follow in parentheses.
            block.reason.split(" (").next().unwrap_or_default().clone_into(&mut source.reason);
            source.ports = block.ports;
        }
    }

    pub(crate) fn add_stopped(&mut self, visit: &Visit, blocked: Prefix) {
        let attempts = u64::from(visit.is_new && visit.outcome != Outcome::Success);
        self.attempts += attempts;
        self.stopped += attempts;
        if let Some(source) = self.sources.get_mut(&blocked) {
            source.stopped += attempts;
            source.has_successes |= visit.outcome == Outcome::Success;
        }
    }

    pub(crate) fn add_passed(&mut self, visit: &Visit, has_evidence: bool) {
        let source = self.sources.get_mut(&Prefix::host(visit.source));
        match visit.outcome {
            Outcome::Success => source.into_iter().for_each(|source| source.has_successes = true),
            Outcome::RefusedLogin => self.attempts += u64::from(visit.is_new),
            Outcome::Request => self.attempts += u64::from(has_evidence || source.is_some()),
        }
    }

    /// Returns a line for each thing that could not be read.
    pub(crate) fn omissions(&self) -> String {
        let more = self.skipped.values().skip(MAX_ROWS).flatten().count();
        let more = (more > 0).then(|| format!("Skipped {}.", count(more as u64, "more file")));
        let unreadable = (self.unreadable > 0).then(|| {
            format!("{} could not be read, such as {}.", count(self.unreadable, "line"), self.example)
        });
        self.skipped
            .iter()
            .take(MAX_ROWS)
            .map(|(reason, files)| describe_skipped(reason, files))
            .chain(more)
            .chain(unreadable)
            .map(|line| line + "\n")
            .collect()
    }
}

fn describe_skipped(reason: &str, files: &[String]) -> String {
    let (named, others) = files.split_at(files.len().min(MAX_ROWS));
    let mut names = named.join(", ");
    if !others.is_empty() {
        names += &format!(" and {}", count(others.len() as u64, "more file"));
    }
    one_line(&format!("Skipped {names}: {reason}.")).into_owned()
}

fn count(number: u64, unit: &str) -> String {
    format!("{number} {unit}{}", if number == 1 { "" } else { "s" })
}

fn write_table(f: &mut fmt::Formatter<'_>, rows: &[(&Prefix, &Blocked)]) -> fmt::Result {
    let Some(width) = rows.iter().map(|(source, _)| source.to_string().len()).max() else { return Ok(()) };
    writeln!(f, "\n{:width$}  PORTS  BLOCKS  STOPPED  WHY", "SOURCE")?;
    rows.iter().try_for_each(|(source, Blocked { blocks, stopped, ports, reason, .. })| {
        writeln!(
            f,
            "{:width$}  {:5}  {blocks:6}  {stopped:7}  {}",
            source.to_string(),
            ports.as_deref().unwrap_or("all"),
            one_line(reason)
        )
    })
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.traffic.recordings > 0 {
            self.traffic.fmt(f)?;
        }
        if self.files == 0 && self.traffic.recordings > 0 {
            writeln!(
                f,
                "{}It would have blocked {}.",
                self.omissions(),
                count(self.sources.len() as u64, "source")
            )?;
            return self
                .sources
                .iter()
                .take(MAX_ROWS)
                .try_for_each(|(source, it)| writeln!(f, "{source}: {}", one_line(&it.reason)));
        }
        write!(
            f,
            "Read {} in {}.\n{}",
            count(self.lines, "line"),
            count(self.files, "file"),
            self.omissions()
        )?;
        let attempts = count(self.attempts, "attempt");
        if self.sources.is_empty() {
            return writeln!(f, "NetGuard would have blocked nobody, after {attempts}.");
        }
        let at_least = if self.sources.len() == MAX_SOURCES { "at least " } else { "" };
        let (sources, percent) =
            (count(self.sources.len() as u64, "source"), self.stopped * 100 / self.attempts.max(1));
        writeln!(
            f,
            "NetGuard would have blocked {at_least}{sources}, and stopped {} of {attempts} ({percent} %).",
            self.stopped
        )?;
        let mut rows: Vec<_> = self.sources.iter().collect();
        rows.sort_by_key(|(_, blocked)| Reverse(blocked.stopped));
        let (known, others): (Vec<_>, Vec<_>) =
            rows.into_iter().partition(|(_, blocked)| blocked.has_successes);
        write_table(f, others.get(..MAX_ROWS).unwrap_or(&others))?;
        if others.len() > MAX_ROWS {
            writeln!(f, "and {} more: `-o json` prints every block", others.len() - MAX_ROWS)?;
        }
        if known.is_empty() {
            return writeln!(f, "\nNone of them had a success, such as a login or a visit with a browser.");
        }
        writeln!(
            f,
            "\nThese also had successes, such as a login or a visit with a browser. Check whether you know them:"
        )?;
        write_table(f, &known)
    }
}
