//! `block --except-allowed`: blocks a prefix without the addresses in it that must never be blocked.

use super::{allowlist, preview, request::new_request_id};
use crate::{
    Failure,
    cluster::{Cluster, Retry},
    output::Output,
};
use netguard_core::net::Prefix;
use netguard_proto::{
    json::WriteResult,
    v1::{BlockRequest, WriteResponse, preview_request::Change},
};

/// The most decisions that one command makes. One address in a /48 of IPv6 takes 80.
const MAX_DECISIONS: usize = 256;

pub(super) async fn block(
    request: BlockRequest,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let whole = request.prefix.parse::<Prefix>().map_err(|error| Failure::usage(error.to_string()))?;
    let entries = allowlist::fetch(cluster).await?.entries;
    let allowed: Vec<Prefix> = entries.iter().filter_map(|entry| entry.prefix.parse().ok()).collect();
    let mut rest = whole.without(&allowed);
    let count = rest.len();
    if count == 0 {
        return Err(Failure::Refused(format!("all of {whole} is on the allowlist")));
    }
    if count > MAX_DECISIONS {
        return Err(Failure::Refused(format!(
            "the rest of {whole} takes more than {MAX_DECISIONS} decisions: block a smaller prefix"
        )));
    }
    // If the policy refuses the widest, nothing has changed yet.
    rest.sort_by_key(Prefix::prefix_len);
    let mut all = WriteResponse::default();
    for (done, prefix) in rest.iter().enumerate() {
        let request =
            BlockRequest { prefix: prefix.to_string(), request_id: new_request_id()?, ..request.clone() };
        if output.is_preview {
            preview::show(Change::Block(request), cluster, output).await?;
            continue;
        }
        let written = cluster.call(Retry::Safe, async |mut client| client.block(request.clone()).await).await;
        let written =
            written.inspect_err(|_| output.remark(&format!("{done} of {count} decisions were made")))?;
        (all.revision, all.log_index) = (written.revision, written.log_index);
        all.decisions.extend(written.decisions);
        all.notes.extend(written.notes);
    }
    all.outcome =
        format!("{whole} without its allowed addresses; `netguard unblock {whole}` removes all of these");
    if output.is_preview { Ok(()) } else { output.show(&WriteResult::from(all)) }
}
