//! Answers root on this host, and stores the lifts and the reasons of decisions for that.

use super::{ReceivedChanges, Service};
use crate::{
    backend::Backend,
    clock::now,
    emergency_stop::EmergencyStop,
    enforcer::lifts::{HAS_HOLE, LIFTED, Lifts, concerns},
    local::{Answer, Call, Found, Message, Request, TEST_BLOCK_TIME},
};
use netguard_core::plan::Element;
use netguard_daemon::{identity::Identity, replace};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    net::IpAddr,
    path::PathBuf,
    sync::Arc,
};
use tokio::sync::{mpsc, watch};

/// About 1 MiB. Those of ended decisions are dropped each minute.
const MAX_REASONS: usize = 4_096;

/// The state of this host that is no part of the cluster's.
#[derive(Debug, Default)]
pub(crate) struct Local {
    pub(crate) calls: Option<mpsc::Receiver<Call>>,
    pub(crate) file: Option<PathBuf>,
    pub(crate) emergency_stop: Option<EmergencyStop>,
    pub(crate) identity: Option<watch::Receiver<Arc<Identity>>>,
    /// Whether the identity was enrolled on another machine.
    pub(crate) is_copy: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Notes {
    lifts: Lifts,
    /// By the ids of decisions.
    reasons: BTreeMap<String, String>,
    /// The revision at which they were stored, unless a reason has arrived since.
    #[serde(skip)]
    stored_at: Option<u64>,
}

impl Notes {
    pub(super) fn add(&mut self, reasons: HashMap<String, String>) {
        self.stored_at.take_if(|_| !reasons.is_empty());
        self.reasons.extend(reasons.into_iter().take(MAX_REASONS.saturating_sub(self.reasons.len())));
    }
}

impl Local {
    pub(super) async fn next_call(&mut self) -> Option<Call> {
        self.calls.as_mut()?.recv().await
    }
}

impl<B: Backend> Service<B> {
    pub(crate) fn with_local(mut self, local: Local) -> Self {
        let stored = local.file.as_ref().and_then(|file| std::fs::read(file).ok());
        let notes: Notes = stored.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default();
        self.enforcer.lifts.clone_from(&notes.lifts);
        Self { local, notes, ..self }
    }

    /// Takes the name in the certificate, by which rollouts select their canaries.
    pub(super) fn follow_name(&mut self) {
        if let Some(identity) = &self.local.identity {
            self.enforcer.mirror.set_own_name(&identity.borrow().spiffe.id);
        }
    }

    pub(super) async fn take_call(&mut self, (message, caller): Call) {
        match message {
            Message::About(request) => drop(caller.send(self.answer(request).await)),
            Message::List => drop(caller.send(Ok(self.list()))),
            // No verification may run in between, since it would report these elements as another program's.
            Message::BlockTestClients => {
                let blocked = self.enforcer.block_test_clients(now()).await;
                drop(caller.send(blocked.map(|()| Vec::new()).map_err(|error| error.to_string())));
                tokio::time::sleep(TEST_BLOCK_TIME).await;
                self.enforcer.release_test_clients(now()).await;
            }
        }
    }

    pub(super) async fn answer(&mut self, request: Request) -> Answer {
        let (address, before) = (request.address(), self.find(request.address()));
        match request {
            Request::Lift(_) if !before.is_empty() => drop(self.enforcer.lifts.insert(address, None)),
            Request::Restore(_) => drop(self.enforcer.lifts.remove(&address)),
            Request::Lift(_) | Request::Explain(_) => return Ok(before),
        }
        tracing::warn!(?request, "root has changed the blocks of this host");
        if self.enforcer.mirror.position().is_some() {
            self.enforcer.mark_all_changed();
            self.enforce(ReceivedChanges { has_changes: true, ..ReceivedChanges::default() }).await;
        }
        self.save_notes();
        if matches!(request, Request::Restore(_)) {
            return Ok(self.find(address));
        }
        self.enforcer.remove_rules_for(address, now()).await.map_err(|error| error.to_string())?;
        self.enforcer.answer_from_firewall(self.stored.unconfirmed.as_ref());
        Ok(before.into_iter().map(|found| Found { why_not: Some(LIFTED.to_owned()), ..found }).collect())
    }

    /// Lists the elements of the firewall.
    fn list(&mut self) -> Vec<Found> {
        if self.local.emergency_stop.as_mut().is_some_and(EmergencyStop::is_stopped) {
            return Vec::new();
        }
        let desired = self.stored.unconfirmed.as_ref().unwrap_or(&self.enforcer.mirror).desired();
        let current = self.enforcer.rules().filter(|(_, expires_at)| *expires_at > now());
        let describe = |(element, expires_at): (Element, _)| {
            let decision = desired.entry_behind(&element).map(|entry| entry.decision.to_string());
            Found {
                rule: element.to_string(),
                reason: decision.as_ref().and_then(|id| self.notes.reasons.get(id)).cloned(),
                decision,
                expires_at,
                why_not: self.enforcer.ineffective_reason(&element).map(str::to_owned),
            }
        };
        current.map(describe).collect()
    }

    fn find(&self, address: IpAddr) -> Vec<Found> {
        let (desired, rules) = (
            self.stored.unconfirmed.as_ref().unwrap_or(&self.enforcer.mirror).desired(),
            self.enforcer.rules_for(address, now()),
        );
        let entries = desired
            .entries()
            .map(|entry| (Element::from_entry(&entry), entry.expires_at, Some(entry.decision)));
        let mut found: Vec<_> = entries
            .filter(|(element, expires_at, _)| *expires_at > now() && concerns(element, address))
            // An allowed address is a hole in the block of its network.
            .filter(|(element, ..)| {
                self.enforcer.is_lifted_for(element, address)
                    || desired.parts_of(*element).any(|part| concerns(&part, address))
            })
            .collect();
        if found.is_empty() {
            found.extend(rules.iter().map(|(element, expires_at)| (*element, *expires_at, None)));
        }
        let no_rule = match self.enforcer.mirror.position() {
            Some(_) => "the firewall has no rule for this address",
            None => "the firewall gets no rule for this address until a coordinator answers",
        };
        found
            .into_iter()
            .map(|(element, expires_at, id)| {
                let decision = id.map(|id| id.to_string());
                let why_not = self
                    .enforcer
                    .ineffective_reason(&element)
                    .filter(|why| *why != HAS_HOLE)
                    .or(self.enforcer.is_lifted_for(&element, address).then_some(LIFTED))
                    .or(rules.is_empty().then_some(no_rule));
                Found {
                    rule: element.to_string(),
                    reason: decision.as_ref().and_then(|id| self.notes.reasons.get(id)).cloned(),
                    decision,
                    expires_at,
                    why_not: why_not.map(str::to_owned),
                }
            })
            .collect()
    }

    /// Drops the notes on ended decisions, and stores the others.
    pub(super) fn save_notes(&mut self) {
        let revision = Some(self.revision());
        let (Notes { lifts, reasons, stored_at }, enforcer) = (&mut self.notes, &mut self.enforcer);
        let is_empty = lifts.is_empty() && reasons.is_empty();
        if *lifts == enforcer.lifts && (is_empty || std::mem::replace(stored_at, revision) == revision) {
            return;
        }
        if enforcer.mirror.position().is_some() {
            let lifted = enforcer.lifts.values().flatten().flatten().copied();
            let mut ended: BTreeSet<_> =
                reasons.keys().filter_map(|id| id.parse().ok()).chain(lifted).collect();
            for entry in enforcer.mirror.desired().entries() {
                ended.remove(&entry.decision);
            }
            reasons.retain(|id, _| id.parse().is_ok_and(|id| !ended.contains(&id)));
            enforcer.lifts.retain(|_, lifted| {
                lifted.as_ref().is_none_or(|ids| ids.iter().any(|id| !ended.contains(id)))
            });
        }
        lifts.clone_from(&enforcer.lifts);
        if let (Some(file), Ok(bytes)) = (&self.local.file, serde_json::to_vec(&self.notes))
            && let Err(error) = replace::file_without_sync(file, &bytes, 0o600)
        {
            tracing::warn!(file = %file.display(), %error, "cannot store the local unblocks: check the disk");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lifts_of_each_release_are_read() {
        for release in ["0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let file = &std::path::Path::new(&fixtures).join("local.json");
            let stored = std::fs::read(file).unwrap();
            let read = serde_json::from_slice::<Notes>(&stored).unwrap();
            assert_eq!(serde_json::to_vec(&read).unwrap(), stored);
            assert_eq!(read.lifts.len(), 1);
        }
    }
}
