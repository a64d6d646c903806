//! `allowlist add --from`: adds every entry of a list, such as a saved allowlist.

use super::{
    import::{describe_reading, read_bounded, refusals_table},
    request::new_request_id,
};
use crate::{
    Failure,
    cluster::{Cluster, Retry},
    lists::{self, Entry, FOREVER, ListFormat, MAX_REJECTED},
    moment::{cluster_now, time_after},
    output::{Output, View},
};
use netguard_client::progress::Progress;
use netguard_core::plural::counted;
use netguard_proto::{
    json::{AllowResult, RefusedEntry},
    v1::{AllowlistEntry, ImportAllowlistRequest},
};
use std::path::Path;

/// Entries per request: these take a few commits, or some seconds in an older cluster, which commits each entry by
/// itself.
const BATCH: usize = 1_000;

/// The options that apply to every entry.
#[derive(Debug)]
pub(super) struct AddOptions {
    /// Replaces the reasons of the list, unless it is empty.
    pub(super) reason: String,
    /// Replaces the durations of the list.
    pub(super) ttl: Option<u64>,
    pub(super) wide: bool,
    pub(super) column: Option<String>,
}

/// Counts a refused entry, and keeps it if it is one of the first [`MAX_REJECTED`].
fn add_refusal(added: &mut AllowResult, line: u32, entry: &str, why: &str) {
    added.refused += 1;
    if added.refusals.len() < MAX_REJECTED {
        added.refusals.push(RefusedEntry::new(line, entry, why));
    }
}

impl View for AllowResult {
    fn text(&self, _: u64) -> String {
        let Self { read, added, unchanged, refused, lifted, .. } = self;
        let counts = format!(
            "{} read: {added} added, {unchanged} already on the allowlist, {refused} refused; {} removed",
            counted(*read, "entry"),
            counted(*lifted, "decision")
        );
        counts + &describe_reading(self.reading.as_ref()) + &refusals_table(&self.refusals, *refused)
    }
}

/// Reads the whole list before it sends anything, so that a list with a syntax error changes nothing.
pub(super) async fn add(
    file: &Path,
    format: ListFormat,
    options: &AddOptions,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let bytes = read_bounded(file)?;
    let now = cluster_now(cluster).await?;
    let list = lists::read_for(lists::Purpose::Allow, format, options.column.clone(), &bytes, now)
        .map_err(|error| Failure::usage(format!("{}: {error}", file.display())))?;
    let read = list.entries.len() + list.rejected.len() + list.more_rejected;
    let mut added = AllowResult { read, reading: Some(list.reading.clone()), ..AllowResult::default() };
    for rejected in &list.rejected {
        add_refusal(&mut added, rejected.line, &rejected.text, &rejected.why);
    }
    added.refused += list.more_rejected as u64;
    for batch in Progress::start("adding").batches(&list.entries, BATCH) {
        send(batch, options, now, &mut added, cluster).await?;
    }
    added.refusals.sort_by_key(|refused| refused.line);
    output.show(&added)?;
    if added.refused > 0 && added.added + added.unchanged == 0 {
        return Err(Failure::Refused("no entry of the list could be added".to_owned()));
    }
    Ok(())
}

async fn send(
    batch: &[Entry],
    options: &AddOptions,
    now: u64,
    added: &mut AllowResult,
    cluster: &mut Cluster,
) -> Result<(), Failure> {
    let own_reason = |entry: &Entry| entry.reason.clone().unwrap_or_default();
    let entries = batch.iter().map(|entry| AllowlistEntry {
        prefix: entry.prefix.clone(),
        reason: if options.reason.is_empty() { own_reason(entry) } else { options.reason.clone() },
        expires_at: options
            .ttl
            .or(entry.ttl_seconds)
            .filter(|ttl| *ttl != FOREVER)
            .map_or(0, |ttl| time_after(now, ttl)),
        ..AllowlistEntry::default()
    });
    let request = ImportAllowlistRequest {
        entries: entries.collect(),
        wide: options.wide,
        request_id: new_request_id()?,
    };
    let answer =
        cluster.call(Retry::Safe, async |mut client| client.import_allowlist(request.clone()).await).await?;
    added.add_counts(&answer);
    for refused in &answer.refused {
        let entry = usize::try_from(refused.place).ok().and_then(|place| batch.get(place));
        let (line, prefix) = entry.map_or((0, ""), |entry| (entry.line, entry.prefix.as_str()));
        add_refusal(added, line, prefix, &refused.why);
    }
    Ok(())
}
