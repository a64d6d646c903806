//! The firewalld backend: our own nftables table beside firewalld's, and firewalld's D-Bus interface for its
//! state.
//!
//! Nothing is put *into* firewalld, for reasons that docs/adr/0008-firewalld-and-ufw.md explains with
//! measurements: its sets have no timeouts, its zones let established connections pass, a new zone needs a
//! reload, and a reload empties its sets. Our chains run before firewalld's (priority -10 instead of 10), and
//! a packet that they drop is dropped whatever a zone accepts. `firewall-cmd --reload`, `--complete-reload`,
//! and a restart or stop of firewalld do not touch our table.
//!
//! Invariants: on start, a host without a running firewalld is an error. Later, our rules stay in force if
//! firewalld stops.

mod bus;

use super::{Backend, BackendError, Nftables, Survey, Treatment, persistent::Persistent};
use bus::Bus;
use netguard_core::time::Timestamp;
use std::path::Path;

/// The backend for a host that uses firewalld.
#[derive(Debug)]
pub struct Firewalld {
    table: Persistent<Nftables>,
    bus: Bus,
    /// Whether firewalld was running at the last check; `None` before the first one.
    was_running: Option<bool>,
}

impl Firewalld {
    /// Stores the schedule in `state_dir`.
    #[must_use]
    pub fn new(treatment: Treatment, state_dir: &Path) -> Self {
        Self {
            table: Persistent::new(Nftables::new(treatment), state_dir),
            bus: Bus::default(),
            was_running: None,
        }
    }

    /// Looks for firewalld on another message bus than the system's (an address as in
    /// `DBUS_SYSTEM_BUS_ADDRESS`).
    #[must_use]
    pub fn at_bus(mut self, address: &str) -> Self {
        self.bus = Bus::with_address(address.to_owned());
        self
    }

    /// Errors: firewalld is not running at the first check. Later this is only logged, since our table does
    /// not depend on it.
    async fn check_running(&mut self) -> Result<(), BackendError> {
        let runs = match (self.bus.is_running().await, self.was_running) {
            (Ok(false), None) => {
                return Err(BackendError::NotRunning {
                    service: "firewalld",
                    start: "systemctl start firewalld",
                });
            }
            (Err(error), None) => return Err(error),
            (Ok(runs), _) => runs,
            (Err(error), Some(_)) => {
                tracing::debug!(%error, "the state of firewalld is unknown");
                false
            }
        };
        match (self.was_running, runs) {
            (Some(true), false) => {
                tracing::warn!(
                    "firewalld stopped: NetGuard's rules stay in force, the operator's rules do not"
                );
            }
            (Some(false), true) => tracing::info!("firewalld is running again"),
            (None, true) => match self.bus.state().await {
                Ok(state) if state == "RUNNING" => {}
                Ok(state) => tracing::warn!(
                    state,
                    "firewalld could not load its configuration: see `journalctl -u firewalld`"
                ),
                Err(error) => tracing::debug!(%error, "firewalld does not answer"),
            },
            _ => {}
        }
        self.was_running = Some(runs);
        Ok(())
    }
}

impl super::Layer for Firewalld {
    type Inner = Persistent<Nftables>;

    fn inner(&self) -> &Self::Inner {
        &self.table
    }

    fn inner_mut(&mut self) -> &mut Self::Inner {
        &mut self.table
    }

    fn name(&self) -> &'static str {
        "firewalld"
    }

    async fn survey(&mut self, now: Timestamp) -> Result<Survey, BackendError> {
        self.check_running().await?;
        Backend::survey(&mut self.table, now).await
    }

    async fn changed_by_others(&mut self) -> bool {
        // Both are called, because each resets its state.
        let signalled = self.bus.take_changed();
        Backend::changed_by_others(&mut self.table).await || signalled
    }

    async fn wait_for_change(&mut self) {
        self.bus.wait_for_signal().await;
    }
}
