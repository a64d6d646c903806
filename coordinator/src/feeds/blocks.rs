//! The leader keeps the blocks of feeds equal to their sets.

use super::{FeedSets, GATHERING, SWEEP_INTERVAL, commit};
use crate::enforcement::rollouts::truncate_reason;
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    decision::DecisionId,
    feed::{Feed, FeedBlocks, MAX_ALL_FEED_BLOCKS, MAX_FEED_BLOCKS},
    net::{AddressSet, Prefix},
    rollout::RolloutState,
    time::Timestamp,
};
use netguard_daemon::budget::Budget;
use netguard_intel::NamedSet;
use netguard_ledger::{Change, FeedCommand, Ledger, MAX_IMPORT, Outcome};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};
use tokio::task::spawn_blocking;

/// Blocks are compared with their set this number of times within their duration: daily, unless the policy shortens them.
const CHECKS_IN_DURATION: u64 = 7;

/// The commands that make the blocks of a feed equal to its set, and the result if the ledger refuses nothing.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) commands: Vec<FeedCommand>,
    pub(crate) blocks: FeedBlocks,
}

/// Compares the blocks of a feed with its set, or releases all without one. It reads every decision.
pub(crate) fn plan(
    ledger: &Ledger,
    name: &str,
    set: Option<&NamedSet>,
    budget: Budget,
    first_id: DecisionId,
    now: Timestamp,
) -> Plan {
    let (mut all, blocks_outgoing) = (ledger.feed_blocks(), ledger.blocks_outgoing_for(name));
    let (mut outgoing, mut dropped): (BTreeMap<_, _>, BTreeMap<_, _>) =
        all.remove(name).into_iter().flatten().map(|it| (it.prefix, it)).partition(|(_, it)| it.is_outgoing);
    let limit = MAX_FEED_BLOCKS.min(MAX_ALL_FEED_BLOCKS.saturating_sub(all.values().map(Vec::len).sum()))
        / if blocks_outgoing { 2 } else { 1 };
    // Making reverted blocks again would do the same harm again.
    let earlier = ledger.feed(name).and_then(|feed| feed.blocks.as_ref());
    let is_paused = earlier.is_some_and(|it| {
        it.is_paused || ((dropped.len() as u64) < it.blocked && has_reverted(ledger, it.at))
    });
    let renew_before = now.saturating_add(Duration::from_secs(ledger.feed_block_seconds() / 2));
    let (mut renewed, mut new, mut kept, mut wanted, mut protected) = (Vec::new(), Vec::new(), 0, 0, 0);
    let (ranges, trusted) = (&ledger.policy().ranges, &ledger.policy().trusted);
    let welcome = ranges.union(trusted.crawlers.iter().chain(&trusted.fronts));
    for prefix in set.into_iter().flat_map(|set| set.blockable(now)) {
        if welcome.overlaps(prefix) {
            protected += 1;
            continue;
        }
        let lacks_outgoing = blocks_outgoing && outgoing.remove(&prefix).is_none();
        if let Some(block) = (kept < limit || !lacks_outgoing).then(|| dropped.remove(&prefix)).flatten() {
            kept += 1;
            renewed.extend((block.until < renew_before || lacks_outgoing && !is_paused).then_some(prefix));
        } else if ledger.check_never_block(&prefix).is_err() {
            protected += 1;
        } else {
            wanted += 1;
            new.extend((!is_paused && new.len() < limit).then_some(prefix));
        }
    }
    new.truncate(limit.saturating_sub(kept));
    let held = ledger.decision_room().used.saturating_sub(dropped.len() + outgoing.len());
    let room = budget.listed_decisions().saturating_sub(held) / if blocks_outgoing { 2 } else { 1 };
    let lacks_memory = new.len() > room;
    new.truncate(room);
    let problem = match wanted - new.len() {
        _ if is_paused => format!(
            "a rollout of its blocks was reverted, so it makes no new ones: check `netguard rollouts`, then run \
             `netguard feeds accept {name}`"
        ),
        0 => String::new(),
        beyond if lacks_memory => {
            format!("{beyond} of its entries are not blocked, since {}", crate::memory::lack_of_room(budget))
        }
        beyond => format!(
            "{beyond} of its entries are not blocked, since a feed blocks at most {MAX_FEED_BLOCKS} and all together \
             {MAX_ALL_FEED_BLOCKS}, or half as many in both directions: use a shorter list"
        ),
    };
    let (blocked, left_out) = ((kept + new.len()) as u64, (protected + wanted - new.len()) as u64);
    let ids: Vec<DecisionId> = dropped.values().chain(outgoing.values()).map(|block| block.id).collect();
    let release = |ids: &[DecisionId]| FeedCommand::Release { name: name.to_owned(), ids: ids.to_vec() };
    let block = |(number, prefixes): (usize, &[Prefix])| FeedCommand::Block {
        name: name.to_owned(),
        first_id: DecisionId(first_id.0.wrapping_add((number * MAX_IMPORT) as u128)),
        prefixes: prefixes.to_vec(),
    };
    let blocking = renewed.chunks(MAX_IMPORT).chain(new.chunks(MAX_IMPORT)).enumerate().map(block);
    let version = set.map_or(0, |set| set.version);
    Plan {
        commands: ids.chunks(MAX_IMPORT).map(release).chain(blocking).collect(),
        blocks: FeedBlocks { version, at: now, blocked, left_out, is_paused, problem },
    }
}

fn has_reverted(ledger: &Ledger, since: Timestamp) -> bool {
    ledger
        .rollouts()
        .any(|rollout| rollout.state == RolloutState::Reverted && rollout.ended_at >= Some(since))
}

/// Returns whether the blocks of a feed have to be compared with its set.
pub(crate) fn are_due(ledger: &Ledger, feed: &Feed, now: Timestamp) -> bool {
    let is_outdated = |blocks: &FeedBlocks| {
        blocks.version != feed.version
            || feed.fetched_at > Some(blocks.at)
            || ledger.policy_versions().last().is_some_and(|it| it.applied_at > blocks.at)
            || now.since(blocks.at).as_secs() > ledger.feed_block_seconds() / CHECKS_IN_DURATION
            || has_reverted(ledger, blocks.at)
    };
    feed.is_blocking() && feed.set.is_some() && feed.blocks.as_ref().is_none_or(is_outdated)
}

/// Returns the addresses that have lost their protection after a revision.
fn unprotected_after(consensus: &Consensus, revision: u64) -> AddressSet {
    let commands = consensus.changes_after(revision).unwrap_or_default();
    let removed = commands.iter().flat_map(|it| it.changes.iter()).filter_map(|change| match change {
        Change::NeverBlockRemove(prefix) => Some(*prefix),
        _ => None,
    });
    removed.collect()
}

/// Never returns.
pub(super) async fn run(consensus: &Consensus, sets: &FeedSets) {
    // The number of changes of the feeds after which the blocks of those that no longer block were released.
    let mut released_at = 0;
    let mut seen_revision = consensus.ledger().revision();
    let mut changes = consensus.changes();
    let mut loaded = sets.watch();
    loop {
        tokio::select! {
            () = changes.gather(GATHERING, SWEEP_INTERVAL) => {}
            Ok(()) = loaded.changed() => {}
        }
        if let Err(error) = update_all(consensus, sets, &mut released_at, &mut seen_revision).await {
            tracing::warn!(%error, "cannot update the blocks of feeds; trying again");
        }
    }
}

async fn update_all(
    consensus: &Consensus,
    sets: &FeedSets,
    released_at: &mut u64,
    seen_revision: &mut u64,
) -> anyhow::Result<()> {
    let ledger = consensus.ledger();
    // Blocks that wait to be lifted would count as kept.
    if ledger.unfinished_revert().is_some() {
        return Ok(());
    }
    if *released_at != ledger.feed_changes() {
        let searched = ledger.clone();
        let names: BTreeSet<String> =
            spawn_blocking(move || searched.feed_blocks().into_keys().collect()).await?;
        for name in names {
            if !ledger.feed(&name).is_some_and(|feed| feed.is_blocking() && feed.set.is_some()) {
                update(consensus, name, None, sets.budget).await?;
            }
        }
        *released_at = ledger.feed_changes();
    }
    let since = std::mem::replace(seen_revision, ledger.revision());
    for feed in ledger.feeds().filter(|feed| feed.is_blocking()) {
        let Some(set) = sets.loaded(&feed.name, feed.version) else { continue };
        let unprotected = unprotected_after(consensus, since);
        let lists_unprotected =
            !unprotected.is_empty() && set.blockable(now()).any(|it| unprotected.overlaps(it));
        if !lists_unprotected && !are_due(&ledger, feed, now()) {
            continue;
        }
        let blocks = update(consensus, feed.name.clone(), Some(set), sets.budget).await?;
        commit(consensus, FeedCommand::Blocked { name: feed.name.clone(), blocks }).await??;
    }
    Ok(())
}

async fn update(
    consensus: &Consensus,
    name: String,
    set: Option<NamedSet>,
    budget: Budget,
) -> anyhow::Result<FeedBlocks> {
    // The ledger's clock, which has the times of fetches and rollouts, may be ahead.
    let ledger = consensus.ledger();
    let at = now().max(ledger.now());
    let planned =
        spawn_blocking(move || plan(&ledger, &name, set.as_ref(), budget, DecisionId(rand::random()), at));
    let Plan { commands, mut blocks } = planned.await?;
    for command in commands {
        let Outcome::Imported(imported) = commit(consensus, command).await?? else { continue };
        blocks.blocked = blocks.blocked.saturating_sub(imported.refused.len() as u64);
        blocks.left_out += imported.refused.len() as u64;
        if let Some((_, refusal)) = imported.refused.first().filter(|_| blocks.problem.is_empty()) {
            blocks.problem = truncate_reason(format!("some of its blocks are refused: {refusal}"));
        }
    }
    Ok(blocks)
}
