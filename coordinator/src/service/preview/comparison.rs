//! Compares the ledger before and after the commands that were tried on a copy of it.

use super::undo::{Undo, undo_of};
use crate::service::{
    decisions::ListedDecision,
    ledger_copy::{Trial, TriedCommand},
};
use netguard_core::{
    decision::{Decision, DecisionId, Origin, Target, Verb},
    net::Prefix,
    rollout::Rollout,
    time::Timestamp,
};
use netguard_ledger::{AlertCommand, Command, EndedDecision, Ledger, Outcome, PeopleCommand, QualityCommand};
use std::collections::BTreeSet;

/// Maximum number of decisions in each list of a preview. [`DecisionList::count`] includes the others.
const MAX_LISTED: usize = 50;

/// A list of decisions for a preview.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct DecisionList {
    /// The first [`MAX_LISTED`].
    pub(crate) first: Vec<ListedDecision>,
    pub(crate) count: usize,
}

/// The differences that a preview shows.
#[derive(Debug)]
pub(super) struct Comparison {
    pub(super) is_repeated: bool,
    pub(super) is_unchanged: bool,
    pub(super) made: DecisionList,
    pub(super) ended: DecisionList,
    pub(super) staying: DecisionList,
    pub(super) ends_at: Option<Timestamp>,
    /// The rollout that would limit `made` to canaries first.
    pub(super) rollout: Option<Rollout>,
    /// The source that would be blocked or throttled, and is not yet.
    pub(super) stopped: Option<Prefix>,
    /// The encoded outcome without absolute times, from which the fingerprint is computed.
    pub(super) outcome: Vec<u8>,
    pub(super) undo: Option<Undo>,
}

impl Comparison {
    pub(super) fn of(trial: &Trial) -> Self {
        let Trial { before, after, commands } = trial;
        let made = made_or_extended(trial);
        let ended: Vec<&EndedDecision> = after.ended_after(before.ended_count()).collect();
        let lifted_later = after.reverted_count().saturating_sub(before.reverted_count());
        let single = match commands.as_slice() {
            [single] => Some(single),
            _ => None,
        };
        let source = single.and_then(|tried| source_of(&tried.command)).or_else(|| sole_source(&ended));
        let made_ids: BTreeSet<DecisionId> = made.iter().map(|decision| decision.id).collect();
        let is_other = |decision: &&Decision| !decision.is_simulated() && !made_ids.contains(&decision.id);
        let overlapping = source.into_iter().flat_map(move |source| after.decisions_overlapping(source));
        let rollout = made.iter().find_map(|decision| after.rollout_of(decision.id));
        Self {
            is_repeated: !commands.is_empty() && commands.iter().all(|tried| tried.is_repeated),
            is_unchanged: !commands.iter().any(has_effect),
            made: DecisionList::of(after, made.iter().copied()),
            ended: DecisionList {
                first: ended.iter().take(MAX_LISTED).map(|it| ListedDecision::ended(&it.decision)).collect(),
                count: usize::try_from(after.ended_count() - before.ended_count() + lifted_later)
                    .unwrap_or(usize::MAX),
            },
            staying: DecisionList::of(after, overlapping.filter(is_other)),
            ends_at: made.iter().map(|decision| decision.expires_at).max(),
            rollout: rollout.filter(|rollout| rollout.ended_at.is_none()).cloned(),
            stopped: single.and_then(|tried| newly_stopped(tried, before)).filter(|_| !made.is_empty()),
            outcome: encode_outcome(trial, &made, &ended),
            undo: single.and_then(|tried| undo_of(tried, before, after)),
        }
    }
}

impl DecisionList {
    fn of<'a>(ledger: &Ledger, decisions: impl Iterator<Item = &'a Decision>) -> Self {
        let mut list = Self::default();
        for decision in decisions {
            if list.first.len() < MAX_LISTED {
                list.first.push(ListedDecision::new(ledger, decision));
            }
            list.count += 1;
        }
        list
    }
}

/// Returns the decisions that are new, last longer than before, or are restored.
fn made_or_extended(trial: &Trial) -> Vec<&Decision> {
    let changed = trial.commands.iter().flat_map(|tried| tried.changed.iter().copied());
    let changed: BTreeSet<DecisionId> = changed.collect();
    let lasts_longer = |decision: &&Decision| {
        let earlier = trial.before.decision(decision.id);
        earlier.is_none_or(|earlier| earlier.is_simulated() || earlier.expires_at != decision.expires_at)
    };
    changed.into_iter().filter_map(|id| trial.after.decision(id)).filter(lasts_longer).collect()
}

/// Returns the source that a command names.
fn source_of(command: &Command) -> Option<Prefix> {
    match command {
        Command::AdminBlock { prefix, .. }
        | Command::AdminBlockAt { prefix, .. }
        | Command::UnblockPrefix { prefix, .. }
        | Command::AllowlistAdd { prefix, .. }
        | Command::AllowlistRemove { prefix } => Some(*prefix),
        _ => None,
    }
}

/// Returns the source of a decision that ended alone.
fn sole_source(ended: &[&EndedDecision]) -> Option<Prefix> {
    match ended {
        [
            EndedDecision {
                decision: Decision { target: Target::Source(source) | Target::SourceAt(_, source), .. },
                ..
            },
        ] => Some(*source),
        _ => None,
    }
}

/// Returns the source that a command stops, unless a decision about exactly this source does so already.
fn newly_stopped(tried: &TriedCommand, before: &Ledger) -> Option<Prefix> {
    let (prefix, ports, verb) = match tried.command {
        Command::AdminBlock { prefix, verb, .. } => (prefix, None, verb),
        Command::AdminBlockAt { prefix, ports, .. } => (prefix, Some(ports), Verb::Block),
        _ => return None,
    };
    let known = before.decision_on(Target::of_source(prefix, ports), verb);
    known.is_none_or(Decision::is_simulated).then_some(prefix)
}

fn has_effect(tried: &TriedCommand) -> bool {
    match (&tried.applied.outcome, &tried.command) {
        (Err(_) | Ok(Outcome::Unchanged), _) => false,
        (Ok(Outcome::Imported(imported)), _) => imported.made + imported.prolonged > 0,
        (Ok(Outcome::Allowed(allowed)), Command::Allow(allow)) => {
            allow.entries.len() > allowed.unchanged.len() + allowed.refused.len()
        }
        _ => true,
    }
}

fn encode_outcome(trial: &Trial, made: &[&Decision], ended: &[&EndedDecision]) -> Vec<u8> {
    let Trial { before, after, commands } = trial;
    // Ends are relative to the time of the trial, so that repeating the same request gives the same bytes.
    let seconds_left = |end: Timestamp| end.since(after.now()).as_micros().div_ceil(1_000_000);
    // The blocks of a feed take many commands, and always have the same duration.
    // An undo restores an end, which comes nearer with each second.
    let is_undo = commands.iter().any(|tried| matches!(tried.command, Command::Undo { .. }));
    let made: Vec<_> = made
        .iter()
        .map(|decision| {
            (
                decision.verb,
                decision.target,
                (decision.origin != Origin::Feed && !is_undo).then(|| seconds_left(decision.expires_at)),
            )
        })
        .collect();
    let ended: BTreeSet<DecisionId> = ended.iter().map(|ended| ended.decision.id).collect();
    let states: Vec<String> = commands.iter().map(|tried| state_before(before, &tried.command)).collect();
    let has_effect = commands.iter().any(has_effect);
    // Encoding fails only for types that postcard does not support, and these are supported.
    postcard::to_vec(&(made, ended, states, has_effect)).unwrap_or_default()
}

/// Describes the current state of the object that a command changes. If it changes after the preview, the fingerprint differs.
fn state_before(ledger: &Ledger, command: &Command) -> String {
    let described = match command {
        Command::PolicyApply { .. } => Some(ledger.policy_version().to_string()),
        Command::AdminBlock { prefix, .. } | Command::AdminBlockAt { prefix, .. } => {
            let by_hand =
                ledger.decisions_about(*prefix, Verb::Block).filter(|it| it.origin == Origin::Admin);
            Some(by_hand.map(|it| format!("{} {}\n", it.id, it.reason)).collect())
        }
        Command::AllowlistAdd { prefix, .. } | Command::AllowlistRemove { prefix } => {
            ledger.allowlist_entry(prefix).map(|entry| format!("{entry:?}"))
        }
        Command::Host { name, .. } => Some(format!("{:?}", ledger.labels_of(name))),
        Command::ChannelSet(channel) => ledger.added_channel(&channel.name).map(|it| it.version.to_string()),
        Command::Feed(command) => ledger.feed(command.name()).map(|feed| {
            format!("{} {:?} {:?}", feed.version, feed.held.as_ref().map(|set| set.digest), feed.settings)
        }),
        Command::RolloutPromote { id, .. } | Command::RolloutRevert { id, .. } => {
            ledger.rollout(*id).map(|rollout| format!("{} {}", rollout.state.name(), rollout.decisions))
        }
        Command::Alert(AlertCommand::Acknowledge { id, .. } | AlertCommand::Resolve { id, .. })
        | Command::Quality(QualityCommand::Resolve { id, .. }) => ledger.alerts().get(*id).map(|alert| {
            let by = alert.acknowledged.as_ref().map_or("", |acknowledged| &acknowledged.by);
            format!("{} {by}", alert.state_name(ledger.now()))
        }),
        Command::People(
            PeopleCommand::Change { name, .. }
            | PeopleCommand::Remove { name }
            | PeopleCommand::RemoveSecondFactor { name, .. }
            | PeopleCommand::EndSessions { name, .. },
        ) => ledger.people().get(name).map(|person| format!("{} {}", person.role, person.is_disabled)),
        _ => None,
    };
    described.unwrap_or_default()
}
