//! The task that keeps the access rules in the firewall, and reads their counters.

use crate::{
    backend::{AccessFirewall, BackendError},
    emergency_stop::EmergencyStop,
};
use netguard_access::PortRule;
use netguard_daemon::ticks;
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::sync::watch;

/// How often the rules are read back, and written again if they are missing.
const CHECK_EVERY: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
struct Plan {
    rules: Vec<PortRule>,
    counters: Vec<Arc<AtomicU64>>,
}

/// The last plan that was tried, and why it failed.
type Outcome = (Arc<Plan>, Result<(), String>);

#[derive(Debug)]
pub(crate) struct Kernel {
    wanted: watch::Sender<Arc<Plan>>,
    outcome: watch::Receiver<Outcome>,
}

impl Kernel {
    /// Also returns the task. It changes nothing before the first [`Self::set`].
    pub(crate) fn new(firewall: AccessFirewall, switch: EmergencyStop) -> (Self, impl Future<Output = ()>) {
        let ((wanted, mut plans), (outcomes, outcome)) =
            (watch::channel(Arc::<Plan>::default()), watch::channel((Arc::default(), Ok(()))));
        let task = async move {
            let (mut writer, mut is_idle) = (Writer { firewall, switch, held: None }, true);
            loop {
                tokio::select! {
                    changed = plans.changed() => if changed.is_err() { return },
                    () = ticks::pause(CHECK_EVERY), if !is_idle => {}
                }
                let plan = plans.borrow_and_update().clone();
                let result = writer.follow(&plan).await.map_err(|error| error.to_string());
                is_idle = plan.rules.is_empty() && result.is_ok();
                outcomes.send_modify(|outcome| *outcome = (plan, result));
            }
        };
        (Self { wanted, outcome }, task)
    }

    pub(super) fn set(&self, (rules, counters): (Vec<PortRule>, Vec<Arc<AtomicU64>>)) {
        self.wanted.send_replace(Arc::new(Plan { rules, counters }));
    }

    /// Returns whether the firewall has the latest rules.
    ///
    /// Errors: why it has refused the last ones.
    pub(super) fn is_current(&self) -> Result<bool, String> {
        let (plan, result) = self.outcome.borrow().clone();
        result.map(|()| Arc::ptr_eq(&plan, &self.wanted.borrow()))
    }
}

struct Writer {
    firewall: AccessFirewall,
    switch: EmergencyStop,
    /// What the firewall holds, with the last values of its counters.
    held: Option<(Arc<Plan>, Vec<u64>)>,
}

impl Writer {
    async fn follow(&mut self, plan: &Arc<Plan>) -> Result<(), BackendError> {
        if let Some((held, before)) = self.held.take()
            && let Some(counts) = self.firewall.read(&held.rules).await?
        {
            for ((counter, count), before) in held.counters.iter().zip(&counts).zip(before) {
                counter.fetch_add(count.saturating_sub(before), Ordering::Relaxed);
            }
            self.held = (held.rules == plan.rules).then(|| (plan.clone(), counts));
        }
        if self.held.is_none() && !self.switch.is_stopped() {
            self.firewall.replace(&plan.rules).await?;
            self.held = Some((plan.clone(), vec![0; plan.rules.len()]));
        }
        // `panic` may have run during the replacement.
        if self.switch.is_stopped() {
            self.held = None;
            self.firewall.replace(&[]).await?;
            return Err(BackendError::SwitchedOff);
        }
        Ok(())
    }
}
