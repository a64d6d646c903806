//! The ports of a decoy: the configured ones, and spare ones that follow attacks and the requests of admins.
//!
//! A port that another program held at the start is never tried again: the decoy would take it while that program restarts.

use super::setup::problem;
use crate::config::{Listener, MAX_LISTENERS};
use netguard_imitation::Protocol;
use netguard_proto::{convert::address_bytes, v1};
use std::{
    collections::BTreeSet,
    io,
    net::{SocketAddr, TcpStream},
    time::Duration,
};
use tokio::{
    net::TcpListener,
    sync::mpsc,
    time::{Instant, sleep},
};
use tokio_util::task::AbortOnDropHandle;

/// Most spare ports that a decoy opens by itself.
const MAX_ADAPTED: usize = 8;
/// Fewer sources in an hour may be clients with a wrong setting.
const MIN_SOURCES: u32 = 5;
/// A port that opened by itself closes after this time without a contact or an attack.
const CLOSE_AFTER: Duration = Duration::from_secs(24 * 3_600);

/// A connection with the addresses that the kernel gave it.
pub(super) struct Accepted {
    pub(super) listener: Listener,
    pub(super) socket: TcpStream,
    pub(super) peer: SocketAddr,
    pub(super) local: SocketAddr,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Cause {
    Configured,
    Requested,
    Attacked,
}

struct Port {
    listener: Listener,
    cause: Cause,
    state: v1::DecoyListener,
    used_at: Instant,
    accepting: Option<AbortOnDropHandle<()>>,
}

pub(super) struct Listeners {
    ports: Vec<Port>,
    spare: BTreeSet<u16>,
    accepted: mpsc::Sender<Accepted>,
}

/// A listener with its socket, or with the reason why it has none.
pub(crate) type Bound = (Listener, anyhow::Result<std::net::TcpListener>);

impl Listeners {
    pub(super) fn new(
        configured: Vec<Bound>,
        spare: BTreeSet<u16>,
        accepted: mpsc::Sender<Accepted>,
    ) -> Self {
        let mut listeners = Self { ports: Vec::new(), spare, accepted };
        for bound in configured {
            listeners.add(bound, Cause::Configured, "it is in the settings".to_owned());
        }
        listeners
    }

    pub(super) fn states(&self) -> Vec<v1::DecoyListener> {
        self.ports.iter().map(|port| port.state.clone()).collect()
    }

    pub(super) fn count_contact(&mut self, listener: Listener) {
        if let Some(port) = self.ports.iter_mut().find(|port| port.listener == listener) {
            port.state.connections += 1;
            (port.state.last_contact, port.used_at) = (netguard_evidence::now().as_micros(), Instant::now());
        }
    }

    /// Opens and closes spare ports, and returns the changes.
    pub(super) async fn adapt(&mut self, fleet: &v1::DecoyInstruction) -> Vec<v1::DecoyListener> {
        let mut changes = Vec::new();
        for number in self.spare.clone() {
            let request = fleet.requested.iter().find(|request| request.port == u32::from(number));
            let attack = fleet
                .attacked
                .iter()
                .find(|attack| attack.port == u32::from(number) && attack.sources >= MIN_SOURCES);
            let Some((index, port)) =
                self.ports.iter_mut().enumerate().find(|(_, port)| port.listener.address.port() == number)
            else {
                continue;
            };
            if attack.is_some() {
                port.used_at = Instant::now();
            }
            let reason = match request {
                Some(request) if request.open && request.protocol == port.state.protocol => continue,
                None if port.cause == Cause::Attacked && port.used_at.elapsed() < CLOSE_AFTER => continue,
                None if port.cause == Cause::Attacked => "it had no contact for a day",
                _ => "an admin closed it",
            };
            let Port { state, accepting, .. } = self.ports.remove(index);
            if let Some(accepting) = accepting {
                // The socket has to be closed before another protocol can get its port.
                accepting.abort();
                let _ = accepting.await;
                changes.push(v1::DecoyListener { open: false, reason: reason.to_owned(), ..state });
            }
        }
        for request in fleet.requested.iter().filter(|request| request.open) {
            if let Some(listener) = self.unused(Protocol::from_name(&request.protocol), request.port) {
                changes.push(self.add(
                    (listener, listener.bind()),
                    Cause::Requested,
                    "an admin opened it".to_owned(),
                ));
            }
        }
        for attack in fleet.attacked.iter().filter(|attack| attack.sources >= MIN_SOURCES) {
            if self.ports.iter().filter(|port| port.cause == Cause::Attacked).count() < MAX_ADAPTED
                && fleet.requested.iter().all(|request| request.port != attack.port)
                && let Some(listener) = self.unused(usual_protocol(attack.port), attack.port)
            {
                match listener.bind() {
                    Ok(socket) => {
                        let reason = format!(
                            "the fleet saw it attacked, with the weight of {} sources in an hour",
                            attack.sources
                        );
                        changes.push(self.add((listener, Ok(socket)), Cause::Attacked, reason));
                    }
                    Err(error) => {
                        tracing::warn!(%listener, %error, "this port is no longer a spare one");
                        self.spare.remove(&listener.address.port());
                    }
                }
            }
        }
        changes
    }

    pub(super) fn spare_ports(&self) -> Vec<u32> {
        self.spare.iter().copied().map(u32::from).collect()
    }

    /// Returns a listener for a spare port that has none.
    fn unused(&self, protocol: Option<Protocol>, port: u32) -> Option<Listener> {
        let number = u16::try_from(port).ok().filter(|number| self.spare.contains(number))?;
        let has_space =
            self.ports.len() < 2 * MAX_LISTENERS && self.ports.iter().all(|known| known.state.port != port);
        has_space.then_some(Listener::on_port(protocol?, number))
    }

    fn add(&mut self, (listener, socket): Bound, cause: Cause, reason: String) -> v1::DecoyListener {
        let (accepting, reason) = match socket.and_then(|socket| Ok(TcpListener::from_std(socket)?)) {
            Ok(socket) => (
                Some(AbortOnDropHandle::new(tokio::spawn(accept(listener, socket, self.accepted.clone())))),
                reason,
            ),
            Err(error) => (None, format!("{error:#}")),
        };
        let state = v1::DecoyListener {
            protocol: listener.protocol.name().to_owned(),
            address: address_bytes(listener.address.ip()),
            port: listener.address.port().into(),
            open: accepting.is_some(),
            reason: problem(&reason),
            ..v1::DecoyListener::default()
        };
        self.ports.push(Port { listener, cause, state: state.clone(), used_at: Instant::now(), accepting });
        state
    }
}

/// Returns the protocol that attackers expect on a port.
const fn usual_protocol(port: u32) -> Option<Protocol> {
    Some(match port {
        22 | 222 | 2022 | 2200 | 2222 | 8022 | 22222 => Protocol::Ssh,
        23 | 26 | 1023 | 2323 | 23231 => Protocol::Telnet,
        21 | 2121 => Protocol::Ftp,
        80..=88 | 2375 | 3000 | 5000 | 7547 | 8000..=8090 | 8888 | 9000 | 9090 | 9200 | 37215 | 52869 => {
            Protocol::Http
        }
        443 | 4443 | 5001 | 6443 | 8443 | 9443 | 10443 => Protocol::Https,
        3306 | 3307 => Protocol::Mysql,
        445 => Protocol::Smb,
        502 | 5020 => Protocol::Modbus,
        _ => return None,
    })
}

async fn accept(listener: Listener, listening: TcpListener, accepted: mpsc::Sender<Accepted>) {
    let canonical = |address: SocketAddr| SocketAddr::new(address.ip().to_canonical(), address.port());
    loop {
        let next: io::Result<Accepted> = listening.accept().await.and_then(|(socket, peer)| {
            Ok(Accepted {
                listener,
                peer: canonical(peer),
                local: canonical(socket.local_addr()?),
                socket: socket.into_std()?,
            })
        });
        match next {
            Ok(next) => drop(accepted.send(next).await),
            Err(error) => {
                tracing::warn!(%listener, %error, "cannot accept a connection");
                // Without free files, the next attempt would fail at once.
                sleep(Duration::from_millis(100)).await;
            }
        }
    }
}
