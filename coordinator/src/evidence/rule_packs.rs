//! Gives the judge the rules of the packs that sensors use.

use super::judge_worker::JudgeHandle;
use crate::content::{ContentHub, PackType, UnusablePack, check_pack, read_rules};
use netguard_cluster::raft::Consensus;
use netguard_core::{
    content::ContentDigest,
    rules::{RulePack, RuleSet},
};
use netguard_daemon::blobs::BlobStore;
use netguard_ledger::Ledger;
use std::time::Duration;

/// Interval of searches for packs whose bytes are not here yet.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// A pack that sensors use.
#[derive(Debug, Clone)]
struct UsedPack {
    name: String,
    pack_type: PackType,
    digest: ContentDigest,
}

/// Reads the packs after each change of the content.
pub(super) async fn follow_packs(consensus: Consensus, content: ContentHub, judge: JudgeHandle) {
    let mut revision = content.revision();
    loop {
        revision.borrow_and_update();
        let (used, store) = (packs_in_use(&consensus.ledger()), content.store().clone());
        let reading = used.clone();
        let read = tokio::task::spawn_blocking(move || read_packs(&reading, &store)).await;
        let (rules, is_complete) = read.unwrap_or_else(|error| {
            tracing::error!(%error, "reading the rules of packs failed: the judge keeps those that it has");
            (judge.rules(), true)
        });
        judge.set_rules(rules);
        // This takes seconds for thousands of parsers, so judges do not wait for it.
        let checking = content.clone();
        if let Err(error) = tokio::task::spawn_blocking(move || check_packs(&used, &checking)).await {
            tracing::error!(%error, "checking packs failed: `netguard status` does not show what is off in them");
        }
        tokio::select! {
            changed = revision.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(RETRY_INTERVAL), if !is_complete => {}
        }
    }
}

/// Returns the packs that all sensors use, and then those that only canaries use: of two rules with the same name,
/// the first one counts.
fn packs_in_use(ledger: &Ledger) -> Vec<UsedPack> {
    let active = ledger.contents().filter_map(|item| Some((item, item.active()?)));
    let tried = ledger.contents().filter_map(|item| Some((item, item.canary()?)));
    let used = active.chain(tried).filter_map(|(item, version)| {
        let pack_type = PackType::from_name(&item.content_type)?;
        Some(UsedPack { name: item.name.clone(), pack_type, digest: version.digest })
    });
    used.collect()
}

/// Returns the rules of all packs that can be read, and whether the bytes of all packs are here.
fn read_packs(used: &[UsedPack], store: &BlobStore) -> (RuleSet, bool) {
    let (mut packs, mut is_complete) = (Vec::<RulePack>::new(), true);
    for UsedPack { name, pack_type, digest } in used {
        match read_rules(store, name, *pack_type, *digest) {
            Ok(pack) => packs.extend(pack),
            // They are fetched from another coordinator.
            Err(UnusablePack::Bytes(_)) => is_complete = false,
            Err(error) => tracing::warn!(
                pack = name, %error, "cannot read the rules of a pack, so this coordinator does not judge by them: upgrade it"
            ),
        }
    }
    (RuleSet::new(&packs), is_complete)
}

/// Finds the disabled parts of the packs that were not checked yet. Packs that cannot be read were logged already.
fn check_packs(used: &[UsedPack], content: &ContentHub) {
    let digests: Vec<ContentDigest> = used.iter().map(|pack| pack.digest).collect();
    content.problems().retain(&digests);
    for UsedPack { name, pack_type, digest } in used {
        if content.problems().get(*digest).is_none()
            && let Ok(checked) = check_pack(content.store(), name, *pack_type, *digest)
        {
            content.problems().insert(*digest, checked);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::content::Bundle;

    const PACK: &str = "
rules: [{ id: old, description: Requests to the old shop., threshold: 3, window_seconds: 60 }]
patterns: [{ name: old, kind: shop/old, path: { starts_with: /old/ } }]
";

    #[test]
    fn only_missing_packs_are_searched_for_again() {
        let dir = tempfile::tempdir().unwrap();
        let store = BlobStore::open(dir.path(), 1 << 20).unwrap();
        let stored = |text: &str| {
            let mut bundle = Bundle::default();
            bundle.insert("shop.yaml", text.into()).unwrap();
            ContentDigest(store.insert(&bundle.to_bytes()).unwrap().0)
        };
        let used =
            |name: &str, digest| UsedPack { name: name.to_owned(), pack_type: PackType::WebPatterns, digest };
        let shop = used("shop", stored(PACK));
        let newer = used("newer", stored("a_new_setting: true"));
        let missing = used("missing", ContentDigest::of(b"elsewhere"));
        let (rules, is_complete) = read_packs(&[newer, shop.clone()], &store);
        assert_eq!((rules.len(), is_complete), (1, true));
        let (rules, is_complete) = read_packs(&[missing, shop], &store);
        assert_eq!((rules.len(), is_complete), (1, false));
    }
}
