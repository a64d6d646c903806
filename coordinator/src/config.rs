//! `/etc/netguard/coordinator.yaml`: the settings of this node. What applies to the whole cluster is in the policy.

use crate::{
    api::bouncers,
    audit_heads::AuditConfig,
    backups::{BackupConfig, Retention},
    events::relay::EventsConfig,
    evidence::archive::ArchiveConfig,
    feeds::FeedsConfig,
    history::HistoryConfig,
    memory::MemoryLimit,
    sign_in::oidc::SignInConfig,
};
use netguard_cluster::{
    authority::AGENT_LIFETIME, kubernetes::KubernetesConfig, node::Advertise, raft::Timing, store::StoreKind,
};
use netguard_core::net::{Prefix, PrefixError};
use netguard_daemon::{
    budget::Budget,
    config::{self, HumanDuration, HumanSize},
    privileges::{Needs, Sandbox},
    telemetry::TelemetryConfig,
};
use netguard_intel::Geoip;
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    fs::File,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    num::NonZeroU32,
    path::{Path, PathBuf},
    time::Duration,
};

/// The configuration file that is read if no other is given. It need not exist.
pub const DEFAULT_FILE: &str = "/etc/netguard/coordinator.yaml";
/// The default directory for a coordinator's state.
pub const DEFAULT_DATA_DIR: &str = "/var/lib/netguard/coordinator";

/// A shorter heartbeat would be delayed too often on a busy machine.
const SHORTEST_HEARTBEAT: Duration = Duration::from_millis(20);
const LONGEST_HEARTBEAT: Duration = Duration::from_secs(5);
const LONGEST_ELECTION: Duration = Duration::from_secs(60);

/// A node's settings. Flags and environment variables override the file.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Directory for the node's identity, log and snapshots.
    pub data_dir: PathBuf,
    /// Addresses of the listeners.
    pub listen: Listen,
    /// Addresses at which others reach this node, instead of those given to `init` or `join`. A member
    /// announces a change to the cluster at its start.
    pub advertise: Advertise,
    /// Library that stores the log: `sled` or `redb`. The default is the library of the existing log, and `redb` for a
    /// new node. `netguard-coordinator store convert` converts the log.
    pub store: Option<StoreKind>,
    /// How soon a leader that does not respond is replaced. All coordinators need the same values.
    pub raft: RaftConfig,
    /// Memory from which the limits of connections, sources and waiting evidence follow, 64MiB to 1TiB. By default the limit of the
    /// container or systemd unit, or else 2GiB. Three coordinators with 1GiB each carry 10,000 hosts.
    #[schemars(with = "Option<HumanSize>")]
    pub memory_limit: Option<MemoryLimit>,
    /// What all roles together take of this host. It lowers the limits of tables, lists and stores.
    pub budget: Budget,
    /// Limits for each IPv4 address or IPv6 /64. Raise them if a load balancer or NAT hides the addresses of agents.
    pub per_address: PerAddress,
    /// Evidence stored on disk, for `netguard policy test --since`.
    pub evidence_archive: ArchiveConfig,
    /// Events stored on disk, for `netguard watch --since` and for log servers that were away.
    pub history: HistoryConfig,
    /// The backups of each day and each upgrade.
    pub backups: BackupConfig,
    /// Files with the countries and networks of sources, in the format of IPFire or MaxMind: a path, a list, or `off`. The default is
    /// the database of the package `location` or `libloc-database`, if one is installed.
    #[schemars(with = "Vec<PathBuf>")]
    pub geoip: Geoip,
    /// Lists of addresses and names that others know to be bad.
    pub feeds: FeedsConfig,
    /// Logs and traces.
    pub telemetry: TelemetryConfig,
    /// Addresses and prefixes that must never be blocked, in addition to those that coordinators detect.
    #[schemars(with = "Vec<Prefix>")]
    pub never_block: Vec<NeverBlockPrefix>,
    /// Where events are sent, in addition to `netguard watch`.
    pub events: EventsConfig,
    /// Listener for CrowdSec bouncers, which read decisions there; off by default. HTTP on loopback, HTTPS elsewhere.
    #[schemars(extend("title" = "address:port"))]
    pub bouncer_listen: Option<SocketAddr>,
    /// Certificate of the bouncers' listener, instead of the coordinator's own.
    pub bouncer_tls: Option<bouncers::Tls>,
    /// Longest lifetime of new certificates of agents and admins, which renew them after half of it. By default 1d for agents and 8h for
    /// admins. A rotation of the certificate authorities takes about half of that time.
    pub longest_certificate: HumanDuration,
    /// Signed heads of the audit trail, which prove that nobody has changed it.
    pub audit: AuditConfig,
    /// How users sign in to the console, besides passwords.
    pub sign_in: SignInConfig,
    /// Whether the program gives up the rights that it does not need while it runs.
    pub sandbox: Sandbox,
    /// For a coordinator in a pod: creates or joins its cluster without an operator, and enrols other pods.
    pub kubernetes: Option<KubernetesConfig>,
}

impl From<&Config> for Retention {
    fn from(config: &Config) -> Self {
        Self {
            data_dir: config.data_dir.clone(),
            backups: config.backups,
            events: config.history.keep.0,
            evidence: config.evidence_archive.keep.0,
        }
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            data_dir: DEFAULT_DATA_DIR.into(),
            listen: Listen::default(),
            advertise: Advertise::default(),
            store: None,
            raft: RaftConfig::default(),
            memory_limit: None,
            budget: Budget::default(),
            per_address: PerAddress::default(),
            evidence_archive: ArchiveConfig::default(),
            history: HistoryConfig::default(),
            backups: BackupConfig::default(),
            geoip: Geoip::default(),
            feeds: FeedsConfig::default(),
            telemetry: TelemetryConfig::default(),
            never_block: Vec::new(),
            events: EventsConfig::default(),
            bouncer_listen: None,
            bouncer_tls: None,
            longest_certificate: HumanDuration(AGENT_LIFETIME),
            audit: AuditConfig::default(),
            sign_in: SignInConfig::default(),
            sandbox: Sandbox::default(),
            kubernetes: None,
        }
    }
}

/// What one address may use of the listener for agents and admins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct PerAddress {
    /// Open connections, by default 4096. Each sensor, responder and decoy has one.
    pub connections: NonZeroU32,
    /// Attempts to enrol that are in progress or have failed within 20 s, by default 40. All addresses together have 400.
    pub enrolments: NonZeroU32,
}

impl Default for PerAddress {
    fn default() -> Self {
        const { Self { connections: NonZeroU32::new(4_096).unwrap(), enrolments: NonZeroU32::new(40).unwrap() } }
    }
}

impl Config {
    /// Reads `file`. Without one, reads [`DEFAULT_FILE`] if it exists, or returns the defaults.
    ///
    /// Errors: what is wrong in the file, with the line.
    pub fn load(file: Option<&Path>) -> Result<Self, config::ConfigError> {
        config::layers::load_for_role(file, DEFAULT_FILE)
    }

    /// Returns the limit that the settings or the system have set.
    pub(crate) fn known_memory(&self) -> Option<MemoryLimit> {
        self.memory_limit.or_else(MemoryLimit::of_control_group)
    }

    pub(crate) fn memory(&self) -> MemoryLimit {
        self.known_memory().unwrap_or_default()
    }

    /// Returns the memory from which the sizes of tables follow. A budget refuses no host of a fleet, so connections do not.
    pub(crate) fn planned_memory(&self) -> Option<MemoryLimit> {
        let budget = self.budget.memory.map(|size| MemoryLimit::nearest_to(size.0));
        self.memory_limit.or_else(|| budget.into_iter().chain(MemoryLimit::of_control_group()).min())
    }

    /// Returns what the coordinator needs after its start.
    pub fn needs(&self) -> Needs {
        let Listen { agents, peers, health } = self.listen;
        let listeners = [agents, peers, health].into_iter().chain(self.bouncer_listen).collect();
        // The file with the heads is on a volume of another host, which can be mounted anew while the coordinator runs.
        let heads = self.audit.heads_file.iter().flat_map(|file| file.ancestors().take(3));
        let writes = heads.map(Path::to_owned).chain([self.data_dir.clone()]).collect();
        Needs::of(listeners, writes)
    }

    /// Returns whether the files can be read that the configuration names.
    pub fn can_read_files(&self) -> bool {
        let tls = self.bouncer_tls.iter().flat_map(|tls| [&tls.certificate, &tls.key]);
        let provider = self.sign_in.oidc.iter().flat_map(|oidc| {
            [
                &oidc.client_secret_file,
                &oidc.ca_file,
                &oidc.tls.ca_file,
                &oidc.tls.certificate_file,
                &oidc.tls.key_file,
            ]
        });
        tls.chain(provider.flatten()).all(|file| File::open(file).is_ok()) && !self.geoip.is_denied()
    }
}

/// How soon a leader that does not respond is replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RaftConfig {
    /// Interval of the leader's heartbeats, from 20ms to 5s.
    pub heartbeat: HumanDuration,
    /// How long the others wait for a heartbeat before they elect a new leader: at least three times `heartbeat`, at
    /// most 1m.
    pub election: HumanDuration,
}

impl Default for RaftConfig {
    fn default() -> Self {
        let Timing { heartbeat, election_max, .. } = Timing::default();
        Self { heartbeat: HumanDuration(heartbeat), election: HumanDuration(election_max) }
    }
}

impl RaftConfig {
    /// Returns the timing of Raft. Errors: a value is out of range.
    pub fn timing(self) -> anyhow::Result<Timing> {
        let (HumanDuration(heartbeat), HumanDuration(election)) = (self.heartbeat, self.election);
        anyhow::ensure!(
            (SHORTEST_HEARTBEAT..=LONGEST_HEARTBEAT).contains(&heartbeat),
            "raft.heartbeat: {} is outside 20ms to 5s",
            self.heartbeat
        );
        anyhow::ensure!(
            (heartbeat * 3..=LONGEST_ELECTION).contains(&election),
            "raft.election: {} is outside {} (three times raft.heartbeat) to 1m",
            self.election,
            HumanDuration(heartbeat * 3)
        );
        Ok(Timing::of(heartbeat, election))
    }
}

/// Addresses of the listeners.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Listen {
    /// For agents and admins.
    pub agents: SocketAddr,
    /// For other coordinators.
    pub peers: SocketAddr,
    /// Health and metrics.
    pub health: SocketAddr,
}

impl Default for Listen {
    fn default() -> Self {
        let any = |port| SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), port);
        Self { agents: any(7443), peers: any(7444), health: any(9443) }
    }
}

/// An entry of `never_block`. A prefix of length 0 is not accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct NeverBlockPrefix(pub Prefix);

impl TryFrom<String> for NeverBlockPrefix {
    type Error = NeverBlockError;

    fn try_from(text: String) -> Result<Self, NeverBlockError> {
        let prefix: Prefix = text.parse().map_err(|why| NeverBlockError::Prefix { text, why })?;
        if prefix.prefix_len() == 0 {
            return Err(NeverBlockError::Everything);
        }
        Ok(Self(prefix))
    }
}

/// The reason why an entry of `never_block` is refused.
#[derive(Debug, thiserror::Error)]
pub enum NeverBlockError {
    #[error("never_block: {text:?} is {why}")]
    Prefix { text: String, why: PrefixError },
    #[error(
        "never_block: a prefix of length 0 would protect every address: to block nothing, set the policy's mode to simulate"
    )]
    Everything,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::relay::{EmitFrom, Syslog};

    fn read(text: &str) -> Result<Config, String> {
        config::parse(Path::new("c.yaml"), text).map_err(|error| error.to_string())
    }

    #[test]
    fn reads_a_full_file_and_completes_a_short_one() {
        let full = read(
            "data_dir: /srv/ng\nlisten:\n  agents: 10.0.0.1:7443\n  peers: \"[::1]:7444\"\n  health: 127.0.0.1:0\n\
             advertise:\n  agents: a.example:7443\nstore: redb\ntelemetry:\n  log: debug\nnever_block:\n  - 10.0.0.0/8\n  \
             - 2001:db8::1\nevents:\n  journald: true\n  syslog: tcp://[::1]:514\n  types: [decision]\n  \
             from: each\n",
        )
        .unwrap();
        assert_eq!(full.data_dir, Path::new("/srv/ng"));
        assert_eq!(full.listen.peers, "[::1]:7444".parse().unwrap());
        assert_eq!(full.advertise.agents, Some("a.example:7443".parse().unwrap()));
        assert_eq!((full.store, full.never_block.len()), (Some(StoreKind::Redb), 2));
        let events = EventsConfig {
            journald: true,
            syslog: Some(Syslog::Tcp { host: "[::1]".into(), port: 514 }),
            types: vec!["decision".into()],
            from: EmitFrom::Each,
        };
        assert_eq!(full.events, events);
        let short = read("listen: {}\n").unwrap();
        assert_eq!(short, Config::default());
        assert_eq!(short.listen.health.port(), 9443);
    }

    #[test]
    fn errors_name_the_line_or_the_accepted_values() {
        for (text, expected) in [
            ("stroe: sled\n", "c.yaml:1"),
            ("store: sled\nstore: redb\n", "duplicate"),
            ("store: rocksdb\n", "sled"),
            ("listen:\n  agents: 7443\n", "c.yaml:2"),
            ("listen:\n  agents: localhost:7443\n", "c.yaml:2"),
            ("never_block: [10.0.0.1/8]\n", "did you mean 10.0.0.0/8"),
            ("never_block: [010.0.0.1]\n", "without leading zeros"),
            ("never_block: [0.0.0.0/0]\n", "would protect every address"),
            ("advertise: {agents: \"0.0.0.0:7443\"}\n", "other hosts cannot reach"),
            ("events: {syslog: log.example}\n", "unix:///dev/log, udp://HOST:514"),
            ("events: {syslog: \"udp://log.example\"}\n", "unix:///dev/log, udp://HOST:514"),
            ("events: {syslog: \"tls://log.example:6514\"}\n", "unix:///dev/log, udp://HOST:514"),
            ("events: {from: all}\n", "leader"),
            ("geoip: location.db\n", "absolute paths"),
            ("geoip: {file: /a}\n", "a path, a list of paths, or `off`"),
            ("data_dir: &a x\n", "anchors"),
            ("", "empty"),
        ] {
            let error = read(text).expect_err(text);
            assert!(error.contains(expected), "{text:?}: {error}");
        }
    }

    #[test]
    fn geoip_is_a_path_a_list_or_off() {
        let files = |paths: &[&str]| Geoip::Files(paths.iter().map(PathBuf::from).collect());
        for (text, expected) in [
            ("/a", files(&["/a"])),
            ("[/a, /b]", files(&["/a", "/b"])),
            ("off", Geoip::OFF),
            ("[]", Geoip::OFF),
        ] {
            assert_eq!(read(&format!("geoip: {text}\n")).unwrap().geoip, expected);
        }
    }

    #[test]
    fn raft_timing_accepts_only_values_that_work() {
        let timing = |text: &str| read(&format!("raft: {{{text}}}\n")).unwrap().raft.timing();
        assert_eq!(timing("").unwrap(), Timing::default());
        let slow = Timing::of(Duration::from_millis(500), Duration::from_secs(2));
        assert_eq!(timing("heartbeat: 500ms, election: 2s").unwrap(), slow);
        for (text, expected) in [
            ("heartbeat: 1ms", "raft.heartbeat: 1ms is outside 20ms to 5s"),
            ("heartbeat: 500ms", "raft.election: 600ms is outside 1s500ms"),
            ("election: 2m", "to 1m"),
        ] {
            assert!(timing(text).unwrap_err().to_string().contains(expected), "{text}");
        }
    }
}
