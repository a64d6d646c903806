//! Reads `/etc/netguard/relay.yaml`, which is the same on every host that runs a relay.

use crate::{
    alert::{self, ChannelConfig, HeartbeatConfig},
    output::{
        ElasticsearchConfig, InfluxdbConfig, KafkaConfig, MispConfig, OtlpConfig, OtxConfig, Output,
        ParquetConfig, SplunkConfig, SyslogConfig, TaxiiConfig, ValkeyConfig, WebhookConfig,
    },
    secret::unreadable_secret,
};
use anyhow::Context as _;
use netguard_core::{event::Event, identity::is_name};
use netguard_daemon::{config::HumanDuration, privileges::Sandbox, telemetry::TelemetryConfig};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    sync::Arc,
};

/// Port of the listener for metrics and health checks.
pub const METRICS_PORT: u16 = 9449;
/// Maximum number of outputs. Each has a stream of events from a coordinator, which serves 128 readers.
const MAX_OUTPUTS: usize = 64;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RelayConfig {
    /// The coordinators' listeners for agents, `host:port`. They are tried in turn.
    pub coordinators: Vec<String>,
    /// Directory for the relay's identity.
    pub data_dir: PathBuf,
    /// Address of the listener for metrics and health checks.
    pub metrics: SocketAddr,
    /// The systems that get all events.
    pub outputs: Vec<OutputConfig>,
    /// The channels through which users are notified of alerts.
    pub alerts: Vec<ChannelConfig>,
    /// A web address that is called every minute, so that an external service detects an outage of the whole cluster.
    pub heartbeat: Option<HeartbeatConfig>,
    /// The address of the web console for links in alerts, as long as no console has `public_url`.
    pub console_url: Option<String>,
    /// Whether `alerts` and the credentials in its files are kept out of the coordinators and their backups.
    pub private_channels: bool,
    /// Whether this relay shares its channels with those of the other coordinators, as on each host of `netguard init` and `join`.
    pub fleet_channels: bool,
    /// The names of shared channels to end, after the host that declared them is gone.
    pub removed_channels: Vec<String>,
    /// `alerts` as it is written.
    #[serde(skip)]
    pub written_alerts: Option<serde_json::Value>,
    /// Whether the program gives up the rights that it does not need while it runs.
    pub sandbox: Sandbox,
    /// Logs and traces.
    pub telemetry: TelemetryConfig,
}

impl Default for RelayConfig {
    fn default() -> Self {
        Self {
            coordinators: Vec::new(),
            data_dir: PathBuf::from("/var/lib/netguard/relay"),
            metrics: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), METRICS_PORT),
            outputs: Vec::new(),
            alerts: Vec::new(),
            heartbeat: None,
            console_url: None,
            private_channels: false,
            fleet_channels: false,
            removed_channels: Vec::new(),
            written_alerts: None,
            sandbox: Sandbox::default(),
            telemetry: TelemetryConfig::default(),
        }
    }
}

/// An output.
// The reader of settings passes all other keys to `target`, which refuses unknown ones.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct OutputConfig {
    /// The name in commands and metrics, by default the value of `to`. The cluster stores the position under this name.
    #[serde(default)]
    pub name: Option<String>,
    /// A new output begins with events of this age. By default, it sends only later events.
    #[serde(default)]
    pub from: Option<HumanDuration>,
    /// Event types to send; all types by default.
    #[serde(default)]
    pub types: Vec<String>,
    #[serde(rename = "to")]
    #[schemars(flatten)]
    pub target: Target,
}

/// The kind of an output, with its settings.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(tag = "to")]
pub enum Target {
    /// Elasticsearch, or OpenSearch (also `opensearch`).
    #[serde(alias = "opensearch")]
    Elasticsearch(ElasticsearchConfig),
    /// InfluxDB.
    Influxdb(InfluxdbConfig),
    /// Kafka.
    Kafka(KafkaConfig),
    /// MISP: the shared blocks.
    Misp(MispConfig),
    /// An OpenTelemetry Collector, or another receiver of OTLP.
    Otlp(OtlpConfig),
    /// A pulse of AlienVault OTX: the shared blocks.
    Otx(OtxConfig),
    /// Parquet files in a directory or a bucket.
    Parquet(ParquetConfig),
    /// Splunk.
    Splunk(SplunkConfig),
    /// A syslog server, or a SIEM that reads CEF.
    Syslog(SyslogConfig),
    /// A TAXII 2.1 collection, such as that of OpenCTI: the shared blocks.
    Taxii(TaxiiConfig),
    /// Valkey, or Redis (also `redis`): the decisions in force.
    #[serde(alias = "redis")]
    Valkey(ValkeyConfig),
    /// A web server that receives events as JSON.
    Webhook(WebhookConfig),
}

impl Target {
    /// Returns the value of `to`.
    #[must_use]
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Elasticsearch(_) => "elasticsearch",
            Self::Influxdb(_) => "influxdb",
            Self::Kafka(_) => "kafka",
            Self::Misp(_) => "misp",
            Self::Otlp(_) => "otlp",
            Self::Otx(_) => "otx",
            Self::Parquet(_) => "parquet",
            Self::Splunk(_) => "splunk",
            Self::Syslog(_) => "syslog",
            Self::Taxii(_) => "taxii",
            Self::Valkey(_) => "valkey",
            Self::Webhook(_) => "webhook",
        }
    }

    /// Returns the settings as the engine uses them.
    #[must_use]
    pub fn output(&self) -> Arc<dyn Output> {
        match self {
            Self::Elasticsearch(config) => Arc::new(config.clone()),
            Self::Influxdb(config) => Arc::new(config.clone()),
            Self::Kafka(config) => Arc::new(config.clone()),
            Self::Misp(config) => Arc::new(config.clone()),
            Self::Otlp(config) => Arc::new(config.clone()),
            Self::Otx(config) => Arc::new(config.clone()),
            Self::Parquet(config) => Arc::new(config.clone()),
            Self::Splunk(config) => Arc::new(config.clone()),
            Self::Syslog(config) => Arc::new(config.clone()),
            Self::Taxii(config) => Arc::new(config.clone()),
            Self::Valkey(config) => Arc::new(config.clone()),
            Self::Webhook(config) => Arc::new(config.clone()),
        }
    }
}

impl OutputConfig {
    #[must_use]
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or(self.target.kind())
    }

    /// Returns the selected event types that are unknown to this version: those of newer coordinators, or mistakes.
    pub fn unknown_types(&self) -> impl Iterator<Item = &str> {
        let is_known = |name: &str| Event::TYPES.iter().any(|(known, _)| *known == name);
        self.types.iter().map(String::as_str).filter(move |name| !is_known(name))
    }
}

impl RelayConfig {
    /// Returns whether these settings give a relay something to send.
    #[must_use]
    pub fn has_targets(&self) -> bool {
        !self.outputs.is_empty() || !self.alerts.is_empty() || self.heartbeat.is_some()
    }

    pub(crate) const fn shares_channels(&self) -> bool {
        self.fleet_channels && !self.private_channels
    }

    /// Returns the directories to which the relay writes. The parent directories of outputs are included, since a volume can
    /// be mounted again while the relay runs.
    #[must_use]
    pub fn written_directories(&self) -> Vec<PathBuf> {
        let of_outputs = self.outputs.iter().filter_map(|output| match &output.target {
            Target::Parquet(parquet) => Some(Path::new(&parquet.path)).filter(|path| path.is_absolute()),
            _ => None,
        });
        let with_parents = of_outputs.flat_map(|path| path.ancestors().take(2));
        with_parents.map(Path::to_owned).chain([self.data_dir.clone()]).collect()
    }

    /// Errors: an invalid or missing setting, or a secret that cannot be read, and how to correct it.
    pub fn check(&self) -> anyhow::Result<()> {
        self.check_settings()?.into_iter().next().map_or(Ok(()), Err)
    }

    /// Checks the settings, and returns why secrets cannot be read.
    ///
    /// Errors: an invalid or missing setting, and how to correct it.
    pub fn check_settings(&self) -> anyhow::Result<Vec<anyhow::Error>> {
        anyhow::ensure!(
            !self.coordinators.is_empty(),
            "no coordinator: give --coordinator HOST:7443 or `coordinators:` in the configuration"
        );
        check_targets(&self.outputs, &self.alerts, self.heartbeat.as_ref())
    }
}

/// Checks the names and settings of all outputs and channels, and reads their secrets. Returns the errors of secrets that
/// cannot be read: only the outputs and channels that need these have to wait.
///
/// Errors: the first invalid or missing setting, and how to correct it.
pub fn check_targets(
    outputs: &[OutputConfig],
    channels: &[ChannelConfig],
    heartbeat: Option<&HeartbeatConfig>,
) -> anyhow::Result<Vec<anyhow::Error>> {
    let mut unreadable = check_outputs(outputs)?;
    unreadable.extend(alert::validate(channels, heartbeat)?);
    Ok(unreadable)
}

fn check_outputs(outputs: &[OutputConfig]) -> anyhow::Result<Vec<anyhow::Error>> {
    anyhow::ensure!(
        outputs.len() <= MAX_OUTPUTS,
        "there are {} outputs, at most {MAX_OUTPUTS} are possible",
        outputs.len()
    );
    let (mut names, mut unreadable) = (BTreeSet::new(), Vec::new());
    for output in outputs {
        let name = output.name();
        anyhow::ensure!(
            is_name(name),
            "the name of an output takes 1 to 63 of a-z, 0-9, '.', '_', '-', starting with a letter or digit"
        );
        anyhow::ensure!(
            !name.starts_with("coordinator."),
            "names with `coordinator.` belong to the coordinators"
        );
        anyhow::ensure!(
            names.insert(name),
            "two outputs have the name {name}: give one of them another `name`"
        );
        anyhow::ensure!(
            output.types.is_empty()
                || !matches!(output.target, Target::Misp(_) | Target::Otx(_) | Target::Taxii(_)),
            "the output {name} selects its events itself, so that it misses no revocation: remove `types`"
        );
        let checked = output.target.output().validate().with_context(|| format!("the output {name}"));
        unreadable.extend(unreadable_secret(checked)?);
    }
    Ok(unreadable)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    fn parse(text: &str) -> Result<RelayConfig, String> {
        netguard_daemon::config::parse(Path::new("relay.yaml"), text).map_err(|error| error.to_string())
    }

    #[test]
    fn an_output_has_common_settings_and_those_of_its_kind() {
        let config = parse(
            "coordinators: [\"a:7443\"]\noutputs:\n  - { to: webhook, url: \"https://hooks.example/a\" }\n  \
             - { to: webhook, name: second, from: 2d, types: [breaker], url: \"https://hooks.example/b\", timeout: 5s }\n",
        )
        .unwrap();
        config.check().unwrap();
        let names: Vec<_> = config.outputs.iter().map(OutputConfig::name).collect();
        assert_eq!(names, ["webhook", "second"]);
        assert_eq!(config.outputs[1].from, Some(HumanDuration(Duration::from_secs(2 * 86_400))));
        assert_eq!(config.outputs[1].types, ["breaker"]);
        let timeout = HumanDuration(Duration::from_secs(5));
        assert!(
            matches!(&config.outputs[1].target, Target::Webhook(webhook) if webhook.timeout == timeout),
            "{config:?}"
        );
    }

    #[test]
    fn channels_and_outputs_take_the_forms_of_ansible_and_name_the_line_of_a_mistake() {
        let typed = "alerts:\n- recipients: a@example.org\n  server: smtp://mail.example\n  starttls: no\n  to: Email\n  \
                     severity: Error\noutputs:\n- to: parquet\n  path: /srv\n  max_size: 1GB\n";
        let plain = "alerts: [{to: email, recipients: [a@example.org], server: 'smtp://mail.example', starttls: false, \
                     severity: error}]\noutputs: [{to: parquet, path: /srv, max_size: 1GiB}]";
        let (read, plain) = (parse(typed).unwrap(), parse(plain).unwrap());
        assert_eq!((read.alerts, read.outputs), (plain.alerts, plain.outputs));
        assert_eq!(
            parse(&typed.replace(": no", ": maybe")).unwrap_err(),
            "relay.yaml:4: alerts[0].starttls: found `maybe`, expected `true` or `false`"
        );
        let error = parse(&typed.replace("1GB", "big")).unwrap_err();
        assert!(error.starts_with("relay.yaml:10: outputs[0].max_size: "), "{error}");
    }

    #[test]
    fn an_event_type_that_does_not_exist_is_found() {
        let config = parse("outputs: [{ to: kafka, types: [decision, decisions, breaker] }]").unwrap();
        assert_eq!(config.outputs[0].unknown_types().collect::<Vec<_>>(), ["decisions"]);
    }

    #[test]
    fn the_relay_writes_only_its_identity_and_files_of_outputs() {
        let config = parse(
            "data_dir: /var/lib/relay\noutputs:\n  - { to: parquet, path: /srv/netguard }\n  \
             - { to: parquet, name: bucket, path: \"s3://bucket/prefix\" }\n  - { to: kafka, brokers: [\"a:9092\"] }\n",
        )
        .unwrap();
        assert_eq!(config.written_directories(), ["/srv/netguard", "/srv", "/var/lib/relay"].map(Path::new));
    }

    #[test]
    fn every_kind_of_output_can_be_configured() {
        let config = parse(
            "coordinators: [\"a:7443\"]\noutputs:\n  \
             - { to: opensearch, url: \"https://search.example:9200\", namespace: shop }\n  \
             - { to: influxdb, url: \"http://localhost:8086\", database: netguard }\n  \
             - { to: otlp, url: \"http://localhost:4318\" }\n  \
             - { to: parquet, path: /srv/netguard, close_after: 5m, max_size: 64MiB }\n  \
             - { to: syslog, url: \"tls://log.example\", format: cef }\n  \
             - { to: redis, url: \"redis://localhost\" }\n",
        )
        .unwrap();
        config.check().unwrap();
        let names: Vec<_> = config.outputs.iter().map(OutputConfig::name).collect();
        assert_eq!(names, ["elasticsearch", "influxdb", "otlp", "parquet", "syslog", "valkey"]);
        let kafka = parse(
            "outputs: [{ to: kafka, brokers: [\"a:9092\"], mechanism: scram-sha-256, decisions_topic: null }]",
        );
        assert_eq!(kafka.unwrap().outputs[0].name(), "kafka");
        let bad = parse("outputs: [{ to: syslog, url: \"tls://log.example\", format: xml }]").unwrap_err();
        assert!(bad.contains("xml"), "{bad}");
    }

    #[test]
    fn a_secret_that_cannot_be_read_stops_only_what_needs_it() {
        let config = parse(
            "coordinators: [\"a:1\"]\n\
             outputs: [{ to: webhook, url: \"https://a.example\", token_file: /nowhere/token }]\n\
             alerts: [{ to: slack, url_file: /nowhere/slack }]\n",
        );
        let config = config.unwrap();
        let unreadable: Vec<_> =
            config.check_settings().unwrap().iter().map(|why| format!("{why:#}")).collect();
        assert_eq!(unreadable.len(), 2, "{unreadable:?}");
        assert!(unreadable[0].starts_with("the output webhook: "), "{unreadable:?}");
        assert!(unreadable[1].starts_with("the channel slack: "), "{unreadable:?}");
        assert!(config.check().is_err(), "the strict check reports it");
    }

    #[test]
    fn mistakes_are_refused_with_the_name_of_the_setting() {
        for (bad, expected) in [
            ("outputs: [{ to: webhook, address: x }]", "address"),
            ("outputs: [{ to: pigeon }]", "pigeon"),
            ("outputs: [{ url: x }]", "to"),
            ("output: []", "output"),
        ] {
            let error = parse(bad).unwrap_err();
            assert!(error.contains("relay.yaml") && error.contains(expected), "{error}");
        }
        let problem = |outputs: &str| {
            let config = parse(&format!("coordinators: [\"a:1\"]\noutputs: {outputs}")).unwrap();
            format!("{:#}", config.check().unwrap_err())
        };
        let hook = "{ to: webhook, url: \"https://hooks.example/a\" }";
        assert!(problem(&format!("[{hook}, {hook}]")).contains("two outputs have the name webhook"));
        assert!(problem("[{ to: webhook, name: A, url: \"https://a.example\" }]").contains("1 to 63"));
        assert!(problem("[{ to: webhook }]").starts_with("the output webhook: a webhook needs `url`"));
        assert!(problem("[{ to: misp, types: [decision] }]").contains("remove `types`"));
        assert!(problem("[{ to: taxii, url: \"https://a.example/taxii2\" }]").contains("/collections/ID"));
        assert!(problem("[{ to: otx, pulse: ../users }]").contains("24 characters"));
        assert!(RelayConfig::default().check().unwrap_err().to_string().contains("--coordinator"));
    }
}
