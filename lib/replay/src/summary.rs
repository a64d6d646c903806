//! Sums up a replay for people.

use crate::{Block, missed::Missed};
use netguard_core::{
    escape::one_line,
    net::{Prefix, Publisher},
    plural::counted,
    standing::Standing,
};
use netguard_judge::Exemption;
use netguard_sensor::logs::{Outcome, SavedLog, Visit};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::Path,
};

/// Most blocked sources that are remembered, at some 300 bytes each.
const MAX_SOURCES: usize = 100_000;
/// Most rows about sources without successes, and most skipped files that are named.
const MAX_ROWS: usize = 20;

#[derive(Debug, Default)]
pub struct Summary {
    files: u64,
    pub lines: u64,
    pub unreadable: u64,
    /// Refused logins, requests with evidence, and all requests of a source from its first block on. Those of CDNs and
    /// search engines are left out.
    pub attempts: u64,
    pub stopped: u64,
    /// The attempts that no block has stopped, and that a connected web server would have refused.
    pub refusable: u64,
    /// The same among the requests that came through a CDN.
    refusable_behind_cdn: u64,
    /// The remedies for logs into which clients can write lines, each with its files.
    forgeable: BTreeMap<&'static str, Vec<String>>,
    /// The files that were skipped, by their reason.
    skipped: BTreeMap<String, Vec<String>>,
    /// The place of a line that could not be read.
    example: String,
    sources: BTreeMap<Prefix, Blocked>,
    missed: Missed,
    /// What a person would have been alerted to.
    pub(crate) alerts: BTreeSet<String>,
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
            counted(self.packets, "packet"),
            counted(self.recordings, "recording")
        )?;
        if self.lacks_own {
            writeln!(f, "Every address counts as one of your hosts: name yours with --own.")?;
        }
        for name in &self.without_own {
            writeln!(f, "No address of --own called a peer in {}: check these addresses.", one_line(name))?;
        }
        let alerts = self.suspects.iter().filter(|it| it.may_be_compromised()).count();
        writeln!(f, "NetGuard would have reported {} as possibly compromised.", counted(alerts, "host"))?;
        for suspect in self.suspects.iter().take(MAX_ROWS) {
            let verdict =
                if suspect.may_be_compromised() { "may be compromised" } else { "has activity to review" };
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
        if let Some(remedy) = log.forgeable() {
            self.forgeable.entry(remedy).or_default().push(name.to_owned());
        }
        self.files += 1;
        self.lines += log.lines;
        self.unreadable += log.unreadable;
    }

    pub(crate) fn add_block(&mut self, block: Block, standing: Standing) {
        self.missed.remove(block.target.address());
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
        self.missed.remove(visit.source);
        if let Some(source) = self.sources.get_mut(&blocked) {
            source.stopped += attempts;
            source.has_successes |= visit.outcome == Outcome::Success;
        }
    }

    pub(crate) fn add_passed(
        &mut self,
        visit: &Visit,
        has_evidence: bool,
        known: impl FnOnce() -> (Standing, Option<Exemption>),
    ) {
        let is_attempt = visit.is_new && (has_evidence || visit.outcome == Outcome::RefusedLogin);
        match (self.sources.get_mut(&Prefix::host(visit.source)), visit.outcome) {
            (source, Outcome::Success) => source.into_iter().for_each(|source| source.has_successes = true),
            (Some(_), _) => self.attempts += u64::from(visit.is_new),
            (None, _) if is_attempt && Publisher::of(visit.source).is_some() => self.missed.shared += 1,
            (None, _) if is_attempt => {
                self.attempts += 1;
                self.missed.add(visit, known());
            }
            (None, _) => {}
        }
    }

    pub(crate) fn add_refusable(&mut self, visit: &Visit) {
        if Publisher::of(visit.source).is_some() {
            self.refusable_behind_cdn += 1;
        } else {
            self.refusable += 1;
        }
    }

    /// Describes how the result differs from that with another strictness.
    pub(crate) fn compared_with(&self, other: &Self, name: &str) -> String {
        let mut text = format!(
            "\nWith the strictness {name}, it would have blocked {} and stopped {}.\n",
            counted(other.sources.len(), "source"),
            counted(other.stopped, "attempt")
        );
        for (title, one, another) in
            [("Blocked in addition", self, other), ("No longer blocked", other, self)]
        {
            let only: Vec<String> = one
                .sources
                .keys()
                .filter(|source| !another.sources.contains_key(source))
                .map(Prefix::to_string)
                .collect();
            if !only.is_empty() {
                text += &format!("{title}: {}.\n", list(&only, "more source"));
            }
        }
        text
    }

    /// Returns a line for each thing that could not be read.
    pub(crate) fn omissions(&self) -> String {
        let more = self.skipped.values().skip(MAX_ROWS).flatten().count();
        let more = (more > 0).then(|| format!("Skipped {}.", counted(more, "more file")));
        let unreadable = (self.unreadable > 0).then(|| {
            format!("{} could not be read, such as {}.", counted(self.unreadable, "line"), self.example)
        });
        let forgeable = self.forgeable.iter().map(|(remedy, files)| {
            one_line(&format!("Lines of {} lead to no block, since {remedy}.", list(files, "more file")))
                .into_owned()
        });
        self.skipped
            .iter()
            .take(MAX_ROWS)
            .map(|(reason, files)| describe_skipped(reason, files))
            .chain(more)
            .chain(unreadable)
            .chain(forgeable)
            .map(|line| line + "\n")
            .collect()
    }
}

fn describe_skipped(reason: &str, files: &[String]) -> String {
    one_line(&format!("Skipped {}: {reason}.", list(files, "more file"))).into_owned()
}

fn list(names: &[String], unit: &str) -> String {
    match names.split_at(names.len().min(MAX_ROWS)) {
        (named, []) => named.join(", "),
        (named, others) => format!("{} and {}", named.join(", "), counted(others.len(), unit)),
    }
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
                counted(self.sources.len(), "source")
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
            counted(self.lines, "line"),
            counted(self.files, "file"),
            self.omissions()
        )?;
        self.write_blocked(f)?;
        self.missed.fmt(f)?;
        self.alerts
            .iter()
            .take(MAX_ROWS)
            .try_for_each(|alert| writeln!(f, "\nIt would have raised an alert: {alert}."))
    }
}

impl Summary {
    fn write_refusable(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.refusable > 0 {
            let percent = (self.stopped + self.refusable) * 100 / self.attempts.max(1);
            writeln!(
                f,
                "A connected web server would have refused {} more itself ({percent} % in all).",
                self.refusable
            )?;
        }
        if self.refusable_behind_cdn > 0 {
            let requests = counted(self.refusable_behind_cdn, "request");
            writeln!(f, "A connected web server would have refused {requests} that came through a CDN.")?;
        }
        Ok(())
    }

    fn write_blocked(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let attempts = counted(self.attempts, "attempt");
        if self.sources.is_empty() {
            writeln!(f, "NetGuard would have blocked nobody, after {attempts}.")?;
            return self.write_refusable(f);
        }
        let at_least = if self.sources.len() == MAX_SOURCES { "at least " } else { "" };
        let (sources, percent) =
            (counted(self.sources.len(), "source"), self.stopped * 100 / self.attempts.max(1));
        writeln!(
            f,
            "NetGuard would have blocked {at_least}{sources}, and stopped {} of {attempts} ({percent} %).",
            self.stopped
        )?;
        self.write_refusable(f)?;
        writeln!(
            f,
            "Attempts are refused logins and probes, innocent ones too, and all requests of a source after its first block.\nOrdinary missing pages, and attacks that look like ordinary requests, are not counted."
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
