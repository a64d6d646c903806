//! The relay: its lease, its outputs and the requests to it.

use crate as ledger;
use crate::stored::v3::Timestamp;

stored! {
    pub enum RelayCommand for ledger::RelayCommand {
        Lease { holder: String },
        EndLease { holder: String },
        Progress { holder: Option<String>, outputs: Vec<OutputProgress> },
        Request { action: RelayAction, name: String },
        Answer { id: u64, answer: String, has_failed: bool },
    }
}

stored! {
    pub struct OutputProgress for ledger::OutputProgress {
        name: String,
        position: Option<String>,
        since: Option<Timestamp>,
        activity: Option<OutputActivity>,
        delivered: u64,
        refused: Vec<RefusedEvent>,
        accepted: Vec<String>,
    }
}

stored! {
    pub enum OutputActivity for ledger::OutputActivity {
        Sending, Waiting { why: String }, Paused { why: String },
    }
}

stored! {
    pub struct RefusedEvent for ledger::RefusedEvent { id: String, reason: String, at: Timestamp }
}

stored! {
    pub enum RelayAction for ledger::RelayAction {
        TestOutput,
        TestChannel,
        Retry,
        Replay { since: Timestamp },
        Forget,
    }
}

stored! {
    pub struct RelayRequest for ledger::RelayRequest {
        id: u64,
        action: RelayAction,
        name: String,
        by: String,
        at: Timestamp,
        answer: Option<RelayAnswer>,
    }
}

stored! {
    pub struct RelayAnswer for ledger::RelayAnswer { at: Timestamp, text: String, has_failed: bool }
}

stored! {
    pub struct Lease for ledger::Lease { holder: String, until: Timestamp }
}
