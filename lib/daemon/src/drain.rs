//! Orderly shutdown: one signal reaches all tasks, each finishes what it is doing, and the wait for them is limited.

use anyhow::Context as _;
use std::{
    fmt,
    future::Future,
    io::{self, IsTerminal as _},
    pin::Pin,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::{
    signal::unix::{Signal, SignalKind, signal},
    task::JoinHandle,
};
use tokio_util::{
    sync::{CancellationToken, WaitForCancellationFutureOwned},
    task::TaskTracker,
};

type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Hides the type of a task, since tokio's code for tasks is compiled again for each type.
fn erased<T>(task: impl Future<Output = T> + Send + 'static) -> crate::BoxFuture<'static, T> {
    Box::pin(task)
}

/// The shutdown signal of a process, shared by all its components. The process waits for the tasks spawned through it.
#[derive(Clone, Default)]
pub struct Drain {
    token: CancellationToken,
    tasks: TaskTracker,
    before_drain: Arc<Mutex<Option<Task>>>,
}

impl Drain {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns a drain that starts on SIGTERM or SIGINT, or when the terminal is closed. A second signal ends the process
    /// immediately.
    pub fn on_signals() -> anyhow::Result<Self> {
        let drain = Self::new();
        drain.listen_for_signals().context("cannot listen for signals")?;
        Ok(drain)
    }

    fn listen_for_signals(&self) -> io::Result<()> {
        let (mut terminate, mut interrupt) =
            (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
        let closed = terminal_closed(signal(SignalKind::hangup())?, io::stdout().is_terminal());
        let drain = self.clone();
        tokio::spawn(async move {
            tokio::select! { _ = terminate.recv() => {} _ = interrupt.recv() => {} () = closed => {} }
            tracing::info!(
                "stopping after the tasks in progress are finished; a second signal stops immediately"
            );
            tokio::spawn(async move { drain.start_after_task().await });
            tokio::select! { _ = terminate.recv() => {} _ = interrupt.recv() => {} }
            std::process::exit(130);
        });
        Ok(())
    }

    /// Sets a task that runs on a signal before draining starts, while everything still works. The task has to
    /// limit its own time.
    pub fn run_before_drain(&self, task: impl Future<Output = ()> + Send + 'static) {
        *self.before_drain.lock().unwrap_or_else(PoisonError::into_inner) = Some(Box::pin(task));
    }

    fn take_task_before_drain(&self) -> Option<Task> {
        self.before_drain.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    /// Starts draining after the task of [`run_before_drain`](Self::run_before_drain), as a signal does.
    pub async fn start_after_task(&self) {
        if let Some(first) = self.take_task_before_drain() {
            first.await;
        }
        self.start();
    }

    /// Stops everything that listens to this drain. The task of [`run_before_drain`](Self::run_before_drain) is
    /// skipped, unless a signal has started it already.
    pub fn start(&self) {
        drop(self.take_task_before_drain());
        self.token.cancel();
    }

    #[must_use]
    pub fn is_draining(&self) -> bool {
        self.token.is_cancelled()
    }

    /// Returns when draining starts.
    pub async fn started(&self) {
        self.token.cancelled().await;
    }

    /// Runs the start of a program, and returns `None` if draining begins first. A start may wait for tasks that the
    /// drain has ended.
    pub async fn unless_draining<T>(&self, start: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.started() => None,
            started = start => Some(started),
        }
    }

    /// Returns an owned future that completes when draining starts, for instance for `serve_with_shutdown`.
    pub fn signal(&self) -> WaitForCancellationFutureOwned {
        self.token.clone().cancelled_owned()
    }

    #[must_use]
    pub fn token(&self) -> CancellationToken {
        self.token.clone()
    }

    /// Returns a drain that starts together with this one, or alone without affecting this one. This drain waits
    /// for its tasks too.
    #[must_use]
    pub fn child(&self) -> Self {
        Self { token: self.token.child_token(), tasks: self.tasks.clone(), before_drain: Arc::default() }
    }

    /// Runs a task that has to finish before the process ends. The task has to watch [`started`](Self::started) itself.
    pub fn spawn<F>(&self, task: F) -> JoinHandle<F::Output>
    where
        F: Future<Output: Send + 'static> + Send + 'static,
    {
        self.tasks.spawn(erased(task))
    }

    /// Runs a task that is dropped as soon as draining starts.
    pub fn spawn_until_drain<F>(&self, task: F) -> JoinHandle<Option<F::Output>>
    where
        F: Future<Output: Send + 'static> + Send + 'static,
    {
        let token = self.token.clone();
        self.spawn(token.run_until_cancelled_owned(erased(task)))
    }

    /// Waits until draining starts, and then up to `deadline` until all tasks are done. The error is the number of
    /// tasks that were not.
    pub async fn finish(&self, deadline: Duration) -> Result<(), usize> {
        self.started().await;
        self.tasks.close();
        tokio::time::timeout(deadline, self.tasks.wait()).await.map_err(|_| self.tasks.len())
    }
}

/// Returns at a SIGHUP that a closed terminal has caused. Any other one requests a reload, and must not end protection.
async fn terminal_closed(mut hangups: Signal, had_terminal: bool) {
    while hangups.recv().await.is_some() {
        if had_terminal && !io::stdout().is_terminal() {
            return;
        }
        tracing::warn!(
            "SIGHUP only reopens the files of records: restart this program to apply new settings"
        );
    }
}

impl fmt::Debug for Drain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Drain")
            .field("draining", &self.is_draining())
            .field("tasks", &self.tasks.len())
            .finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn draining_waits_for_its_tasks() {
        let drain = Drain::new();
        let task = drain.spawn({
            let drain = drain.clone();
            async move {
                drain.started().await;
                tokio::task::yield_now().await;
                "done"
            }
        });
        let endless = drain.spawn_until_drain(std::future::pending::<()>());
        assert!(!drain.is_draining());
        drain.start();
        assert_eq!(drain.finish(Duration::from_secs(5)).await, Ok(()));
        assert_eq!(task.await.unwrap(), "done");
        assert_eq!(endless.await.unwrap(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_that_does_not_stop_is_abandoned_and_counted() {
        let drain = Drain::new();
        let stuck = drain.spawn(std::future::pending::<()>());
        drain.start();
        assert_eq!(drain.finish(Duration::from_secs(10)).await, Err(1));
        stuck.abort();
    }

    #[tokio::test]
    async fn draining_starts_after_the_task_set_for_before() {
        let (drain, seen) = (Drain::new(), Arc::new(Mutex::new(None)));
        let (running, noted) = (drain.clone(), seen.clone());
        drain.run_before_drain(async move { *noted.lock().unwrap() = Some(running.is_draining()) });
        drain.start_after_task().await;
        assert_eq!(*seen.lock().unwrap(), Some(false), "the task ran before draining started");
        assert!(drain.is_draining());
    }

    #[test]
    fn a_child_drains_alone_or_with_its_parent() {
        let parent = Drain::new();
        let (one, other) = (parent.child(), parent.child());
        one.start();
        assert!(one.is_draining() && !parent.is_draining() && !other.is_draining());
        parent.start();
        assert!(other.is_draining());
    }
}
