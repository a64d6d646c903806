//! `audit`: shows who changed what, and checks that nobody has changed the record.

mod witnesses;

use crate::{
    Failure,
    cluster::{Cluster, Retry},
    output::{Format, Output, View, limit_or_all, table},
};
use netguard_client::identity::is_signed_by_ca;
use netguard_core::audit_chain::{self, AuditChain, AuditHead, AuditLeaf};
use netguard_proto::{
    json::{Audit, AuditCheck, AuditEntry, audit_rows},
    v1::{self, GetAuditChainRequest, ListAuditRequest},
};
use std::{fs, path::PathBuf};
use witnesses::{ClassifiedHeads, WitnessHeads};

/// Entries per request: the most that a coordinator returns.
const PAGE_SIZE: u32 = 1_000;

impl View for Audit {
    fn text(&self, _: u64) -> String {
        let rows = self.entries.iter().map(|entry| {
            [
                entry.number.to_string(),
                crate::moment::format_utc(entry.at_us).unwrap_or_default(),
                entry.action.clone(),
                entry.sentence.clone(),
                entry.outcome.clone(),
            ]
        });
        table(["NUMBER", "AT", "ACTION", "WHO DID WHAT", "OUTCOME"], rows)
    }
}

impl View for AuditCheck {
    fn text(&self, _: u64) -> String {
        let mut lines = vec![match (self.first > self.last, self.faults.as_slice()) {
            (_, []) if !self.doubts.is_empty() => "THE AUDIT TRAIL MAY HAVE BEEN CHANGED".to_owned(),
            (true, []) => "the audit trail has no entries to check yet".to_owned(),
            (false, []) => format!("entries {} to {} are unchanged", self.first, self.last),
            (_, faults) => format!("THE AUDIT TRAIL WAS CHANGED: {}", faults.join("; ")),
        }];
        lines.push(format!("{} signed heads match", self.matching_heads));
        for (count, what) in [
            (self.old_heads, "are about entries that are not kept any more"),
            (
                self.unsigned_heads,
                "are not signed by this cluster: after `ca rotate`, name the former CA certificate with --ca",
            ),
            (self.damaged_heads, "are damaged"),
            (self.foreign_heads, "seem to belong to other clusters, and were not compared"),
        ] {
            if count > 0 {
                lines.push(format!("{count} heads {what}"));
            }
        }
        lines.extend(self.doubts.iter().map(|doubt| format!("! {doubt}")));
        lines.join("\n")
    }
}

/// Compares the trail with its hashes, and these with the heads in files of witnesses.
pub(super) async fn verify(
    head_files: &[PathBuf],
    authorities: &[PathBuf],
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let read = |path: &PathBuf| {
        fs::read(path).map_err(|error| Failure::usage(format!("{}: {error}", path.display())))
    };
    let mut ca_pem = cluster.ca_pem().to_owned();
    for path in authorities {
        ca_pem.push('\n');
        ca_pem.push_str(&String::from_utf8_lossy(&read(path)?));
    }
    let mut witnessed = WitnessHeads::default();
    for path in head_files {
        witnessed.add(path, read(path)?)?;
    }

    let (entries, chain) = fetch(cluster).await?;
    let heads = witnessed.classify(&chain.cluster, |signed| {
        is_signed_by_ca(&signed.head.to_string(), &signed.signature, &ca_pem)
    });
    if heads.own.is_empty() && heads.before_recovery.is_empty() && !head_files.is_empty() {
        return Err(Failure::usage(
            "none of the heads is signed by this cluster: check the files, and after `ca rotate` name the former CA certificate with --ca",
        ));
    }
    let trees = AuditChain::try_from(&chain).map_err(|error| {
        Failure::NeedsAttention(format!(
            "the coordinator returned no valid hashes of its audit trail: {error}"
        ))
    })?;
    let mut check = AuditCheck { damaged_heads: witnessed.damaged, ..compare(&entries, &trees, &heads) };
    let damaged_at_end = witnessed.damaged_at_end.iter();
    check.doubts.extend(
        damaged_at_end.map(|file| {
            format!("the last head in {file} is damaged, so the end of the trail may be missing")
        }),
    );
    output.show(&check)?;
    if head_files.is_empty() {
        output.remark("Only the hashes of the cluster itself were compared: name a file with signed heads with --heads.");
    }
    if !check.faults.is_empty() {
        return Err(Failure::NeedsAttention("somebody has changed the audit trail".to_owned()));
    }
    if !check.doubts.is_empty() {
        return Err(Failure::NeedsAttention("somebody may have changed the audit trail".to_owned()));
    }
    if !head_files.is_empty() && check.matching_heads == 0 {
        // A coordinator that an attacker controls could claim this of all entries.
        return Err(Failure::NeedsAttention(
            "the entries that the heads cover are not kept any more: compare the trail with newer heads"
                .to_owned(),
        ));
    }
    Ok(())
}

/// Compares the trail with all heads. A mismatch with the cluster's current heads is a fault; one with other heads is a doubt.
fn compare(entries: &[AuditLeaf], trees: &AuditChain, heads: &ClassifiedHeads) -> AuditCheck {
    let check = |heads: &[AuditHead]| audit_chain::check(entries, trees, heads);
    let (own, before_recovery, unverified) =
        (check(&heads.own), check(&heads.before_recovery), check(&heads.unverified));
    let mut doubts = Vec::new();
    // A fault of the trail itself is in all three results.
    if own.faults.is_empty() {
        doubts.extend(before_recovery.faults.first().map(|fault| {
            format!("according to heads from before a recovery, {fault}. If the recovery explains that, move those heads to another file")
        }));
        doubts.extend(unverified.faults.first().map(|fault| {
            format!("according to heads whose signature cannot be verified, {fault}. Either they are forged or damaged, or the trail was changed")
        }));
    }
    AuditCheck {
        first: own.first,
        last: own.last,
        matching_heads: own.matching_heads + before_recovery.matching_heads,
        old_heads: own.old_heads + before_recovery.old_heads,
        unsigned_heads: heads.unverified.len(),
        damaged_heads: 0,
        foreign_heads: heads.foreign,
        faults: own.faults.iter().map(ToString::to_string).collect(),
        doubts,
    }
}

/// Returns all entries, and the trees at the moment of the last ones.
async fn fetch(cluster: &mut Cluster) -> Result<(Vec<AuditLeaf>, v1::AuditChain), Failure> {
    let (mut entries, mut first_page): (Vec<AuditLeaf>, _) = (Vec::new(), None);
    loop {
        let after = entries.last().map_or(0, |entry| entry.number);
        let request = GetAuditChainRequest { after };
        let page =
            cluster.call(Retry::Safe, async |mut client| client.get_audit_chain(request).await).await?;
        let before = entries.len();
        entries.extend(page.entries.iter().map(leaf));
        // Numbers only increase. A faulty coordinator must not keep this loop running for ever.
        let is_end = entries.len() - before < PAGE_SIZE as usize;
        let dropped = Dropped::at(&page);
        let dropped_before = *first_page.get_or_insert(dropped);
        if is_end || entries.last().is_none_or(|entry| entry.number <= after) {
            remove_dropped(&mut entries, page.begins_after, dropped_before, dropped);
            return Ok((entries, page));
        }
    }
}

/// Which entries have left the trail.
#[derive(Debug, Clone, Copy)]
struct Dropped {
    /// The number up to which it only has entries of people.
    up_to: u64,
    /// The number of entries of people.
    of_people: u64,
}

impl Dropped {
    fn at(page: &v1::AuditChain) -> Self {
        let size = |tree: Option<&v1::AuditTree>| {
            tree.and_then(|tree| tree.dropped.as_ref()).map_or(0, |tree| tree.size)
        };
        let up_to = page.begins_after.saturating_add(size(page.all.as_ref()));
        Self { up_to, of_people: size(page.by_people.as_ref()) }
    }
}

/// Removes the entries that have left the trail between the first page and the last one.
fn remove_dropped(entries: &mut Vec<AuditLeaf>, begins_after: u64, before: Dropped, now: Dropped) {
    let mut of_people = now.of_people.saturating_sub(before.of_people);
    entries.retain(|entry| {
        if !entry.is_by_person {
            return entry.number <= before.up_to || entry.number > now.up_to;
        }
        let has_left = of_people > 0 && entry.number > begins_after;
        of_people -= u64::from(has_left);
        !has_left
    });
}

fn leaf(entry: &v1::AuditEntry) -> AuditLeaf {
    let v1::AuditEntry { number, log_index, at, actor, action, subject, outcome, traceparent } = entry;
    AuditLeaf::new(*number, *log_index, *at, [actor, action, subject, outcome, traceparent])
}

pub(super) async fn show(
    after: u64,
    last: usize,
    search: Option<String>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let mut audit = Audit { next: after, ..Audit::default() };
    let only = search.map(|search| v1::AuditFilter { search, ..v1::AuditFilter::default() });
    loop {
        let request =
            ListAuditRequest { after: audit.next, limit: PAGE_SIZE, only: only.clone(), before: None };
        let page =
            cluster.call(Retry::Safe, async |mut client| client.list_audit(request.clone()).await).await?;
        let (before, empty) = (audit.next, page.entries.is_empty());
        // Numbers only increase. A faulty coordinator must not keep this loop running for ever.
        audit.next = page.entries.iter().map(|entry| entry.number).max().unwrap_or(before).max(before);
        audit.entries.extend(page.entries.into_iter().map(AuditEntry::from));
        if empty || audit.next == before {
            break;
        }
    }
    if output.format == Format::Table {
        audit.entries = audit_rows(audit.entries.into()).into();
    }
    let older = audit.entries.len().saturating_sub(limit_or_all(last));
    audit.entries.drain(..older);
    output.show_list(&audit, older > 0, "there are older entries; --last 0 shows all")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a trail with these subjects, and its head.
    fn trail(subjects: &[&str]) -> (Vec<AuditLeaf>, AuditChain, Vec<AuditHead>) {
        let entry = |(number, subject): (u64, &&str)| {
            AuditLeaf::new(number, number, 7, ["leader@1", "block", subject, "done", ""])
        };
        let entries: Vec<_> = (1..).zip(subjects).map(entry).collect();
        let mut trees = AuditChain::default();
        for entry in &entries {
            trees.entries.all.append(entry.hash);
        }
        let head = trees.head_at("aa", 7);
        (entries, trees, vec![head])
    }

    #[test]
    fn new_authorities_or_a_recovery_do_not_hide_a_change() {
        let (.., seen) = trail(&["a", "b"]);
        for (subjects, doubts) in [(&["a", "b", "c"][..], 0), (&["a", "x", "c"], 1), (&["a"], 1)] {
            // The coordinator has computed all hashes again, and signed a new head.
            let (entries, trees, own) = trail(subjects);
            let rotated =
                ClassifiedHeads { own: own.clone(), unverified: seen.clone(), ..ClassifiedHeads::default() };
            let recovered =
                ClassifiedHeads { own, before_recovery: seen.clone(), ..ClassifiedHeads::default() };
            for heads in [rotated, recovered] {
                let check = compare(&entries, &trees, &heads);
                assert_eq!((check.faults.len(), check.doubts.len()), (0, doubts), "{subjects:?}: {check:?}");
                assert_eq!(check.text(0).contains("are unchanged"), doubts == 0, "{check:?}");
            }
        }
    }

    #[test]
    fn entries_that_leave_the_trail_while_it_is_read_are_no_fault() {
        let entry = |number: u64| {
            let actor = if number.is_multiple_of(3) { "spiffe://prod/admin:owner/alice" } else { "leader@1" };
            AuditLeaf::new(number, number, 7, [actor, "block", "192.0.2.7", "done", ""])
        };
        let left = |up_to, of_people| Dropped { up_to, of_people };
        let numbers = |entries: &[AuditLeaf]| entries.iter().map(|entry| entry.number).collect::<Vec<_>>();
        // The first page began with two entries of people, and one that does not belong there.
        let mut entries: Vec<_> = [6, 9, 10, 13, 14, 15, 16, 17].map(entry).into();
        remove_dropped(&mut entries, 4, left(12, 0), left(16, 1));
        assert_eq!(numbers(&entries), [9, 10, 15, 17]);
    }
}
