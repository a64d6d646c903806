//! `/etc/netguard/sensor.yaml`: settings of this host alone. Thresholds are part of the cluster's policy.

pub use crate::switch::Switch;
use crate::{
    capture::{Filter, InterfaceSelection, LiveOptions, RingOptions, SourceKind},
    logs::{LogsConfig, ZeekSettings},
    pipeline::{ChecksumPolicy, PipelineSettings},
    prepared::Prepared,
    records::{self, RecordsConfig},
};
use anyhow::Context as _;
use netguard_core::net::Prefix;
use netguard_daemon::{
    config::{self, HumanDuration, HumanSize},
    privileges::Sandbox,
    telemetry::TelemetryConfig,
};
use netguard_detect::{evidence::MonitoredNetworks, flow::FlowLimits, memory::MemoryLimit};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    time::Duration,
};

/// The configuration file that is read if no other is given.
const DEFAULT_FILE: &str = "/etc/netguard/sensor.yaml";
/// Default port of metrics and health.
pub const METRICS_PORT: u16 = 9444;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SensorConfig {
    /// Coordinators, as `host:port` of their listeners for agents; tried in turn.
    pub coordinators: Vec<String>,
    /// Interfaces to capture on: names, patterns such as `veth*` for interfaces that come and go, and exclusions such
    /// as `!veth-mgmt`. `lo` is captured only where it is named; it shows requests that a proxy on this host forwards
    /// without encryption.
    pub interfaces: Vec<String>,
    /// Directory of the sensor's identity, and of the baselines that it learned for monitored hosts.
    pub data_dir: PathBuf,
    /// Address of the listener for metrics and health.
    pub metrics: SocketAddr,
    /// Memory for everything that grows with traffic, together: `32MiB` to `64GiB`.
    // [`MemoryLimit`] divides it among the tables; the capture threads divide each of these shares again.
    #[schemars(extend("x-default" = format!("{}MiB", MemoryLimit::default().bytes() >> 20)))]
    pub memory_limit: Option<HumanSize>,
    /// Disk space in `data_dir` for evidence that waits while no coordinator can be reached. `0B` keeps it only in memory.
    #[schemars(extend("x-default" = "64MiB"))]
    pub spool_size: HumanSize,
    /// How frames are captured from the interfaces.
    pub capture: CaptureConfig,
    /// Limits of the flow table.
    pub flows: FlowsConfig,
    /// Logs of this host, which show what happened inside TLS and behind a refused login.
    pub logs: LogsConfig,
    /// Records for other tools: the format and destination of each output. None by default.
    pub records: Vec<RecordsConfig>,
    /// Whether payloads are parsed, for attacks that only show there and for the records. Frames are then captured up
    /// to 2,048 bytes, unless `capture.snap_length` says otherwise.
    pub application: Switch,
    /// Whether summaries of the flows are sent to the coordinators.
    pub flow_summaries: Switch,
    /// Whether owners may fetch whole packets of this host, with their payloads, by `netguard capture save`.
    pub save_packets: Switch,
    /// Whether the program gives up the rights that it does not need any more once it captures.
    pub sandbox: Sandbox,
    /// Logs and traces.
    pub telemetry: TelemetryConfig,
    /// What was done before the rights for it were given up.
    #[serde(skip)]
    pub prepared: Prepared,
}

/// Bytes captured of each frame while payloads are parsed: a full-sized Ethernet frame, with VLAN tags and the headers
/// of a tunnel. HTTP headers, TLS hellos and responses fill whole segments. Of a packet that segmentation offload
/// joined, the bytes beyond this are reported as a gap.
const PAYLOAD_SNAP_LENGTH: u32 = 2_048;

/// How frames are captured from the interfaces.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct CaptureConfig {
    /// How frames are read from the kernel.
    pub source: SourceKind,
    /// Capture threads, 1 to 64. The kernel distributes the flows of each interface among them; each thread has its
    /// share of the limits of the tables.
    #[schemars(extend("x-default" = 1))]
    pub workers: Option<usize>,
    /// Initial size of the ring of each interface and thread, the memory shared with the kernel: 1 to 1024 MiB. Rings
    /// are smaller where there are many interfaces, and grow where packets had to wait.
    #[schemars(extend("x-default" = RingOptions::default().bytes >> 20))]
    pub ring_mib: Option<usize>,
    /// Size of the rings of all interfaces together, 1 to 1024 MiB; by default a share of `memory_limit`.
    pub ring_total_mib: Option<usize>,
    /// Monitored networks behind the interfaces, besides those attached to them: for example containers with a route
    /// for each address.
    pub networks: Vec<Prefix>,
    /// Bytes captured of each frame, 256 to 65550. On the ports of SIP and MQTT, at least 4096.
    #[schemars(extend("x-default" = RingOptions::default().snap_length))]
    pub snap_length: Option<u32>,
    /// How it is decided that the checksum of a packet is wrong. Such packets are counted, and are no evidence.
    pub checksums: ChecksumPolicy,
    /// Also capture frames that are addressed to other hosts, as at a mirror port.
    pub promiscuous: bool,
    /// Endpoints of trusted tunnels (VXLAN, Geneve, GRE, IP in IP …). Packets in a tunnel are evidence only if both of
    /// its ends are among these; for other tunnels the sensor reports flows and nothing else, since anybody can forge
    /// such packets.
    pub trusted_tunnels: Vec<Prefix>,
    /// Which packets are captured: an expression in the syntax of pcap-filter(7), or a program as `tcpdump -ddd` prints
    /// it.
    #[schemars(with = "String")]
    pub filter: Filter,
}

const WORKERS: std::ops::RangeInclusive<usize> = 1..=64;
const RING_MIB: std::ops::RangeInclusive<usize> = 1..=1_024;
/// Networks that may be configured. A hello to a coordinator can contain 4,096, including those of the interfaces.
const MAX_NETWORKS: usize = 1_024;
/// The lower limit holds the longest headers, with the packet quoted by an ICMP error; the upper limit a packet joined
/// by segmentation offload.
const SNAP_LENGTHS: std::ops::RangeInclusive<u32> = 256..=65_550;

impl CaptureConfig {
    fn check(&self) -> anyhow::Result<()> {
        let (workers, ring_mib) = (self.workers(), self.ring_mib.unwrap_or(*RING_MIB.start()));
        anyhow::ensure!(WORKERS.contains(&workers), "capture.workers takes 1 to 64");
        anyhow::ensure!(RING_MIB.contains(&ring_mib), "capture.ring_mib takes 1 to 1024");
        anyhow::ensure!(
            self.ring_total_mib.is_none_or(|mib| RING_MIB.contains(&mib)),
            "capture.ring_total_mib takes 1 to 1024"
        );
        for (name, prefixes) in [("networks", &self.networks), ("trusted_tunnels", &self.trusted_tunnels)] {
            anyhow::ensure!(prefixes.len() <= MAX_NETWORKS, "capture.{name} takes up to 1024 prefixes");
        }
        anyhow::ensure!(
            self.snap_length.is_none_or(|length| SNAP_LENGTHS.contains(&length)),
            "capture.snap_length takes 256 to 65550 bytes"
        );
        anyhow::ensure!(
            workers == 1 || self.source != SourceKind::Portable,
            "capture.workers: only the ring can share an interface among threads; remove `source: portable`"
        );
        Ok(())
    }

    #[must_use]
    pub fn workers(&self) -> usize {
        self.workers.unwrap_or(1)
    }

    #[must_use]
    pub fn live(&self) -> LiveOptions {
        let default = RingOptions::default();
        let ring = RingOptions {
            bytes: self.ring_mib.map_or(default.bytes, |mib| mib << 20),
            snap_length: self.snap_length.unwrap_or(default.snap_length),
            promiscuous: self.promiscuous,
            filter: self.filter.clone(),
            starts_paused: false,
            ..default
        };
        LiveOptions { source: self.source, ring }
    }
}

/// Limits of the flow table.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct FlowsConfig {
    /// Two-way flows in the table at most, 1024 to 16777216; by default as many as `memory_limit` allows.
    pub max_flows: Option<usize>,
    /// A flow ends after this time without a packet, `1s` to `24h`.
    #[schemars(extend("x-default" = HumanDuration(FlowLimits::default().idle_timeout)))]
    pub idle_timeout: Option<HumanDuration>,
    /// A flow that continues is reported each time this interval has passed, `1s` to `24h`.
    #[schemars(extend("x-default" = HumanDuration(FlowLimits::default().active_timeout)))]
    pub active_timeout: Option<HumanDuration>,
}

/// Sensible limits of the flow table: the lower one is enough for some flows, the upper one is what fits into memory.
const MAX_FLOWS: std::ops::RangeInclusive<usize> = 1_024..=16_777_216;
const TIMEOUTS: std::ops::RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(86_400);

impl FlowsConfig {
    fn check(&self) -> anyhow::Result<()> {
        if let Some(max_flows) = self.max_flows {
            anyhow::ensure!(MAX_FLOWS.contains(&max_flows), "flows.max_flows takes 1024 to 16777216");
        }
        for (name, timeout) in
            [("idle_timeout", &self.idle_timeout), ("active_timeout", &self.active_timeout)]
        {
            if let Some(timeout) = timeout {
                anyhow::ensure!(TIMEOUTS.contains(&timeout.0), "flows.{name} takes 1s to 24h");
            }
        }
        Ok(())
    }

    /// Sets the limits that are configured here; the others keep their values.
    fn apply(&self, flows: &mut FlowLimits) {
        flows.max_flows = self.max_flows.unwrap_or(flows.max_flows);
        flows.idle_timeout = self.idle_timeout.as_ref().map_or(flows.idle_timeout, |timeout| timeout.0);
        flows.active_timeout = self.active_timeout.as_ref().map_or(flows.active_timeout, |timeout| timeout.0);
    }
}

impl Default for SensorConfig {
    fn default() -> Self {
        Self {
            coordinators: Vec::new(),
            interfaces: Vec::new(),
            data_dir: PathBuf::from("/var/lib/netguard/sensor"),
            metrics: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), METRICS_PORT),
            memory_limit: None,
            spool_size: HumanSize(64 << 20),
            capture: CaptureConfig::default(),
            flows: FlowsConfig::default(),
            logs: LogsConfig::default(),
            records: Vec::new(),
            application: Switch::default(),
            flow_summaries: Switch::On,
            save_packets: Switch::Off,
            sandbox: Sandbox::default(),
            prepared: Prepared::default(),
            telemetry: TelemetryConfig::default(),
        }
    }
}

fn memory_limit_from(size: HumanSize) -> Option<MemoryLimit> {
    MemoryLimit::new(usize::try_from(size.0).ok()?)
}

impl SensorConfig {
    /// Reads a configuration file: `path`, or else the default one if it exists.
    ///
    /// Errors: the file cannot be read, or has an invalid value.
    pub fn load_or_default(path: Option<&Path>) -> anyhow::Result<Self> {
        Ok(config::layers::load_for_role(path, DEFAULT_FILE)?)
    }

    /// Returns how frames are captured. If payloads are parsed and no snap length is configured, it is long enough for
    /// them.
    #[must_use]
    pub fn live(&self) -> LiveOptions {
        let mut live = self.capture.live();
        live.ring.sockets = self.prepared.sockets.clone();
        if self.application == Switch::On && self.capture.snap_length.is_none() {
            live.ring.snap_length = PAYLOAD_SNAP_LENGTH;
        }
        live
    }

    /// Returns the memory for everything that grows with traffic.
    #[must_use]
    pub fn memory(&self) -> MemoryLimit {
        self.memory_limit.and_then(memory_limit_from).unwrap_or_default()
    }

    /// Returns the size of all rings together, in bytes.
    #[must_use]
    pub fn ring_total(&self) -> usize {
        self.capture.ring_total_mib.map_or(self.memory().rings(), |mib| mib << 20)
    }

    /// Returns the settings of the pipelines of all capture threads together, within the memory limit.
    #[must_use]
    pub fn pipeline(&self, monitored: MonitoredNetworks, seed: u64) -> PipelineSettings {
        let mut settings = PipelineSettings::for_memory_limit(self.memory(), monitored, seed);
        self.flows.apply(&mut settings.flows);
        settings.checksums = self.capture.checksums;
        settings.trusted_tunnels = self.capture.trusted_tunnels.clone();
        settings.application = (self.application == Switch::On).then(|| self.memory().application());
        settings
    }

    /// Returns how the rows of Zeek are judged; `None` if they are not.
    #[must_use]
    pub fn zeek(&self) -> Option<ZeekSettings> {
        let networks = Some(self.logs.zeek_networks.clone()).filter(|networks| !networks.is_empty())?;
        let monitored = MonitoredNetworks::Logged(networks);
        let pipeline = PipelineSettings::for_memory_limit(self.memory(), monitored, rand::random());
        Some(ZeekSettings { pipeline, captured: self.capture.networks.clone() })
    }

    /// Checks that nothing is missing and all values are valid.
    ///
    /// Errors: what is missing or invalid, and where to configure it.
    pub fn check(&self) -> anyhow::Result<()> {
        // A smaller spool would shed what fits into the memory.
        anyhow::ensure!(!(1..8 << 20).contains(&self.spool_size.0), "spool_size takes 0B, or at least 8MiB");
        anyhow::ensure!(
            !self.interfaces.is_empty() || !self.logs.zeek_networks.is_empty(),
            "no interface to capture on: give --interface NAME or `interfaces:` in the configuration"
        );
        anyhow::ensure!(
            !self.coordinators.is_empty(),
            "no coordinator: give --coordinator HOST:7443 or `coordinators:` in the configuration"
        );
        InterfaceSelection::new(&self.interfaces).context("interfaces")?;
        anyhow::ensure!(
            self.memory_limit.is_none_or(|size| memory_limit_from(size).is_some()),
            "memory_limit takes 32MiB to 64GiB"
        );
        self.capture.check()?;
        self.flows.check()?;
        self.logs.check()?;
        let parsed = self
            .records
            .iter()
            .flat_map(|output| &output.types)
            .find(|record| record.needs_application_parsers());
        anyhow::ensure!(
            parsed.is_none() || self.application == Switch::On,
            "records: all types but `flow` and `evidence` need `application: on`"
        );
        records::check(&self.records)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_daemon::config;

    fn read(text: &str) -> anyhow::Result<SensorConfig> {
        let directory = tempfile::tempdir()?;
        let path = directory.path().join("sensor.yaml");
        std::fs::write(&path, format!("coordinators: [a:7443]\ninterfaces: [eth0]\n{text}"))?;
        let config: SensorConfig = config::load(&path)?;
        config.check()?;
        Ok(config)
    }

    #[test]
    fn explicit_limits_override_the_shares_of_the_memory_limit() {
        let default = read("").unwrap();
        assert_eq!(default.memory(), MemoryLimit::default());
        let small = read("memory_limit: 32MiB\napplication: on").unwrap();
        let settings = small.pipeline(MonitoredNetworks::Any, 1);
        assert!(settings.flows.max_flows < default.pipeline(MonitoredNetworks::Any, 1).flows.max_flows / 8);
        assert_eq!(settings.application, Some(small.memory().application()));
        assert!(small.ring_total() < 4 << 20);
        let named =
            read("memory_limit: 32MiB\nflows: { max_flows: 2048 }\ncapture: { ring_total_mib: 8 }").unwrap();
        assert_eq!(named.pipeline(MonitoredNetworks::Any, 1).flows.max_flows, 2_048);
        assert_eq!(named.ring_total(), 8 << 20);
    }

    #[test]
    fn an_invalid_memory_limit_is_refused_with_the_valid_range() {
        for (text, expected) in [
            ("memory_limit: 31MiB", "32MiB to 64GiB"),
            ("memory_limit: 65GiB", "32MiB to 64GiB"),
            ("memory_limit: 256", "a size with its unit"),
            ("memory_limit: 256XB", "256XB"),
        ] {
            let error = format!("{:#}", read(text).unwrap_err());
            assert!(error.contains(expected), "{text}: {error}");
        }
    }

    #[test]
    fn only_configured_tunnels_are_trusted() {
        assert_eq!(read("").unwrap().pipeline(MonitoredNetworks::Any, 1).trusted_tunnels, []);
        let config = read("capture: { trusted_tunnels: [192.0.2.0/24] }").unwrap();
        let trusted: Prefix = "192.0.2.0/24".parse().unwrap();
        assert_eq!(config.pipeline(MonitoredNetworks::Any, 1).trusted_tunnels, [trusted]);
    }
}
