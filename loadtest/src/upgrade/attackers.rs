//! Attackers during the upgrade. A new one starts every second, each with its own address. It scans all hosts
//! with full connections until no host answers it.

use crate::world::{World, attacker_address, namespace::Namespace};
use anyhow::Context;
use rustix::net::{
    AddressFamily, SocketType,
    sockopt::{Timeout, set_socket_timeout},
};
use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::{
        Arc, Mutex, PoisonError,
        mpsc::{Receiver, RecvTimeoutError, Sender, channel},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

/// Interval between the starts of two attacks.
const START_INTERVAL: Duration = Duration::from_secs(1);
/// Ports that the first round tries on each host: well above the threshold of a port scan. Each later
/// round tries one more port. Browsers refuse 2049, so the scan cannot be the images of a page.
const PORTS: std::ops::Range<u16> = 2_040..2_070;
/// Pause between two rounds.
const ROUND_PAUSE: Duration = Duration::from_millis(200);
/// The ports that are open on every host. Two handshakes among the failed connections prove the source to a single
/// sensor. Without that proof the attacker would only be throttled.
pub(super) const OPEN_PORTS: [u16; 2] = [2_050, 2_051];
/// Time limit of a connection. Within one bridge it takes less than a millisecond.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);
/// An attack counts as stopped after this number of consecutive rounds in which no host answered. A busy host
/// may miss a single round.
const SILENT_ROUNDS: usize = 2;
/// Time limit of an attack. One that lasts longer counts as never stopped.
const MAX_ATTACK_DURATION: Duration = Duration::from_secs(60);

/// One attack and its outcome.
#[derive(Debug, Clone, Copy)]
pub(super) struct Attack {
    pub(super) source: Ipv4Addr,
    /// Time from its first packet until no host answered. `None` if it was never stopped.
    pub(super) stopped_after: Option<Duration>,
}

/// Running attackers.
#[derive(Debug)]
pub(super) struct Attackers {
    /// Dropped to start no more attacks.
    stop: Sender<()>,
    attacks: Arc<Mutex<Vec<Attack>>>,
    namespace: Namespace,
    hosts: Vec<Ipv4Addr>,
    thread: JoinHandle<anyhow::Result<()>>,
}

impl Attackers {
    pub(super) fn start(world: &World, first: u32) -> anyhow::Result<Self> {
        let namespace = world.attackers.first().context("the world has no attacker")?.clone();
        world.route_attackers_to(&namespace)?;
        let hosts: Vec<_> = world.hosts.iter().map(Namespace::address).collect();
        let ((stop, stopped), attacks) = (channel(), Arc::new(Mutex::new(Vec::new())));
        let thread = std::thread::spawn({
            let (namespace, hosts, attacks) = (namespace.clone(), hosts.clone(), Arc::clone(&attacks));
            move || run_attacks(&namespace, &hosts, first, &stopped, &attacks)
        });
        Ok(Self { stop, attacks, namespace, hosts, thread })
    }

    /// Starts no more attacks, waits for the running ones, and returns all of them.
    pub(super) async fn finish(self) -> anyhow::Result<Vec<Attack>> {
        let Self { stop, attacks, thread, .. } = self;
        drop(stop);
        // The lab has a single thread, which the admin's task still needs.
        let ended = tokio::task::spawn_blocking(|| thread.join()).await?;
        ended.map_err(|_| anyhow::anyhow!("the attackers panicked"))??;
        let attacks = attacks.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(attacks.clone())
    }

    /// Returns the number of attacks that have ended so far.
    pub(super) fn ended_count(&self) -> usize {
        self.attacks.lock().unwrap_or_else(PoisonError::into_inner).len()
    }

    /// Returns attackers that were stopped but get an answer again, each with the host that answers. There
    /// are none while their blocks are in force.
    pub(super) async fn find_unblocked(&self) -> anyhow::Result<Vec<(Ipv4Addr, Ipv4Addr)>> {
        let mut stopped: Vec<_> = {
            let attacks = self.attacks.lock().unwrap_or_else(PoisonError::into_inner);
            attacks
                .iter()
                .filter(|attack| attack.stopped_after.is_some())
                .map(|attack| attack.source)
                .collect()
        };
        // Only the latest five are checked: all of them would take longer than a step of the upgrade.
        let latest = stopped.split_off(stopped.len().saturating_sub(5));
        let (namespace, hosts) = (self.namespace.clone(), self.hosts.clone());
        let find_answers = move || {
            latest
                .iter()
                .flat_map(|source| answering_hosts(*source, &hosts).into_iter().map(|host| (*source, host)))
                .collect()
        };
        tokio::task::spawn_blocking(move || namespace.within(find_answers)).await?
    }
}

fn run_attacks(
    namespace: &Namespace,
    hosts: &[Ipv4Addr],
    first: u32,
    stop: &Receiver<()>,
    attacks: &Mutex<Vec<Attack>>,
) -> anyhow::Result<()> {
    namespace.enter()?;
    std::thread::scope(|scope| {
        for number in first.. {
            let source = attacker_address(number);
            // A thread inherits the namespace of the thread that starts it.
            scope.spawn(move || {
                let attack = attack(source, hosts);
                attacks.lock().unwrap_or_else(PoisonError::into_inner).push(attack);
            });
            if stop.recv_timeout(START_INTERVAL) != Err(RecvTimeoutError::Timeout) {
                break;
            }
        }
    });
    Ok(())
}

fn attack(source: Ipv4Addr, hosts: &[Ipv4Addr]) -> Attack {
    let start = Instant::now();
    for port in PORTS {
        for host in hosts {
            let _ = connect(source, (*host, port).into());
        }
    }
    let (mut silent_since, mut silent_rounds) = (None, 0);
    for port in PORTS.end.. {
        if silent_rounds == SILENT_ROUNDS || start.elapsed() > MAX_ATTACK_DURATION {
            break;
        }
        std::thread::park_timeout(ROUND_PAUSE);
        let round_start = start.elapsed();
        for host in hosts {
            let _ = connect(source, (*host, port).into());
        }
        if answering_hosts(source, hosts).is_empty() {
            silent_since.get_or_insert(round_start);
            silent_rounds += 1;
        } else {
            (silent_since, silent_rounds) = (None, 0);
        }
    }
    Attack { source, stopped_after: silent_since.filter(|_| silent_rounds == SILENT_ROUNDS) }
}

fn answering_hosts(source: Ipv4Addr, hosts: &[Ipv4Addr]) -> Vec<Ipv4Addr> {
    hosts.iter().copied().filter(|host| connect(source, (*host, OPEN_PORTS[0]).into()).is_ok()).collect()
}

fn connect(source: Ipv4Addr, to: SocketAddr) -> rustix::io::Result<()> {
    let socket = rustix::net::socket(AddressFamily::INET, SocketType::STREAM, None)?;
    // This also limits the duration of `connect` (socket(7)).
    set_socket_timeout(&socket, Timeout::Send, Some(CONNECT_TIMEOUT))?;
    rustix::net::bind(&socket, &SocketAddr::from((source, 0)))?;
    rustix::net::connect(&socket, &to)
}
