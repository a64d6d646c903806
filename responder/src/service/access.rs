//! Keeps the access rules current with the cluster's settings and the never-block lists.

use super::Service;
use crate::{
    access::{Access, stored},
    backend::Backend,
    clock::now,
    emergency_stop::ACCESS_FILE,
    host::SessionsSeen,
};
use netguard_core::{
    change::SetDigest,
    decision::{DecisionId, Ports},
    net::{AddressSet, Prefix, builtin_never_block},
    time::Timestamp,
};
use netguard_proto::v1;
use std::{
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::time::Instant;

/// New counts are reported at this interval, and all other changes at once.
const COUNTS_EVERY_SECONDS: u64 = 5;
/// The stored rules need the allowlist, which is stored with the decisions.
const STORE_ALLOWLIST_AFTER: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct AccessState {
    rules: Access,
    /// The never-block lists with which the rules were applied.
    applied: Option<(SetDigest, AddressSet)>,
    pub(super) report: v1::AccessReport,
    reported_at: Timestamp,
    file: Option<PathBuf>,
}

impl<B: Backend> Service<B> {
    pub(crate) fn with_access(mut self, rules: Access, directory: &Path) -> Self {
        self.access.rules = rules;
        let file = self.access.file.insert(directory.join(ACCESS_FILE));
        if let Some(settings) = stored::read(file) {
            self.access.rules.receive(settings);
        }
        self.access.report = self.access.rules.report(false);
        self
    }

    pub(super) fn receive_access(&mut self, mut settings: v1::AccessSettings) {
        let ids = std::mem::take(&mut settings.challengeable);
        if self.access.rules.receive(settings) {
            self.access.applied = None;
        }
        self.enforcer.set_challengeable(
            ids.as_chunks().0.iter().map(|id| DecisionId(u128::from_be_bytes(*id))).collect(),
        );
    }

    pub(super) fn follow_access(&mut self) {
        self.enforcer.follow_challenges();
        if self.stored.unconfirmed.as_ref().unwrap_or(&self.enforcer.mirror).position().is_none() {
            return;
        }
        if self.access.applied.is_none()
            || self.access.rules.is_in_use()
            || self.access.rules.refuses_probes()
        {
            self.apply_access();
        }
        self.report_access(now());
    }

    fn apply_access(&mut self) {
        let state = &mut self.access;
        let host = self.host.borrow().clone();
        let allowed =
            self.stored.unconfirmed.as_ref().unwrap_or(&self.enforcer.mirror).desired().cluster_never_block();
        let needed: AddressSet =
            host.never_block.iter().chain(&builtin_never_block()).map(|it| it.prefix).collect();
        let inputs = Some((allowed.digest(), needed.clone()));
        if state.applied != inputs {
            if let Some(file) = state.file.as_ref().filter(|_| state.applied.is_none()) {
                stored::write(file, state.rules.whole_settings());
            }
            if state.rules.is_in_use() {
                self.save_peers_at = self.save_peers_at.min(Instant::now() + STORE_ALLOWLIST_AFTER);
            }
            state.applied = inputs;
            let peers = &self.enforcer.peer_protection.peers;
            // Where logins cannot be recognised, each open connection to SSH may be one.
            let is_blind = matches!(host.sessions_seen, SessionsSeen::None(_));
            let is_known = |address, port| {
                is_blind && Ports::Ssh.contains(port)
                    || host.management_peers.iter().any(|it| it.ip() == address)
                    || peers.within(&Prefix::host(address)).next().is_some()
            };
            state.rules.apply([allowed.entries().map(|it| it.prefix).collect(), needed], is_known);
        }
    }

    fn report_access(&mut self, now: Timestamp) {
        let state = &mut self.access;
        let report =
            state.rules.report(self.coverage.bypassed.is_some() || !self.coverage.interfaces.is_empty());
        if report != state.report
            && (report.outline() != state.report.outline()
                || now.since(state.reported_at).as_secs() >= COUNTS_EVERY_SECONDS)
        {
            (state.report, state.reported_at, self.report_due) = (report, now, true);
        }
    }
}
