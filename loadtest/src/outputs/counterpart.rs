//! The systems to which relays send events. Each is the real program on loopback in the lab's control namespace.
//! Only Splunk and webhooks are replaced by servers of the lab.

mod collector;
mod hdfs;
mod influxdb;
pub(super) mod kafka;
mod opensearch;
mod parquet;
pub(super) mod rsyslog;
mod valkey;
mod web;

use crate::{
    fleet::path_to_string,
    world::{World, namespace::Namespace, process::Process},
};
use anyhow::{Context, ensure};
use serde_json::Value;
use std::{
    collections::BTreeMap,
    fmt::{self, Debug},
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    time::Duration,
};

/// The directory of the programs that `scripts/peers/relay.sh` unpacks, relative to the root of the repository.
pub(crate) const DIRECTORY: &str = "target/tools/relay";
/// Time limit until a program accepts connections. Those in Java need most of a minute.
const START_DEADLINE: Duration = Duration::from_secs(300);

/// The number of copies of each event in a system, by the event's id.
pub(super) type Arrivals = BTreeMap<String, usize>;

/// A running system. Dropping it ends its processes.
pub(super) trait Counterpart: Debug + Send {
    /// Returns the settings of the output, as in `relay.yaml`.
    fn settings(&self) -> Value;

    /// Returns the events in the system, with a query as its users send it.
    fn events(&self) -> anyhow::Result<Arrivals>;

    /// Fails if a process has ended.
    fn check(&mut self) -> anyhow::Result<()>;

    /// Kills the system, or starts it again, if it is tested with an outage.
    fn set_running(&mut self, _runs: bool) -> anyhow::Result<()> {
        Ok(())
    }
}

/// The kind of a system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Elasticsearch,
    Hdfs,
    Influxdb,
    Kafka,
    Otlp,
    Parquet,
    Splunk,
    Syslog,
    Valkey,
    Webhook,
}

impl Kind {
    const ALL: [Self; 10] = [
        Self::Elasticsearch,
        Self::Hdfs,
        Self::Influxdb,
        Self::Kafka,
        Self::Otlp,
        Self::Parquet,
        Self::Splunk,
        Self::Syslog,
        Self::Valkey,
        Self::Webhook,
    ];

    /// Returns the name of the output.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Elasticsearch => "elasticsearch",
            Self::Hdfs => "hdfs",
            Self::Influxdb => "influxdb",
            Self::Kafka => "kafka",
            Self::Otlp => "otlp",
            Self::Parquet => "parquet",
            Self::Splunk => "splunk",
            Self::Syslog => "syslog",
            Self::Valkey => "valkey",
            Self::Webhook => "webhook",
        }
    }

    /// Returns the systems with these names, or all of them for `all`.
    ///
    /// Errors: a name is unknown.
    pub(super) fn named(names: &[String]) -> anyhow::Result<Vec<Self>> {
        if names.iter().any(|name| name == "all") {
            return Ok(Self::ALL.to_vec());
        }
        let find = |name: &String| {
            let known = Self::ALL.map(Self::name).join(", ");
            let found = Self::ALL.into_iter().find(|kind| kind.name() == name);
            found.with_context(|| format!("there is no output `{name}`; there are {known}, and all"))
        };
        names.iter().map(find).collect()
    }

    /// Returns whether the system has the decisions in force instead of events.
    pub(super) fn holds_decisions(self) -> bool {
        self == Self::Valkey
    }
}

/// A program that was not unpacked.
#[derive(Debug)]
pub(crate) struct MissingProgram(PathBuf);

impl fmt::Display for MissingProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is missing: run scripts/peers/relay.sh", self.0.display())
    }
}

impl std::error::Error for MissingProgram {}

/// The namespace of a system, and the directories of its programs and files.
#[derive(Debug)]
pub(crate) struct Place {
    namespace: Namespace,
    tools: PathBuf,
    /// The directory for the files of this system.
    directory: PathBuf,
}

impl Place {
    pub(crate) fn create(world: &World, tools: &Path, name: &str) -> anyhow::Result<Self> {
        let directory = world.scratch().join(name);
        fs::create_dir(&directory).with_context(|| format!("cannot create {}", directory.display()))?;
        let tools = tools.canonicalize().unwrap_or_else(|_| tools.to_owned());
        Ok(Self { namespace: world.control.clone(), tools, directory })
    }

    /// Returns the path of an unpacked program.
    ///
    /// Errors: a [`MissingProgram`].
    pub(crate) fn program(&self, path: &str) -> anyhow::Result<String> {
        let program = self.tools.join(path);
        ensure!(program.exists(), MissingProgram(program));
        path_to_string(&program)
    }

    /// Returns the path of a file of this system.
    pub(crate) fn file(&self, name: &str) -> anyhow::Result<String> {
        path_to_string(&self.directory.join(name))
    }

    /// Writes a file of this system, and returns its path.
    pub(crate) fn write(&self, name: &str, text: &str) -> anyhow::Result<String> {
        let path = self.directory.join(name);
        fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
        path_to_string(&path)
    }

    /// Starts a program.
    fn launch(&self, name: &str, command: &[&str]) -> anyhow::Result<Process> {
        let (program, arguments) = command.split_first().context("an empty command")?;
        Process::start(&self.namespace, &self.directory, name, program, arguments)
    }

    /// Starts a program, and waits until it accepts connections at this port.
    pub(crate) async fn start(&self, name: &str, command: &[&str], port: u16) -> anyhow::Result<Process> {
        let mut process = self.launch(name, command)?;
        let listens = || self.namespace.listens(port);
        process.wait_until(START_DEADLINE, &format!("{name} listens"), listens).await?;
        Ok(process)
    }

    /// Runs a program, and returns what it prints.
    pub(crate) fn run(&self, program: &str, arguments: &[&str]) -> anyhow::Result<String> {
        self.namespace.run(program, arguments)
    }

    /// Returns the assignment with which a program of Debian finds the libraries that were unpacked with it.
    fn libraries(&self) -> anyhow::Result<String> {
        Ok(format!("LD_LIBRARY_PATH={}", path_to_string(&self.library_directory()?)?))
    }

    fn library_directory(&self) -> anyhow::Result<PathBuf> {
        let found = fs::read_dir(self.tools.join("debian/usr/lib")).into_iter().flatten();
        found
            .filter_map(Result::ok)
            .map(|entry| entry.path())
            .find(|path| path.join("libestr.so.0").exists())
            .ok_or_else(|| MissingProgram(self.tools.join("debian")).into())
    }

    /// Sends a request with curl, and returns the answer.
    ///
    /// Errors: there is none, or its status is a failure.
    pub(crate) fn request(&self, url: &str, options: &[&str]) -> anyhow::Result<String> {
        self.namespace
            .run("curl", &[&["--silent", "--show-error", "--fail", "--globoff", url], options].concat())
    }
}

/// Starts a system.
///
/// Errors: its program is missing or does not start.
pub(super) async fn start(kind: Kind, place: Place) -> anyhow::Result<Box<dyn Counterpart>> {
    let system: Box<dyn Counterpart> = match kind {
        Kind::Elasticsearch => Box::new(opensearch::OpenSearch::start(place).await?),
        Kind::Hdfs => Box::new(hdfs::Hdfs::start(place)?),
        Kind::Influxdb => Box::new(influxdb::Influxdb::start(place).await?),
        Kind::Kafka => Box::new(kafka::Kafka::start(place, Ipv4Addr::LOCALHOST).await?),
        Kind::Otlp => Box::new(collector::Collector::start(place).await?),
        Kind::Parquet => Box::new(parquet::Parquet::start(place)?),
        Kind::Splunk => Box::new(web::Web::splunk(&place).await?),
        Kind::Syslog => Box::new(rsyslog::Rsyslog::start(place).await?),
        Kind::Valkey => Box::new(valkey::Valkey::start(place).await?),
        Kind::Webhook => Box::new(web::Web::webhook().await?),
    };
    Ok(system)
}

/// Counts the texts between `before` and the next quotation mark.
fn quoted_after(text: &str, before: &str) -> Arrivals {
    let mut found = Arrivals::new();
    for rest in text.split(before).skip(1) {
        let id = rest.split('"').next().unwrap_or_default();
        *found.entry(id.to_owned()).or_default() += 1;
    }
    found
}

/// Counts ids.
fn count(ids: impl Iterator<Item = String>) -> Arrivals {
    let mut found = Arrivals::new();
    for id in ids {
        *found.entry(id).or_default() += 1;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn systems_are_selected_by_name() {
        let named = |name: &str| Kind::named(&[name.to_owned()]);
        assert_eq!(named("kafka").unwrap(), [Kind::Kafka]);
        assert_eq!(named("all").unwrap().len(), 10);
        assert!(named("pigeon").unwrap_err().to_string().contains("influxdb, kafka"));
    }

    #[test]
    fn ids_are_counted() {
        let found =
            quoted_after("<5>1 - [event_id=\"1.2\" a=\"b\"]\n<5>1 - [event_id=\"1.2\"]", "event_id=\"");
        assert_eq!(found, [("1.2".to_owned(), 2)].into());
    }
}
