//! Imports block lists: parses each entry, then commits them in chunks that fit into the log.

use super::{
    Service,
    blocking::{block_verb, parse_ports, refuse_own_address},
    chunks::{Chunk, split_into_chunks},
    error::{ServiceError, describe_refusal},
    text::{self, given},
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
use netguard_proto::{
    convert::{self, wire_time},
    v1,
};
use std::collections::BTreeSet;

/// The most entries in one request; a longer list takes several requests.
const MAX_ENTRIES: usize = 10_000;
/// Bytes of an entry in the log, without its reason.
const ENTRY_BYTES: usize = 32;

/// The result of an import.
#[derive(Debug, Default)]
pub(crate) struct ImportResult {
    pub(crate) revision: u64,
    pub(crate) made: u32,
    /// Decisions that last longer than before.
    pub(crate) prolonged: u32,
    /// Decisions that were in force for at least as long already.
    pub(crate) unchanged: u32,
    pub(crate) refused: Vec<v1::ImportRefusal>,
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
        request: v1::ImportRequest,
    ) -> Result<ImportResult, ServiceError> {
        let kind = given(request.kind).map(|name| parse_kind(&name)).transpose()?;
        let (verb, ports) = (block_verb(request.verb)?, parse_ports(&request.ports)?);
        if request.entries.len() > MAX_ENTRIES {
            return Err(ServiceError::invalid(format!(
                "at most {MAX_ENTRIES} entries in one request: send the list in several"
            )));
        }
        if ports.is_some_and(|ports| ports == Ports::Outgoing || verb != Verb::Block) {
            return Err(ServiceError::invalid("ports are web, mail, ssh or a number, and only for blocks"));
        }
        let service = if request.dry_run { self.on_copy() } else { self.clone() };
        let writer = service.writer("import", by);
        let ledger = service.ledger();
        let common = ImportSettings {
            verb,
            kind,
            ttl_seconds: match request.ttl_seconds {
                0 => ledger.policy().default_ttl_seconds,
                seconds => seconds,
            },
            max_ttl_seconds: ledger.policy().max_ttl_seconds,
            reason: convert::text("reason", request.reason)?,
            caller: writer.caller.clone(),
        };
        let mut result = ImportResult {
            revision: ledger.revision(),
            max_ttl_seconds: common.max_ttl_seconds,
            room: ledger.import_room(),
            ..ImportResult::default()
        };
        let mut shortened = entries_to_shorten(&request.entries, &common);
        let readable = parse_all(request.entries, &common, &mut result.refused);
        let sources: Vec<Target> =
            readable.iter().map(|(_, entry)| Target::of_source(entry.prefix, ports)).collect();
        let new = sources.iter().filter(|target| ledger.decision_on(**target, common.verb).is_none()).count();
        let list_entries = usize::try_from(request.list_entries).unwrap_or(usize::MAX);
        check_budget(self.shared.pipeline.budget, &ledger, new, list_entries)?;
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
            let command = match ports {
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
            Some(v1::ImportRefusal { place: chunk.position_of(place)?, why: describe_refusal(&why) })
        }));
        Ok(())
    }
}

/// Returns the valid entries with their positions in the request; adds the others to `refused`.
fn parse_all(
    entries: Vec<v1::ImportEntry>,
    common: &ImportSettings,
    refused: &mut Vec<v1::ImportRefusal>,
) -> Vec<(u32, ImportEntry)> {
    let mut readable = Vec::with_capacity(entries.len());
    for (place, entry) in (0_u32..).zip(entries) {
        match parse_entry(entry, common) {
            Ok(entry) => readable.push((place, entry)),
            Err(error) => refused.push(v1::ImportRefusal { place, why: error.to_string() }),
        }
    }
    readable
}

fn parse_entry(entry: v1::ImportEntry, common: &ImportSettings) -> Result<ImportEntry, ServiceError> {
    let prefix = text::parse_prefix(&entry.prefix)?;
    refuse_own_address(&prefix, &common.caller)?;
    let ttl_seconds = requested_seconds(&entry, common).min(common.max_ttl_seconds);
    let reason = convert::text("reason", entry.reason)?;
    Ok(ImportEntry { prefix, ttl_seconds, reason: Some(reason).filter(|reason| !reason.is_empty()) })
}

fn requested_seconds(entry: &v1::ImportEntry, common: &ImportSettings) -> u64 {
    match entry.ttl_seconds {
        // The other program blocks it for ever, and the policy's maximum limits that.
        _ if entry.longest => u64::MAX,
        0 => common.ttl_seconds,
        seconds => seconds,
    }
}

/// Returns the positions of the entries whose duration exceeds what the policy allows.
fn entries_to_shorten(entries: &[v1::ImportEntry], common: &ImportSettings) -> BTreeSet<u32> {
    let is_too_long = |entry: &v1::ImportEntry| requested_seconds(entry, common) > common.max_ttl_seconds;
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

impl From<ImportResult> for v1::ImportResponse {
    fn from(result: ImportResult) -> Self {
        let (first_end, last_end) = result.ends.unzip();
        Self {
            revision: result.revision,
            made: result.made,
            prolonged: result.prolonged,
            unchanged: result.unchanged,
            refused: result.refused,
            first_end: wire_time(first_end),
            last_end: wire_time(last_end),
            shortened: result.shortened,
            max_ttl_seconds: result.max_ttl_seconds,
            room: Some(result.room as u64),
            without_room: result.without_room,
        }
    }
}

fn parse_kind(name: &str) -> Result<Kind, ServiceError> {
    name.parse().map_err(|_| {
        ServiceError::invalid(format!(
            "`{}` is not a detection; docs/reference/detection.md lists them",
            text::escape_input(name)
        ))
    })
}
