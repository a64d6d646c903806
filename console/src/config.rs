//! Reads `/etc/netguard/console.yaml`, which is the same on every host that runs a console.

mod assistant;

pub use assistant::AssistantConfig;

use anyhow::Context as _;
use http::{Uri, uri::Authority};
use netguard_core::net::Prefix;
use netguard_daemon::{privileges::Sandbox, telemetry::TelemetryConfig};
use netguard_intel::stix::Tlp;
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::PathBuf,
};

/// Port of the listener for people and programs.
pub const PORT: u16 = 7445;
/// Port of the listener for metrics and health checks.
pub const METRICS_PORT: u16 = 9448;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ConsoleConfig {
    /// The coordinators' listeners for agents, `host:port`. They are tried in turn.
    pub coordinators: Vec<String>,
    /// Directory for the console's identity, which is all that it stores.
    pub data_dir: PathBuf,
    /// Address of the listener for users and programs. It speaks HTTP on loopback, and HTTPS everywhere else.
    pub listen: SocketAddr,
    /// The certificate for HTTPS. Without one, the console makes its own at each start, about which browsers warn.
    pub tls: Option<TlsFiles>,
    /// The address that users open, such as `https://netguard.example.org`. Links begin with it, and the console then answers at no
    /// other name.
    pub public_url: Option<String>,
    /// The reverse proxies whose `X-Forwarded-For` names the browser.
    pub trusted_proxies: Vec<Prefix>,
    /// A model that answers questions. It can change nothing, and gets no text that an attacker can choose.
    pub assistant: Option<AssistantConfig>,
    /// How widely readers of the TAXII server may share its objects.
    pub tlp: Tlp,
    /// Address of the listener for metrics and health checks.
    pub metrics: SocketAddr,
    /// Whether the program gives up the rights that it does not need while it runs.
    pub sandbox: Sandbox,
    /// Logs and traces.
    pub telemetry: TelemetryConfig,
}

/// The listener's own certificate.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TlsFiles {
    /// A PEM file with the certificate chain, beginning with the listener's certificate.
    pub certificate: PathBuf,
    /// A PEM file with the private key.
    pub key: PathBuf,
}

impl Default for ConsoleConfig {
    fn default() -> Self {
        let loopback = |port| SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), port);
        Self {
            coordinators: Vec::new(),
            data_dir: PathBuf::from("/var/lib/netguard/console"),
            listen: loopback(PORT),
            tls: None,
            public_url: None,
            trusted_proxies: Vec::new(),
            assistant: None,
            tlp: Tlp::default(),
            metrics: loopback(METRICS_PORT),
            sandbox: Sandbox::default(),
            telemetry: TelemetryConfig::default(),
        }
    }
}

impl ConsoleConfig {
    /// Errors: an invalid setting, and how to correct it.
    pub fn check(&self) -> anyhow::Result<()> {
        anyhow::ensure!(
            !self.coordinators.is_empty(),
            "no coordinator is configured: set `coordinators: [HOST:7443]`, or use --coordinator"
        );
        if let Some(url) = &self.public_url {
            public_authority(url).with_context(|| {
                format!("public_url is `{url}`: write it as https://netguard.example.org")
            })?;
        }
        anyhow::ensure!(
            !self.trusted_proxies.iter().any(|prefix| prefix.prefix_len() == 0),
            "trusted_proxies includes every address, so anybody could pretend to be somebody else; list only the proxies"
        );
        if let Some(TlsFiles { certificate, key }) = &self.tls {
            for file in [certificate, key] {
                std::fs::File::open(file).with_context(|| format!("tls: {}", file.display()))?;
            }
        }
        if let Some(assistant) = &self.assistant {
            assistant.endpoint()?;
        }
        Ok(())
    }

    /// Returns whether a request with this `Host` is for the console. Another website can give its own name an address of this
    /// network, but it cannot make a browser send `localhost` or a plain address for that name.
    pub(crate) fn is_own_host(&self, host: &str) -> bool {
        let Ok(requested) = host.parse::<Authority>() else { return false };
        let name = requested.host().trim_start_matches('[').trim_end_matches(']');
        match self.public_url.as_deref().and_then(public_authority) {
            Some(own) if without_usual_port(&own).eq_ignore_ascii_case(without_usual_port(&requested)) => {
                true
            }
            Some(_) => is_loopback(name),
            None => is_loopback(name) || name.parse::<IpAddr>().is_ok(),
        }
    }
}

fn is_loopback(name: &str) -> bool {
    name.eq_ignore_ascii_case("localhost")
        || name.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Returns a host without the usual port, which browsers leave out, and not all proxies.
fn without_usual_port(authority: &Authority) -> &str {
    let text = authority.as_str();
    text.strip_suffix(":443").or_else(|| text.strip_suffix(":80")).unwrap_or(text)
}

/// Returns host and port of a URL without a path.
fn public_authority(url: &str) -> Option<Authority> {
    let url: Uri = url.parse().ok()?;
    let is_web = matches!(url.scheme_str(), Some("http" | "https"));
    let authority = url.authority().filter(|authority| !authority.as_str().contains('@'))?;
    (is_web && url.path() == "/" && url.query().is_none()).then(|| authority.clone())
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_daemon::config::parse;
    use std::path::Path;

    fn read(text: &str) -> anyhow::Result<ConsoleConfig> {
        let config: ConsoleConfig = parse(Path::new("console.yaml"), text)?;
        config.check()?;
        Ok(config)
    }

    #[test]
    fn a_wrong_setting_is_refused_with_advice() {
        assert_eq!(read("coordinators: [a:7443]\n").unwrap().listen.to_string(), "127.0.0.1:7445");
        for (text, advice) in [
            ("{}", "--coordinator"),
            ("coordinators: [a:7443]\nlissten: 0.0.0.0:7445\n", "console.yaml:2"),
            ("coordinators: [a:7443]\ntrusted_proxies: [0.0.0.0/0]\n", "list only the proxies"),
            ("coordinators: [a:7443]\npublic_url: netguard.example.org\n", "https://"),
            ("coordinators: [a:7443]\npublic_url: https://example.org/netguard\n", "https://"),
            ("coordinators: [a:7443]\npublic_url: https://a@example.org\n", "https://"),
            ("coordinators: [a:7443]\ntls: {certificate: /missing, key: /missing}\n", "/missing"),
        ] {
            let error = format!("{:#}", read(text).unwrap_err());
            assert!(error.contains(advice), "{text}: {error}");
        }
    }

    #[test]
    fn only_names_of_the_console_are_answered() {
        let plain = ConsoleConfig::default();
        let public =
            ConsoleConfig { public_url: Some("https://ng.example".into()), ..ConsoleConfig::default() };
        for (host, of_plain, of_public) in [
            ("127.0.0.1:7445", true, true),
            ("localhost:7445", true, true),
            ("[::1]:7445", true, true),
            ("192.0.2.1:7445", true, false),
            ("NG.example", false, true),
            ("ng.example:443", false, true),
            ("ng.example:8443", false, false),
            ("ng.example.attacker.example", false, false),
            ("attacker.example", false, false),
            ("", false, false),
        ] {
            assert_eq!((plain.is_own_host(host), public.is_own_host(host)), (of_plain, of_public), "{host}");
        }
        let url = "https://ng.example:443".to_owned();
        assert!(
            ConsoleConfig { public_url: Some(url), ..ConsoleConfig::default() }.is_own_host("ng.example")
        );
    }
}
