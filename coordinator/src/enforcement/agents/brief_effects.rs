//! The effect of a decision in a large fleet: the exceptions, a few examples, and sums of the other hosts.

use super::{Agents, DecisionEffect, Fleet, fan_out::effect_from_wire, query_peers};
use netguard_cluster::raft::Consensus;
use netguard_core::{
    decision::{DecisionId, Target, Verb},
    identity::Role,
};
use netguard_proto::{peer, v1::OtherHosts};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap},
};

/// The most hosts that are named with the same effect.
const EXAMPLES: usize = 3;
/// The most reasons that are shown for a decision that is not effective.
const MAX_REASONS: usize = 5;

impl Agents {
    /// Returns the effects of a decision for another coordinator, which knows the revision of each responder.
    pub(crate) fn answer_effects(
        &self,
        decision: DecisionId,
        target: Option<(Verb, Target)>,
        request: &peer::GetEffectsRequest,
    ) -> peer::GetEffectsResponse {
        let mut response = peer::GetEffectsResponse::default();
        let mut effects = self.effects(decision, target, request.revision);
        if request.brief {
            let table = self.table();
            let reached = |id: &String| {
                table.agents.get(&(Role::Responder, id.clone())).map(|it| it.effective.latest())
            };
            effects.retain(|it| {
                it.effective || it.stopped.0 > 0 || reached(&it.responder) >= Some(request.revision)
            });
            drop(table);
            sort(&mut effects);
            let kept = effects.partition_point(|effect| !effect.effective) + EXAMPLES;
            for other in effects.drain(kept.min(effects.len())..).filter(|effect| effect.connected) {
                response.other_packets = response.other_packets.saturating_add(other.stopped.0);
                response.other_bytes = response.other_bytes.saturating_add(other.stopped.1);
            }
        }
        response.effects = effects.into_iter().map(Into::into).collect();
        response
    }

    /// Returns the effect on each registered responder, and the packets and bytes that are missing in these.
    pub(crate) async fn query_brief_effects(
        &self,
        consensus: &Consensus,
        fleet: &Fleet,
        decision: DecisionId,
        target: (Verb, Target),
        revision: u64,
    ) -> (Vec<DecisionEffect>, (u64, u64)) {
        let request =
            peer::GetEffectsRequest { decision_id: decision.0.to_be_bytes().to_vec(), revision, brief: true };
        let mut responses = query_peers(consensus, |mut client| {
            let request = request.clone();
            async move { client.get_effects(request).await }
        })
        .await;
        responses.push((self.node, Some(self.answer_effects(decision, Some(target), &request))));
        let (mut reported, mut packets, mut bytes) = (BTreeMap::new(), 0_u64, 0_u64);
        for (node, response) in responses {
            let Some(response) = response else { continue };
            packets = packets.saturating_add(response.other_packets);
            bytes = bytes.saturating_add(response.other_bytes);
            let effects = response.effects.into_iter().filter_map(effect_from_wire);
            reported.insert(node, effects.map(|it| (it.responder.clone(), it)).collect::<HashMap<_, _>>());
        }
        let mut effect_on = |id: &String| {
            let member = fleet.member(Role::Responder, id)?;
            let effective = member.revision >= revision;
            let by_revision = || DecisionEffect {
                responder: id.clone(),
                effective,
                why_not: if effective { String::new() } else { format!("not at revision {revision} yet") },
                connected: member.agent.connected,
                ..DecisionEffect::default()
            };
            Some(
                reported
                    .get_mut(&member.agent.coordinator)?
                    .remove(id)
                    .unwrap_or_else(by_revision)
                    .with_absence(),
            )
        };
        let ledger = consensus.ledger();
        let enrolled = ledger.agents_of(Role::Responder).filter(|row| row.revoked.is_none());
        let effects = enrolled
            .map(|row| effect_on(&row.id).unwrap_or_else(|| DecisionEffect::never_connected(row.id.clone())));
        (effects.collect(), (packets, bytes))
    }
}

/// Puts the exceptions first, then the host that was the last to enforce the decision, then those that stopped the most.
fn sort(effects: &mut [DecisionEffect]) {
    let last =
        effects.iter().filter(|effect| effect.connected).filter_map(|effect| effect.effective_at).max();
    effects.sort_by_key(|it| {
        (it.effective, Reverse((it.connected, it.effective_at == last, it.stopped, it.effective_at)))
    });
}

/// Keeps a few hosts for each effect, and sums up the others. `stopped` is added to those on which it is effective.
pub(crate) fn sum_up(effects: &mut Vec<DecisionEffect>, (packets, bytes): (u64, u64)) -> Vec<OtherHosts> {
    sort(effects);
    let mut groups = BTreeMap::new();
    groups.insert((true, String::new(), false), (0, OtherHosts { packets, bytes, ..OtherHosts::default() }));
    effects.retain(|effect| {
        let mut key = (effect.effective, effect.why_not.clone(), !effect.connected);
        if groups.len() > MAX_REASONS && !groups.contains_key(&key) {
            key.1 = "other reasons".to_owned();
        }
        let (hosts, others) = groups.entry(key).or_default();
        *hosts += 1;
        if *hosts > EXAMPLES {
            others.count += 1;
            others.packets = others.packets.saturating_add(effect.stopped.0);
            others.bytes = others.bytes.saturating_add(effect.stopped.1);
        }
        *hosts <= EXAMPLES
    });
    let groups = groups.into_iter().map(|((effective, why_not, disconnected), (_, sums))| OtherHosts {
        effective,
        why_not,
        disconnected,
        ..sums
    });
    groups.filter(|others| others.count > 0).collect()
}
