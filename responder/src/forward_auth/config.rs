//! The configuration section `forward_auth:`.

use anyhow::Context as _;
use http::HeaderName;
use netguard_core::{forward_auth::is_trusted, net::Prefix};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::PathBuf,
};

/// Default port of the listener.
const PORT: u16 = 9446;

/// The section `forward_auth:` of the responder's configuration. Without it, reverse proxies get no answers.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ForwardAuthConfig {
    /// Address of the listener, for HTTP/1.1 and, for gRPC, HTTP/2. Without TLS only on loopback, or on a bridge of Docker or Podman.
    pub listen: SocketAddr,
    /// The listener's certificate, required for every other address.
    pub tls: Option<Tls>,
    /// The reverse proxies whose information about the client is trusted.
    #[serde(deserialize_with = "prefixes")]
    pub trusted_proxies: Vec<Prefix>,
    /// Further networks from which proxies may query, such as that of pods. Unlike `trusted_proxies`, the other addresses
    /// in them are clients, and cannot name one.
    #[serde(deserialize_with = "prefixes")]
    pub queries_from: Vec<Prefix>,
    /// The header in which proxies name the client. It has a list of addresses; the last one that is not a
    /// trusted proxy is the client.
    #[serde(deserialize_with = "header")]
    #[schemars(with = "String", extend("x-default" = ForwardAuthConfig::default().header.as_str()))]
    pub header: HeaderName,
    /// Whether a request passes if a trusted proxy does not name its client.
    pub on_error: OnError,
    /// Whether a visitor with an automatic block of only the web ports can pass by solving the challenge. The web ports of this
    /// host then stay open to that address, so all of them have to be behind the proxy.
    pub challenge: ChallengeBlocked,
    /// The main file of nginx, which is checked for directives with which NetGuard's lines are not safe, or `off`.
    pub nginx_config: PathBuf,
    /// The published addresses of containers whose nginx has the lines without Lua, such as `127.0.0.1:443`. NetGuard keeps the
    /// files of blocks for them, and checks there that they are connected.
    pub nginx_containers: Vec<SocketAddr>,
    /// The abstract socket at which the sensor of this host answers.
    #[serde(skip)]
    pub sensor_socket: String,
}

/// `on` or `off`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ChallengeBlocked {
    On,
    #[default]
    Off,
}

/// The listener's own certificate.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// A PEM file with the certificate chain, beginning with the listener's certificate.
    pub certificate: PathBuf,
    /// A PEM file with the private key.
    pub key: PathBuf,
}

/// Requests without a known client are refused by default. Otherwise an attacker who can hide the address
/// would always pass, while a proxy that sends no address is noticed during its setup.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum OnError {
    #[default]
    Refuse,
    Pass,
}

impl Default for ForwardAuthConfig {
    fn default() -> Self {
        Self {
            listen: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), PORT),
            tls: None,
            trusted_proxies: ["127.0.0.0/8", "::1"].into_iter().filter_map(|p| p.parse().ok()).collect(),
            queries_from: Vec::new(),
            header: HeaderName::from_static("x-forwarded-for"),
            on_error: OnError::default(),
            nginx_config: netguard_access::nginx::USUAL_FILE.into(),
            nginx_containers: Vec::new(),
            sensor_socket: String::new(),
            challenge: ChallengeBlocked::Off,
        }
    }
}

impl ForwardAuthConfig {
    /// Errors: an invalid setting, and how to correct it.
    pub fn check(&self) -> anyhow::Result<()> {
        anyhow::ensure!(
            self.tls.is_some() || self.listen.ip().is_loopback() || is_on_container_bridge(self.listen.ip()),
            "forward_auth.listen is {}: anywhere but on loopback or an existing bridge of Docker or Podman give it a certificate, `tls: {{certificate: …, key: …}}`",
            self.listen
        );
        anyhow::ensure!(
            !self.trusted_proxies.iter().any(|prefix| prefix.prefix_len() == 0),
            "forward_auth.trusted_proxies includes every address, so any client could pretend to be another one; list only the proxies"
        );
        anyhow::ensure!(
            !self.queries_from.iter().any(|prefix| prefix.prefix_len() == 0),
            "forward_auth.queries_from includes every address, so anybody could query about any client; list only your networks"
        );
        anyhow::ensure!(
            !self.trusted_proxies.is_empty(),
            "forward_auth.trusted_proxies is empty, so no proxy could ask about a client; list the proxies"
        );
        if let Some(Tls { certificate, key }) = &self.tls {
            for file in [certificate, key] {
                std::fs::File::open(file).with_context(|| format!("forward_auth.tls: {}", file.display()))?;
            }
        }
        Ok(())
    }

    pub(super) fn trusts(&self, peer: IpAddr) -> bool {
        is_trusted(peer, &self.trusted_proxies)
    }

    pub(super) fn may_query(&self, peer: IpAddr) -> bool {
        self.trusts(peer) || is_trusted(peer, &self.queries_from)
    }
}

/// Whether this host has the address on a bridge to its own containers, whose packets do not leave the host.
fn is_on_container_bridge(address: IpAddr) -> bool {
    // Docker names a bridge after the ID of its network. Admins choose names such as `br-lan`.
    let is_id = |id: &str| id.len() == 12 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    pnet_datalink::interfaces().iter().any(|interface| {
        let name = &interface.name;
        let is_bridge =
            name == "docker0" || name.starts_with("podman") || name.strip_prefix("br-").is_some_and(is_id);
        is_bridge && interface.ips.iter().any(|network| network.ip() == address)
    })
}

fn prefixes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Prefix>, D::Error> {
    Vec::<String>::deserialize(deserializer)?
        .into_iter()
        .map(|text| {
            let bad = |error| D::Error::custom(format!("`{text}` is {error}"));
            text.parse().map_err(bad)
        })
        .collect()
}

fn header<'de, D: Deserializer<'de>>(deserializer: D) -> Result<HeaderName, D::Error> {
    let text = String::deserialize(deserializer)?;
    text.parse().map_err(|_| D::Error::custom(format!("header: `{text}` is not a header name")))
}
