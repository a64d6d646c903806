//! The command line of `netguard-sensor`.

use crate::{
    app,
    capture::Filter,
    config::SensorConfig,
    interfaces::{self, ListFormat},
    learning::Offline,
    logs::commands::LogsCommand,
    privileges::{self, Prepared},
    read::{ReadOptions, write_evidence, write_records},
    records::{RecordFormat, RecordType},
    self_test,
};
use clap::{Args, Parser, Subcommand};
use netguard_client::known_coordinators;
use netguard_core::identity::Role;
use netguard_daemon::{
    drain::Drain, joining::EnrolOptions, privileges::Restrictions, program, remark,
    self_test::SelfTestOptions, service_manager, telemetry, terminal::ignore_closed_pipe,
};
use std::ffi::OsString;
use std::{io, net::SocketAddr, path::PathBuf, process::ExitCode, time::Duration};
use tokio::runtime::Builder;

/// How long tasks may take to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// Captures the traffic of this host and streams evidence of attacks to the coordinators.
#[derive(Debug, Parser)]
#[command(name = "netguard-sensor", version, args_conflicts_with_subcommands = true)]
pub struct Cli {
    /// Analyse a file and print one record a line: pcap, pcapng or Zeek's conn.log, compressed or not, `-` for standard
    /// input. The time is that of the file
    #[arg(long, value_name = "FILE")]
    read: Option<PathBuf>,
    /// Analyse only the packets of the file that match this expression (pcap-filter(7)), as `capture.filter` does for
    /// an interface
    #[arg(long, value_name = "EXPRESSION", requires = "read")]
    filter: Option<Filter>,
    /// Format of the records that `--read` prints
    #[arg(long, value_enum, default_value = "eve", requires = "read")]
    format: RecordFormat,
    /// Types of the records that `--read` prints, separated by commas; by default all that the format has
    #[arg(long, value_enum, value_delimiter = ',', requires = "read")]
    types: Vec<RecordType>,
    /// Write the evidence of the file instead, as coordinators receive it (for `netguard policy test --capture`):
    /// batches in protobuf, each after its length
    #[arg(long, requires = "read", conflicts_with_all = ["format", "types"])]
    evidence: bool,
    /// Your own addresses or networks in the traffic, separated by commas [default: all]
    #[arg(long, value_name = "PREFIX", value_delimiter = ',', requires = "read")]
    own: Vec<netguard_core::net::Prefix>,
    /// Analyse the file as a sensor does by default, without `application: on`
    #[arg(long, requires = "read")]
    no_application: bool,
    /// Also write the samples of the file into this directory, for `netguard-coordinator train`
    #[arg(long, value_name = "DIR", requires = "read")]
    samples: Option<PathBuf>,
    /// Also score the file with this model from `netguard-coordinator train`; its findings are evidence records
    #[arg(long, value_name = "FILE", requires = "read")]
    model: Option<PathBuf>,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Join a cluster with a token from `netguard token create --role sensor`
    Enroll(Enroll),
    /// Capture and report until stopped
    Run(Run),
    /// Look up the log lines behind a decision, or try how the lines of a file are read
    #[command(subcommand)]
    Logs(LogsCommand),
    /// List the interfaces of this host, how each can be captured, and why one cannot
    Interfaces {
        /// Output format
        #[arg(short, long, value_enum, default_value = "table")]
        output: ListFormat,
    },
}

#[derive(Debug, Args)]
struct Enroll {
    #[command(flatten)]
    options: EnrolOptions,
    /// Directory of the sensor's identity and state
    #[arg(long, env = "NETGUARD_SENSOR_DATA_DIR", default_value = "/var/lib/netguard/sensor")]
    data_dir: PathBuf,
}

#[derive(Debug, Clone, Args)]
struct Run {
    #[command(flatten)]
    self_test: SelfTestOptions,
    /// Configuration file [default: /etc/netguard/sensor.yaml, if it exists]
    #[arg(long, env = "NETGUARD_SENSOR_CONFIG")]
    config: Option<PathBuf>,
    /// Interface to capture on, a pattern such as `veth*`, or an exclusion such as `!veth-mgmt`; may be given several
    /// times
    #[arg(long = "interface", value_name = "NAME")]
    interfaces: Vec<String>,
    /// A coordinator's listener for agents; may be given several times
    #[arg(long = "coordinator", value_name = "HOST:PORT")]
    coordinators: Vec<String>,
    /// Directory of the sensor's identity and state [default: /var/lib/netguard/sensor]
    #[arg(long, env = "NETGUARD_SENSOR_DATA_DIR")]
    data_dir: Option<PathBuf>,
    /// Listener for health and metrics [default: 127.0.0.1:9444]
    #[arg(long, env = "NETGUARD_SENSOR_METRICS", value_name = "ADDR:PORT")]
    listen_metrics: Option<SocketAddr>,
    /// What was done before this process gave up the rights for it, and these rights.
    #[arg(skip)]
    prepared: (Prepared, Restrictions),
}

/// Parses the arguments, runs the command and returns the exit code.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    netguard_daemon::crypto::install();
    let mut cli = Cli::parse_from(arguments);
    // Other threads would keep their rights, so this comes before there are any.
    if let Some(Command::Run(run)) = &mut cli.command {
        run.prepare();
    }
    // The capture threads do most of the work: one thread besides them is enough, and keeps the sensor small.
    program::run("netguard-sensor", &mut Builder::new_current_thread(), cli.run())
}

impl Cli {
    /// Runs the command that the arguments name.
    pub async fn run(self) -> anyhow::Result<()> {
        match (self.read, self.command) {
            (Some(file), _) => {
                let filter = self.filter.unwrap_or_default();
                let learning = Offline::open(self.samples.as_deref(), self.model.as_deref())?;
                let options = ReadOptions {
                    format: self.format,
                    types: self.types,
                    filter,
                    learning,
                    own: self.own,
                    parses_payloads: !self.no_application,
                };
                let mut out = io::BufWriter::new(io::stdout().lock());
                let read = if self.evidence {
                    write_evidence(&file, &options, &mut out)
                } else {
                    write_records(&file, &options, &mut out).map(|remark| remark.into_iter().collect())
                };
                ignore_closed_pipe(read.map(|remarks: Vec<String>| {
                    remarks.iter().for_each(|remark| remark!("{remark}"));
                }))
            }
            (None, Some(Command::Enroll(args))) => args.options.run(Role::Sensor, &args.data_dir).await,
            (None, Some(Command::Run(args))) => args.run().await,
            (None, Some(Command::Logs(command))) => ignore_closed_pipe(command.run(&mut io::stdout()).await),
            (None, Some(Command::Interfaces { output })) => {
                let written = interfaces::write(&interfaces::list(), output, &mut io::stdout().lock());
                ignore_closed_pipe(written.map_err(Into::into))
            }
            (None, None) => anyhow::bail!("nothing to do: use `run`, `enroll` or `--read FILE` (see --help)"),
        }
    }
}

impl Run {
    /// Opens what needs a capability, and gives up the rights that the sensor does not need.
    fn prepare(&mut self) {
        // `run` reports what is wrong in the configuration.
        if let Ok(config) = self.clone().load_config()
            && !self.self_test.is_requested()
        {
            self.prepared = privileges::prepare(&config);
        }
    }

    async fn run(self) -> anyhow::Result<()> {
        let (options, restrictions) = (self.self_test, self.prepared.1.clone());
        let prepared = self.load_config().and_then(|config| {
            let telemetry = telemetry::init("netguard-sensor", &config.telemetry)?;
            Ok((config, telemetry))
        });
        if options.is_requested() {
            return options.print(prepared.map(|(config, _telemetry)| self_test::run(&config)));
        }
        let (config, _telemetry) = prepared?;
        restrictions.log();
        let drain = Drain::on_signals()?;
        let Some(running) = drain.unless_draining(app::run(config, drain.clone())).await.transpose()? else {
            return Ok(());
        };
        service_manager::report_state(&running.ready, &drain);
        running.finished().await;
        program::finish(&drain, STOP_TIMEOUT).await
    }

    /// Loads the configuration file and overrides it with the flags.
    fn load_config(self) -> anyhow::Result<SensorConfig> {
        let mut merged = SensorConfig::load_or_default(self.config.as_deref())?;
        if !self.interfaces.is_empty() {
            merged.interfaces = self.interfaces;
        }
        if !self.coordinators.is_empty() {
            merged.coordinators = self.coordinators;
        }
        merged.data_dir = self.data_dir.unwrap_or(merged.data_dir);
        known_coordinators::fill_in(&mut merged.coordinators, &merged.data_dir.join("identity"));
        merged.metrics = self.listen_metrics.unwrap_or(merged.metrics);
        merged.prepared = self.prepared.0;
        Ok(merged)
    }
}
