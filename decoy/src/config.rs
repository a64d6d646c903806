//! Reads `/etc/netguard/decoy.yaml`, and `decoys:` of a single host.

mod listener;

pub use listener::Listener;

use anyhow::{Context as _, ensure};
use netguard_daemon::{
    config::read_group_secret,
    privileges::{CapabilitySet, Sandbox},
    telemetry::TelemetryConfig,
};
use schemars::JsonSchema;
use serde::{
    Deserialize, Deserializer,
    de::{
        MapAccess, SeqAccess, Visitor,
        value::{MapAccessDeserializer, SeqAccessDeserializer},
    },
};
use std::{
    collections::BTreeSet,
    fmt, fs,
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
};

pub(crate) const DATA_DIR: &str = "/var/lib/netguard/decoy";
/// Most configured listeners. A report has space for as many spare ones again.
pub(crate) const MAX_LISTENERS: usize = 32;
/// Most spare ports, which every report lists.
const MAX_SPARE_PORTS: usize = 256;

/// What a supervisor keeps: it opens low ports, its worker leaves root, and it can end that worker.
pub const CAPABILITIES: CapabilitySet = CapabilitySet::NET_BIND_SERVICE
    .union(CapabilitySet::SETUID)
    .union(CapabilitySet::SETGID)
    .union(CapabilitySet::KILL);

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct DecoyConfig {
    /// The coordinators' listeners for agents, `host:port`. They are tried in turn.
    pub coordinators: Vec<String>,
    /// Directory for the decoy's identity, its persona and its records.
    pub data_dir: PathBuf,
    /// Address of the listener for metrics and health checks.
    pub metrics: SocketAddr,
    /// The services to offer. A list, such as `[ssh, telnet]`, stands for `listen`.
    #[serde(deserialize_with = "list_or_settings")]
    pub decoys: Decoys,
    /// Whether the supervisor gives up the rights that it does not need. The worker always gives up all.
    pub sandbox: Sandbox,
    /// Logs and traces.
    pub telemetry: TelemetryConfig,
}

impl Default for DecoyConfig {
    fn default() -> Self {
        Self {
            coordinators: Vec::new(),
            data_dir: PathBuf::from(DATA_DIR),
            metrics: (Ipv4Addr::LOCALHOST, 9447).into(),
            decoys: Decoys::default(),
            sandbox: Sandbox::default(),
            telemetry: TelemetryConfig::default(),
        }
    }
}

impl DecoyConfig {
    /// Errors: the settings do not suit a decoy of a fleet.
    pub fn check(&self) -> anyhow::Result<()> {
        ensure!(
            !self.decoys.is_empty(),
            "there is no service to offer: set `decoys:`, for example to `[telnet, mysql]`"
        );
        ensure!(
            !self.decoys.open_to_blocked,
            "in a fleet, `open_to_blocked` belongs under `decoys:` in responder.yaml of this host"
        );
        self.decoys.check()
    }
}

/// The services of a decoy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Decoys {
    /// `ssh`, `telnet`, `ftp`, `http`, `https`, `mysql`, `smb` or `modbus`: on its usual port, or as in `ssh:2222` and `ssh:192.0.2.7:22`.
    #[schemars(with = "Vec<String>")]
    pub listen: Vec<Listener>,
    /// Ports that no real service needs. The decoy opens those that the fleet sees attacked, and those that an admin requests.
    pub spare_ports: BTreeSet<u16>,
    /// Whether blocked sources still reach `listen`, and nothing else. With files for single roles, it belongs in `responder.yaml`.
    pub open_to_blocked: bool,
    /// Whether dropped files are stored, and not only their digests.
    pub keep_files: KeepFiles,
    /// The host name that clients see. By default, each decoy has another random one.
    pub host_name: Option<String>,
    /// The certificate for HTTPS, instead of a self-signed one. Use a key that protects nothing else.
    pub tls: Option<CertificateFiles>,
}

/// `on` or `off`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum KeepFiles {
    #[serde(alias = "true")]
    On,
    #[default]
    #[serde(alias = "false")]
    Off,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CertificateFiles {
    /// The certificate and its chain, as PEM.
    pub certificate: PathBuf,
    /// Its key, as PEM.
    pub key: PathBuf,
}

impl Decoys {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.listen.is_empty() && self.spare_ports.is_empty()
    }

    /// Errors: the settings contradict each other, or exceed a limit.
    pub fn check(&self) -> anyhow::Result<()> {
        ensure!(self.listen.len() <= MAX_LISTENERS, "`decoys` has more than {MAX_LISTENERS} listeners");
        ensure!(
            self.spare_ports.len() <= MAX_SPARE_PORTS && !self.spare_ports.contains(&0),
            "`decoys.spare_ports` takes up to {MAX_SPARE_PORTS} ports from 1 to 65535"
        );
        for (index, listener) in self.listen.iter().enumerate() {
            let port = listener.address.port();
            let is_repeated = self.spare_ports.contains(&port)
                || self.listen.iter().take(index).any(|earlier| earlier.overlaps(listener));
            ensure!(!is_repeated, "`decoys` names port {port} twice");
        }
        let is_label = |name: &String| {
            (1..64).contains(&name.len())
                && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        };
        ensure!(
            self.host_name.as_ref().is_none_or(is_label),
            "`decoys.host_name` takes up to 63 letters, digits and hyphens"
        );
        Ok(())
    }

    /// Returns the configured certificate and its key.
    ///
    /// Errors: one of the files cannot be read.
    pub fn read_certificate(&self) -> anyhow::Result<Option<(String, String)>> {
        let Some(CertificateFiles { certificate, key }) = &self.tls else { return Ok(None) };
        ensure!(certificate.is_file(), "{} is no file", certificate.display());
        let chain = fs::read_to_string(certificate)
            .with_context(|| format!("{} cannot be read", certificate.display()))?;
        Ok(Some((chain, read_group_secret(key)?)))
    }
}

/// Reads all settings of [`Decoys`], or only the list of listeners.
///
/// Errors: the value is neither.
pub fn list_or_settings<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Decoys, D::Error> {
    struct Either;

    impl<'de> Visitor<'de> for Either {
        type Value = Decoys;

        fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
            formatter.write_str("a list such as `[ssh, telnet]`, or settings such as `listen:`")
        }

        fn visit_unit<E>(self) -> Result<Decoys, E> {
            Ok(Decoys::default())
        }

        fn visit_str<E: serde::de::Error>(self, only: &str) -> Result<Decoys, E> {
            Ok(Decoys { listen: vec![only.parse().map_err(E::custom)?], ..Decoys::default() })
        }

        fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Decoys, A::Error> {
            Ok(Decoys { listen: Vec::deserialize(SeqAccessDeserializer::new(list))?, ..Decoys::default() })
        }

        fn visit_map<A: MapAccess<'de>>(self, settings: A) -> Result<Decoys, A::Error> {
            Decoys::deserialize(MapAccessDeserializer::new(settings))
        }
    }

    deserializer.deserialize_any(Either)
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_imitation::Protocol;

    fn read(decoys: &str) -> anyhow::Result<Vec<String>> {
        let config: DecoyConfig =
            netguard_daemon::config::parse("decoy.yaml".as_ref(), &format!("decoys: {decoys}"))?;
        config.check()?;
        Ok(config.decoys.listen.iter().map(Listener::to_string).collect())
    }

    #[test]
    fn listeners_are_read_as_people_write_them() {
        let list = "[SSH, telnet:2323, mysql: 3307, 'http:192.0.2.7', 'https:[2001:db8::7]:8443']";
        let expected =
            ["ssh:22", "telnet:2323", "mysql:3307", "http:192.0.2.7:80", "https:[2001:db8::7]:8443"];
        assert_eq!(read(list).unwrap(), expected);
        assert_eq!(read(&format!("{{ listen: {list}, keep_files: on }}")).unwrap(), expected);
        assert_eq!(Protocol::ALL.map(Protocol::name), netguard_core::decoy::PROTOCOLS);
    }

    #[test]
    fn mistakes_are_named() {
        for (decoys, cause) in [
            ("[rdp]", "ssh, telnet"),
            ("[ssh:99999]", "ssh:2222"),
            ("22", "a list such as"),
            ("rdp", "ssh, telnet"),
            ("[]", "no service"),
            ("[ssh, 'telnet:192.0.2.7:22']", "port 22 twice"),
            ("{ listen: [ssh], spare_ports: [22] }", "port 22 twice"),
            ("{ listen: [ssh], open_to_blocked: true }", "responder.yaml"),
            ("{ listen: [ssh], host_name: 'a b' }", "letters"),
            ("{ listne: [ssh] }", "listne"),
        ] {
            let error = read(decoys).unwrap_err().to_string();
            assert!(error.contains(cause), "{decoys}: {error}");
        }
    }
}
