//! Requests the path at which NetGuard answers for a connected site.

use crate::fleet::any_certificate;
use netguard_access::Proxy;
use rustls::{StreamOwned, pki_types::ServerName};
use std::{
    io::{self, Read, Write},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    time::Duration,
};

const TIMEOUT: Duration = Duration::from_secs(2);
/// Most bytes that are read of an answer.
const MAX_BYTES: u64 = 16 << 10;

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Site {
    name: String,
    pub(super) address: SocketAddr,
}

impl Site {
    /// Reads a listener such as `80`, `*:80`, `192.0.2.1` or `[::]:443`. Linux takes an address of zeros for loopback.
    pub(super) fn new(listener: &str, name: Option<String>) -> Option<Self> {
        let listener = listener.trim_start_matches("*:").trim_start_matches("localhost:");
        let address = match listener.parse::<u16>() {
            Ok(port) => (Ipv4Addr::LOCALHOST, port).into(),
            Err(_) => listener.parse().or_else(|_| format!("{listener}:80").parse()).ok()?,
        };
        Some(Self { name: name.unwrap_or_else(|| "localhost".to_owned()), address })
    }

    pub(super) fn is_connected(&self) -> bool {
        self.answers().iter().any(|answer| answer.contains(Proxy::CHECK_ANSWER))
    }

    pub(super) fn is_failing(&self) -> bool {
        self.answers().iter().any(|answer| answer.starts_with("HTTP/1.1 500"))
    }

    /// Returns its answers with and without TLS. If there are none, it may expect the PROXY protocol.
    fn answers(&self) -> Vec<String> {
        let after = |preface| {
            let answers = [Self::get, Self::get_over_tls]
                .into_iter()
                .flat_map(|get| get(self, connect(self.address, preface)?));
            answers.filter(|answer| answer.starts_with("HTTP/")).collect::<Vec<_>>()
        };
        [
            "",
            "PROXY UNKNOWN
",
        ]
        .into_iter()
        .map(after)
        .find(|answers| !answers.is_empty())
        .unwrap_or_default()
    }

    fn get(&self, stream: TcpStream) -> io::Result<String> {
        exchange(stream, "GET", &self.name)
    }

    fn get_over_tls(&self, stream: TcpStream) -> io::Result<String> {
        let name = ServerName::try_from(self.name.clone()).map_err(io::Error::other)?;
        let tls = any_certificate::client(name).map_err(io::Error::other)?;
        exchange(StreamOwned::new(tls, stream), "GET", &self.name)
    }
}

pub(super) fn is_open(address: SocketAddr) -> bool {
    connect(address, "").is_ok()
}

/// Lets the responder forget which sites have queried it.
pub(super) fn report_removal(responder: SocketAddr) -> io::Result<String> {
    exchange(connect(responder, "")?, "DELETE", "netguard")
}

fn connect(address: SocketAddr, preface: &str) -> io::Result<TcpStream> {
    let mut stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(preface.as_bytes())?;
    Ok(stream)
}

fn exchange(mut stream: impl Read + Write, method: &str, host: &str) -> io::Result<String> {
    let path = Proxy::CHECK_PATH;
    stream.write_all(format!("{method} {path} HTTP/1.1\r\nHost: {host}\r\nUser-Agent: netguard-test\r\nConnection: close\r\n\r\n").as_bytes())?;
    let mut answer = Vec::new();
    // An answer counts even if the connection then ends badly.
    let _ = stream.take(MAX_BYTES).read_to_end(&mut answer);
    Ok(String::from_utf8_lossy(&answer).into_owned())
}
