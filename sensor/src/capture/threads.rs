//! The running capture: workers that read frames, and a supervisor that follows the interfaces.
//!
//! Invariants: there is one thread for each worker and one for the supervisor, however many interfaces there are; each
//! flow belongs to one worker, the same one on every interface.

use super::{
    live::LiveError,
    metrics::CaptureMetrics,
    options::CaptureOptions,
    pause::Pause,
    selection::InterfaceSelection,
    supervisor::{Supervisor, SupervisorParts, WorkerHandle},
    wake::Wake,
    worker::{BaselineFile, Connections, Worker},
};
use crate::pipeline::{Pipeline, PipelineSettings};
use netguard_evidence::{UplinkUpdate, WatchedInterfaces};
use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc as std_mpsc,
    },
    thread::{self, JoinHandle},
};
use tokio::sync::{mpsc, watch};

/// The running capture threads. Dropping it stops them.
#[derive(Debug)]
pub struct Capture {
    stop: Arc<AtomicBool>,
    wakes: Vec<Wake>,
    threads: Vec<JoinHandle<()>>,
    watched: watch::Receiver<WatchedInterfaces>,
}

impl Capture {
    /// Opens the interfaces and starts the workers, which share the limits in `settings`.
    ///
    /// Errors: a named interface cannot be opened, or the selection is invalid; no thread keeps running then.
    pub fn start(
        sources: &CaptureOptions,
        settings: &PipelineSettings,
        updates: &mpsc::Sender<UplinkUpdate>,
        metrics: &CaptureMetrics,
    ) -> Result<Self, LiveError> {
        let selection = InterfaceSelection::new(&sources.interfaces)?;
        let (watched_sender, watched) = watch::channel(WatchedInterfaces::default());
        let mut capture = Self { stop: Arc::default(), wakes: Vec::new(), threads: Vec::new(), watched };
        let (report_sender, reports) = std_mpsc::channel();
        let supervisor_wake = capture.wake()?;
        let count = sources.workers.max(1);
        let (whole, settings) = (settings.clone(), settings.clone().divided_among(count));
        let (mut handles, mut workers) = (Vec::new(), Vec::new());
        for number in 0..count {
            let (command_sender, commands) = std_mpsc::channel();
            let wake = capture.wake()?;
            handles.push(WorkerHandle { commands: command_sender, wake: wake.clone() });
            let baseline_file = sources
                .baseline_directory
                .as_ref()
                .map(|directory| BaselineFile::new(directory, number, count));
            let pipeline = pipeline(&settings, baseline_file.as_ref());
            let connections = Connections {
                commands,
                wake,
                reports: report_sender.clone(),
                wake_supervisor: supervisor_wake.clone(),
                updates: updates.clone(),
                recording: sources.recording.clone(),
                summaries: sources.summaries,
                baseline_file,
                content: sources.content.clone(),
                stop: capture.stop.clone(),
                metrics: metrics.clone(),
            };
            workers.push(Worker::new(number, connections, pipeline, settings.seed));
        }
        let mut supervisor = Supervisor::new(SupervisorParts {
            selection,
            settings: whole,
            sources: sources.clone(),
            workers: handles,
            reports,
            wake: supervisor_wake,
            stop: capture.stop.clone(),
            metrics: metrics.clone(),
            watched: watched_sender,
        });
        supervisor.open_initial_interfaces()?;
        for (number, worker) in workers.into_iter().enumerate() {
            capture.spawn(format!("capture-{number}"), move || worker.run())?;
        }
        capture.spawn("capture-links".to_owned(), move || supervisor.run())?;
        Ok(capture)
    }

    /// Returns the interfaces that are captured, and the monitored addresses, as a value to be watched.
    #[must_use]
    pub fn watched(&self) -> watch::Receiver<WatchedInterfaces> {
        self.watched.clone()
    }

    /// Returns a task that makes pauses begin and end at once. Without it, that takes some seconds.
    pub fn follow(&self, pause: Pause) -> impl Future<Output = ()> + use<> {
        pause.wake_on_changes(self.wakes.clone())
    }

    /// Stops the threads and waits for them.
    pub fn stop(mut self) {
        self.signal_stop();
        for thread in self.threads.drain(..) {
            // A thread that panicked has logged it already.
            let _ = thread.join();
        }
    }

    fn wake(&mut self) -> Result<Wake, LiveError> {
        let wake = Wake::new().map_err(failed)?;
        self.wakes.push(wake.clone());
        Ok(wake)
    }

    fn spawn(&mut self, name: String, work: impl FnOnce() + Send + 'static) -> Result<(), LiveError> {
        self.threads.push(thread::Builder::new().name(name).spawn(work).map_err(failed)?);
        Ok(())
    }

    fn signal_stop(&self) {
        self.stop.store(true, Ordering::Relaxed);
        self.wakes.iter().for_each(Wake::wake);
    }
}

impl Drop for Capture {
    fn drop(&mut self) {
        self.signal_stop();
    }
}

/// Creates a pipeline that continues with the stored baselines.
fn pipeline(settings: &PipelineSettings, baseline_file: Option<&BaselineFile>) -> Pipeline {
    let mut pipeline = Pipeline::new(settings.clone());
    if let Some(file) = baseline_file
        && let Some(bytes) = file.load()
        && let Err(error) = pipeline.load_baselines(&bytes, settings)
    {
        file.log_unusable(&error);
    }
    pipeline
}

fn failed(source: io::Error) -> LiveError {
    LiveError::Thread { source }
}
