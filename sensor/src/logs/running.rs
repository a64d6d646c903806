//! Runs the sources that read logs on this host.

use super::{
    Witness, applications,
    config::LogsConfig,
    containers::capture_connections,
    coverage::{Coverage, Sensing},
    discovery::Discovery,
    line::LineBatch,
    metrics::LogMetrics,
    position::Positions,
    registry::Logs,
    source::{LineSink, StopSignal, file::FileSource, journal::JournalSource, spawn},
    standing_file,
};
use crate::content::LoadedContent;
use netguard_evidence::WatchedInterfaces;
use netguard_proto::convert::LogReport;
use std::{io, path::Path, sync::Arc, thread::JoinHandle};
use tokio::sync::{mpsc, watch};

/// The threads that read logs. Dropping it stops them.
#[derive(Debug)]
pub struct LogSources {
    logs: Logs,
    positions: Positions,
    sink: LineSink,
    statuses: watch::Sender<LogReport>,
    stop: StopSignal,
    threads: Vec<JoinHandle<()>>,
}

impl LogSources {
    /// Starts to read the configured logs and those that are found. Returns the receiver of their lines for the
    /// engine, which has to commit the position of each batch to [`Self::positions`].
    ///
    /// Errors: a thread cannot be started.
    pub fn start(
        config: &LogsConfig,
        data_dir: &Path,
        content: watch::Receiver<LoadedContent>,
        (witness, watched): (Arc<Witness>, watch::Receiver<WatchedInterfaces>),
        metrics: &LogMetrics,
    ) -> io::Result<(Self, mpsc::Receiver<LineBatch>)> {
        let (logs, positions, stop) = (Logs::default(), Positions::open(data_dir), StopSignal::new()?);
        let (sink, lines) = LineSink::new(logs.clone(), metrics.clone());
        let statuses = watch::Sender::new(LogReport::default());
        let mut sources = Self { logs, positions, sink, statuses, stop, threads: Vec::new() };
        standing_file::load(&witness.logins, data_dir);
        let sensing =
            Sensing { witness: witness.clone(), watched: watched.clone(), data_dir: data_dir.to_owned() };
        applications::install(&config.applications, &sources.sink);
        let discovery = Discovery::new(config);
        if discovery.is_on() {
            let (containers, sink, stop) =
                (discovery.containers.clone(), sources.sink(), sources.stop.clone());
            let run = move || capture_connections(&containers, &witness, watched.clone(), &sink, &stop);
            sources.threads.push(spawn("containers", sources.stop.clone(), metrics.clone(), run)?);
        }
        if discovery.is_on() || !config.files.is_empty() {
            sources.start_files(discovery.clone(), metrics)?;
        }
        if discovery.is_on() || !config.units.is_empty() {
            sources.start_journal(discovery.clone(), config.units.clone(), metrics)?;
        }
        sources.start_upkeep(config.clone(), discovery, content, sensing, metrics)?;
        Ok((sources, lines))
    }

    fn start_files(&mut self, discovery: Discovery, metrics: &LogMetrics) -> io::Result<()> {
        let (sink, positions, stop) = (self.sink.clone(), self.positions.clone(), self.stop.clone());
        let run = move || {
            FileSource::new(discovery.clone(), sink.clone(), positions.clone(), stop.clone()).run();
        };
        self.threads.push(spawn("files", self.stop.clone(), metrics.clone(), run)?);
        Ok(())
    }

    fn start_journal(
        &mut self,
        discovery: Discovery,
        units: Vec<String>,
        metrics: &LogMetrics,
    ) -> io::Result<()> {
        let source = JournalSource {
            discovery,
            units,
            program: "journalctl".to_owned(),
            sink: self.sink.clone(),
            positions: self.positions.clone(),
            stop: self.stop.clone(),
        };
        self.threads.push(spawn("journal", self.stop.clone(), metrics.clone(), move || source.run())?);
        Ok(())
    }

    /// Starts the thread that stores positions and standings, and publishes the states of the logs.
    fn start_upkeep(
        &mut self,
        config: LogsConfig,
        discovery: Discovery,
        content: watch::Receiver<LoadedContent>,
        sensing: Sensing,
        metrics: &LogMetrics,
    ) -> io::Result<()> {
        let (positions, logs) = (self.positions.clone(), self.logs.clone());
        let (statuses, stop) = (self.statuses.clone(), self.stop.clone());
        let run = move || {
            let mut coverage = Coverage::new(
                config.clone(),
                logs.clone(),
                discovery.clone(),
                content.clone(),
                sensing.clone(),
            );
            while !stop.is_stopped() {
                let current = coverage.report();
                statuses.send_if_modified(|known| {
                    let has_changed = *known != current;
                    *known = current;
                    has_changed
                });
                stop.wait(coverage.pause(), &[]);
                positions.store_if_due();
                standing_file::store(
                    &sensing.witness.logins,
                    &sensing.data_dir,
                    Some(netguard_evidence::now()),
                );
            }
            positions.store();
            standing_file::store(&sensing.witness.logins, &sensing.data_dir, None);
        };
        self.threads.push(spawn("upkeep", self.stop.clone(), metrics.clone(), run)?);
        Ok(())
    }

    /// Returns all logs that are read, or that should be.
    #[must_use]
    pub fn logs(&self) -> Logs {
        self.logs.clone()
    }

    /// Returns the states of all logs for the reports to the coordinators.
    #[must_use]
    pub fn statuses(&self) -> watch::Receiver<LogReport> {
        self.statuses.subscribe()
    }

    /// Returns how far the logs were read.
    #[must_use]
    pub fn positions(&self) -> Positions {
        self.positions.clone()
    }

    /// Returns a sink for the lines of further sources, such as listeners.
    #[must_use]
    pub fn sink(&self) -> LineSink {
        self.sink.clone()
    }

    /// Stops the threads and waits for them. Positions that the engine commits afterwards have to be stored with
    /// [`Positions::store`].
    pub fn stop(mut self) {
        self.stop.stop();
        for thread in self.threads.drain(..) {
            // An error means that the thread panicked, which was logged.
            let _ = thread.join();
        }
    }
}

impl Drop for LogSources {
    fn drop(&mut self) {
        self.stop.stop();
    }
}
