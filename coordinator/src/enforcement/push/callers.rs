//! Lets responders find the owners of their hosts' signs.

use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    sign::{Owner, Sign, Watch},
    trace::TraceParent,
};
use netguard_ledger::{Actor, Command, Ledger, RequestId};
use netguard_proto::v1;
use netguard_suspects::{CallerReport, Suspects};
use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError, Weak},
};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use tonic::Status;

/// Wakes the subscriber of a host whose signs have changed, since a scan may be over before the next digest.
#[derive(Debug, Default)]
pub(super) struct WatchChanges(Mutex<HashMap<String, Weak<Notify>>>);

impl WatchChanges {
    pub(super) fn start(consensus: Consensus, stop: CancellationToken) -> Arc<Self> {
        let changes = Arc::new(Self::default());
        tokio::spawn(stop.run_until_cancelled_owned(changes.clone().run(consensus)));
        changes
    }

    pub(super) fn subscribe(&self, host: &str) -> Arc<Notify> {
        let mut subscribers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if subscribers.len() == subscribers.capacity() {
            subscribers.retain(|_, it| it.strong_count() > 0);
        }
        let changed = Arc::default();
        subscribers.insert(host.to_owned(), Arc::downgrade(&changed));
        changed
    }

    async fn run(self: Arc<Self>, consensus: Consensus) {
        let mut applied = consensus.applied();
        let mut before = consensus.ledger().suspects().clone();
        while applied.changed().await.is_ok() {
            let after = consensus.ledger().suspects().clone();
            if !after.hosts.ptr_eq(&before.hosts) {
                self.wake(&before, &after);
            }
            before = after;
        }
    }

    fn wake(&self, before: &Suspects, after: &Suspects) {
        let changed = after
            .hosts
            .iter()
            .filter(|(host, new)| before.hosts.get(*host).is_none_or(|old| !std::ptr::eq(old, *new)));
        let subscribers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        changed.filter_map(|(host, _)| subscribers.get(host)?.upgrade()).for_each(|it| it.notify_one());
    }
}

/// Returns the calls that a host has to watch.
pub(super) fn watches(ledger: &Ledger, host: &str) -> Vec<String> {
    if !ledger.collects_signs() {
        return Vec::new();
    }
    ledger.suspects().watches(host, now()).iter().map(Watch::to_string).collect()
}

/// Stores the findings of a host's responder, unless the ledger has them.
pub(super) async fn record(
    consensus: &Consensus,
    host: String,
    wire: v1::CallerReport,
) -> Result<(), Status> {
    let fit = |text: &str| Sign::fit(text, Sign::MAX_NAME);
    let read = |it: &v1::LocalCaller| {
        (fit(&it.watch), Owner { user: fit(&it.user), unit: fit(&it.unit), program: fit(&it.program) })
    };
    let callers = wire.callers.iter().take(Watch::MAX).map(read).collect();
    let report = CallerReport { host, callers, problem: Sign::fit(&wire.problem, Sign::MAX_TEXT) };
    let ledger = consensus.ledger();
    if ledger.suspects().with_callers(&report, now()).is_none() {
        return Ok(());
    }
    let actor = Actor::Judge(consensus.node_id());
    let command = Command::Callers(Box::new(report));
    let proposed = consensus.propose(RequestId(rand::random()), actor, TraceParent::default(), command).await;
    proposed.map(drop).map_err(|error| Status::unavailable(error.to_string()))
}
