//! The messages between the lab and its simulators, as lines of JSON, and the lab's end of them.

use super::records::Sighting;
use crate::world::{World, process::Process};
use anyhow::Context;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{collections::BTreeMap, os::fd::OwnedFd, os::unix::net::UnixStream, time::Duration};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

/// Keeps a simulator within 20,000 open files, also while its agents replace their connections.
const HOSTS_PER_SIMULATOR: u32 = 4_000;

/// A request to all simulators. Each starts the work for its own hosts, and answers at once with its [`Progress`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Request {
    /// Enrols with the one token of all hosts.
    Enrol {
        token: String,
    },
    Connect,
    Noise {
        rate: f64,
        seconds: u32,
        seed: u64,
    },
    Report(Vec<Sighting>),
    Progress,
    /// Also fills in [`Progress::left_at`].
    Arrivals,
}

/// The state of the agents of one or all simulators.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Progress {
    /// The number of requests that are not complete.
    pub(super) busy: usize,
    pub(super) enrolled: u32,
    pub(super) connected: usize,
    pub(super) subscriptions: u32,
    /// The lowest revision of a responder.
    pub(super) revision: u64,
    pub(super) digests_compared: u64,
    /// The lowest revision at which a responder that keeps all decisions has last compared their digest.
    pub(super) verified_revision: u64,
    /// For each revision, when the last responder went on from it, in microseconds since 1970.
    pub(super) left_at: Vec<(u64, u64)>,
    pub(super) sent: u64,
    pub(super) judged: u64,
    pub(super) shed: BTreeMap<String, u64>,
    /// The longest delay of the schedule.
    pub(super) lag: Duration,
    pub(super) fetching: u32,
    pub(super) fetched: u32,
    pub(super) content_bytes: u64,
}

impl Progress {
    /// Returns whether every record is judged or shed, and no further ones are planned.
    pub(super) fn is_settled(&self) -> bool {
        self.busy == 0 && self.sent == self.judged + self.shed.values().sum::<u64>()
    }

    fn merge(mut self, other: Self) -> Self {
        self.busy += other.busy;
        self.enrolled += other.enrolled;
        self.connected += other.connected;
        self.subscriptions += other.subscriptions;
        self.revision = self.revision.min(other.revision);
        self.digests_compared += other.digests_compared;
        self.verified_revision = self.verified_revision.min(other.verified_revision);
        self.left_at.extend(other.left_at);
        self.sent += other.sent;
        self.judged += other.judged;
        for (reason, count) in other.shed {
            *self.shed.entry(reason).or_default() += count;
        }
        self.lag = self.lag.max(other.lag);
        self.fetching += other.fetching;
        self.fetched += other.fetched;
        self.content_bytes = self.content_bytes.max(other.content_bytes);
        self
    }
}

/// One end of the socket that is a simulator's standard input.
pub(super) struct Link(BufReader<tokio::net::UnixStream>);

impl Link {
    pub(super) fn new(socket: UnixStream) -> anyhow::Result<Self> {
        socket.set_nonblocking(true)?;
        Ok(Self(BufReader::new(tokio::net::UnixStream::from_std(socket)?)))
    }

    pub(super) async fn send(&mut self, message: &impl Serialize) -> anyhow::Result<()> {
        Ok(self.0.write_all((serde_json::to_string(message)? + "\n").as_bytes()).await?)
    }

    pub(super) async fn receive<T: DeserializeOwned>(&mut self) -> anyhow::Result<T> {
        let mut line = String::new();
        anyhow::ensure!(self.0.read_line(&mut line).await? > 0, "the other process has ended");
        Ok(serde_json::from_str(&line)?)
    }
}

/// The processes that simulate hosts. Dropping it ends them.
pub(super) struct Simulators {
    processes: Vec<(Process, Link)>,
    patience: Duration,
}

impl Simulators {
    pub(super) fn start(world: &World, hosts: u32, patience: Duration) -> anyhow::Result<Self> {
        let count = hosts.div_ceil(HOSTS_PER_SIMULATOR);
        let mut processes = Vec::new();
        for index in 0..count {
            let (ours, theirs) = UnixStream::pair()?;
            let mut command = world.control.command("unshare");
            // Real hosts have a disk each. The files of these are in memory, so that their syncs do not delay Raft.
            let script = r#"mkdir -p disks && mount -t tmpfs tmpfs disks && exec "$@""#;
            command.args(["--mount", "sh", "-c", script, "sh"]).arg(std::env::current_exe()?);
            command.arg("simulate-hosts").args([index, count, hosts].map(|number| number.to_string()));
            command.args(world.coordinators.iter().map(super::agents_address)).stdin(OwnedFd::from(theirs));
            let process = Process::spawn(command, world.scratch(), &format!("simulator-{index}"))?;
            processes.push((process, Link::new(ours)?));
        }
        Ok(Self { processes, patience })
    }

    pub(super) fn pids(&self) -> Vec<u32> {
        self.processes.iter().map(|(process, _)| process.pid()).collect()
    }

    /// Errors: a simulator has ended, or one of its agents has found a fault.
    pub(super) async fn request(&mut self, request: &Request) -> anyhow::Result<Progress> {
        for (process, link) in &mut self.processes {
            process.check()?;
            link.send(request).await?;
        }
        let mut answers = Vec::new();
        for (process, link) in &mut self.processes {
            let silent = || format!("{} does not answer: {}", process.name(), process.output());
            let answer = tokio::time::timeout(self.patience, link.receive()).await.with_context(silent)?;
            let answer: Result<Progress, String> = answer.with_context(silent)?;
            answers.push(answer.map_err(anyhow::Error::msg)?);
        }
        answers.into_iter().reduce(Progress::merge).context("there is no simulator")
    }
}
