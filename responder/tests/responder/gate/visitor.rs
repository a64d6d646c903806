//! Simulates a site's visitors with different addresses.

use crate::namespaces::inside;
use rustix::net::{AddressFamily, SocketType};
use std::{
    io::{Read, Write},
    net::{SocketAddr, TcpStream},
    path::Path,
    time::{Duration, Instant},
};

const PATIENCE: Duration = Duration::from_secs(60);

/// The proxy's answer.
#[derive(Debug)]
pub(crate) struct Page {
    pub(crate) status: String,
    pub(crate) text: String,
}

/// Sends one request to the proxy from this address. Returns `None` without a connection or an answer.
pub(crate) fn send_from(outside: &str, from: &str, request: String) -> Option<Page> {
    let from = SocketAddr::new(from.parse().unwrap(), 0);
    inside(outside, move || {
        let socket = rustix::net::socket(AddressFamily::INET, SocketType::STREAM, None).unwrap();
        rustix::net::bind(&socket, &from).unwrap();
        let to: SocketAddr = "10.77.1.1:8080".parse().unwrap();
        rustix::net::connect(&socket, &to).ok()?;
        let mut stream = TcpStream::from(socket);
        stream.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
        stream.write_all(request.as_bytes()).ok()?;
        let mut text = String::new();
        stream.read_to_string(&mut text).ok()?;
        Some(Page { status: text.get(9..12)?.to_owned(), text })
    })
}

/// Waits until a visitor gets this status.
pub(crate) fn wait_for(outside: &str, from: &str, headers: &str, status: &str, dir: &Path) -> Page {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let request = format!("GET / HTTP/1.1\r\nHost: www\r\nConnection: close\r\n{headers}\r\n");
        let page = send_from(outside, from, request);
        if let Some(page) = page.filter(|page| page.status == status) {
            return page;
        }
        let log = std::fs::read_to_string(dir.join("error.log")).unwrap_or_default();
        let stderr = std::fs::read_to_string(dir.join("stderr")).unwrap_or_default();
        assert!(Instant::now() < deadline, "{from} does not get {status}: {log}{stderr}");
        std::thread::yield_now();
    }
}
