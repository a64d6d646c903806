//! Reports the state of this process to the service manager (systemd's `sd_notify(3)`): ready, alive, stopping, or
//! waiting, and for what. Without a service manager, it does nothing.
//!
//! Invariants: the watchdog is fed by the runtime that does the work, so a runtime that hangs is noticed; an
//! unreachable cluster never makes the manager end a process that can do its work on this host.

use crate::{drain::Drain, readiness::Readiness};
use std::{
    env, io,
    os::{
        linux::net::SocketAddrExt as _,
        unix::net::{SocketAddr, UnixDatagram},
    },
    time::Duration,
};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until};

/// After this time, a process is reported as started, even if it still waits for something. It retries by itself.
/// If the service manager stopped it (systemd does after 90 s), an unreachable cluster would leave the host without
/// protection.
const MAX_START_TIME: Duration = Duration::from_secs(20);

/// The socket of the service manager.
#[derive(Debug)]
struct Manager {
    socket: UnixDatagram,
    /// Interval at which the manager expects a sign of life; `None` if it does not.
    watchdog: Option<Duration>,
}

impl Manager {
    /// Connects according to `NOTIFY_SOCKET`, `WATCHDOG_USEC` and `WATCHDOG_PID`.
    ///
    /// Errors: `NOTIFY_SOCKET` is set, but the socket cannot be reached.
    fn from_environment(variable: impl Fn(&str) -> Option<String>) -> io::Result<Option<Self>> {
        let Some(path) = variable("NOTIFY_SOCKET") else { return Ok(None) };
        let address = match path.strip_prefix('@') {
            Some(name) => SocketAddr::from_abstract_name(name)?,
            None => SocketAddr::from_pathname(&path)?,
        };
        let socket = UnixDatagram::unbound()?;
        socket.connect_addr(&address)?;
        // A full queue must not block the runtime. The next message has the same content.
        socket.set_nonblocking(true)?;
        let is_for_us = variable("WATCHDOG_PID").is_none_or(|pid| pid.parse() == Ok(std::process::id()));
        let watchdog = variable("WATCHDOG_USEC")
            .and_then(|micros| micros.parse().ok())
            .filter(|micros| *micros > 0 && is_for_us)
            .map(Duration::from_micros);
        Ok(Some(Self { socket, watchdog }))
    }

    fn send(&self, state: &str) {
        if let Err(error) = self.socket.send(state.as_bytes()) {
            tracing::debug!(%error, state, "a message to the service manager was lost");
        }
    }
}

/// Reports the state of this process until it ends. Call it once, after every component that `ready` waits for was
/// started.
pub fn report_state(ready: &Readiness, drain: &Drain) {
    match Manager::from_environment(|name| env::var(name).ok()) {
        Ok(None) => {}
        Ok(Some(manager)) => {
            tokio::spawn(report(manager, ready.clone(), drain.clone()));
        }
        Err(error) => tracing::warn!(%error, "cannot connect to the service manager: check NOTIFY_SOCKET"),
    }
}

async fn report(manager: Manager, ready: Readiness, drain: Drain) {
    let mut changed = ready.changes();
    let patience = Instant::now() + MAX_START_TIME;
    // Twice in each period, as sd_watchdog_enabled(3) recommends.
    let mut alive = interval(manager.watchdog.map_or(Duration::from_secs(3_600), |period| period / 2));
    alive.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut started, mut stopping) = (false, false);
    loop {
        if !stopping {
            let waiting = ready.waiting_for();
            let status = if waiting.is_empty() {
                "ready".to_owned()
            } else {
                format!("waiting for: {}", waiting.join(", "))
            };
            manager.send(&format!("STATUS={status}"));
            if !started && (waiting.is_empty() || Instant::now() >= patience) {
                manager.send("READY=1");
                started = true;
            }
        }
        tokio::select! {
            // This cannot fail, since `ready` has the sender.
            _ = changed.changed() => {}
            () = sleep_until(patience), if !started => {}
            _ = alive.tick() => if manager.watchdog.is_some() { manager.send("WATCHDOG=1") },
            () = drain.started(), if !stopping => {
                manager.send("STOPPING=1\nSTATUS=stopping");
                stopping = true;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the manager's end of the socket, and the connection that a process makes to it.
    fn manager(watchdog: &'static str) -> (tempfile::TempDir, tokio::net::UnixDatagram, Manager) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("notify");
        let socket = tokio::net::UnixDatagram::bind(&path).unwrap();
        let ours = Manager::from_environment(|name| match name {
            "NOTIFY_SOCKET" => Some(path.display().to_string()),
            "WATCHDOG_USEC" => Some(watchdog.to_owned()),
            _ => None,
        });
        (directory, socket, ours.unwrap().unwrap())
    }

    async fn messages_until(socket: &tokio::net::UnixDatagram, message: &str) -> Vec<String> {
        let mut all = Vec::new();
        loop {
            let mut buffer = [0; 256];
            let length = tokio::time::timeout(Duration::from_secs(60), socket.recv(&mut buffer))
                .await
                .unwrap_or_else(|_| panic!("no {message} after {all:?}"))
                .unwrap();
            all.push(String::from_utf8_lossy(&buffer[..length]).into_owned());
            if all.last().is_some_and(|last| last.starts_with(message)) {
                return all;
            }
        }
    }

    #[tokio::test]
    async fn the_status_names_what_the_process_waits_for_until_it_is_ready() {
        let (_directory, socket, manager) = manager("200000");
        let (ready, drain) = (Readiness::new(), Drain::new());
        let blocker = ready.block("leader");
        let reporting = tokio::spawn(report(manager, ready.clone(), drain.clone()));
        let before = messages_until(&socket, "WATCHDOG=1").await;
        assert_eq!(before[0], "STATUS=waiting for: leader");
        assert!(!before.contains(&"READY=1".to_owned()), "{before:?}");
        drop(blocker);
        let then = messages_until(&socket, "READY=1").await;
        assert_eq!(then[then.len() - 2], "STATUS=ready");
        drain.start();
        messages_until(&socket, "STOPPING=1").await;
        reporting.abort();
    }

    #[tokio::test(start_paused = true)]
    async fn a_process_counts_as_started_even_if_the_cluster_is_unreachable() {
        let (_directory, socket, manager) = manager("0");
        let ready = Readiness::new();
        let _never = ready.block("coordinator");
        let begun = Instant::now();
        let reporting = tokio::spawn(report(manager, ready.clone(), Drain::new()));
        messages_until(&socket, "READY=1").await;
        assert!(begun.elapsed() >= MAX_START_TIME);
        reporting.abort();
    }

    #[test]
    fn without_a_service_manager_nothing_is_reported() {
        assert!(Manager::from_environment(|_| None).unwrap().is_none());
        assert!(
            Manager::from_environment(|name| (name == "NOTIFY_SOCKET").then(|| "/nowhere/x".to_owned()))
                .is_err()
        );
    }
}
