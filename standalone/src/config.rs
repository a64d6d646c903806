//! `/etc/netguard/netguard.yaml`: the settings of a host, alone or in a fleet.

use netguard_cluster::{node::Advertise, store::StoreKind};
use netguard_console::config::{AssistantConfig, TlsFiles};
use netguard_coordinator::{
    api::bouncers,
    audit_heads::AuditConfig,
    config::{NeverBlockPrefix, PerAddress, RaftConfig},
    events::relay::EventsConfig,
    evidence::archive::ArchiveConfig,
    feeds::FeedsConfig,
    history::HistoryConfig,
    sign_in::oidc::SignInConfig,
};
use netguard_core::net::Prefix;
use netguard_daemon::{
    config::{HumanDuration, HumanSize},
    privileges::Sandbox,
    telemetry::TelemetryConfig,
};
use netguard_decoy::config::{Decoys, list_or_settings};
use netguard_intel::{Geoip, stix::Tlp};
use netguard_relay::{
    alert::{ChannelConfig, HeartbeatConfig},
    config::OutputConfig,
};
use netguard_responder::{
    backend::Treatment,
    config::{BackendKind, Confirm, EbpfMode},
    forward_auth::ForwardAuthConfig,
    host::Management,
};
use netguard_sensor::{
    config::{CaptureConfig, FlowsConfig, Switch},
    logs::LogsConfig,
    records::RecordsConfig,
};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{net::SocketAddr, path::PathBuf};

/// The settings of a host. Options of the command line take precedence.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct StandaloneConfig {
    /// The name of this host in lists, events and alerts. The default is that of the machine, without its domain. In a fleet,
    /// `netguard hosts rename` changes it.
    pub host_name: Option<String>,
    /// Interfaces to watch: names, patterns such as `veth*`, and exceptions such as `!veth-mgmt`.
    pub interfaces: Vec<String>,
    /// Whether automatic decisions are enforced. Otherwise they are only shown until an admin sets the mode of the policy. A host that
    /// has joined a fleet has the mode of that fleet.
    pub enforce: bool,
    /// The firewall that enforces decisions. The default is `auto`.
    pub backend: Option<BackendKind>,
    /// Where an eBPF program enforces blocks and throttles too, ahead of the firewall and of other programs.
    pub ebpf: EbpfMode,
    /// Data paths that may bypass the firewall without being reported as a problem: `cilium`, `calico`, or the name of an
    /// interface with an XDP program or a filter.
    pub accept_bypass: Vec<String>,
    /// Answers reverse proxies that check each request.
    pub forward_auth: Option<ForwardAuthConfig>,
    /// Directory for all data. The default is `/var/lib/netguard/standalone`, or `/var/lib/netguard` on a host that began in a fleet. It
    /// cannot change while the host is in a fleet.
    pub data_dir: Option<PathBuf>,
    /// Logs of this host, which show what happened inside TLS and behind a refused login.
    pub logs: LogsConfig,
    /// Destinations for events, in addition to standard output.
    pub events: EventsConfig,
    /// The systems that get all events.
    pub outputs: Vec<OutputConfig>,
    /// The channels through which users are notified of alerts. The coordinators of a fleet share theirs.
    pub alerts: Vec<ChannelConfig>,
    /// The names of shared channels to end, after the coordinator that declared them is gone.
    pub removed_channels: Vec<String>,
    /// A web address that is called every minute, so that an external service detects an outage of this host.
    pub heartbeat: Option<HeartbeatConfig>,
    /// Events stored on disk, for `netguard watch --since` and for log servers that were away.
    pub history: HistoryConfig,
    /// The backups of each day and each upgrade.
    pub backups: netguard_coordinator::backups::BackupConfig,
    /// Whether `alerts` and the credentials in its files are kept out of the backups, and from other coordinators.
    pub private_channels: bool,
    /// Files with the countries and networks of sources. Those named `*.mmdb` are the default of `logs.geoip`.
    #[schemars(with = "Vec<PathBuf>")]
    pub geoip: Geoip,
    /// Lists of addresses and names that others know to be bad.
    pub feeds: FeedsConfig,
    /// Whether payloads are parsed, for attacks that only show there and for the names and URLs of feeds.
    pub application: Switch,
    /// Whether owners may fetch whole packets of this host, with their payloads, by `netguard capture save`.
    pub save_packets: Switch,
    /// Services that nobody has a reason to use. A list, such as `[ssh, telnet]`, stands for `listen`.
    #[serde(deserialize_with = "list_or_settings")]
    pub decoys: Decoys,
    /// The web console.
    pub console: ConsoleOptions,
    /// Addresses of the other listeners.
    pub listen: Listeners,
    /// Addresses at which the hosts of a fleet reach this coordinator through NAT, instead of those of `--address`.
    pub advertise: Advertise,
    /// Records of the traffic for other tools.
    pub records: Vec<RecordsConfig>,
    /// What NetGuard takes of this host. The limits of tables, lists and stores follow from it.
    pub budget: netguard_daemon::budget::Budget,
    /// The sensor's memory for everything that grows with traffic, instead of its share of `budget`.
    pub memory_limit: Option<HumanSize>,
    /// Disk space for evidence that waits for a coordinator.
    pub spool_size: Option<HumanSize>,
    /// How frames are captured from the interfaces.
    pub capture: CaptureConfig,
    /// Limits of the flow table.
    pub flows: FlowsConfig,
    /// Whether summaries of the flows are kept. The default is `on`.
    pub flow_summaries: Option<Switch>,
    /// Addresses and prefixes that must never be blocked, in addition to those that NetGuard detects.
    #[schemars(with = "Vec<Prefix>")]
    pub never_block: Vec<NeverBlockPrefix>,
    /// Open connections that are never cut, in addition to SSH sessions.
    pub management: Management,
    /// Whether packets of blocked sources are dropped or rejected, and logged.
    pub blocked: Treatment,
    /// Rolls back large changes that cut this host off from its gateway.
    pub confirm: Confirm,
    /// How long a connection has to exist before its peer becomes a known peer.
    pub known_peer_after: Option<HumanDuration>,
    /// No setting any more. Files of earlier releases may name it.
    #[schemars(skip)]
    pub remove_after_disconnect: Option<HumanDuration>,
    /// Directory for the mark of `panic`.
    pub run_dir: Option<PathBuf>,
    /// Listener for CrowdSec bouncers.
    #[schemars(extend("title" = "address:port"))]
    pub bouncer_listen: Option<SocketAddr>,
    /// Certificate of the bouncers' listener, instead of the coordinator's own.
    pub bouncer_tls: Option<bouncers::Tls>,
    /// How users sign in to the console, besides passwords.
    pub sign_in: SignInConfig,
    /// Signed heads of the audit trail, which prove that nobody has changed it.
    pub audit: AuditConfig,
    /// Evidence stored on disk, for `netguard policy test --since`.
    pub evidence_archive: ArchiveConfig,
    /// Longest lifetime of new certificates.
    pub longest_certificate: Option<HumanDuration>,
    /// Library that stores the log.
    pub store: Option<StoreKind>,
    /// How soon a leader that does not respond is replaced, once other coordinators have joined.
    pub raft: RaftConfig,
    /// Limits for each address from which agents of other hosts connect.
    pub per_address: PerAddress,
    /// Whether the program gives up the rights that it does not need while it runs.
    pub sandbox: Sandbox,
    /// Logs and traces.
    pub telemetry: TelemetryConfig,
}

/// The addresses of all listeners except that of the web console.
#[derive(Debug, Clone, Copy, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Listeners {
    /// For the commands of `netguard`. After `netguard init` also for other hosts, and then loopback stands for all addresses.
    pub agents: SocketAddr,
    /// For other coordinators, likewise.
    pub peers: SocketAddr,
    /// Health and metrics of the coordinator.
    pub health: SocketAddr,
    /// Health and metrics of the sensor.
    pub sensor_metrics: SocketAddr,
    /// Health and metrics of the responder.
    pub responder_metrics: SocketAddr,
    /// Health and metrics of the decoy.
    pub decoy_metrics: SocketAddr,
    /// Health and metrics of the console.
    pub console_metrics: SocketAddr,
    /// Health and metrics of the relay.
    pub relay_metrics: SocketAddr,
}

impl Default for Listeners {
    fn default() -> Self {
        let loopback = |port| SocketAddr::from(([127, 0, 0, 1], port));
        Self {
            agents: loopback(7443),
            peers: loopback(7444),
            health: loopback(9443),
            sensor_metrics: loopback(9444),
            responder_metrics: loopback(9445),
            decoy_metrics: loopback(9447),
            console_metrics: loopback(9448),
            relay_metrics: loopback(9449),
        }
    }
}

/// The settings of the web console.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ConsoleOptions {
    /// Address of its listener. The default is `127.0.0.1:7445`.
    pub listen: Option<SocketAddr>,
    /// The certificate for HTTPS.
    pub tls: Option<TlsFiles>,
    /// The address that users open.
    pub public_url: Option<String>,
    /// The reverse proxies whose `X-Forwarded-For` names the browser.
    pub trusted_proxies: Vec<Prefix>,
    /// A model that answers questions. It can change nothing.
    pub assistant: Option<AssistantConfig>,
    /// How widely readers of the TAXII server may share its objects.
    pub tlp: Tlp,
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    #[test]
    fn the_file_has_the_same_settings_as_the_command_line() {
        let read = |text| netguard_daemon::config::parse::<StandaloneConfig>(Path::new("s.yaml"), text);
        let config = read(
            "interfaces: [\"e*\", \"!eth9\"]\nenforce: true\nbackend: auto\nevents: {journald: true}\n\
                  history: {keep: 7d}\noutputs: [{to: webhook, url: \"https://hooks.example\"}]\n",
        )
        .unwrap();
        assert_eq!(config.outputs[0].name(), "webhook");
        assert_eq!((config.interfaces.len(), config.enforce), (2, true));
        assert_eq!(config.backend, Some(BackendKind::Auto));
        assert!(config.events.journald);
        assert_eq!(config.history.keep.to_string(), "7d");
        let error = read("interfaces: [eth0]\nenforced: true\n").unwrap_err().to_string();
        assert!(error.starts_with("s.yaml:2") && error.contains("enforced"), "{error}");
    }
}
