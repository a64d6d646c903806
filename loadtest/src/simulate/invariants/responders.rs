//! A responder gets every revision once and in order, also when it changes coordinators, and has the ledger's
//! decisions.

use crate::simulate::cluster::Cluster;
use netguard_core::{
    decision::{Target, Verb},
    rollout::{Hold, RolloutId},
};
use netguard_ledger::{Change, Entry, Ledger, SetDigest};
use netguard_proto::{
    convert::{self, ConvertError},
    v1::{self, push::Of},
};
use std::{collections::BTreeMap, time::Duration};
use tokio::sync::mpsc::{self, error::TryRecvError};
use tonic::Status;

/// Longest time after which a responder connects to another coordinator.
const MAX_STAY: Duration = Duration::from_secs(3);

/// A responder's state, built from the pushes only.
#[derive(Debug, Default)]
pub(in crate::simulate) struct Responder {
    pushes: Option<mpsc::Receiver<Result<Box<v1::Push>, Status>>>,
    leaves_at: Duration,
    ledger_id: String,
    revision: u64,
    entries: BTreeMap<(Verb, Target), Entry>,
    holds: BTreeMap<RolloutId, Hold>,
    /// The entries and holds of a snapshot that is not complete yet.
    incoming: (Vec<Entry>, Vec<Hold>),
    /// The changes of a revision that is not complete yet.
    changes: Vec<Change>,
}

impl Responder {
    /// Applies what has arrived, and connects again if necessary.
    pub(in crate::simulate) fn step(&mut self, cluster: &mut Cluster) -> Result<(), String> {
        if cluster.now >= self.leaves_at {
            self.disconnect();
        }
        while let Some(pushes) = &mut self.pushes {
            match pushes.try_recv() {
                Ok(Ok(push)) => self.receive(*push)?,
                Err(TryRecvError::Empty) => return Ok(()),
                // The coordinator has lost its power, or redirects its responders to another one.
                Ok(Err(_)) | Err(TryRecvError::Disconnected) => self.disconnect(),
            }
        }
        let request = v1::SubscribeRequest {
            from_revision: self.revision,
            ledger_id: self.ledger_id.clone(),
            at_least: self.revision,
            ..v1::SubscribeRequest::default()
        };
        if let Some(at) = cluster.random_running() {
            self.pushes = cluster.machines.get(&at).and_then(|machine| machine.subscribe(request));
            self.leaves_at = cluster.now + cluster.random.duration(Duration::ZERO, MAX_STAY);
        }
        Ok(())
    }

    fn disconnect(&mut self) {
        self.pushes = None;
        self.incoming = Default::default();
        self.changes.clear();
    }

    fn receive(&mut self, push: v1::Push) -> Result<(), String> {
        let malformed = |error: ConvertError| format!("a push cannot be read: {error}");
        match push.of {
            Some(Of::Snapshot(part)) => self.take_snapshot(part.try_into().map_err(malformed)?),
            Some(Of::Delta(delta)) => self.take_delta(delta.try_into().map_err(malformed)?),
            Some(Of::Digest(digest)) => self.compare(&digest.try_into().map_err(malformed)?),
            None => Ok(()),
        }
    }

    fn take_snapshot(&mut self, part: convert::SnapshotPart) -> Result<(), String> {
        if part.ledger_id == self.ledger_id && part.revision < self.revision {
            return Err(format!(
                "a responder at revision {} got the state of {}",
                self.revision, part.revision
            ));
        }
        self.incoming.0.extend(part.entries);
        self.incoming.1.extend(part.holds);
        if part.last {
            let (entries, holds) = std::mem::take(&mut self.incoming);
            self.entries = entries.into_iter().map(|entry| ((entry.verb, entry.target), entry)).collect();
            self.holds = holds.into_iter().map(|hold| (hold.rollout, hold)).collect();
            (self.ledger_id, self.revision) = (part.ledger_id, part.revision);
        }
        Ok(())
    }

    fn take_delta(&mut self, delta: convert::Delta) -> Result<(), String> {
        if delta.previous != self.revision || delta.revision <= delta.previous {
            return Err(format!(
                "a responder at revision {} got the changes from {} to {}",
                self.revision, delta.previous, delta.revision
            ));
        }
        self.changes.extend(delta.changes);
        if !delta.more {
            std::mem::take(&mut self.changes).into_iter().for_each(|change| self.apply(change));
            self.revision = delta.revision;
        }
        Ok(())
    }

    fn apply(&mut self, change: Change) {
        match change {
            Change::Put(entry) => _ = self.entries.insert((entry.verb, entry.target), entry),
            Change::Remove { verb, target } => _ = self.entries.remove(&(verb, target)),
            Change::Hold(hold) => _ = self.holds.insert(hold.rollout, hold),
            Change::Release(rollout) => _ = self.holds.remove(&rollout),
            Change::NeverBlock(_)
            | Change::NeverBlockPut(_)
            | Change::NeverBlockRemove(_)
            | Change::ThrottlePerMinute(_) => {}
        }
    }

    fn digest(&self) -> SetDigest {
        let mut digest = SetDigest::from_entries(self.entries.values());
        self.holds.values().for_each(|hold| digest.insert_hold(hold));
        digest
    }

    fn compare(&self, digest: &convert::Digest) -> Result<(), String> {
        if digest.revision != self.revision || digest.entries != self.digest() {
            return Err(format!(
                "a responder at revision {} has other decisions than the digest of revision {}",
                self.revision, digest.revision
            ));
        }
        Ok(())
    }

    /// Returns whether the responder has everything in this ledger, or `None` until it has reached its revision.
    pub(in crate::simulate) fn matches(&self, ledger: &Ledger) -> Option<bool> {
        let has_arrived = self.ledger_id == ledger.id() && self.revision == ledger.revision();
        has_arrived.then(|| self.digest() == ledger.digest())
    }
}
