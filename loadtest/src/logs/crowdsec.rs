//! Debian's CrowdSec, as `scripts/setup/unpack.sh crowdsec` unpacks it. It runs in a namespace of the lab without a
//! connection to the outside: its API listens on loopback there, and the central API is disabled.

use super::rule_set::RuleSet;
use crate::{
    cpu_time::cpu_time_of_threads,
    fleet::path_to_string,
    memory::memory_kib,
    world::{namespace::Namespace, process::Process},
};
use anyhow::{Context, bail, ensure};
use netguard_core::time::parse_iso_time;
use serde::Deserialize;
use std::{
    collections::BTreeSet,
    fs,
    net::IpAddr,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// The directory with the unpacked package, relative to the root of the repository.
pub(crate) const DIRECTORY: &str = "target/tools/crowdsec";

/// Time limit for reading a log. CrowdSec reads some hundred lines per second.
const DEADLINE: Duration = Duration::from_secs(1_200);
/// Time in which it ends after it has read a log.
const ENDS_WITHIN: Duration = Duration::from_secs(30);
/// Interval at which its processor time and memory are read.
const INTERVAL: Duration = Duration::from_millis(20);

/// CrowdSec with a set of rules and a database of its own.
#[derive(Debug)]
pub(crate) struct CrowdSec<'a> {
    /// An absolute path, since its programs start in other directories.
    package: PathBuf,
    namespace: &'a Namespace,
    directory: PathBuf,
}

/// The resources that CrowdSec used to read a log.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Usage {
    pub(super) processor: Duration,
    pub(super) peak_kib: u32,
}

/// A scenario, and the source that matched it. The source is `None` if it is no address.
pub(super) type Alert = (String, Option<IpAddr>);

/// Fails if CrowdSec is not in this directory. The error names the command that installs it.
pub(crate) fn require(package: &Path) -> anyhow::Result<()> {
    if !package.join("usr/bin/crowdsec").is_file() {
        bail!("CrowdSec is not in {}: run scripts/setup/unpack.sh crowdsec", package.display());
    }
    Ok(())
}

impl<'a> CrowdSec<'a> {
    /// Writes the configuration into a new directory.
    pub(crate) fn prepare(
        package: &Path,
        namespace: &'a Namespace,
        directory: PathBuf,
        rules: &RuleSet,
    ) -> anyhow::Result<Self> {
        for name in ["hub", "notifications", "plugins"] {
            fs::create_dir_all(directory.join(name))?;
        }
        let files = [
            ("hub/.index.json", r#"{"parsers":{},"scenarios":{},"postoverflows":{},"collections":{}}"#),
            ("simulation.yaml", "simulation: off\n"),
            ("console.yaml", "{}\n"),
            ("credentials.yaml", ""),
            ("profiles.yaml", PROFILES),
        ];
        for (name, text) in files {
            fs::write(directory.join(name), text)?;
        }
        let text = configuration(&path_to_string(&directory)?, &path_to_string(rules.directory())?);
        fs::write(directory.join("config.yaml"), text)?;
        let package = package.canonicalize().with_context(|| format!("cannot find {}", package.display()))?;
        let crowdsec = Self { package, namespace, directory };
        crowdsec.run("cscli", &["machines", "add", "lab", "--auto"])?;
        Ok(crowdsec)
    }

    /// Returns the directory of its configuration and logs.
    pub(super) fn directory(&self) -> &Path {
        &self.directory
    }

    /// Starts an agent that follows the logs in `acquisition`, which has the form of CrowdSec's `acquis.yaml`. It
    /// logs to `agent.log`.
    pub(super) fn follow(&self, acquisition: &str) -> anyhow::Result<Process> {
        self.set_acquisition(acquisition)?;
        let command = self.command("crowdsec", &["-no-capi"])?;
        Process::start(self.namespace, &self.directory, "agent", "env", &command)
    }

    /// Writes the list of logs to read if the command line names none.
    fn set_acquisition(&self, acquisition: &str) -> anyhow::Result<()> {
        let (config, logs) = (self.directory.join("config.yaml"), self.directory.join("acquisition.yaml"));
        fs::write(&logs, acquisition)?;
        let text = fs::read_to_string(&config)?;
        let service = format!("parser_routines: 1, acquisition_path: {}", path_to_string(&logs)?);
        fs::write(&config, text.replace("parser_routines: 1", &service))?;
        Ok(())
    }

    /// Bans addresses for a day. The agent has to run.
    pub(crate) fn ban(&self, addresses: &[String]) -> anyhow::Result<()> {
        let list = path_to_string(&self.directory.join("bans.csv"))?;
        // SQLite limits the number of values in a statement.
        for addresses in addresses.chunks(500) {
            fs::write(&list, format!("value\n{}\n", addresses.join("\n")))?;
            self.run("cscli", &["decisions", "import", "--input", &list, "--duration", "24h"])?;
        }
        Ok(())
    }

    /// Adds a bouncer and returns its key.
    pub(super) fn add_bouncer(&self) -> anyhow::Result<String> {
        let printed = self.run("cscli", &["bouncers", "add", "lab", "-o", "raw"])?;
        Ok(printed.lines().last().context("cscli printed no key")?.trim().to_owned())
    }

    /// Fails with its last message if CrowdSec cannot load the rules.
    pub(super) fn check_rules(&self) -> anyhow::Result<()> {
        // CrowdSec loads its rules first, and then refuses to start without a log.
        let log = path_to_string(&self.directory.join("config.yaml"))?;
        self.set_acquisition(&format!("filenames: [{log}]\nlabels: {{ type: syslog }}\n"))?;
        let Err(error) = self.run("crowdsec", &["-t", "-no-capi"]) else { return Ok(()) };
        // The earlier messages contain the names of all loaded files.
        let messages = format!("{error:#}");
        let reason = messages.lines().rev().find(|line| line.contains("level=fatal"));
        bail!("{}", reason.unwrap_or(&messages))
    }

    /// Lets CrowdSec read a log as one of this type. Returns its alerts.
    pub(super) async fn alerts(&self, log: &Path, kind: &str) -> anyhow::Result<BTreeSet<Alert>> {
        let dump = self.directory.join("dump");
        let _ = fs::remove_dir_all(&dump);
        fs::create_dir(&dump)?;
        self.read(log, kind, &["-dump-data", &path_to_string(&dump)?]).await?;
        let text = fs::read_to_string(dump.join("bucket-dump.yaml"))
            .with_context(|| format!("CrowdSec did not read {} to its end", log.display()))?;
        alerts(&text).context("CrowdSec's output cannot be parsed")
    }

    /// Lets CrowdSec read a log as one of this type. Returns the resources that it used, including those for its
    /// start.
    pub(super) async fn usage(&self, log: &Path, kind: &str) -> anyhow::Result<Usage> {
        self.read(log, kind, &[]).await
    }

    /// Lets CrowdSec read a log as one of this type. Returns the second and the source of each alert.
    pub(super) async fn alert_times(&self, log: &Path, kind: &str) -> anyhow::Result<Vec<(u64, IpAddr)>> {
        self.read(log, kind, &[]).await?;
        let alert = |line: &str| {
            let source = line.split_once("Ip ")?.1.split(' ').next()?.parse().ok()?;
            let mut words = line.rsplit_once(" at ")?.1.split(' ');
            let at =
                parse_iso_time(format!("{}T{}{}", words.next()?, words.next()?, words.next()?).as_bytes())?;
            Some((at.as_secs(), source))
        };
        let messages = fs::read_to_string(self.directory.join("crowdsec.log"))?;
        let alerts = messages.lines().filter(|line| line.contains(" performed '"));
        alerts.map(|line| alert(line).with_context(|| format!("CrowdSec printed {line:?}"))).collect()
    }

    async fn read(&self, log: &Path, kind: &str, options: &[&str]) -> anyhow::Result<Usage> {
        // CrowdSec starts in another directory.
        let log = format!("file://{}", path_to_string(&std::path::absolute(log)?)?);
        let arguments = [&["-type", kind, "-dsn", &log, "-no-capi"], options].concat();
        let command = self.command("crowdsec", &arguments)?;
        let mut process = Process::start(self.namespace, &self.directory, "crowdsec", "env", &command)?;
        let deadline = Instant::now() + DEADLINE;
        let mut usage = Usage::default();
        let mut check_at = Instant::now() + ENDS_WITHIN;
        let mut has_finished = false;
        let status = loop {
            if let Some(status) = process.exit_status() {
                break status;
            }
            if Instant::now() >= check_at {
                // CrowdSec 1.4.6 hangs if a bucket overflows while it shuts down.
                if std::mem::replace(&mut has_finished, process.output().contains("Bucket routine exiting")) {
                    return Ok(usage);
                }
                check_at += ENDS_WITHIN;
            }
            if Instant::now() >= deadline {
                bail!("CrowdSec is still reading {log} after {DEADLINE:?}");
            }
            // Both fail once the process has ended.
            if let Ok(processor) = cpu_time_of_threads(process.pid(), "") {
                usage.processor = usage.processor.max(processor);
            }
            if let Ok(peak) = memory_kib(process.pid(), "VmHWM") {
                usage.peak_kib = usage.peak_kib.max(peak);
            }
            tokio::time::sleep(INTERVAL).await;
        };
        ensure!(
            status.success(),
            "CrowdSec could not read {log}: {status}; see {}",
            self.directory.display()
        );
        Ok(usage)
    }

    fn run(&self, program: &str, arguments: &[&str]) -> anyhow::Result<String> {
        let command = self.command(program, arguments)?;
        self.namespace.run("env", &command.iter().map(String::as_str).collect::<Vec<_>>())
    }

    /// Returns the arguments of `env` that start a program of the package.
    fn command(&self, program: &str, arguments: &[&str]) -> anyhow::Result<Vec<String>> {
        let libraries = fs::read_dir(self.package.join("usr/lib"))?
            .filter_map(Result::ok)
            .map(|entry| entry.path())
            .find(|path| path.join("libsqlite3.so.0").exists())
            .context("libsqlite3 is missing beside CrowdSec: run scripts/setup/unpack.sh crowdsec")?;
        let mut command = vec![
            format!("LD_LIBRARY_PATH={}", path_to_string(&libraries)?),
            path_to_string(&self.package.join("usr/bin").join(program))?,
            "-c".to_owned(),
            path_to_string(&self.directory.join("config.yaml"))?,
        ];
        command.extend(arguments.iter().map(|argument| (*argument).to_owned()));
        Ok(command)
    }
}

const PROFILES: &str = "name: all
filters: ['Alert.Remediation == true']
decisions: [{ type: ban, duration: 4h }]
on_success: break
";

fn configuration(own: &str, rules: &str) -> String {
    format!(
        "common: {{ daemonize: false, log_media: stdout, log_level: info, working_dir: . }}
config_paths:
  config_dir: {rules}
  data_dir: {rules}/data
  simulation_path: {own}/simulation.yaml
  hub_dir: {own}/hub
  index_path: {own}/hub/.index.json
  notification_dir: {own}/notifications
  plugin_dir: {own}/plugins
crowdsec_service: {{ parser_routines: 1 }}
cscli: {{ output: human }}
db_config: {{ log_level: info, type: sqlite, db_path: {own}/crowdsec.db }}
api:
  client: {{ credentials_path: {own}/credentials.yaml }}
  server:
    log_level: info
    listen_uri: 127.0.0.1:8080
    profiles_path: {own}/profiles.yaml
    console_path: {own}/console.yaml
prometheus: {{ enabled: false }}
"
    )
}

/// An entry of CrowdSec's `bucket-dump.yaml`. Other events than overflows have no alert.
#[derive(Debug, Deserialize)]
struct Dumped {
    #[serde(rename = "Overflow")]
    overflow: Option<DumpedOverflow>,
}

#[derive(Debug, Deserialize)]
struct DumpedOverflow {
    #[serde(rename = "Alert")]
    alert: Option<DumpedAlert>,
}

#[derive(Debug, Deserialize)]
struct DumpedAlert {
    scenario: Option<String>,
    source: Option<DumpedSource>,
}

#[derive(Debug, Deserialize)]
struct DumpedSource {
    ip: Option<String>,
}

fn alerts(text: &str) -> anyhow::Result<BTreeSet<Alert>> {
    let dumped: Vec<Dumped> = serde_norway::from_str(text)?;
    let alerts = dumped.into_iter().filter_map(|event| event.overflow?.alert);
    Ok(alerts
        .filter_map(|alert| {
            let source = alert.source.and_then(|source| source.ip?.parse().ok());
            Some((alert.scenario?, source))
        })
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alerts_are_read_with_their_sources() {
        let text = "
- Type: 1
  Overflow:
    Alert:
      scenario: example/ssh-bf
      source: { ip: 192.0.2.1, scope: Ip, value: 192.0.2.1 }
- Type: 1
  Overflow:
    Alert:
      scenario: example/user
      source: { ip: '', scope: username, value: alice }
- Type: 0
";
        let expected = [
            ("example/ssh-bf".to_owned(), Some("192.0.2.1".parse().unwrap())),
            ("example/user".to_owned(), None),
        ];
        assert_eq!(alerts(text).unwrap(), expected.into());
        assert!(alerts("[]\n").unwrap().is_empty());
    }
}
