//! The faults that a simulation can plant.

/// A fault of the coordinator that a simulation injects to test whether it would detect it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum PlantedFault {
    /// Log entries and votes are acknowledged before they are on the disk.
    AcknowledgeBeforeSync = 1,
    /// A vote is given before it is on the disk.
    VoteNotSynced,
    /// A leader acknowledges a command before a majority has stored it.
    AcknowledgeWithoutMajority,
    /// A leader answers reads without a majority that confirms it.
    StaleRead,
    /// The log is purged before the snapshot that replaces it is on the disk.
    PurgeBeforeSnapshotIsDurable,
    /// The end of a node's log is lost when the node restarts.
    LogTailForgotten,
    /// A node accepts messages for another one that had its address before.
    AnswerForAnotherNode,
    /// Decisions end by the wall clock of the leader's machine.
    ExpiryByLocalClock,
    /// Each replica applies a command with its own time.
    ReplicasUseOwnTime,
    /// A join token enrols two agents.
    TokenUsedTwice,
    /// A command that arrives twice takes effect twice.
    RepeatedCommandTakesEffect,
    /// A responder receives the last revision again after it has resumed.
    RevisionSentTwice,
    /// A responder receives an older state than its own.
    OlderStateSent,
    /// After a restore, responders continue from the revisions of the lost cluster.
    RevisionReusedAfterRestore,
    /// A coordinator that is down still owns subjects.
    DeadOwner,
    /// A reader of events that resumes gets its last event again.
    EventSentTwice,
    /// A reader of events that resumes misses those of the next log entry.
    EventSkipped,
}
