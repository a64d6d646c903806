//! Creates the client with which a coordinator's pod reaches the API server.

use super::KubernetesConfig;
use anyhow::Context as _;
use std::{fs, time::Duration};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest silence on a connection. It exceeds the 290 s after which the API server ends a watch.
const READ_TIMEOUT: Duration = Duration::from_secs(310);

/// Returns a client that acts as this pod's service account, with the pod's namespace as its default. It reads the
/// token and the server's CA again every minute, and uses no proxy. It needs a Tokio runtime.
///
/// Errors: this is not a pod, or its service account has no credentials here.
pub fn client(config: &KubernetesConfig) -> anyhow::Result<kube::Client> {
    // kube takes the provider of the process, which also accepts the RSA keys that many API servers have.
    netguard_daemon::crypto::install();
    let account = &config.service_account;
    let file = account.join("namespace");
    let namespace = fs::read_to_string(&file).with_context(|| file.display().to_string())?;

    let mut settings = kube::Config::new(format!("https://{}", address(config)?).parse()?);
    settings.default_namespace = namespace.trim().to_owned();
    settings.auth_info.token_file = Some(account.join("token").display().to_string());
    // Without a list of roots, kube loads those of the system before it replaces them by the file.
    settings.root_cert = Some(Vec::new());
    settings.root_cert_file = Some(account.join("ca.crt"));
    settings.connect_timeout = Some(CONNECT_TIMEOUT);
    settings.read_timeout = Some(READ_TIMEOUT);
    settings.reset_reader_on_write = true;
    kube::Client::try_from(settings).with_context(|| format!("the credentials in {}", account.display()))
}

/// Returns the address of the API server from the configuration, or otherwise from this pod's environment.
fn address(config: &KubernetesConfig) -> anyhow::Result<String> {
    if let Some(server) = &config.api_server {
        return Ok(server.to_string());
    }
    let variable = |name| std::env::var(name).with_context(|| format!("{name} is not set: is this a pod?"));
    let (host, port) = (variable("KUBERNETES_SERVICE_HOST")?, variable("KUBERNETES_SERVICE_PORT")?);
    Ok(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}
