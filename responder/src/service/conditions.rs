//! Checks regularly which conditions of the host need an operator's attention.

use super::{Service, cluster_time::off_by};
use crate::{
    backend::Backend,
    clock::now,
    conditions::{CLOCK_OFF, clock_off, firewall_bypassed, rules_unloadable, sessions_unseen, version_old},
};
use netguard_daemon::clock;
use netguard_proto::convert::Condition;
use std::path::Path;

impl<B: Backend> Service<B> {
    /// Checks all conditions. New ones are logged; every change is shown in the metrics and reported.
    pub(super) fn update_conditions(&mut self) {
        let sessions = sessions_unseen(&self.host.borrow().sessions_seen);
        let was_off = self.conditions.iter().any(|condition| condition.name == CLOCK_OFF);
        let clock = off_by(clock::wall(), now(), was_off).map(|apart| clock_off(&apart));
        let left_out = self.enforcer.mirror.ignored_count(now());
        let old = (left_out > 0).then(|| version_old(left_out));
        let unloadable =
            self.saved_rules.unloadable_reason(Path::new("/")).map(|why| rules_unloadable(why.to_owned()));
        let bypassed = self.bypass.as_ref().and_then(|found| found.borrow().clone()).map(firewall_bypassed);
        let current: Vec<Condition> =
            sessions.into_iter().chain(clock).chain(old).chain(unloadable).chain(bypassed).collect();
        if current == self.conditions {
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
