//! Captures the connections of containers, on hosts that have a container runtime.

use super::Containers;
use crate::logs::{LineSink, LogFault, NewLog, Witness, source::StopSignal};
use netguard_detect::logs::AccessFormat;
use netguard_evidence::{WatchedInterfaces, now};
use std::{
    os::fd::AsFd as _,
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// Interval at which a runtime and changes of the watched interfaces are noticed.
const CHECK_EVERY: Duration = Duration::from_secs(5);
/// Interval of the attempts to open the socket.
const RETRY_EVERY: Duration = Duration::from_secs(1);
/// Interval at which interfaces are looked up regardless, since one may return under its old name.
const LOOK_UP_EVERY: Duration = Duration::from_secs(30);
/// Pause after reading, which limits the processor time during a SYN flood. The socket's buffer holds a few hundred
/// packets, so the long pause applies only while none has been dropped lately.
const SHORT_PAUSE: Duration = Duration::from_millis(5);
const PAUSE: Duration = Duration::from_millis(50);
const BUSY_FOR: Duration = Duration::from_secs(3_600);

/// Runs until the sensor stops.
pub(in crate::logs) fn capture_connections(
    containers: &Containers,
    witness: &Witness,
    mut watched: watch::Receiver<WatchedInterfaces>,
    sink: &LineSink,
    stop: &StopSignal,
) {
    let clients = &witness.containers;
    let report =
        sink.register(NewLog { name: "of containers", program: "any", format: AccessFormat::default() });
    let socket = loop {
        let has_runtime = containers.has_runtime();
        if has_runtime && !watched.borrow().interfaces.is_empty() {
            match clients.open(now()) {
                Ok(socket) => break socket,
                Err(error) => report.set_fault(LogFault {
                    why: format!("their connections cannot be captured: {error}"),
                    remedy: "restart the sensor with CAP_NET_RAW".to_owned(),
                }),
            };
        }
        stop.wait(if has_runtime { RETRY_EVERY } else { CHECK_EVERY }, &[]);
        if stop.is_stopped() {
            return;
        }
    };
    report.set_gone();
    let mut look_up_at = Instant::now();
    let mut busy_until = look_up_at;
    while !stop.is_stopped() {
        if watched.has_changed().unwrap_or(false) || Instant::now() >= look_up_at {
            let names = watched.borrow_and_update().interfaces.clone();
            clients.set_watched(&names);
            look_up_at = Instant::now() + LOOK_UP_EVERY;
        }
        clients.update(now());
        if let dropped @ 1.. = socket.take_dropped() {
            sink.dropped().count_many("logs", "container_handshakes", dropped);
            busy_until = Instant::now() + BUSY_FOR;
        }
        stop.wait(if Instant::now() < busy_until { SHORT_PAUSE } else { PAUSE }, &[]);
        stop.wait(CHECK_EVERY, &[socket.as_fd()]);
    }
}
