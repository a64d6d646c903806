//! A real coordinator in a process of the lab, with the configuration and data of another one. It emits any number
//! of events on request.

use crate::fleet::{coordinators::Coordinators, path_to_string};
use anyhow::ensure;
use clap::Args;
use netguard_coordinator::{app, config::Config, events::EventHub};
use netguard_daemon::{drain::Drain, telemetry};
use netguard_testkit::waiting::Wait;
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::{UnixListener, UnixStream},
};

/// Number of events that are emitted at once. The history can hold three times as many in memory while the disk is
/// busy.
const BURST: u64 = 10_000;
/// Time limit until the process accepts requests.
const START_DEADLINE: Duration = Duration::from_secs(60);
/// Increases the size of an event to about 400 bytes, as for an event about a decision.
const DETAIL: &str = "packets were dropped because the ring of the interface was full: more workers, or a smaller snapshot \
                      length, would have been needed at this time, as the documentation of the sensor describes with \
                      examples for several interfaces and processors";

/// Options of `netguard-lab emit-events`.
#[derive(Debug, Clone, Args)]
pub struct EmitterArgs {
    /// Unix socket that receives the number of events to emit, a line for each request.
    #[arg(long)]
    pub socket: PathBuf,
    /// Configuration file of the coordinator.
    #[arg(long)]
    pub config: PathBuf,
}

/// Runs the coordinator until it is stopped.
pub fn run(args: &EmitterArgs) -> anyhow::Result<()> {
    tokio::runtime::Runtime::new()?.block_on(serve(args))
}

async fn serve(args: &EmitterArgs) -> anyhow::Result<()> {
    let config = Config::load(Some(&args.config))?;
    let _telemetry = telemetry::init("netguard-coordinator", &config.telemetry)?;
    let drain = Drain::on_signals()?;
    let running = app::run(config, drain.clone()).await?;
    let listener = UnixListener::bind(&args.socket)?;
    tokio::select! {
        () = drain.started() => {}
        ended = emit_on_request(&listener, running.pipeline.events()) => ended?,
    }
    running.finished().await
}

async fn emit_on_request(listener: &UnixListener, hub: &EventHub) -> anyhow::Result<()> {
    let mut next = 0;
    loop {
        let (stream, _) = listener.accept().await?;
        let mut stream = BufReader::new(stream);
        let mut line = String::new();
        stream.read_line(&mut line).await?;
        let end = next + line.trim().parse::<u64>()?;
        while next < end {
            for number in next..end.min(next + BURST) {
                let losses = BTreeMap::from([("capture.kernel".to_owned(), number)]);
                hub.emit_loss(&format!("web-{}", number % 1_000), &losses, DETAIL);
            }
            next = end.min(next + BURST);
            hub.flush().await;
        }
        stream.write_all(b"done\n").await?;
    }
}

/// The emitting process, and the socket for requests to it.
#[derive(Debug)]
pub(super) struct Emitter {
    socket: PathBuf,
}

impl Emitter {
    /// Lets a process of the lab continue the work of the first coordinator.
    pub(super) async fn replace_first(
        coordinators: &mut Coordinators,
        scratch: &Path,
    ) -> anyhow::Result<Self> {
        let socket = scratch.join("emitter");
        let lab = path_to_string(&std::env::current_exe()?)?;
        coordinators
            .replace_program(0, &lab, &["emit-events", "--socket", &path_to_string(&socket)?])
            .await?;
        let wait = Wait::at_most(START_DEADLINE);
        while !fs::exists(&socket)? {
            coordinators.check()?;
            ensure!(wait.pause().await, "the emitting coordinator does not start");
        }
        Ok(Self { socket })
    }

    /// Emits events, and returns when they are on the disk.
    pub(super) async fn emit(&self, events: u64) -> anyhow::Result<()> {
        let mut stream = BufReader::new(UnixStream::connect(&self.socket).await?);
        stream.write_all(format!("{events}\n").as_bytes()).await?;
        let mut answer = String::new();
        stream.read_line(&mut answer).await?;
        ensure!(answer == "done\n", "the emitting coordinator has ended");
        Ok(())
    }
}
