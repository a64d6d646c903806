//! Judges lines by the Sigma rules of all packs.

use super::{
    counts::Counts,
    log_source::LineKind,
    pack::{SigmaPack, SigmaRule},
    processes::AuditEvents,
    record::Record,
    text_index::{FoundTexts, TextIndex},
};
use crate::logs::{LineInput, LogMatch, ValueDigests};
use std::{net::IpAddr, sync::Arc};

/// The Sigma rules of several packs, compiled together.
#[derive(Debug)]
pub struct SigmaRules {
    rules: Vec<Arc<SigmaRule>>,
    /// The texts of the rules for each kind of line, in the order of [`LineKind::ALL`].
    indexes: Vec<TextIndex>,
    digests: ValueDigests,
}

/// Judges lines, and counts for the correlations that are counted on this host.
#[derive(Debug)]
pub struct SigmaEngine {
    rules: Arc<SigmaRules>,
    counts: Counts,
    events: AuditEvents,
    /// The texts that were found, for each kind of line, in the order of [`LineKind::ALL`].
    found: [FoundTexts; LineKind::ALL.len()],
    /// The rules of which a text was found in the current line.
    candidates: Vec<usize>,
}

impl SigmaRules {
    /// Compiles packs.
    ///
    /// Errors: they are too large together.
    pub fn new<'a>(packs: impl IntoIterator<Item = &'a SigmaPack>) -> Result<Self, String> {
        let rules: Vec<Arc<SigmaRule>> =
            packs.into_iter().flat_map(|pack| pack.rules.iter().cloned()).collect();
        let index = |kind| {
            let about = rules.iter().enumerate().filter(move |(_, rule)| rule.source.includes(kind));
            TextIndex::new(about.map(|(number, rule)| (number, &rule.texts)))
        };
        let indexes = LineKind::ALL.into_iter().map(index).collect::<Result<Vec<_>, _>>()?;
        Ok(Self { rules, indexes, digests: ValueDigests::new("") })
    }

    /// Sets the digests that make counted values comparable between hosts.
    #[must_use]
    pub(crate) fn with_digests(self, digests: ValueDigests) -> Self {
        Self { digests, ..self }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }

    /// Returns an engine with empty counters. Each thread that reads lines needs its own.
    #[must_use]
    pub fn engine(self: &Arc<Self>) -> SigmaEngine {
        SigmaEngine {
            rules: self.clone(),
            counts: Counts::default(),
            events: AuditEvents::default(),
            found: Default::default(),
            candidates: Vec::new(),
        }
    }

    fn index(&self, kind: LineKind) -> Option<&TextIndex> {
        self.indexes.get(kind as usize)
    }

    /// Whether at least one rule is about processes.
    fn is_about_processes(&self) -> bool {
        let kinds = [LineKind::ProcessStart, LineKind::FileCreation];
        kinds.into_iter().filter_map(|kind| self.index(kind)).any(|index| !index.is_empty())
    }
}

impl SigmaEngine {
    /// Judges a line, and adds the events that rules count to `matches`. `source` is the address that a parser of
    /// the pack found. It is used if the reader of a known program found none.
    pub fn on_line(&mut self, line: &LineInput<'_>, source: Option<IpAddr>, matches: &mut Vec<LogMatch>) {
        if self.rules.is_empty() {
            return;
        }
        let record = Record::new(line, source);
        self.judge(&record, line, matches);
        let Some(audit) = record.audit().filter(|_| self.rules.is_about_processes()) else { return };
        let Some(event) = self.events.add(audit) else { return };
        if event.is_start {
            self.judge(&Record::of_process(line, &event, None), line, matches);
        }
        for file in &event.files {
            self.judge(&Record::of_process(line, &event, Some(file)), line, matches);
        }
    }

    fn judge(&mut self, record: &Record<'_>, line: &LineInput<'_>, matches: &mut Vec<LogMatch>) {
        let (rules, kind) = (&self.rules, record.kind());
        let (Some(index), Some(found)) = (rules.index(kind), self.found.get_mut(kind as usize)) else {
            return;
        };
        found.begin_line();
        self.candidates.clear();
        index.find(line.text, found, &mut self.candidates);
        for text in record.decoded_texts() {
            index.find(text, found, &mut self.candidates);
        }
        self.candidates.sort_unstable();
        self.candidates.dedup();
        for rule in self.candidates.iter().filter_map(|number| rules.rules.get(*number)) {
            if rule.source.includes_program(record.program()) && rule.expression.is_met(record) {
                for output in &rule.outputs {
                    output.count(record, line.at, &rules.digests, &mut self.counts, matches);
                }
            }
        }
    }
}
