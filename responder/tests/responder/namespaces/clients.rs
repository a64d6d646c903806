//! Clients of the test hosts, and the echo service that they use.
//!
//! An answer that should come is awaited for [`ANSWER_TIMEOUT`], since a busy machine may delay it. A client waits
//! only for its own patience if a packet should be dropped.

use super::{inside, spawn_inside};
use rustix::net::{
    AddressFamily, SocketType,
    sockopt::{Timeout, set_socket_timeout},
};
use std::{
    io::{Read, Write},
    net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, TcpStream, UdpSocket},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

/// How long to wait for an answer that should come.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

/// Sends 75,000 queries like a resolver, each from another port or to another address. None is answered.
pub fn send_many_queries(namespace: &str) {
    let task = || {
        let sockets: Vec<_> = (0..300).map(|_| UdpSocket::bind("0.0.0.0:0").unwrap()).collect();
        for host in 0..250 {
            for socket in &sockets {
                socket.send_to(b"?", (Ipv4Addr::new(10, 99, 0, host), 53)).unwrap();
            }
        }
    };
    inside(namespace, task);
}

/// Starts a TCP and UDP echo service on all addresses of the namespace. Over TCP, it first sends a greeting.
pub fn echo(namespace: &str, port: u16) {
    let (ready, wait) = std::sync::mpsc::channel();
    spawn_inside(namespace, move || {
        let tcp = TcpListener::bind(("::", port)).unwrap();
        for any in ["::", "0.0.0.0"] {
            // The socket on "::" also accepts IPv4 on some systems, where the second bind fails.
            let Ok(udp) = UdpSocket::bind((any, port)) else { continue };
            std::thread::spawn(move || {
                let mut buffer = [0; 1500];
                while let Ok((length, from)) = udp.recv_from(&mut buffer) {
                    let _ = udp.send_to(&buffer[..length], from);
                }
            });
        }
        ready.send(()).unwrap();
        for stream in tcp.incoming().flatten() {
            std::thread::spawn(move || serve(stream));
        }
    });
    wait.recv().unwrap();
}

fn serve(mut stream: TcpStream) {
    let _ = stream.write_all(b"hello");
    let mut buffer = [0; 64];
    while let Ok(length @ 1..) = stream.read(&mut buffer) {
        if stream.write_all(&buffer[..length]).is_err() {
            return;
        }
    }
}

/// Addresses of the enforcing host and of the host behind it, for both IP versions.
pub const SERVICES: [&str; 4] = ["10.77.1.1", "fd77:1::1", "10.77.2.2", "fd77:2::2"];

/// Sends requests to [`SERVICES`] while `task` runs, each after the client's patience without an answer to the one
/// before. Returns the number of requests and of replies.
pub fn count_answers_during(client: &Client, port: u16, task: impl FnOnce()) -> (usize, usize) {
    let exchanges: Vec<_> = SERVICES.iter().map(|service| client.udp(service, port)).collect();
    let stop = Arc::new(AtomicBool::new(false));
    let stopped = Arc::clone(&stop);
    let requesting = std::thread::spawn(move || {
        let (mut requests, mut replies) = (0, 0);
        while !stopped.load(Ordering::Acquire) {
            for exchange in &exchanges {
                requests += 1;
                replies += usize::from(!exchange.is_silent());
            }
        }
        (requests, replies)
    });
    task();
    stop.store(true, Ordering::Release);
    requesting.join().unwrap()
}

/// A client in a namespace.
#[derive(Debug, Clone)]
pub struct Client {
    pub namespace: String,
    /// How long it tries to connect, and how long it waits for an answer that should not come.
    pub patience: Duration,
}

impl Client {
    /// Connects to the echo service. `None` if that fails.
    pub fn tcp(&self, to: &str, port: u16) -> Option<Conversation> {
        let (to, patience) = (SocketAddr::new(to.parse().unwrap(), port), self.patience);
        inside(&self.namespace, move || converse(TcpStream::connect_timeout(&to, patience).ok()?, patience))
    }

    /// Whether the echo service answers over TCP if the client connects from one address of the namespace.
    pub fn tcp_from(&self, from: &str, to: &str, port: u16) -> bool {
        let from = SocketAddr::new(from.parse().unwrap(), 0);
        let (to, patience) = (SocketAddr::new(to.parse().unwrap(), port), self.patience);
        inside(&self.namespace, move || {
            let family = if to.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
            let socket = rustix::net::socket(family, SocketType::STREAM, None).unwrap();
            rustix::net::bind(&socket, &from).unwrap();
            // This timeout also applies to connect(2).
            set_socket_timeout(&socket, Timeout::Send, Some(patience)).unwrap();
            rustix::net::connect(&socket, &to).is_ok()
                && converse(TcpStream::from(socket), patience).is_some_and(|mut open| open.works())
        })
    }

    /// Returns how many of the ports accept a connection. Each is tried once, all at the same time.
    pub fn served(&self, to: &str, ports: impl Iterator<Item = u16>) -> usize {
        std::thread::scope(|threads| {
            let tries: Vec<_> =
                ports.map(|port| threads.spawn(move || self.tcp(to, port).is_some())).collect();
            tries.into_iter().map(|one| usize::from(one.join().unwrap())).sum()
        })
    }

    /// Whether the echo service answers one of `tries` datagrams from one address of the namespace. Each is sent after
    /// [`Self::patience`] without an answer to the one before.
    pub fn udp_from(&self, from: &str, to: &str, port: u16, tries: usize) -> bool {
        let exchange = self.exchange_from(from, to, port);
        (1..tries).any(|_| !exchange.is_silent()) || exchange.works()
    }

    pub fn udp(&self, to: &str, port: u16) -> Exchange {
        self.exchange_from(if to.contains(':') { "::" } else { "0.0.0.0" }, to, port)
    }

    /// Opens a UDP socket with one address of the namespace.
    pub fn exchange_from(&self, from: &str, to: &str, port: u16) -> Exchange {
        let from: IpAddr = from.parse().unwrap();
        let to = SocketAddr::new(to.parse().unwrap(), port);
        let patience = self.patience;
        inside(&self.namespace, move || {
            let socket = UdpSocket::bind((from, 0)).unwrap();
            socket.connect(to).unwrap();
            Exchange { socket, patience }
        })
    }
}

/// Waits for the greeting of the echo service. A connection that was accepted is not blocked, so it will come.
fn converse(mut stream: TcpStream, patience: Duration) -> Option<Conversation> {
    stream.set_read_timeout(Some(ANSWER_TIMEOUT)).ok()?;
    let mut greeting = [0; 5];
    stream.read_exact(&mut greeting).ok()?;
    (&greeting == b"hello").then_some(Conversation { stream, patience })
}

/// An open TCP connection to the echo service.
#[derive(Debug)]
pub struct Conversation {
    stream: TcpStream,
    patience: Duration,
}

impl Conversation {
    /// Returns the client's address and port.
    pub fn client(&self) -> SocketAddr {
        self.stream.local_addr().unwrap()
    }

    /// Whether a request is answered.
    pub fn works(&mut self) -> bool {
        self.is_answered_within(ANSWER_TIMEOUT)
    }

    /// Whether a request gets no answer within the client's patience.
    pub fn is_cut(&mut self) -> bool {
        !self.is_answered_within(self.patience)
    }

    fn is_answered_within(&mut self, timeout: Duration) -> bool {
        let mut answer = [0; 4];
        self.stream.set_read_timeout(Some(timeout)).unwrap();
        self.stream.write_all(b"ping").is_ok()
            && self.stream.read_exact(&mut answer).is_ok()
            && &answer == b"ping"
    }
}

/// A UDP socket that is connected to the echo service.
#[derive(Debug)]
pub struct Exchange {
    socket: UdpSocket,
    patience: Duration,
}

impl Exchange {
    /// Whether a request is answered.
    pub fn works(&self) -> bool {
        self.is_answered_within(ANSWER_TIMEOUT)
    }

    /// Whether a request gets no answer within the client's patience.
    pub fn is_silent(&self) -> bool {
        !self.is_answered_within(self.patience)
    }

    fn is_answered_within(&self, timeout: Duration) -> bool {
        let mut answer = [0; 4];
        self.socket.set_read_timeout(Some(timeout)).unwrap();
        self.socket.send(b"ping").is_ok()
            && self.socket.recv(&mut answer).is_ok_and(|length| &answer[..length] == b"ping")
    }
}
