//! `import`: blocks the addresses of a list from another program.

use super::{request::new_request_id, rollouts};
use crate::{
    Failure,
    cluster::{Cluster, Retry},
    lists::{self, Entry, FOREVER, List, ListFormat, MAX_INPUT, MAX_REJECTED},
    moment,
    output::{Output, View, table},
};
use netguard_client::progress::Progress;
use netguard_core::{decision::Ports, plural::counted};
use netguard_proto::{
    json::{ImportResult, RefusedEntry},
    v1::{ImportEntry, ImportRequest, Verb},
};
use serde::Serialize;
use std::{fmt::Write as _, io::Read, path::Path, time::Duration};

/// Entries per request: 40 KB and two commits, which even a busy cluster makes long before the time limit of the call.
const BATCH: usize = 2_000;
/// Decisions that end within this time, in microseconds, are shown as ending together: importing a long list takes
/// some seconds.
const SAME_END_US: u64 = 60_000_000;
/// Number of refused lines that are shown as text. JSON and YAML contain all that are kept.
const MAX_SHOWN_REFUSALS: usize = 50;

/// The options of `import`.
#[derive(Debug)]
pub(super) struct ImportOptions {
    pub(super) format: ListFormat,
    pub(super) column: Option<String>,
    pub(super) ttl: Option<u64>,
    pub(super) reason: String,
    pub(super) kind: String,
    pub(super) throttle: bool,
    pub(super) ports: Option<Ports>,
    pub(super) dry_run: bool,
    pub(super) strict: bool,
}

/// Formats the first refused lines as a table below a summary; empty if there are none.
pub(super) fn refusals_table(refusals: &[RefusedEntry], refused: u64) -> String {
    let mut text = String::new();
    if !refusals.is_empty() {
        let rows = refusals
            .iter()
            .take(MAX_SHOWN_REFUSALS)
            .map(|refused| [refused.line.to_string(), refused.entry.clone(), refused.why.clone()]);
        text.push('\n');
        text.push_str(&table(["LINE", "ENTRY", "REFUSED BECAUSE"], rows));
    }
    if refused > MAX_SHOWN_REFUSALS as u64 {
        text.push_str("\n(more lines were refused: -o json shows them)");
    }
    text
}

/// Describes how a file was read, below a summary.
pub(super) fn describe_reading(reading: Option<&netguard_core::feed::Reading>) -> String {
    reading.iter().flat_map(|it| it.in_words()).map(|(title, text)| format!("\n{title}: {text}")).collect()
}

/// Counts a refused line, and keeps it if it is one of the first [`MAX_REJECTED`].
fn add_refusal(imported: &mut ImportResult, line: u32, entry: &str, why: &str) {
    imported.refused += 1;
    if imported.refusals.len() < MAX_REJECTED {
        imported.refusals.push(RefusedEntry::new(line, entry, why));
    }
}

/// Describes when the decisions end. Empty if there are none.
fn describe_ends(imported: &ImportResult) -> String {
    let (first, last) = (moment::format_utc(imported.first_end_us), moment::format_utc(imported.last_end_us));
    let mut text = match (first, last) {
        (Some(_), Some(last)) if imported.last_end_us - imported.first_end_us <= SAME_END_US => {
            format!("\nin force until {last}")
        }
        (Some(first), Some(last)) => format!("\nin force until {first} to {last}"),
        _ => String::new(),
    };
    if imported.shortened > 0 {
        let longest = moment::format_duration(Duration::from_secs(imported.max_ttl_seconds));
        // Writing to a string cannot fail.
        let _ = write!(
            text,
            "\n{} of them shortened to {longest}, the maximum that the policy allows (max_ttl_seconds)",
            imported.shortened
        );
    }
    text
}

/// Describes the result of an import. `note` follows the counts.
fn describe(imported: &ImportResult, note: &str) -> String {
    if imported.read == 0 {
        return "the list has no entries, so nothing was changed".to_owned();
    }
    let counts = format!(
        "{} read: {} new, {} extended, {} already in force, {} refused{note}",
        counted(imported.read, "entry"),
        imported.made,
        imported.prolonged,
        imported.unchanged,
        imported.refused
    );
    let rollout = |id| {
        format!("\nrollout {id} enforces them on a few hosts first: `netguard rollouts wait {id}` follows it")
    };
    let rollouts: String = imported.rollouts.iter().map(rollout).collect();
    counts
        + &describe_ends(imported)
        + &rollouts
        + &describe_reading(imported.reading.as_ref())
        + &refusals_table(&imported.refusals, imported.refused)
}

impl View for ImportResult {
    fn text(&self, _: u64) -> String {
        describe(self, if self.dry_run { " (dry run: nothing was changed)" } else { "" })
    }
}

/// The result that a list would have had which `--strict` refuses.
#[derive(Debug, Serialize)]
#[serde(transparent)]
struct RefusedList(ImportResult);

impl View for RefusedList {
    fn text(&self, _: u64) -> String {
        describe(&self.0, " (nothing was changed)")
    }
}

/// Reads the whole list before it sends anything, so that a list with a syntax error changes nothing.
pub(super) async fn import(
    file: &Path,
    options: ImportOptions,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let bytes = read_bounded(file)?;
    let now = moment::cluster_now(cluster).await?;
    let list = lists::read_for(lists::Purpose::Block, options.format, options.column.clone(), &bytes, now)
        .map_err(|error| Failure::usage(format!("{}: {error}", file.display())))?;
    drop(bytes);
    if options.strict {
        let preview = import_all(&list, &options, true, cluster).await?;
        if preview.refused > 0 {
            let lines = counted(preview.refused, "line");
            output.show(&RefusedList(preview))?;
            let why = format!("nothing was changed (--strict): {lines} would be refused, see above");
            return Err(Failure::Refused(why));
        }
    }
    let before = rollouts::pending(cluster).await;
    let mut imported = import_all(&list, &options, options.dry_run, cluster).await?;
    if imported.made > 0 && !imported.dry_run {
        let grown = rollouts::pending(cluster).await.into_iter().filter(|rollout| !before.contains(rollout));
        imported.rollouts = grown.map(|(id, _)| id).collect();
    }
    output.show(&imported)?;
    if imported.without_room > 0 {
        return Err(Failure::Refused(format!(
            "the list {} cut: {} of its entries exceed the capacity; import a shorter list, or remove other decisions \
             with `netguard unblock`",
            if imported.dry_run { "would be" } else { "was" },
            imported.without_room
        )));
    }
    if imported.refused > 0 && imported.made + imported.prolonged + imported.unchanged == 0 {
        return Err(Failure::Refused("no entry of the list could be imported".to_owned()));
    }
    Ok(())
}

/// Sends the whole list in batches. A dry run checks each batch by itself, and adds up the room that they need.
async fn import_all(
    list: &List,
    options: &ImportOptions,
    dry_run: bool,
    cluster: &mut Cluster,
) -> Result<ImportResult, Failure> {
    let mut imported = ImportResult {
        dry_run,
        reading: Some(list.reading.clone()),
        read: list.entries.len() + list.rejected.len() + list.more_rejected,
        ..ImportResult::default()
    };
    for rejected in &list.rejected {
        add_refusal(&mut imported, rejected.line, &rejected.text, &rejected.why);
    }
    imported.refused += list.more_rejected as u64;
    for batch in Progress::start(if dry_run { "checking" } else { "importing" }).batches(&list.entries, BATCH)
    {
        send(batch, list.entries.len(), options, &mut imported, cluster).await?;
    }
    imported.refusals.sort_by_key(|refused| refused.line);
    Ok(imported)
}

async fn send(
    batch: &[Entry],
    list_entries: usize,
    options: &ImportOptions,
    imported: &mut ImportResult,
    cluster: &mut Cluster,
) -> Result<(), Failure> {
    let entries = batch.iter().map(|entry| {
        let ttl = options.ttl.or(entry.ttl_seconds).unwrap_or(0);
        ImportEntry {
            prefix: entry.prefix.clone(),
            // A coordinator that does not know `longest` uses the policy's default for 0.
            ttl_seconds: if ttl == FOREVER { 0 } else { ttl },
            longest: ttl == FOREVER,
            reason: entry.reason.clone().filter(|_| options.reason.is_empty()).unwrap_or_default(),
        }
    });
    let request = ImportRequest {
        entries: entries.collect(),
        ttl_seconds: options.ttl.filter(|ttl| *ttl != FOREVER).unwrap_or(0),
        reason: options.reason.clone(),
        kind: options.kind.clone(),
        ports: options.ports.map(|ports| ports.to_string()).unwrap_or_default(),
        verb: if options.throttle { Verb::Throttle } else { Verb::Block }.into(),
        dry_run: imported.dry_run,
        list_entries: list_entries as u64,
        request_id: new_request_id()?,
    };
    let answer = cluster.call(Retry::Safe, async |mut client| client.import(request.clone()).await).await?;
    imported.add_counts(&answer);
    for refused in &answer.refused {
        let entry = usize::try_from(refused.place).ok().and_then(|place| batch.get(place));
        let (line, prefix) = entry.map_or((0, ""), |entry| (entry.line, entry.prefix.as_str()));
        add_refusal(imported, line, prefix, &refused.why);
    }
    Ok(())
}

/// Reads a file, or standard input for `-`, up to one byte beyond the limit: that byte shows that the input is too
/// large.
pub(super) fn read_bounded(file: &Path) -> Result<Vec<u8>, Failure> {
    read_up_to(file, MAX_INPUT)
}

/// Reads like [`read_bounded`], with another limit.
pub(super) fn read_up_to(file: &Path, max: usize) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let limit = max as u64 + 1;
    let read = if file == Path::new("-") {
        std::io::stdin().lock().take(limit).read_to_end(&mut bytes)
    } else {
        std::fs::File::open(file).and_then(|file| file.take(limit).read_to_end(&mut bytes))
    };
    read.map_err(|error| Failure::usage(format!("{} cannot be read: {error}", file.display())))?;
    Ok(bytes)
}
