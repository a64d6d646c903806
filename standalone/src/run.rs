//! `netguard run`: merges its options with the configuration file, and runs all roles.

use crate::{
    admin::Admin,
    app::{self, Running},
    options::Options,
    privileges, self_test,
    sources::{Sources, insert},
    stored_decisions::StoredDecisions,
};
use anyhow::Context as _;
use clap::Args;
use netguard_daemon::{
    drain::Drain, metrics, privileges::Restrictions, remark, self_test::SelfTestOptions, service_manager,
    telemetry,
};
use netguard_decoy::config::Listener;
use netguard_responder::config::BackendKind;
use netguard_sensor::{capture::InterfaceSelection, interfaces::default_selection};
use serde_json::json;
use std::{
    net::SocketAddr,
    path::{PathBuf, absolute},
};

/// The default log filter. Decisions are printed anyway, so the log contains only problems.
const DEFAULT_LOG: &str = "warn,openraft=error";

#[derive(Debug, Clone, Args)]
pub(crate) struct Run {
    #[command(flatten)]
    pub(crate) self_test: SelfTestOptions,
    /// Configuration file [default: netguard.yaml in the data directory or in /etc/netguard, if it exists]
    #[arg(long, env = "NETGUARD_CONFIG")]
    pub(crate) config: Option<PathBuf>,
    /// Interface to watch; can be given several times [default: those with an address, except loopback and containers]
    #[arg(long = "interface", value_name = "NAME")]
    interfaces: Vec<String>,
    /// Enforce automatic decisions. Without this option, or `enforce: true` in the configuration file, they are only shown
    #[arg(long)]
    enforce: bool,
    /// Parse payloads, for attacks that only show there and for the names and URLs of feeds
    #[arg(long)]
    application: bool,
    /// Honeypots to open, such as telnet,ssh:2222; a source that tries a password there is blocked
    #[arg(long, value_delimiter = ',', value_name = "SERVICE", value_parser = |text: &str| text.parse::<Listener>().map(|_| text.to_owned()))]
    decoys: Vec<String>,
    /// Print a link with which this person signs in to the web console once; a new person becomes an owner
    #[arg(long, value_name = "NAME")]
    pub(crate) sign_in: Option<String>,
    /// Firewall that enforces decisions; `memory` does not touch any firewall, to try NetGuard out [default: auto]
    #[arg(long, value_enum)]
    backend: Option<BackendKind>,
    /// Directory for all data [default: /var/lib/netguard/standalone]
    #[arg(long, env = "NETGUARD_DATA_DIR")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Address for commands, and after `netguard init` for other hosts [default: 127.0.0.1:7443]
    #[arg(long, value_name = "ADDR:PORT", help_heading = "Listeners")]
    listen_agents: Option<SocketAddr>,
    /// Address for other coordinators, which can join after `netguard init` [default: 127.0.0.1:7444]
    #[arg(long, value_name = "ADDR:PORT", help_heading = "Listeners")]
    listen_peers: Option<SocketAddr>,
    /// Address for health and metrics of the coordinator [default: 127.0.0.1:9443]
    #[arg(long, value_name = "ADDR:PORT", help_heading = "Listeners")]
    listen_health: Option<SocketAddr>,
    /// Address for health and metrics of the sensor [default: 127.0.0.1:9444]
    #[arg(long, value_name = "ADDR:PORT", help_heading = "Listeners")]
    listen_sensor_metrics: Option<SocketAddr>,
    /// Address for health and metrics of the responder [default: 127.0.0.1:9445]
    #[arg(long, value_name = "ADDR:PORT", help_heading = "Listeners")]
    listen_responder_metrics: Option<SocketAddr>,
    /// Address for health and metrics of the relay, which runs if the configuration file has `outputs:` or `alerts:` [default: 127.0.0.1:9449]
    #[arg(long, value_name = "ADDR:PORT", help_heading = "Listeners")]
    listen_relay_metrics: Option<SocketAddr>,
    /// Address for health and metrics of the decoy [default: 127.0.0.1:9447]
    #[arg(long, value_name = "ADDR:PORT", help_heading = "Listeners")]
    listen_decoy_metrics: Option<SocketAddr>,
    /// Address of the web console [default: 127.0.0.1:7445]
    #[arg(long, value_name = "ADDR:PORT", help_heading = "Listeners")]
    listen_console: Option<SocketAddr>,
    /// Address for health and metrics of the web console [default: 127.0.0.1:9448]
    #[arg(long, value_name = "ADDR:PORT", help_heading = "Listeners")]
    listen_console_metrics: Option<SocketAddr>,
    /// OTLP collector for traces, such as http://host:4317
    #[arg(long, env = "NETGUARD_OTLP_ENDPOINT")]
    otlp_endpoint: Option<String>,
    /// Log filter, such as `info` or `netguard_sensor=debug` [default: warn,openraft=error]
    #[arg(long, env = "NETGUARD_LOG")]
    log: Option<String>,
    /// The rights that this process has given up.
    #[arg(skip)]
    restrictions: Restrictions,
}

impl Run {
    /// Gives up the rights that this process does not need. Other threads would keep theirs, so this comes before there
    /// are any.
    pub(crate) fn restrict(&mut self) {
        // `run` reports what is wrong in the configuration.
        if let Ok(options) = self.options()
            && !self.self_test.is_requested()
        {
            self.restrictions = privileges::restrict(&options);
        }
    }

    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let (test, restrictions) = (self.self_test, self.restrictions.clone());
        let person = self.sign_in.clone();
        let prepared = self.options().and_then(|options| {
            let telemetry = telemetry::init("netguard", &options.telemetry)?;
            Ok((options, telemetry))
        });
        if test.is_requested() {
            let tested = match prepared {
                Ok((options, _telemetry)) => Ok(self_test::run(&options).await),
                Err(error) => Err(error),
            };
            return test.print(tested);
        }
        let (options, _telemetry) = prepared?;
        restrictions.log();
        let drain = Drain::on_signals()?;
        let names = |entry: &String| match entry.as_str() {
            InterfaceSelection::AUTO => default_selection(),
            _ => vec![entry.clone()],
        };
        let interfaces = options.sensor.interfaces.iter().flat_map(names).collect::<Vec<_>>().join(", ");
        metrics::wait_for_ports();
        let stored = StoredDecisions::of(&options);
        stored.restore().await;
        let running = match drain.unless_draining(app::run(options, drain.clone())).await {
            Some(Ok(running)) => running,
            Some(Err(error)) => return stored.enforce_after(error, drain).await,
            None => return Ok(()),
        };
        // Now all roles run, and the coordinator has a leader.
        service_manager::report_state(&running.coordinator.readiness, &drain);
        // The host stays protected without a link.
        let link = drain.unless_draining(sign_in_link(&running, person.as_deref())).await;
        let link = link.unwrap_or(Ok(None)).unwrap_or_else(|error| {
            remark!("netguard: there is no link to sign in: {error:#}");
            None
        });
        running.print_events(&interfaces, link).await
    }

    fn options(&self) -> anyhow::Result<Options> {
        let mut options = Options::new(&self.sources()?)?;
        options.telemetry.log.get_or_insert_with(|| DEFAULT_LOG.to_owned());
        Ok(options)
    }

    /// Returns the configuration files, and the options of the command line as settings.
    pub(crate) fn sources(&self) -> anyhow::Result<Sources> {
        let data_dir = self.data_dir.as_ref().map(absolute).transpose()?;
        let mut sources =
            Sources::choose(self.config.as_ref().map(absolute).transpose()?, data_dir.as_deref())?;
        let list = |entries: &[String]| json!(Some(entries).filter(|entries| !entries.is_empty()));
        for (name, value) in [
            ("interfaces", list(&self.interfaces)),
            ("decoys.listen", list(&self.decoys)),
            ("application", json!(self.application.then_some("on"))),
            ("enforce", json!(self.enforce.then_some(true))),
            ("backend", json!(self.backend.map(BackendKind::name))),
            ("data_dir", serde_json::to_value(data_dir)?),
            ("console.listen", json!(self.listen_console)),
            ("telemetry.otlp_endpoint", json!(self.otlp_endpoint)),
            ("telemetry.log", json!(self.log)),
            ("listen.agents", json!(self.listen_agents)),
            ("listen.peers", json!(self.listen_peers)),
            ("listen.health", json!(self.listen_health)),
            ("listen.sensor_metrics", json!(self.listen_sensor_metrics)),
            ("listen.responder_metrics", json!(self.listen_responder_metrics)),
            ("listen.decoy_metrics", json!(self.listen_decoy_metrics)),
            ("listen.console_metrics", json!(self.listen_console_metrics)),
            ("listen.relay_metrics", json!(self.listen_relay_metrics)),
        ] {
            insert(&mut sources.options, name, value);
        }
        Ok(sources)
    }
}

async fn sign_in_link(running: &Running, person: Option<&str>) -> anyhow::Result<Option<String>> {
    if person.is_none() {
        return Ok(None);
    }
    let console = running.console_url.as_deref().context("the web console does not run")?;
    Admin::new(running.coordinator.agents, running.admin_dir.clone()).sign_in_link(console, person).await
}
