//! Observes a host while a schedule runs: whether packets of blocked sources get through, whether the host
//! can be managed, and whether it reaches a coordinator.
//!
//! Invariant: the probes do not rely on the counters of a firewall. A packet got through if a socket of the
//! host received it.

use super::record::Record;
use crate::world::namespace::Namespace;
use anyhow::Context;
use netguard_core::net::canonical;
use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream, UdpSocket},
    sync::{Arc, Condvar, Mutex, PoisonError},
    thread::JoinHandle,
    time::{Duration, Instant},
};

/// The port on which the host receives datagrams, and the one of its ssh server.
const DATAGRAM_PORT: u16 = 40_000;
const MANAGEMENT_PORT: u16 = 22;
/// Interval between two datagrams of one source. A longer gap in protection is always detected.
const SEND_INTERVAL: Duration = Duration::from_millis(5);
/// Interval between two connections.
const CONNECT_INTERVAL: Duration = Duration::from_millis(50);
/// Time limit of a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// How often a waiting thread checks whether the probes have been stopped.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Running probes. Dropping this value stops them.
#[derive(Debug)]
pub(crate) struct Probes {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

#[derive(Debug)]
struct Shared {
    start: Instant,
    stop: Mutex<bool>,
    stopped: Condvar,
    record: Mutex<Record>,
}

impl Shared {
    fn is_running(&self) -> bool {
        !*self.stop.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for this long, or until the probes are stopped. Returns whether they are still running.
    fn wait(&self, length: Duration) -> bool {
        let stop = self.stop.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.stopped.wait_timeout_while(stop, length, |stop| !*stop);
        !*waited.unwrap_or_else(PoisonError::into_inner).0
    }

    /// Returns the time since the probes were started.
    fn now(&self) -> Duration {
        self.start.elapsed()
    }

    fn update_record(&self, update: impl FnOnce(&mut Record)) {
        update(&mut self.record.lock().unwrap_or_else(PoisonError::into_inner));
    }
}

impl Probes {
    /// Starts to send datagrams from `senders` to `host`, to connect to `host` from `admin`, and to connect
    /// from `host` to the coordinators.
    pub(crate) fn start(
        host: &Namespace,
        senders: &[&Namespace],
        admin: &Namespace,
        coordinators: &[SocketAddr],
    ) -> anyhow::Result<Self> {
        let shared = Arc::new(Shared {
            start: Instant::now(),
            stop: Mutex::default(),
            stopped: Condvar::new(),
            record: Mutex::default(),
        });
        let mut probes = Self { shared, threads: Vec::new() };
        let receiver = host.within(|| UdpSocket::bind((Ipv6Addr::UNSPECIFIED, DATAGRAM_PORT)))??;
        receiver.set_read_timeout(Some(STOP_CHECK_INTERVAL))?;
        probes.spawn(move |shared| receive(shared, &receiver))?;
        let listener = host.within(|| TcpListener::bind((Ipv6Addr::UNSPECIFIED, MANAGEMENT_PORT)))??;
        listener.set_nonblocking(true)?;
        probes.spawn(move |shared| accept_connections(shared, &listener))?;

        let targets: [SocketAddr; 2] =
            [(host.address(), DATAGRAM_PORT).into(), (host.address6(), DATAGRAM_PORT).into()];
        for sender in senders {
            sender.add_permanent_neighbour(host)?;
            let v4 = sender.within(|| UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)))??;
            let v6 = sender.within(|| UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)))??;
            probes.spawn(move |shared| send(shared, [&v4, &v6], targets))?;
        }
        let (namespace, management) = (admin.clone(), [(host.address(), MANAGEMENT_PORT).into()]);
        probes.spawn(move |shared| {
            connect_repeatedly(shared, &namespace, &management, |record, at| {
                record.management_connections.push(at)
            });
        })?;
        let (namespace, coordinators) = (host.clone(), coordinators.to_vec());
        probes.spawn(move |shared| {
            connect_repeatedly(shared, &namespace, &coordinators, |record, at| {
                record.coordinator_connections.push(at)
            });
        })?;
        Ok(probes)
    }

    fn spawn(&mut self, work: impl FnOnce(&Shared) + Send + 'static) -> anyhow::Result<()> {
        let shared = self.shared.clone();
        let thread = std::thread::Builder::new().name("probe".into());
        self.threads.push(thread.spawn(move || work(&shared)).context("cannot start a probe")?);
        Ok(())
    }

    /// Returns the time since the probes were started.
    pub(crate) fn now(&self) -> Duration {
        self.shared.now()
    }

    /// Returns whether a datagram arrived that was sent at this time or later.
    pub(crate) fn arrived_since(&self, source: IpAddr, since: Duration) -> bool {
        self.last_arrival(source).is_some_and(|last| last >= since)
    }

    /// Returns when the last datagram that arrived was sent.
    pub(crate) fn last_arrival(&self, source: IpAddr) -> Option<Duration> {
        let record = self.shared.record.lock().unwrap_or_else(PoisonError::into_inner);
        record.arrivals.get(&source).and_then(|sent| sent.last()).copied()
    }

    /// Stops the probes and returns what they recorded.
    pub(crate) fn finish(mut self) -> Record {
        self.stop();
        let mut record =
            std::mem::take(&mut *self.shared.record.lock().unwrap_or_else(PoisonError::into_inner));
        record.duration = self.now();
        record
    }

    fn stop(&mut self) {
        *self.shared.stop.lock().unwrap_or_else(PoisonError::into_inner) = true;
        self.shared.stopped.notify_all();
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

impl Drop for Probes {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Sends datagrams that contain their sending time, so that one which was in transit when a rule came into
/// force does not count as a gap.
fn send(shared: &Shared, sockets: [&UdpSocket; 2], targets: [SocketAddr; 2]) {
    while shared.wait(SEND_INTERVAL) {
        let sending_time = u64::try_from(shared.now().as_micros()).unwrap_or(u64::MAX).to_be_bytes();
        for (socket, target) in sockets.into_iter().zip(targets) {
            // If the queue is full, one of many datagrams is lost, which does not matter.
            let _ = socket.send_to(&sending_time, target);
        }
    }
}

fn receive(shared: &Shared, socket: &UdpSocket) {
    let mut buffer = [0; 8];
    while shared.is_running() {
        if let Ok((8, from)) = socket.recv_from(&mut buffer) {
            let sent = Duration::from_micros(u64::from_be_bytes(buffer));
            shared
                .update_record(|record| record.arrivals.entry(canonical(from.ip())).or_default().push(sent));
        }
    }
}

fn accept_connections(shared: &Shared, listener: &TcpListener) {
    // The probe only needs an established connection.
    while shared.wait(STOP_CHECK_INTERVAL) {
        while listener.accept().is_ok() {}
    }
}

/// Tries to connect to each target in turn until one accepts, and records the time of each success.
fn connect_repeatedly(
    shared: &Shared,
    namespace: &Namespace,
    targets: &[SocketAddr],
    record_success: impl Fn(&mut Record, Duration) + Copy,
) {
    if namespace.enter().is_err() {
        // The schedule fails because the record contains no success.
        return;
    }
    while shared.wait(CONNECT_INTERVAL) {
        if targets.iter().any(|target| TcpStream::connect_timeout(target, CONNECT_TIMEOUT).is_ok()) {
            let now = shared.now();
            shared.update_record(|record| record_success(record, now));
        }
    }
}
