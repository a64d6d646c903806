//! The certificate authorities of a running coordinator, which a rotation replaces.

use crate::{
    authority::{Authorities, AuthorityError, AuthoritySet, lifetime_of},
    services::Services,
};
use arc_swap::ArcSwap;
use netguard_core::identity::Role;
use netguard_ledger::Ledger;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio::sync::{Mutex, MutexGuard, watch};

/// Shortest lifetime of a certificate. Its dates are in whole seconds, and it is renewed after half of the time.
const MIN_LIFETIME: Duration = Duration::from_secs(4);

/// The authorities of this coordinator, in memory and on its disk.
#[derive(Debug)]
pub struct KeyRing {
    data_dir: PathBuf,
    set: ArcSwap<AuthoritySet>,
    /// Counts the changes, after each of which this coordinator renews its own certificates.
    changes: watch::Sender<u64>,
    /// Held by whoever changes the set.
    changing: Mutex<()>,
    longest_lifetime: Duration,
    services: Services,
}

impl KeyRing {
    /// Reads the authorities in `data_dir`. Certificates of agents and admins are valid for `longest_lifetime` at most.
    ///
    /// Errors: see [`AuthoritySet::open`].
    pub fn open(data_dir: &Path, longest_lifetime: Duration) -> Result<Self, AuthorityError> {
        Ok(Self {
            data_dir: data_dir.to_owned(),
            set: ArcSwap::from_pointee(AuthoritySet::open(data_dir)?),
            changes: watch::Sender::new(0),
            changing: Mutex::new(()),
            longest_lifetime: longest_lifetime.max(MIN_LIFETIME),
            services: Services::default(),
        })
    }

    /// Sets the Services whose names the certificates of coordinators and responders contain.
    #[must_use]
    pub fn with_services(self, services: Services) -> Self {
        Self { services, ..self }
    }

    #[must_use]
    pub const fn services(&self) -> &Services {
        &self.services
    }

    #[must_use]
    pub fn set(&self) -> Arc<AuthoritySet> {
        self.set.load_full()
    }

    /// Returns the authorities whose certificates coordinators present to agents, and that sign heads of the audit trail.
    #[must_use]
    pub fn presented(&self) -> Arc<Authorities> {
        Arc::clone(self.set.load().presented())
    }

    /// Returns the authorities that sign certificates according to the ledger. So what is signed after a command was applied has the
    /// authority that all coordinators expect.
    #[must_use]
    pub fn signing(&self, ledger: &Ledger) -> Arc<Authorities> {
        let set = self.set.load();
        match &set.next {
            Some(next) if ledger.authorities().signs_with(&next.authorities.digest()) => {
                Arc::clone(&next.authorities)
            }
            _ => Arc::clone(set.signing()),
        }
    }

    /// Returns the lifetime of new certificates for `role`. The limit applies to those of agents and admins.
    #[must_use]
    pub fn lifetime(&self, role: Role) -> Duration {
        let usual = lifetime_of(role);
        if matches!(role, Role::Bouncer | Role::Coordinator) {
            usual
        } else {
            usual.min(self.longest_lifetime)
        }
    }

    /// Returns a receiver that changes whenever an authority was added or withdrawn.
    #[must_use]
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// Waits until nobody else changes the authorities.
    pub(super) async fn lock(&self) -> MutexGuard<'_, ()> {
        self.changing.lock().await
    }

    /// Changes the authorities on the disk and in memory. The caller has the lock.
    pub(super) fn change(
        &self,
        _lock: &MutexGuard<'_, ()>,
        change: impl FnOnce(&AuthoritySet, &Path) -> Result<AuthoritySet, AuthorityError>,
    ) -> Result<(), AuthorityError> {
        let changed = change(&self.set.load(), &self.data_dir)?;
        self.set.store(Arc::new(changed));
        self.changes.send_modify(|count| *count += 1);
        Ok(())
    }
}
