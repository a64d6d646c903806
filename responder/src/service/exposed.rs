//! Gives the firewall the exposed Services of a Kubernetes cluster, and stores them for a start without a coordinator.

use super::Service;
use crate::{
    backend::{Backend, BackendError},
    clock::now,
    emergency_stop::SERVICES_FILE,
};
use netguard_core::exposed::ExposedServices;
use netguard_daemon::replace;
use netguard_proto::v1;
use prost::Message as _;
use std::{
    fs,
    path::{Path, PathBuf},
};

#[derive(Debug, Default)]
pub(crate) struct StoredServices {
    file: Option<PathBuf>,
    current: ExposedServices,
}

impl StoredServices {
    /// Reads the Services in a data directory. Without a usable file, there are none until a coordinator sends them.
    pub(crate) fn read(directory: &Path) -> Self {
        let file = directory.join(SERVICES_FILE);
        let wire = fs::read(&file).ok().and_then(|bytes| v1::ExposedServices::decode(bytes.as_slice()).ok());
        Self { current: wire.and_then(|wire| wire.try_into().ok()).unwrap_or_default(), file: Some(file) }
    }

    pub(crate) fn current(&self) -> &ExposedServices {
        &self.current
    }

    fn replace(&mut self, services: ExposedServices) {
        let bytes = v1::ExposedServices::from(&services).encode_to_vec();
        self.current = services;
        if let Some(file) = &self.file
            && let Err(error) = replace::file_without_sync(file, &bytes, 0o600)
        {
            tracing::warn!(file = %file.display(), %error, "cannot store the exposed Services: check the disk");
        }
    }
}

impl<B: Backend> Service<B> {
    /// Continues from the Services that the firewall has been given.
    pub(crate) fn with_services(self, services: StoredServices) -> Self {
        Self { services, ..self }
    }

    pub(super) async fn receive_services(&mut self, wire: v1::ExposedServices) {
        let Ok(services) = ExposedServices::try_from(wire) else {
            return self.dropped.count("subscription", "invalid_services");
        };
        if services == self.services.current {
            return;
        }
        let backend = self.enforcer.backend_mut();
        backend.set_services(&services);
        match backend.apply(&[], now()).await {
            Ok(()) | Err(BackendError::SwitchedOff) => {}
            Err(error) => {
                tracing::warn!(%error, "the firewall refused the rules for the exposed Services");
                self.verify_schedule.failed(tokio::time::Instant::now());
            }
        }
        self.services.replace(services);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::exposed::ExposedService;

    #[test]
    fn the_last_services_return_after_a_restart_unless_their_file_is_damaged() {
        let directory = tempfile::tempdir().unwrap();
        let services = ExposedServices::new(vec![ExposedService::balanced("a/b", &[], &[(443, 30_443)])]);
        StoredServices::read(directory.path()).replace(services.clone());
        assert_eq!(StoredServices::read(directory.path()).current, services);

        fs::write(directory.path().join(SERVICES_FILE), [0xff; 9]).unwrap();
        assert!(StoredServices::read(directory.path()).current.is_empty());
    }
}
