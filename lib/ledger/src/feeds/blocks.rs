//! The blocks of feeds: claims with the origin `feed`, whose reason names the feed.

use super::bad;
use crate::{
    EndReason, Import, ImportEntry, Ledger, MAX_IMPORT, Outcome, Refusal, claims::show_longest,
    context::Context,
};
use netguard_core::{
    decision::{Claim, DecisionId, Origin, Ports, Verb},
    feed::{FEED_BLOCK_SECONDS, FeedAction},
    net::Prefix,
    time::Timestamp,
};
use std::collections::{BTreeMap, BTreeSet};

/// The reason of a feed's claims is this and its name.
const REASON: &str = "listed by the feed ";
/// The bit in which the id of an outgoing block differs from that of the incoming one. Short ids have it too.
const OUTGOING_ID: u128 = 1 << 40;

/// A network that a feed blocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FeedBlock {
    pub prefix: Prefix,
    pub id: DecisionId,
    pub until: Timestamp,
    pub is_outgoing: bool,
}

fn feed_of(claim: &Claim) -> Option<&str> {
    claim.reason.strip_prefix(REASON).filter(|_| claim.origin == Origin::Feed)
}

impl Ledger {
    /// Returns the blocks of all feeds by their names, also of those that were removed. It reads every decision.
    #[must_use]
    pub fn feed_blocks(&self) -> BTreeMap<String, Vec<FeedBlock>> {
        let mut blocks = BTreeMap::<String, Vec<FeedBlock>>::new();
        for decision in self.decisions() {
            let may_have =
                decision.origin == Origin::Feed || self.claims.by_decision.contains_key(&decision.id);
            let (true, Some(prefix)) = (may_have, decision.target.source()) else { continue };
            for claim in self.claims_on(decision) {
                if let Some(feed) = feed_of(&claim) {
                    let block = FeedBlock {
                        prefix,
                        id: decision.id,
                        until: claim.until,
                        is_outgoing: decision.target.ports().is_some(),
                    };
                    blocks.entry(feed.to_owned()).or_default().push(block);
                }
            }
        }
        blocks
    }

    /// Returns the duration of a feed's block in seconds, which the policy may shorten.
    #[must_use]
    pub fn feed_block_seconds(&self) -> u64 {
        FEED_BLOCK_SECONDS.min(self.policy().max_ttl_seconds)
    }

    pub(super) fn block_for_feed(
        &mut self,
        context: &mut Context<'_>,
        name: &str,
        first_id: DecisionId,
        prefixes: &[Prefix],
    ) -> Result<Outcome, Refusal> {
        if !self.feed(name).is_some_and(|feed| feed.is_blocking()) {
            return Err(bad("the command", "the name of a feed that blocks"));
        }
        let ttl_seconds = self.feed_block_seconds();
        let entries =
            prefixes.iter().map(|&prefix| ImportEntry { prefix, ttl_seconds, reason: None }).collect();
        let import =
            Import { first_id, verb: Verb::Block, kind: None, reason: format!("{REASON}{name}"), entries };
        let mut outcome = self.import(context, &import, Origin::Feed, None)?;
        if self.blocks_outgoing_for(name)
            && let Outcome::Imported(all) = &mut outcome
            && let Outcome::Imported(outgoing) = self.import(
                context,
                &Import { first_id: DecisionId(first_id.0 ^ OUTGOING_ID), ..import },
                Origin::Feed,
                Some(Ports::Outgoing),
            )?
        {
            all.refused.extend(outgoing.refused);
            all.refused.sort_by_key(|(index, _)| *index);
            all.refused.dedup_by_key(|(index, _)| *index);
        }
        Ok(outcome)
    }

    /// Whether a feed also blocks what our hosts send to its addresses.
    #[must_use]
    pub fn blocks_outgoing_for(&self, name: &str) -> bool {
        self.feed(name).is_some_and(|feed| feed.settings.action == FeedAction::BlockBoth)
    }

    pub(super) fn release_for_feed(
        &mut self,
        context: &mut Context<'_>,
        name: &str,
        ids: &[DecisionId],
    ) -> Result<Outcome, Refusal> {
        if ids.len() > MAX_IMPORT {
            return Err(bad("a release", &format!("at most {MAX_IMPORT} decisions at once")));
        }
        let mut ending = Vec::new();
        for id in ids.iter().collect::<BTreeSet<_>>() {
            let Some(live) = self.decision(*id).cloned() else { continue };
            let mut claims = self.claims_on(&live);
            let Some(place) = claims.iter().position(|claim| feed_of(claim) == Some(name)) else { continue };
            claims.remove(place);
            if claims.is_empty() {
                ending.push(*id);
                continue;
            }
            if place == 0 {
                show_longest(&mut claims);
            }
            let decision = self.set_claims(&live, claims);
            self.update_decision(context, &live, decision);
        }
        let reason = format!("no longer blocked by the feed {name}");
        Ok(self.lift(context, &ending, &EndReason::Unblocked { by: context.actor.to_string(), reason }))
    }
}
