//! Imports block lists: parses each entry, then commits them in chunks that fit into the log.

use super::{
    Service,
    blocking::refuse_own_address,
    chunks::{Chunk, split_into_chunks},
    error::{ServiceError, describe_refusal},
    text,
    writer::ChangeContext,
};
use crate::caller::Caller;
use netguard_core::{
    decision::{DecisionId, Ports, Target, Verb},
    kind::Kind,
    time::Timestamp,
};
use netguard_daemon::budget::Budget;
use netguard_ledger::{Applied, Command, Import, ImportEntry, Imported, Ledger, MAX_IMPORT, Outcome};
use netguard_proto::convert;
use std::collections::BTreeSet;

/// The most entries in one request; a longer list takes several requests.
const MAX_ENTRIES: usize = 10_000;
/// Bytes of an entry in the log, without its reason.
const ENTRY_BYTES: usize = 32;

/// A blocklist from elsewhere, or a part of it.
#[derive(Debug, Clone)]
pub(crate) struct BlocklistImport {
    pub(crate) entries: Vec<ListEntry>,
    /// Number of entries in all parts of the list, or 0.
    pub(crate) list_entries: usize,
    pub(crate) verb: Verb,
    /// `None`: all ports.
    pub(crate) ports: Option<Ports>,
    pub(crate) kind: Option<Kind>,
    /// The reason and the duration of entries that have none of their own. `None`: as long as the policy says.
    pub(crate) reason: String,
    pub(crate) ttl_seconds: Option<u64>,
    /// Return what would happen, and change nothing.
    pub(crate) dry_run: bool,
}

/// An entry as the list has it. One that is not valid is refused, and has no effect on the others.
#[derive(Debug, Clone)]
pub(crate) struct ListEntry {
    pub(crate) prefix: String,
    pub(crate) duration: EntryDuration,
    pub(crate) reason: String,
}

/// For how long an entry is to be blocked. The policy's maximum limits it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EntryDuration {
    /// As the request says for all entries.
    OfRequest,
    Seconds(u64),
    /// The other program blocks it for ever: the longest time that the policy allows.
    Longest,
}

/// An entry that was not accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RefusedEntry {
    /// The position in the request, from 0.
    pub(crate) place: u32,
    pub(crate) why: String,
}

/// The result of an import.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ImportResult {
    pub(crate) revision: u64,
    pub(crate) made: u32,
    /// Decisions that last longer than before.
    pub(crate) prolonged: u32,
    /// Decisions that were in force for at least as long already.
    pub(crate) unchanged: u32,
    pub(crate) refused: Vec<RefusedEntry>,
    /// When the first and the last of the entries that are now in force expire.
    pub(crate) ends: Option<(Timestamp, Timestamp)>,
    /// Number of entries whose duration the policy limited.
    pub(crate) shortened: u32,
    pub(crate) max_ttl_seconds: u64,
    /// Number of decisions that imports could still add before this one.
    pub(crate) room: usize,
    /// Number of refused entries for which there was no room.
    pub(crate) without_room: u32,
}

/// What all entries of a request have in common.
struct ImportSettings {
    verb: Verb,
    kind: Option<Kind>,
    ttl_seconds: u64,
    /// The longest duration that the policy allows.
    max_ttl_seconds: u64,
    reason: String,
    caller: Caller,
}

impl Service {
    /// Checks each entry, then commits the valid ones in chunks that fit into the log.
    pub(crate) async fn import(
        &self,
        by: ChangeContext,
        list: BlocklistImport,
    ) -> Result<ImportResult, ServiceError> {
        if list.entries.len() > MAX_ENTRIES {
            return Err(ServiceError::invalid(format!(
                "at most {MAX_ENTRIES} entries in one request: send the list in several"
            )));
        }
        if list.ports.is_some_and(|ports| ports == Ports::Outgoing || list.verb != Verb::Block) {
            return Err(ServiceError::invalid("ports are web, mail, ssh or a number, and only for blocks"));
        }
        let service = if list.dry_run { self.on_copy() } else { self.clone() };
        let writer = service.writer("import", by);
        let ledger = service.ledger();
        let common = ImportSettings {
            verb: list.verb,
            kind: list.kind,
            ttl_seconds: list.ttl_seconds.unwrap_or(ledger.policy().default_ttl_seconds),
            max_ttl_seconds: ledger.policy().max_ttl_seconds,
            reason: convert::text("reason", list.reason)?,
            caller: writer.caller.clone(),
        };
        let mut result = ImportResult {
            revision: ledger.revision(),
            max_ttl_seconds: common.max_ttl_seconds,
            room: ledger.import_room(),
            ..ImportResult::default()
        };
        let mut shortened = entries_to_shorten(&list.entries, &common);
        let readable = parse_all(list.entries, &common, &mut result.refused);
        let sources: Vec<Target> =
            readable.iter().map(|(_, entry)| Target::of_source(entry.prefix, list.ports)).collect();
        let new = sources.iter().filter(|target| ledger.decision_on(**target, common.verb).is_none()).count();
        check_budget(self.shared.pipeline.budget, &ledger, new, list.list_entries)?;
        let chunks = split_into_chunks(readable, MAX_IMPORT, |entry| {
            ENTRY_BYTES + entry.reason.as_ref().map_or(0, String::len)
        });
        for (number, mut chunk) in (0_u32..).zip(chunks) {
            let import = Import {
                first_id: DecisionId(
                    writer.decision_id().0.wrapping_add(u128::from(number) * MAX_IMPORT as u128),
                ),
                verb: common.verb,
                kind: common.kind,
                reason: common.reason.clone(),
                entries: std::mem::take(&mut chunk.entries),
            };
            let command = match list.ports {
                Some(ports) => Command::ImportAt { ports, import: Box::new(import) },
                None => Command::Import(Box::new(import)),
            };
            let applied = writer.commit_chunk(number, command).await?;
            result.add_chunk(&chunk, applied)?;
        }
        result.refused.sort_unstable_by_key(|refused| refused.place);
        result.refused.iter().for_each(|refused| {
            shortened.remove(&refused.place);
        });
        result.shortened = u32::try_from(shortened.len()).unwrap_or(u32::MAX);
        result.ends = first_and_last_end(&service.ledger(), common.verb, &sources);
        Ok(result)
    }
}

/// Refuses new decisions for which this host has no memory. Those in force can always be renewed.
fn check_budget(
    budget: Budget,
    ledger: &Ledger,
    new: usize,
    list_entries: usize,
) -> Result<(), ServiceError> {
    let used = ledger.decision_room().used;
    let most = budget.listed_decisions();
    // A larger host has the limit of the ledger, which cuts the list.
    if new == 0 || most >= used + ledger.import_room() || list_entries.max(used + new) <= most {
        return Ok(());
    }
    let what = if list_entries > most {
        format!("the list has {list_entries} entries")
    } else {
        format!("the rest of the list is not imported: {used} decisions are in force")
    };
    Err(ServiceError::precondition(format!("{what}, and {}", crate::memory::lack_of_room(budget))))
}

impl ImportResult {
    fn add_chunk(&mut self, chunk: &Chunk<ImportEntry>, applied: Applied) -> Result<(), ServiceError> {
        let imported = match applied.outcome? {
            Outcome::Imported(imported) => imported,
            _ => Imported::default(),
        };
        self.revision = applied.revision;
        self.made += imported.made;
        self.prolonged += imported.prolonged;
        self.unchanged += imported.unchanged;
        self.without_room +=
            imported.refused.iter().map(|(_, why)| u32::from(why.is_lack_of_room())).sum::<u32>();
        self.refused.extend(imported.refused.into_iter().filter_map(|(place, why)| {
            Some(RefusedEntry { place: chunk.position_of(place)?, why: describe_refusal(&why) })
        }));
        Ok(())
    }
}

/// Returns the valid entries with their positions in the request; adds the others to `refused`.
fn parse_all(
    entries: Vec<ListEntry>,
    common: &ImportSettings,
    refused: &mut Vec<RefusedEntry>,
) -> Vec<(u32, ImportEntry)> {
    let mut readable = Vec::with_capacity(entries.len());
    for (place, entry) in (0_u32..).zip(entries) {
        match parse_entry(entry, common) {
            Ok(entry) => readable.push((place, entry)),
            Err(error) => refused.push(RefusedEntry { place, why: error.to_string() }),
        }
    }
    readable
}

fn parse_entry(entry: ListEntry, common: &ImportSettings) -> Result<ImportEntry, ServiceError> {
    let prefix = text::parse_prefix(&entry.prefix)?;
    refuse_own_address(&prefix, &common.caller)?;
    let ttl_seconds = requested_seconds(&entry, common).min(common.max_ttl_seconds);
    let reason = convert::text("reason", entry.reason)?;
    Ok(ImportEntry { prefix, ttl_seconds, reason: Some(reason).filter(|reason| !reason.is_empty()) })
}

fn requested_seconds(entry: &ListEntry, common: &ImportSettings) -> u64 {
    match entry.duration {
        EntryDuration::OfRequest => common.ttl_seconds,
        EntryDuration::Seconds(seconds) => seconds,
        EntryDuration::Longest => u64::MAX,
    }
}

/// Returns the positions of the entries whose duration exceeds what the policy allows.
fn entries_to_shorten(entries: &[ListEntry], common: &ImportSettings) -> BTreeSet<u32> {
    let is_too_long = |entry: &ListEntry| requested_seconds(entry, common) > common.max_ttl_seconds;
    let places = (0_u32..).zip(entries).filter(|(_, entry)| is_too_long(entry));
    places.map(|(place, _)| place).collect()
}

/// Returns the earliest and the latest end of the decisions about these sources, if there are any.
fn first_and_last_end(ledger: &Ledger, verb: Verb, sources: &[Target]) -> Option<(Timestamp, Timestamp)> {
    let ends = sources.iter().filter_map(|source| {
        let decision = ledger.decision_on(*source, verb)?;
        (!decision.is_simulated()).then_some(decision.expires_at)
    });
    ends.fold(None, |ends, end| {
        let (first, last) = ends.unwrap_or((end, end));
        Some((first.min(end), last.max(end)))
    })
}
