//! Runs everything that reads logs: the sources of lines, and the engine that judges them.

use super::{
    KeptLines, LogMetrics, LogSources, LogsConfig, NewLog, Witness,
    engine::{Backlog, EngineSettings, LogEngine, ZeekSettings},
    listeners,
    proxies::read_listed,
    source::RESTART_PAUSE,
};
use crate::content::LoadedContent;
use netguard_core::subject::SubjectName;
use netguard_daemon::drain::Drain;
use netguard_detect::logs::AccessFormat;
use netguard_evidence::{EvidenceQueue, WatchedInterfaces, now};
use netguard_proto::convert::LogReport;
use std::{
    io,
    net::SocketAddr,
    panic::{AssertUnwindSafe, catch_unwind},
    path::Path,
    sync::{Arc, Mutex, PoisonError, mpsc},
    thread,
    time::Duration,
};
use tokio::{
    runtime,
    sync::{Notify, watch},
    time::sleep,
};

/// The name of the engine's thread in metrics.
const ENGINE: &str = "engine";

/// Longest wait for the engine to end. It needs 3 s at most, unless a rule is stuck in one line.
const STOP_WITHIN: Duration = Duration::from_secs(4);

/// The name under which a proxy is reported if only unencrypted requests show it.
const PACKETS: &str = "packets";

/// The parts of the sensor that the engine needs besides the lines.
#[derive(Debug)]
pub struct Surroundings {
    /// The queue for evidence.
    pub queue: EvidenceQueue,
    /// The connections that packets showed.
    pub witness: Arc<Witness>,
    /// The store for the lines behind the evidence.
    pub kept: KeptLines,
    /// The addresses of this host.
    pub watched: watch::Receiver<WatchedInterfaces>,
    /// The rules that the cluster gives to this sensor.
    pub content: watch::Receiver<LoadedContent>,
    /// The name of this host.
    pub host: String,
    /// `None` if the rows of Zeek are no evidence.
    pub zeek: Option<ZeekSettings>,
}

/// The threads that read and judge logs.
#[derive(Debug)]
pub struct LogReading {
    sources: LogSources,
    /// Disconnects when the engine's thread has ended.
    engine: Mutex<mpsc::Receiver<()>>,
    stop_engine: Arc<Notify>,
    witness: Arc<Witness>,
}

impl LogReading {
    /// Starts to read the configured logs and those that are found.
    ///
    /// Errors: a thread cannot be started.
    pub fn start(
        config: &LogsConfig,
        data_dir: &Path,
        surroundings: Surroundings,
        metrics: &LogMetrics,
    ) -> io::Result<Self> {
        let Surroundings { queue, witness, kept, watched, content, host, zeek } = surroundings;
        let (sources, lines) = LogSources::start(
            config,
            data_dir,
            content.clone(),
            (witness.clone(), watched.clone()),
            metrics,
        )?;
        let positions = sources.positions();
        let (sink, proxies) = (sources.sink(), witness.proxies());
        proxies.set_listed(&read_listed(&config.proxies, &sink));
        if config.accept_unprotected.iter().any(|accepted| accepted.eq_ignore_ascii_case("proxies")) {
            proxies.accept_unprotected();
        }
        sources.logs().accepted.get_or_init(|| config.accept_unprotected.clone());
        let packets = NewLog { name: PACKETS, program: "", format: AccessFormat::default() };
        proxies.report_packets_as(sink.register(packets));
        let settings = EngineSettings {
            logs: sources.logs(),
            positions,
            queue,
            witness: witness.clone(),
            watched,
            geoip: config.geoip.clone(),
            kept: Some(kept),
            content,
            host: SubjectName::new(&host).ok(),
            zeek,
            dropped: metrics.dropped().clone(),
        };
        let runtime = runtime::Builder::new_current_thread().enable_time().build()?;
        let (metrics, stop_engine) = (metrics.clone(), Arc::new(Notify::new()));
        let stop = stop_engine.clone();
        let (running, engine) = mpsc::channel::<()>();
        // It outlasts a panic of the engine, and so do its lines.
        let mut lines = Backlog::new(lines, sources.logs());
        thread::Builder::new().name(format!("logs-{ENGINE}")).spawn(move || {
            settings.witness.started_at.get_or_init(now);
            settings.witness.add_open_connections(now());
            let mut run = || runtime.block_on(LogEngine::new(settings.clone()).run(&mut lines, &stop));
            // The lines that caused the panic are lost. Judging them again would cause another one.
            while catch_unwind(AssertUnwindSafe(&mut run)).is_err() {
                metrics.count_restart(ENGINE);
                tracing::error!("an internal error ended the thread that judges logs; starting it again");
                runtime.block_on(async { sleep(RESTART_PAUSE).await });
            }
            drop(running);
        })?;
        Ok(Self { sources, engine: Mutex::new(engine), stop_engine, witness })
    }

    /// Starts the configured listeners for logs, which run until `drain` begins, and returns their addresses. A
    /// listener that cannot be started is reported as a log that cannot be read.
    pub fn listen(&self, config: &LogsConfig, drain: &Drain) -> Vec<SocketAddr> {
        listeners::start(config, &self.sources.sink(), drain)
    }

    /// Answers the responder of this host about suspicious requests, until `drain` begins.
    pub fn screen_requests(&self, data_dir: &Path, drain: &Drain) {
        let name = netguard_core::screening::socket_name(data_dir);
        drain.spawn_until_drain(super::screening::serve(name, self.witness.logins.clone()));
    }

    /// Returns all logs that are read, or that should be.
    #[must_use]
    pub fn logs(&self) -> super::Logs {
        self.sources.logs()
    }

    /// Returns the states of all logs, for the reports to the coordinators.
    #[must_use]
    pub fn statuses(&self) -> watch::Receiver<LogReport> {
        self.sources.statuses()
    }

    /// Stops the threads and waits for them.
    pub fn stop(self) {
        let positions = self.sources.positions();
        self.sources.stop();
        // A listener may still have a sender for lines, so the engine would not end by itself.
        self.stop_engine.notify_one();
        let engine = self.engine.into_inner().unwrap_or_else(PoisonError::into_inner);
        if engine.recv_timeout(STOP_WITHIN) == Err(mpsc::RecvTimeoutError::Timeout) {
            tracing::warn!(
                "a rule is still busy with a line; the lines from there on are read after the next start"
            );
        }
        positions.store();
    }
}
