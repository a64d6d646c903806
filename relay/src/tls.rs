//! TLS to foreign servers: the host's certificate authorities, or those that a setting names.

use crate::secret::UnreadableSecret;
use anyhow::Context as _;
use netguard_client::identity::certificates;
use netguard_daemon::config;
use rustls::{ClientConfig, RootCertStore};
use rustls_pki_types::{PrivateKeyDer, pem::PemObject as _};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    error::Error,
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// Certificates for the connection to a target.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct TlsConfig {
    /// PEM file with the certificate authorities that may have issued the target's certificate, instead of those of the
    /// host.
    pub ca_file: Option<PathBuf>,
    /// PEM file with the certificate that the target requires.
    pub certificate_file: Option<PathBuf>,
    /// PEM file with the private key of that certificate.
    pub key_file: Option<PathBuf>,
}

impl TlsConfig {
    /// Reads the files.
    ///
    /// Errors: one of them is missing or unusable.
    pub fn load(&self) -> anyhow::Result<ClientConfig> {
        // Files can be corrected while the relay runs, and settings cannot.
        let are_settings_valid = self.certificate_file.is_some() == self.key_file.is_some();
        self.read_files().map_err(|error| {
            if are_settings_valid { UnreadableSecret(format!("{error:#}")).into() } else { error }
        })
    }

    fn read_files(&self) -> anyhow::Result<ClientConfig> {
        let mut roots = RootCertStore::empty();
        match &self.ca_file {
            Some(path) => {
                for authority in certificates("the file", &read(path)?).with_context(|| show(path))? {
                    roots.add(authority).with_context(|| show(path))?;
                }
            }
            // A host without certificate authorities is only a problem for targets with TLS, which report it.
            None => {
                roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            }
        }
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots);
        match (&self.certificate_file, &self.key_file) {
            (None, None) => Ok(builder.with_no_client_auth()),
            (Some(certificate), Some(key)) => {
                let chain =
                    certificates("the file", &read(certificate)?).with_context(|| show(certificate))?;
                let pem = config::read_group_secret(key)?;
                let key = PrivateKeyDer::from_pem_slice(pem.as_bytes())
                    .map_err(|_| anyhow::anyhow!("{} has no private key in PEM", key.display()))?;
                let config = builder.with_client_auth_cert(chain, key);
                config.with_context(|| format!("{} cannot be used with its key", certificate.display()))
            }
            _ => anyhow::bail!("certificate_file and key_file belong together: give both or none"),
        }
    }
}

fn read(path: &Path) -> anyhow::Result<String> {
    fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

fn show(path: &Path) -> String {
    path.display().to_string()
}

/// Returns the fault in the TLS settings of either side, if it caused a failed connection. Another attempt does not
/// help in this case.
#[must_use]
pub fn certificate_problem(error: &(dyn Error + 'static)) -> Option<String> {
    let mut next = Some(error);
    while let Some(error) = next {
        match tls_error(error) {
            Some(rustls::Error::InvalidCertificate(why)) => {
                return Some(format!(
                    "the certificate of the server is not accepted ({why}): check its name and dates, or name its authority in \
                     `tls.ca_file`"
                ));
            }
            Some(rustls::Error::AlertReceived(alert)) => {
                return Some(format!(
                    "the server refused the TLS connection ({alert:?}): it may require a certificate, see `tls.certificate_file`"
                ));
            }
            _ => next = error.source(),
        }
    }
    None
}

/// Returns the TLS error itself, which may be inside an error of a connection, or inside several.
fn tls_error<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a rustls::Error> {
    let inside = || error.downcast_ref::<io::Error>()?.get_ref().and_then(|inside| tls_error(inside));
    error.downcast_ref::<rustls::Error>().or_else(inside)
}
