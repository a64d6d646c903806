//! A certificate that an operator provides in files. It is read when a listener starts, and again whenever the
//! files or the CA of the clients change.
//!
//! Invariant: a certificate that cannot be used does not replace the current one. A renewal writes two files, and
//! in between they do not belong together.

use super::tls::{TlsError, browser_config, host_config, https_config};
use crate::drain::Drain;
use anyhow::Context as _;
use arc_swap::ArcSwap;
use rustls::ServerConfig;
use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

/// Interval at which the files and the CA are checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The files of a listener's certificate, and the CA that issues certificates to its clients.
#[derive(Debug, Clone)]
pub struct CertificateFiles {
    /// The setting that names the files, for messages.
    pub setting: &'static str,
    /// A PEM file that begins with the listener's own certificate.
    pub certificate: PathBuf,
    /// A PEM file with the private key.
    pub key: PathBuf,
    /// The CA whose certificates clients may present.
    pub clients_ca: ClientsCa,
}

/// A CA in PEM, which may be replaced while the listener runs.
#[derive(Clone)]
pub struct ClientsCa(Arc<dyn Fn() -> String + Send + Sync>);

impl ClientsCa {
    /// Has the listener use what `current` returns.
    pub fn replaceable(current: impl Fn() -> String + Send + Sync + 'static) -> Self {
        Self(Arc::new(current))
    }
}

impl From<String> for ClientsCa {
    fn from(pem: String) -> Self {
        Self::replaceable(move || pem.clone())
    }
}

impl fmt::Debug for ClientsCa {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientsCa").finish_non_exhaustive()
    }
}

/// Builds TLS settings from a certificate, its key, and the CA of the clients, all in PEM.
type BuildConfig = fn(&str, &str, &str) -> Result<ServerConfig, TlsError>;

/// The content of the two files, and the CA at that moment.
#[derive(Clone, PartialEq, Eq)]
struct Certificates {
    certificate: String,
    key: String,
    clients_ca: String,
}

impl CertificateFiles {
    /// Returns the TLS settings of the listener, which are updated from the files until `drain` starts.
    ///
    /// Errors: a file cannot be read, is not PEM, or does not belong to the other one.
    pub fn watch(self, drain: &Drain) -> anyhow::Result<Arc<ArcSwap<ServerConfig>>> {
        self.watch_for(https_config, drain)
    }

    /// Does the same for a listener on which every client needs a certificate, which may name any host.
    ///
    /// Errors: as [`Self::watch`].
    pub fn watch_for_hosts(self, drain: &Drain) -> anyhow::Result<Arc<ArcSwap<ServerConfig>>> {
        self.watch_for(host_config, drain)
    }

    /// Does the same for a listener of browsers, which are not asked for a certificate.
    ///
    /// Errors: as [`Self::watch`].
    pub fn watch_for_browsers(self, drain: &Drain) -> anyhow::Result<Arc<ArcSwap<ServerConfig>>> {
        self.watch_for(|certificate, key, _| browser_config(certificate, key), drain)
    }

    fn watch_for(self, build: BuildConfig, drain: &Drain) -> anyhow::Result<Arc<ArcSwap<ServerConfig>>> {
        let first = self.read()?;
        let tls = Arc::new(ArcSwap::from_pointee(self.config(&first, build)?));
        let updates = self.keep_updated(Ok(first), tls.clone(), build);
        drain.spawn_until_drain(updates);
        Ok(tls)
    }

    async fn keep_updated(
        self,
        mut last: Result<Certificates, String>,
        tls: Arc<ArcSwap<ServerConfig>>,
        build: BuildConfig,
    ) {
        let setting = self.setting;
        let files = Arc::new(self);
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let files_to_read = files.clone();
            let read = tokio::task::spawn_blocking(move || files_to_read.read()).await;
            let current =
                read.unwrap_or_else(|error| Err(error.into())).map_err(|error| format!("{error:#}"));
            if current == last {
                continue;
            }
            match current.clone().and_then(|certificates| {
                files.config(&certificates, build).map_err(|error| format!("{error:#}"))
            }) {
                Ok(config) => {
                    tls.store(Arc::new(config));
                    tracing::info!(setting, "the listener uses the new certificates");
                }
                Err(error) => {
                    tracing::warn!(
                        setting,
                        error,
                        "the certificate files cannot be used; the listener keeps its current certificate"
                    )
                }
            }
            last = current;
        }
    }

    fn read(&self) -> anyhow::Result<Certificates> {
        let read = |path: &Path| {
            std::fs::read_to_string(path)
                .with_context(|| format!("{}: cannot read {}", self.setting, path.display()))
        };
        Ok(Certificates {
            certificate: read(&self.certificate)?,
            key: read(&self.key)?,
            clients_ca: (self.clients_ca.0)(),
        })
    }

    fn config(&self, certificates: &Certificates, build: BuildConfig) -> anyhow::Result<ServerConfig> {
        let Certificates { certificate, key, clients_ca } = certificates;
        build(certificate, key, clients_ca).with_context(|| format!("{} cannot be used", self.setting))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{CertificateParams, KeyPair};

    /// Returns a self-signed certificate and its key.
    fn pair() -> (String, String) {
        let key = KeyPair::generate().unwrap();
        let certificate = CertificateParams::new(vec!["lapi.example".to_owned()]).unwrap().self_signed(&key);
        (certificate.unwrap().pem(), key.serialize_pem())
    }

    #[tokio::test(start_paused = true)]
    async fn the_old_certificate_is_used_until_both_new_files_are_complete() {
        let (dir, drain) = (tempfile::tempdir().unwrap(), Drain::new());
        let (certificate, key) = (dir.path().join("lapi.pem"), dir.path().join("lapi.key"));
        let files = CertificateFiles {
            setting: "bouncer_tls",
            certificate: certificate.clone(),
            key: key.clone(),
            clients_ca: pair().0.into(),
        };
        let missing = files.clone().watch(&drain).unwrap_err().to_string();
        assert!(
            missing.starts_with("bouncer_tls: cannot read ") && missing.ends_with("lapi.pem"),
            "{missing}"
        );
        let ((old, old_key), (new, new_key)) = (pair(), pair());
        std::fs::write(&certificate, old).unwrap();
        std::fs::write(&key, old_key).unwrap();
        let tls = files.watch(&drain).unwrap();

        let first = tls.load_full();
        let is_first = async || {
            tokio::time::sleep(2 * CHECK_INTERVAL).await;
            Arc::ptr_eq(&first, &tls.load())
        };
        assert!(is_first().await, "nothing changed");
        std::fs::write(&certificate, new).unwrap();
        assert!(is_first().await, "the key is still the old one");
        std::fs::remove_file(&key).unwrap();
        assert!(is_first().await, "there is no key");
        std::fs::write(&key, new_key).unwrap();
        assert!(!is_first().await, "both files are new");
        drain.start();
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_ca_of_the_clients_is_used_without_a_restart() {
        let (dir, drain) = (tempfile::tempdir().unwrap(), Drain::new());
        let (certificate, key) = (dir.path().join("lapi.pem"), dir.path().join("lapi.key"));
        let (own, own_key) = pair();
        std::fs::write(&certificate, own).unwrap();
        std::fs::write(&key, own_key).unwrap();
        let ca = Arc::new(ArcSwap::from_pointee(pair().0));
        let current = ca.clone();
        let clients_ca = ClientsCa::replaceable(move || current.load().to_string());
        let tls =
            CertificateFiles { setting: "bouncer_tls", certificate, key, clients_ca }.watch(&drain).unwrap();
        let first = tls.load_full();
        ca.store(Arc::new(pair().0));
        tokio::time::sleep(2 * CHECK_INTERVAL).await;
        assert!(!Arc::ptr_eq(&first, &tls.load()));
        drain.start();
    }
}
