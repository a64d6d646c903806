//! Imports allowlists: checks each entry, then commits them in chunks that fit into the log.

use super::{
    Service, allowed_names, allowlist::parse_entry, chunks::split_into_chunks, error::ServiceError,
    writer::ChangeContext,
};
use futures_util::future::join_all;
use netguard_core::net::dns_name;
use netguard_ledger::{Allow, AllowEntry, Allowed, Applied, Command, MAX_ALLOW, MAX_NAMES, Outcome, Refusal};
use netguard_proto::v1;

/// The most entries in one request; a longer list takes several requests.
const MAX_ENTRIES: usize = 10_000;
/// Bytes of an entry in the log, without its reason.
const ENTRY_BYTES: usize = 48;

/// Counts the outcome of a command with `count` entries. `place_of` finds one of them in the request.
fn count_outcome(
    result: &mut v1::ImportAllowlistResponse,
    applied: Applied,
    count: usize,
    place_of: impl Fn(u32) -> Option<u32>,
) -> Result<(), Refusal> {
    result.revision = applied.revision;
    let allowed = import_outcome(applied)?;
    let added = count - allowed.unchanged.len() - allowed.refused.len();
    result.added += u32::try_from(added).unwrap_or(u32::MAX);
    result.unchanged += u32::try_from(allowed.unchanged.len()).unwrap_or(u32::MAX);
    result.lifted += allowed.lifted;
    result.refused.extend(allowed.refused.into_iter().filter_map(|(entry, why)| {
        Some(v1::ImportRefusal { place: place_of(entry)?, why: why.to_string() })
    }));
    Ok(())
}

impl Service {
    /// Adds a list of entries; only a `wide` list may cover a large share of all addresses. Each entry is checked
    /// separately.
    pub(crate) async fn import_allowlist(
        &self,
        by: ChangeContext,
        request: v1::ImportAllowlistRequest,
    ) -> Result<v1::ImportAllowlistResponse, ServiceError> {
        let v1::ImportAllowlistRequest { entries, wide, .. } = request;
        if entries.len() > MAX_ENTRIES {
            return Err(ServiceError::invalid(format!(
                "at most {MAX_ENTRIES} entries in one request: send the list in several"
            )));
        }
        let writer = self.writer("allowlist.import", by);
        let ledger = self.ledger();
        let mut result = v1::ImportAllowlistResponse {
            revision: ledger.revision(),
            ..v1::ImportAllowlistResponse::default()
        };
        let (readable, names) = parse_all(entries, &mut result.refused).await;
        let chunks = split_into_chunks(readable, MAX_ALLOW, |entry| ENTRY_BYTES + entry.reason.len());
        let mut numbers = 0_u32..;
        for (mut chunk, number) in chunks.into_iter().zip(&mut numbers) {
            let entries = std::mem::take(&mut chunk.entries);
            let count = entries.len();
            let command = Command::Allow(Box::new(Allow { entries, wide }));
            let applied = writer.commit_chunk(number, command).await?;
            count_outcome(&mut result, applied, count, |entry| chunk.position_of(entry))?;
        }
        for ((place, command), number) in names.into_iter().zip(numbers) {
            count_outcome(&mut result, writer.commit_chunk(number, command).await?, 1, |_| Some(place))?;
        }
        result.refused.sort_unstable_by_key(|refused| refused.place);
        Ok(result)
    }
}

/// Returns the valid prefixes and the commands for DNS names, with their positions in the request; adds the others to `refused`.
async fn parse_all(
    entries: Vec<v1::AllowlistEntry>,
    refused: &mut Vec<v1::ImportRefusal>,
) -> (Vec<(u32, AllowEntry)>, Vec<(u32, Command)>) {
    let (mut readable, mut queries, mut names) = (Vec::with_capacity(entries.len()), Vec::new(), Vec::new());
    let mut refuse =
        |place, why: &dyn ToString| refused.push(v1::ImportRefusal { place, why: why.to_string() });
    for (place, entry) in (0_u32..).zip(entries) {
        match dns_name(&entry.prefix) {
            Some(name) if queries.len() < MAX_NAMES => {
                queries.push(async move { (place, allowed_names::prepare(name, entry).await) });
            }
            Some(_) => refuse(place, &format!("the allowlist holds at most {MAX_NAMES} DNS names")),
            None => readable
                .extend(parse_entry(entry).map(|it| (place, it)).map_err(|error| refuse(place, &error))),
        }
    }
    for (place, answer) in join_all(queries).await {
        names.extend(answer.map(|(command, _)| (place, command)).map_err(|error| refuse(place, &error)));
    }
    (readable, names)
}

/// Returns the outcome of a command for prefixes or for a DNS name. Errors: a refusal of the whole command.
fn import_outcome(applied: Applied) -> Result<Allowed, Refusal> {
    match applied.outcome {
        Ok(Outcome::Allowed(allowed)) => Ok(allowed),
        Ok(Outcome::Decisions(lifted)) => Ok(Allowed { lifted: lifted.len() as u64, ..Allowed::default() }),
        Ok(Outcome::Lifted { count, .. }) => Ok(Allowed { lifted: count, ..Allowed::default() }),
        Ok(Outcome::Done) => Ok(Allowed::default()),
        Ok(_) => Ok(Allowed { unchanged: vec![0], ..Allowed::default() }),
        Err(refusal @ (Refusal::BadValue { .. } | Refusal::Full { .. } | Refusal::AllowedShare { .. })) => {
            Ok(Allowed { refused: vec![(0, refusal)], ..Allowed::default() })
        }
        Err(refusal) => Err(refusal),
    }
}
