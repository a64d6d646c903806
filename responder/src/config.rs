//! Reads `/etc/netguard/responder.yaml`. It has only settings of this host, since the cluster decides what is
//! enforced.

pub use crate::ebpf_mode::EbpfMode;

use crate::{backend::Treatment, decoys::DecoyEndpoints, forward_auth::ForwardAuthConfig, host::Management};
use anyhow::Context as _;
use netguard_core::{
    known_peers::{LOWEST_CONNECTION_AGE, MIN_CONNECTION_AGE},
    net::Prefix,
};
use netguard_daemon::{config::HumanDuration, privileges::Sandbox, telemetry::TelemetryConfig};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::PathBuf,
    time::Duration,
};

/// Port of the listener for metrics and health checks.
pub const METRICS_PORT: u16 = 9445;
/// Directory for marks that a reboot removes.
pub const RUN_DIR: &str = "/run/netguard";

/// Which firewall enforces decisions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum BackendKind {
    /// nftables wherever it works, else iptables.
    #[default]
    Auto,
    /// The kernel's nftables.
    Nftables,
    /// iptables with ipset: the variant, legacy or nft, that the host uses.
    Iptables,
    /// nftables on a host that is managed with firewalld.
    Firewalld,
    /// iptables with ipset on a host that is managed with ufw. The rules are restored before ufw's own at
    /// each boot.
    Ufw,
    /// None: a dry run.
    Memory,
}

impl BackendKind {
    /// Returns the name in the configuration.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Nftables => "nftables",
            Self::Iptables => "iptables",
            Self::Firewalld => "firewalld",
            Self::Ufw => "ufw",
            Self::Memory => "memory",
        }
    }
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ResponderConfig {
    /// The coordinators' listeners for agents, `host:port`. They are tried in turn.
    pub coordinators: Vec<String>,
    /// Which firewall enforces decisions.
    pub backend: BackendKind,
    /// Directory for the responder's identity and its list of known peers.
    pub data_dir: PathBuf,
    /// Address of the listener for metrics and health checks.
    pub metrics: SocketAddr,
    /// Addresses and prefixes that are never blocked on this host, in addition to those that the cluster and
    /// the host itself find.
    #[serde(deserialize_with = "prefixes")]
    pub never_block: Vec<Prefix>,
    /// Open connections that are never cut, in addition to SSH sessions and connections to coordinators: from
    /// these networks to these ports.
    pub management: Management,
    /// What happens to packets of blocked sources: whether they are dropped or rejected, and logged.
    pub blocked: Treatment,
    /// The decoys of this host. Their clients never count as known peers, SSH sessions or management connections.
    pub decoys: DecoyEndpoints,
    /// Where an eBPF program enforces blocks and throttles too, ahead of the firewall and of other programs.
    pub ebpf: EbpfMode,
    /// Data paths that may bypass the firewall without being reported as a problem: `cilium`, `calico`, or the name of an
    /// interface with an XDP program or a filter.
    pub accept_bypass: Vec<String>,
    /// Directory for the mark of `panic`, which is also stored in the kernel and in `data_dir`.
    pub run_dir: PathBuf,
    /// Rolls back large changes that cut this host off from the coordinators or its gateway.
    pub confirm: Confirm,
    /// How long a connection has to exist, with traffic in both directions, before its peer becomes a known
    /// peer, which is protected from wrong decisions.
    pub known_peer_after: HumanDuration,
    /// No setting any more. Files of earlier releases may name it.
    #[schemars(skip)]
    pub remove_after_disconnect: Option<HumanDuration>,
    /// Answers reverse proxies whether a client may pass. Without this setting nothing listens.
    pub forward_auth: Option<ForwardAuthConfig>,
    /// Whether the program gives up the rights that it does not need while it runs.
    pub sandbox: Sandbox,
    /// Logs and traces.
    pub telemetry: TelemetryConfig,
    /// Whether a coordinator runs in this process, which then sets the process' time.
    #[serde(skip)]
    pub beside_coordinator: bool,
}

/// When changes need a confirmation. After such a change, a coordinator and the default gateway have to
/// answer as before; otherwise the added elements are removed until there is a new decision about them.
#[derive(Debug, Clone, Copy, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Confirm {
    /// A change needs a confirmation if it adds at least this many addresses and prefixes.
    pub elements: usize,
    /// A change with an IPv4 prefix shorter than this always needs a confirmation.
    pub ipv4_prefix: u8,
    /// A change with an IPv6 prefix shorter than this always needs a confirmation.
    pub ipv6_prefix: u8,
    /// How long to wait for a coordinator and the gateway to answer after the change.
    pub within: HumanDuration,
}

impl Default for Confirm {
    fn default() -> Self {
        Self {
            elements: 10_000,
            ipv4_prefix: 16,
            ipv6_prefix: 32,
            within: HumanDuration(Duration::from_secs(10)),
        }
    }
}

impl Default for ResponderConfig {
    fn default() -> Self {
        Self {
            coordinators: Vec::new(),
            backend: BackendKind::default(),
            data_dir: PathBuf::from("/var/lib/netguard/responder"),
            metrics: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), METRICS_PORT),
            never_block: Vec::new(),
            management: Management::default(),
            blocked: Treatment::default(),
            decoys: DecoyEndpoints::default(),
            ebpf: EbpfMode::default(),
            accept_bypass: Vec::new(),
            run_dir: PathBuf::from(RUN_DIR),
            confirm: Confirm::default(),
            known_peer_after: HumanDuration(MIN_CONNECTION_AGE),
            remove_after_disconnect: None,
            forward_auth: None,
            sandbox: Sandbox::default(),
            telemetry: TelemetryConfig::default(),
            beside_coordinator: false,
        }
    }
}

impl ResponderConfig {
    /// Errors: an invalid or missing setting, and how to correct it.
    pub fn check(&self) -> anyhow::Result<()> {
        anyhow::ensure!(
            !self.coordinators.is_empty(),
            "no coordinator: give --coordinator HOST:7443 or `coordinators:` in the configuration"
        );
        self.check_rules()
    }

    /// Checks what a responder needs to enforce its stored decisions, which needs no coordinator.
    pub(crate) fn check_rules(&self) -> anyhow::Result<()> {
        self.blocked.check().context("`blocked` in the configuration")?;
        self.decoys.check()?;
        anyhow::ensure!(
            self.known_peer_after.0 >= LOWEST_CONNECTION_AGE,
            "known_peer_after is {}: use at least 10s, or 5m on hosts with logins (a client that guesses passwords stays connected for 2m)",
            self.known_peer_after
        );
        self.forward_auth.as_ref().map_or(Ok(()), ForwardAuthConfig::check)
    }
}

fn prefixes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Prefix>, D::Error> {
    Vec::<String>::deserialize(deserializer)?
        .into_iter()
        .map(|text| {
            text.parse().map_err(|error| D::Error::custom(format!("never_block: `{text}` is {error}")))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    fn parse(text: &str) -> Result<ResponderConfig, String> {
        netguard_daemon::config::parse(Path::new("responder.yaml"), text).map_err(|error| error.to_string())
    }

    #[test]
    fn a_complete_file_is_accepted_and_errors_name_the_setting() {
        let config = parse(
            "coordinators: [\"a:7443\", \"b:7443\"]\nbackend: memory\ndata_dir: /tmp/x\nmetrics: 127.0.0.1:1\n\
             never_block:\n  - 192.0.2.0/24\n  - 2001:db8::1\ntelemetry:\n  log: debug\n",
        )
        .unwrap();
        assert_eq!(config.backend, BackendKind::Memory);
        assert_eq!(config.never_block, ["192.0.2.0/24".parse().unwrap(), "2001:db8::1".parse().unwrap()]);
        assert!(config.check().is_ok());
        for (bad, expected) in [
            ("coordinator: [\"a:7443\"]", "coordinator"),
            ("backend: ipchains", "ipchains"),
            ("never_block: [\"10.0.0.1/8\"]", "10.0.0.0/8"),
            ("backend: memory\nbackend: memory", "backend"),
            ("management: { networks: [\"10.0.0.1/8\"] }", "10.0.0.0/8"),
            ("blocked: { action: tarpit }", "tarpit"),
            ("blocked: { log: { prefix: x, per_minute: 3 } }", "per_minute"),
            ("blocked: { log: { per_second: -1 } }", "per_second"),
            ("forward_auth: { listen: 9446 }", "listen"),
            ("forward_auth: { header: 'x forwarded for' }", "not a header name"),
            ("forward_auth: { trusted_proxies: [10.0.0.1/8] }", "10.0.0.0/8"),
            ("forward_auth: { on_error: maybe }", "maybe"),
            ("forward_auth: { trusted: [] }", "trusted"),
        ] {
            let error = parse(bad).unwrap_err();
            assert!(error.contains("responder.yaml") && error.contains(expected), "{error}");
        }
        let blocked = |text: &str| {
            parse(&format!("coordinators: [\"a:1\"]\nblocked: {text}"))
                .unwrap()
                .check()
                .map_err(|e| format!("{e:#}"))
        };
        assert_eq!(blocked("{ action: reject, log: { prefix: \"fw: \", per_second: 5 } }"), Ok(()));
        for (bad, expected) in [
            ("{ log: { prefix: 'a\" drop' } }", "log.prefix"),
            ("{ log: { prefix: \"ab\\ncd\" } }", "log.prefix"),
            ("{ log: { prefix: aaaaaaaaaaaaaaaaaaaaaaaaaaaaa } }", "28"),
            ("{ log: { per_second: 0 } }", "leave `log` out"),
        ] {
            let error = blocked(bad).unwrap_err();
            assert!(error.contains("`blocked`") && error.contains(expected), "{error}");
        }
        let forward_auth = |text: &str| {
            parse(&format!("coordinators: [\"a:1\"]\nforward_auth: {text}"))
                .unwrap()
                .check()
                .map_err(|e| format!("{e:#}"))
        };
        for good in ["{}", "{ listen: \"[::1]:80\", header: X-Real-IP, on_error: pass }"] {
            assert_eq!(forward_auth(good), Ok(()), "{good}");
        }
        for (bad, expected) in [
            ("{ listen: \"0.0.0.0:9446\" }", "tls"),
            ("{ listen: \"192.0.2.1:9446\", tls: { certificate: /nowhere, key: /nowhere } }", "/nowhere"),
            ("{ trusted_proxies: [] }", "list the proxies"),
            ("{ trusted_proxies: [192.0.2.1, \"::/0\"] }", "every address"),
        ] {
            let error = forward_auth(bad).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
        let nobody = ResponderConfig::default().check().unwrap_err().to_string();
        assert!(nobody.contains("--coordinator"));
    }
}
