//! Reports the state of this process to the service manager (systemd's `sd_notify(3)`): ready, alive, stopping, or
//! waiting, and for what. Without a service manager, it does nothing.
//!
//! Invariants: the watchdog is fed by the runtime that does the work, so a runtime that hangs is noticed; an
//! unreachable cluster never makes the manager end a process that can do its work on this host.

use crate::{drain::Drain, readiness::Readiness};
use sd_notify::NotifyState;
use std::{env, thread, time::Duration};
use tokio::{
    sync::mpsc,
    time::{Instant, MissedTickBehavior, interval, sleep_until},
};

/// After this time, a process is reported as started, even if it still waits for something. It retries by itself.
/// If the service manager stopped it (systemd does after 90 s), an unreachable cluster would leave the host without
/// protection.
const MAX_START_TIME: Duration = Duration::from_secs(20);

/// Messages that wait for the service manager. A start produces a few for each component that it waits for.
const QUEUE_SIZE: usize = 64;

/// A status line, and the state that is reported with it.
type Message = (String, Option<NotifyState<'static>>);

/// Reports the state of this process until it ends. Call it once, after every component that `ready` waits for was
/// started.
pub fn report_state(ready: &Readiness, drain: &Drain) {
    if env::var_os("NOTIFY_SOCKET").is_none() {
        return;
    }
    // Sending blocks while the manager is busy, so it has a thread that the runtime does not depend on.
    let (queue, messages) = mpsc::channel(QUEUE_SIZE);
    thread::spawn(|| send_all(messages));
    let watchdog = sd_notify::watchdog_enabled().filter(|period| !period.is_zero());
    tokio::spawn(report(queue, watchdog, ready.clone(), drain.clone()));
}

fn send_all(mut messages: mpsc::Receiver<Message>) {
    while let Some((status, state)) = messages.blocking_recv() {
        let mut states = vec![NotifyState::Status(&status)];
        states.extend(state);
        if let Err(error) = sd_notify::notify(&states) {
            tracing::warn!(%error, "cannot notify the service manager: check NOTIFY_SOCKET");
        }
    }
}

/// Queues a message for each change. `watchdog` is the interval at which the manager expects a sign of life.
async fn report(queue: mpsc::Sender<Message>, watchdog: Option<Duration>, ready: Readiness, drain: Drain) {
    let send = |status: &str, state| {
        if queue.try_send((status.to_owned(), state)).is_err() {
            tracing::debug!(status, "a message to the service manager was lost");
        }
    };
    let mut changed = ready.changes();
    let patience = Instant::now() + MAX_START_TIME;
    // Twice in each period, as sd_watchdog_enabled(3) recommends.
    let mut alive = interval(watchdog.map_or(Duration::from_secs(3_600), |period| period / 2));
    alive.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut started, mut stopping) = (false, false);
    let mut state = None;
    loop {
        let waiting = ready.waiting_for();
        let status = if stopping {
            "stopping".to_owned()
        } else if waiting.is_empty() {
            "ready".to_owned()
        } else {
            format!("waiting for: {}", waiting.join(", "))
        };
        send(&status, state.take());
        if !started && !stopping && (waiting.is_empty() || Instant::now() >= patience) {
            send(&status, Some(NotifyState::Ready));
            started = true;
        }
        tokio::select! {
            // This cannot fail, since `ready` has the sender.
            _ = changed.changed() => {}
            () = sleep_until(patience), if !started && !stopping => {}
            _ = alive.tick() => state = watchdog.map(|_| NotifyState::Watchdog),
            () = drain.started(), if !stopping => {
                state = Some(NotifyState::Stopping);
                stopping = true;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the status line of the next message that reports a state, and that state.
    async fn next_state(messages: &mut mpsc::Receiver<Message>) -> (String, String) {
        loop {
            if let (status, Some(state)) = messages.recv().await.unwrap() {
                return (status, state.to_string());
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_status_names_what_the_process_waits_for_until_it_is_ready() {
        let (queue, mut messages) = mpsc::channel(QUEUE_SIZE);
        let (ready, drain) = (Readiness::new(), Drain::new());
        let blocker = ready.block("leader");
        tokio::spawn(report(queue, Some(Duration::from_secs(10)), ready.clone(), drain.clone()));
        assert_eq!(next_state(&mut messages).await, ("waiting for: leader".into(), "WATCHDOG=1".into()));
        drop(blocker);
        assert_eq!(next_state(&mut messages).await, ("ready".into(), "READY=1".into()));
        drain.start();
        assert_eq!(next_state(&mut messages).await, ("stopping".into(), "STOPPING=1".into()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_process_counts_as_started_even_if_the_cluster_is_unreachable() {
        let (queue, mut messages) = mpsc::channel(QUEUE_SIZE);
        let ready = Readiness::new();
        let _never = ready.block("coordinator");
        let begun = Instant::now();
        tokio::spawn(report(queue, None, ready.clone(), Drain::new()));
        assert_eq!(next_state(&mut messages).await, ("waiting for: coordinator".into(), "READY=1".into()));
        assert!(begun.elapsed() >= MAX_START_TIME);
    }
}
