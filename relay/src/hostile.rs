//! Passes any bytes to the parsers of connections, for fuzz targets.

use crate::stream::Connection;
use std::io::Cursor;
use tokio::io::{BufReader, join, sink};

fn connection(input: &[u8]) -> Box<dyn Connection> {
    Box::new(join(Cursor::new(input.to_vec()), sink()))
}

/// Returns whether a mail server with these answers waits for the handshake of TLS.
pub async fn starttls(answers: &[u8]) -> bool {
    crate::starttls::request_tls(&mut BufReader::new(connection(answers)), "relay.example")
        .await
        .unwrap_or(false)
}

/// Returns whether a client of SOCKS is admitted.
pub async fn socks(request: &[u8], password: &str) -> bool {
    crate::socks::read_request(&mut *connection(request), password).await.is_ok()
}
