//! The relay: its lease, its outputs and the requests to it.

use crate::{
    Lease, OutputActivity, OutputProgress, OutputState, RefusedEvent, RelayAction, RelayAnswer, RelayCommand,
    RelayRequest, relay::Relay, stored::standard::Map,
};
use netguard_core::time::Timestamp;

stored! {
    enum RelayCommand {
        Lease { holder: String },
        EndLease { holder: String },
        Progress { holder: Option<String>, outputs: Vec<OutputProgress> },
        Request { action: RelayAction, name: String },
        Answer { id: u64, answer: String, has_failed: bool },
    }
}

stored! {
    struct OutputProgress {
        name: String,
        position: Option<String>,
        since: Option<Timestamp>,
        activity: Option<OutputActivity>,
        delivered: u64,
        refused: Vec<RefusedEvent>,
        accepted: Vec<String>,
    }
}

stored! { enum OutputActivity { Sending, Waiting { why: String }, Paused { why: String } } }
stored! { struct RefusedEvent { id: String, reason: String, at: Timestamp } }
stored! { enum RelayAction { TestOutput, TestChannel, Retry, Replay { since: Timestamp }, Forget } }

stored! {
    struct RelayRequest {
        id: u64,
        action: RelayAction,
        name: String,
        by: String,
        at: Timestamp,
        answer: Option<RelayAnswer>,
    }
}

stored! { struct RelayAnswer { at: Timestamp, text: String, has_failed: bool } }
stored! { struct Lease { holder: String, until: Timestamp } }

stored! {
    struct Relay {
        lease: Option<Lease>,
        outputs: Map<String, OutputState>,
        requests: Map<u64, RelayRequest>,
        requests_so_far: u64,
    }
}

stored! {
    struct OutputState {
        position: String,
        since: Timestamp,
        activity: OutputActivity,
        delivered: u64,
        reported_at: Timestamp,
        refused: Map<String, RefusedEvent>,
    }
}
