//! Writes a page of decisions as JSON, with the same result as serde_json for a `Page<Blocklist>`.
//!
//! Programs poll this list, so it has two shortcuts. Field names, which are over half of the bytes, are copied without escaping.
//! Decisions are converted one at a time, so that each reuses the memory of the previous one.

use super::input::non_empty;
use netguard_proto::{
    json::{Decision, ImportedList, Location, with_stopped},
    v1::ListDecisionsResponse,
};
use serde::Serialize;
use serde_json::Result;

/// The size of a typical decision in JSON, rounded up.
const DECISION_BYTES: usize = 1_024;

/// Appends the beginning of a struct as an object. All its fields must be listed, or this does not compile: the caller appends those
/// after the semicolon.
macro_rules! begin_object {
    ($out:ident, $value:ident: $type:ident { $first:ident $(, $field:ident)*; $($later:ident),* }) => {{
        let $type { $first $(, $field)* $(, $later: _)* } = $value;
        write_with_prefix($out, concat!("{\"", stringify!($first), "\":"), $first)?;
        $(write_with_prefix($out, concat!(",\"", stringify!($field), "\":"), $field)?;)*
    }};
}

pub(super) fn write_page(page: ListDecisionsResponse) -> Result<Vec<u8>> {
    let mut out = Vec::with_capacity((page.decisions.len() + 1) * DECISION_BYTES);
    out.extend_from_slice(b"{\"decisions\":[");
    for (index, decision) in with_stopped(page.decisions, &page.stopped).enumerate() {
        if index > 0 {
            out.push(b',');
        }
        write_decision(&mut out, &decision)?;
    }
    let next = non_empty(page.next_page);
    write_with_prefix(&mut out, "],\"revision\":", &page.revision)?;
    write_with_prefix(&mut out, ",\"more\":", &next.is_some())?;
    if let Some(total) = page.total {
        write_with_prefix(&mut out, ",\"total\":", &total)?;
    }
    if !page.lists.is_empty() {
        let lists: Vec<ImportedList> = page.lists.into_iter().map(Into::into).collect();
        write_with_prefix(&mut out, ",\"lists\":", &lists)?;
    }
    if !page.notes.is_empty() {
        write_with_prefix(&mut out, ",\"notes\":", &page.notes)?;
    }
    write_with_prefix(&mut out, ",\"next\":", &next)?;
    out.push(b'}');
    Ok(out)
}

fn write_decision(out: &mut Vec<u8>, decision: &Decision) -> Result<()> {
    begin_object!(out, decision: Decision {
        id, verb, target, simulated, held_by_rollout, origin, kinds, reason, proof, score, score_parts, sensors,
        sample_flows, revision, trace_id, traceparent, created_at, created_at_us, expires_at, expires_at_us,
        first_packet_at, first_packet_at_us, threshold_at, threshold_at_us, packets, bytes, claims, service;
        location, lifted_at, lifted_at_us
    });
    if let Some(Location { country, asn, as_name }) = &decision.location {
        write_with_prefix(out, ",\"country\":", country)?;
        write_with_prefix(out, ",\"asn\":", asn)?;
        write_with_prefix(out, ",\"as_name\":", as_name)?;
    }
    write_with_prefix(out, ",\"lifted_at\":", &decision.lifted_at)?;
    write_with_prefix(out, ",\"lifted_at_us\":", &decision.lifted_at_us)?;
    out.push(b'}');
    Ok(())
}

/// Appends constant JSON, and then a value.
#[allow(
    clippy::inline_always,
    reason = "it makes the length a constant, so that a few instructions copy the text"
)]
#[inline(always)]
fn write_with_prefix(out: &mut Vec<u8>, prefix: &'static str, value: &impl Serialize) -> Result<()> {
    out.extend_from_slice(prefix.as_bytes());
    serde_json::to_writer(out, value)
}

#[cfg(test)]
mod tests {
    use super::{super::input::Page, *};
    use netguard_proto::{json::Blocklist, v1};

    #[test]
    fn a_page_is_what_serde_json_writes() {
        let hostile = "\"},{\\ \n\u{0} ü";
        let full = v1::Decision {
            id: vec![7; 16],
            kinds: vec!["port_scan".into(), hostile.into()],
            reason: hostile.into(),
            score: Some(v1::Score { total_milli: 1_500, parts: vec![v1::ScorePart::default()] }),
            sensors: vec![hostile.into()],
            traceparent: "00-ab-cd-01".into(),
            created_at: 1_700_000_000_000_007,
            claims: vec![v1::Claim { reason: hostile.into(), ..v1::Claim::default() }],
            service: "ssh".into(),
            location: Some(v1::Location { country: String::new(), asn: 64_500, as_name: hostile.into() }),
            ..v1::Decision::default()
        };
        let decisions = [full, v1::Decision::default()];
        for (count, total, next) in [(0, Some(0), None), (1, None, None), (2, Some(9), Some(hostile))] {
            let found = ListDecisionsResponse {
                decisions: decisions[..count].to_vec(),
                stopped: vec![v1::Stopped { decision_id: vec![7; 16], packets: 3, bytes: 180 }],
                revision: 4,
                next_page: next.unwrap_or_default().to_owned(),
                total,
                period: None,
                lists: vec![v1::ImportedList { name: hostile.into(), ..v1::ImportedList::default() }; count],
                notes: vec![hostile.to_owned(); count],
            };
            let page = Page { list: Blocklist::from(found.clone()), next: next.map(str::to_owned) };
            let written = String::from_utf8(write_page(found).unwrap()).unwrap();
            assert_eq!(written, serde_json::to_string(&page).unwrap());
        }
    }
}
