//! Gives a single host another name, see [`crate::single_host`].

use crate::{
    local_agents::{commit, issue_identity},
    single_host::{RENAMED, own_agents, own_name},
};
use netguard_cluster::{key_ring::KeyRing, node::Node, raft::Consensus, wall_clock::now};
use netguard_core::{alert::SilenceMatch, identity::Role};
use netguard_ledger::{Agent, AlertCommand, Command, Ledger};
use std::collections::BTreeSet;

/// Gives the host a name, and returns the name that it then has: the registry refuses that of a revoked agent until its last
/// certificate can no longer be renewed. An interrupted call is completed by the next one.
///
/// Errors: there is no leader, or the registry refuses the agents.
pub(crate) async fn rename(
    consensus: &Consensus,
    ring: &KeyRing,
    node: &Node,
    wanted: &str,
) -> anyhow::Result<String> {
    consensus.ensure_linearizable().await?;
    let before = consensus.ledger();
    let is_taken = before.agents().any(|agent| {
        agent.id == wanted && !agent.role.is_admin() && !own_agents(&before).any(|own| own == agent)
    });
    if let Some(current) = own_name(&before).filter(|current| is_taken && *current != wanted) {
        tracing::warn!(
            wanted,
            current,
            "this host keeps its name for now, since another or a revoked agent has the new one: `netguard agents prune` frees that 14 days after its last certificate ended"
        );
        return Ok(current.to_owned());
    }
    if before.agent(Role::Sensor, wanted).is_none() {
        issue_identity(consensus, ring, node, Role::Sensor, wanted).await?;
    }
    for command in hand_over(&before, wanted) {
        // The host stays protected also if a silence has just ended, or a list is full.
        if let Err(refusal) = commit(consensus, node, command).await?.outcome {
            tracing::warn!(%refusal, "a part of this host's state was not moved to its new name");
        }
    }
    Ok(wanted.to_owned())
}

/// Returns the commands that move the groups, networks and silences of former names to the new one, and revoke the former agents.
fn hand_over(ledger: &Ledger, name: &str) -> Vec<Command> {
    let former: Vec<&Agent> = own_agents(ledger).filter(|agent| agent.id != name).collect();
    let mut commands = Vec::from_iter(follow_in_groups(ledger, &former, name));
    // The former sensor still has the addresses of this host, so the new one would wait for an admin to accept them.
    for place in former.iter().filter_map(|agent| agent.place.as_ref()) {
        let mut named = Box::new(place.pinned.clone());
        named.addresses.extend(place.learned.addresses.iter().copied());
        commands.push(Command::SensorNetworks { sensor: name.to_owned(), from: place.from, named });
        commands.push(Command::NetworksAccept { sensor: name.to_owned(), networks: BTreeSet::new() });
    }
    let now = now();
    for silence in ledger.silences().current(now) {
        if former.iter().any(|agent| silence.matches.host.as_ref() == Some(&agent.id)) {
            commands.push(Command::Alert(AlertCommand::Unsilence { id: silence.id }));
            commands.push(Command::Alert(AlertCommand::Silence {
                matches: SilenceMatch { host: Some(name.to_owned()), ..silence.matches.clone() },
                for_seconds: silence.until.since(now).as_secs().max(1),
                reason: silence.reason.clone(),
            }));
        }
    }
    commands.extend(former.iter().map(|agent| Command::AgentRevoke {
        role: agent.role,
        agent: agent.id.clone(),
        reason: RENAMED.to_owned(),
    }));
    commands
}

/// Returns the change of the policy that keeps the host in its groups. A start cannot be refused as `hosts rename` is,
/// so a group with an access rule also gets the new name if a pattern or a label has selected the former one.
fn follow_in_groups(ledger: &Ledger, former: &[&Agent], name: &str) -> Option<Command> {
    let mut policy = ledger.policy().clone();
    for (group_name, group) in &mut policy.groups {
        let was_selected = former.iter().any(|agent| group.selects(&agent.id, ledger.labels_of(&agent.id)));
        former.iter().for_each(|agent| group.rename_host(&agent.id, name));
        let has_rule = policy.access.values().any(|rule| rule.group.as_ref() == Some(group_name));
        if has_rule && was_selected && !group.selects(name, ledger.labels_of(name)) {
            group.names.push(name.to_owned());
        }
    }
    let base_version = ledger.policy_version();
    (policy != *ledger.policy()).then(|| Command::PolicyApply { policy: Box::new(policy), base_version })
}
