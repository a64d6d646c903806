//! The faults that are planted in the coordinator to test whether a run finds them.

use netguard_cluster::simulation::PlantedFault;

/// Number of seeds within which each planted fault has to be found. The rarest ones need a failure that a run has in
/// about one case out of four.
pub(super) const MAX_SEEDS: usize = 30;

/// A planted fault.
#[derive(Debug, Clone, Copy)]
pub(super) struct Mutant {
    pub(super) fault: PlantedFault,
    /// The name on the command line.
    pub(super) name: &'static str,
}

const fn mutant(fault: PlantedFault, name: &'static str) -> Mutant {
    Mutant { fault, name }
}

pub(super) const MUTANTS: &[Mutant] = &[
    mutant(PlantedFault::AcknowledgeBeforeSync, "acknowledge-before-sync"),
    mutant(PlantedFault::VoteNotSynced, "vote-not-synced"),
    mutant(PlantedFault::AcknowledgeWithoutMajority, "acknowledge-without-majority"),
    mutant(PlantedFault::StaleRead, "stale-read"),
    mutant(PlantedFault::PurgeBeforeSnapshotIsDurable, "purge-before-snapshot-is-durable"),
    mutant(PlantedFault::LogTailForgotten, "log-tail-forgotten"),
    mutant(PlantedFault::AnswerForAnotherNode, "answer-for-another-node"),
    mutant(PlantedFault::ExpiryByLocalClock, "expiry-by-local-clock"),
    mutant(PlantedFault::ReplicasUseOwnTime, "replicas-use-own-time"),
    mutant(PlantedFault::TokenUsedTwice, "token-used-twice"),
    mutant(PlantedFault::RepeatedCommandTakesEffect, "repeated-command-takes-effect"),
    mutant(PlantedFault::RevisionSentTwice, "revision-sent-twice"),
    mutant(PlantedFault::OlderStateSent, "older-state-sent"),
    mutant(PlantedFault::RevisionReusedAfterRestore, "revision-reused-after-restore"),
    mutant(PlantedFault::DeadOwner, "dead-owner"),
    mutant(PlantedFault::EventSentTwice, "event-sent-twice"),
    mutant(PlantedFault::EventSkipped, "event-skipped"),
];

impl Mutant {
    /// Errors: there is no such fault.
    pub(super) fn named(name: &str) -> anyhow::Result<Self> {
        let found = MUTANTS.iter().copied().find(|mutant| mutant.name == name);
        found.ok_or_else(|| {
            let names: Vec<&str> = MUTANTS.iter().map(|mutant| mutant.name).collect();
            anyhow::anyhow!("there is no fault {name}: use {}", names.join(", "))
        })
    }
}
