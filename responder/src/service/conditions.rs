//! Checks regularly which conditions of the host need an operator's attention.

use super::{Service, cluster_time::off_by};
use crate::{
    backend::Backend,
    clock::now,
    conditions::{
        CLOCK_OFF, clock_off, decisions_withheld, ebpf_failing, firewall_bypassed, rules_unloadable,
        sessions_unseen, version_old,
    },
};
use netguard_core::alert::DECISIONS_WITHHELD;
use netguard_daemon::clock;
use netguard_proto::convert::Condition;
use std::path::Path;
use tokio::time::Instant;

impl<B: Backend> Service<B> {
    /// Reports a new coverage at once, so that no report calls a decision effective that packets bypass. The same
    /// holds for blocks that are withheld.
    pub(super) fn follow_coverage(&mut self) {
        let withheld = decisions_withheld(&self.enforcer.peer_protection.guard);
        let reported = self.conditions.iter().find(|condition| condition.name == DECISIONS_WITHHELD);
        if self.enforcer.backend().coverage() != self.coverage || withheld.as_ref() != reported {
            self.update_conditions();
        }
    }

    /// Checks all conditions. New ones are logged; every change is shown in the metrics and reported.
    pub(super) fn update_conditions(&mut self) {
        let sessions = sessions_unseen(&self.host.borrow().sessions_seen);
        let was_off = self.conditions.iter().any(|condition| condition.name == CLOCK_OFF);
        let clock = off_by(clock::wall(), now(), was_off).map(|apart| clock_off(&apart));
        let left_out = self.enforcer.mirror.ignored_count(now());
        let old = (left_out > 0).then(|| version_old(left_out));
        let unloadable =
            self.saved_rules.unloadable_reason(Path::new("/")).map(|why| rules_unloadable(why.to_owned()));
        let before = std::mem::replace(&mut self.coverage, self.enforcer.backend().coverage());
        let bypassed = self.coverage.bypassed.clone().map(firewall_bypassed);
        let failing = self.coverage.failure.clone().map(ebpf_failing);
        let withheld = decisions_withheld(&self.enforcer.peer_protection.guard);
        let is_stopped = self.local.emergency_stop.as_mut().is_some_and(|switch| switch.is_stopped());
        let current: Vec<Condition> = [sessions, clock, old, unloadable, bypassed, failing, withheld]
            .into_iter()
            .flatten()
            .chain(crate::conditions::of_host(is_stopped, self.local.is_copy))
            .chain(self.host.borrow().nginx.clone())
            .collect();
        if before != self.coverage {
            self.probe_schedule.probe_soon(Instant::now());
        } else if current == self.conditions {
            return;
        }
        let was_present =
            |condition: &Condition| self.conditions.iter().any(|before| before.name == condition.name);
        for condition in current.iter().filter(|condition| !was_present(condition)) {
            tracing::warn!(condition = condition.name, "{}", condition.what);
        }
        self.metrics.conditions(current.iter().map(|condition| condition.name.as_str()));
        self.conditions = current;
        self.report();
    }
}
