//! The messages of a TLS connection, as far as they are readable without the keys (RFC 8446 section 4.1).

use super::{
    Traffic,
    connection::{Connection, Side},
    frame::be16,
};

/// Sends both hellos, and the encrypted messages that complete the handshake.
pub(crate) fn handshake(connection: &mut Connection, traffic: &mut Traffic, name: &str) {
    let [client_hello, server_hello] = hellos(traffic, name);
    connection.send_message(traffic, Side::Client, &client_hello);
    connection.send_message(traffic, Side::Server, &server_hello);
    let finished = encrypted(traffic, 53);
    connection.send_message(traffic, Side::Client, &finished);
}

/// Returns the first message of the client and that of the server.
pub(crate) fn hellos(traffic: &mut Traffic, name: &str) -> [Vec<u8>; 2] {
    let random: Vec<u8> = (0..4).flat_map(|_| traffic.dice.number().to_le_bytes()).collect();
    let mut hello = vec![3, 3];
    hello.extend_from_slice(&random);
    hello.extend_from_slice(&[0, 0, 6, 0x13, 1, 0x13, 2, 0xc0, 0x2f, 1, 0]);
    let mut extensions = Vec::new();
    let mut names = Vec::from(be16(name.len() + 3));
    names.push(0);
    names.extend_from_slice(&be16(name.len()));
    names.extend_from_slice(name.as_bytes());
    extension(&mut extensions, 0, &names);
    extension(&mut extensions, 10, &[0, 4, 0, 0x1d, 0, 0x17]);
    extension(&mut extensions, 13, &[0, 4, 4, 3, 8, 4]);
    extension(&mut extensions, 43, &[4, 3, 4, 3, 3]);
    hello.extend_from_slice(&be16(extensions.len()));
    hello.extend_from_slice(&extensions);
    let mut server_hello = vec![3, 3];
    server_hello.extend(random.iter().rev());
    server_hello.extend_from_slice(&[0, 0x13, 1, 0, 0, 6, 0, 43, 0, 2, 3, 4]);
    let mut server_hello = message(2, &server_hello);
    server_hello.extend(encrypted(traffic, 2_400));
    [message(1, &hello), server_hello]
}

/// Sends a request and a response of these sizes.
pub(crate) fn exchange(
    connection: &mut Connection,
    traffic: &mut Traffic,
    request_bytes: usize,
    response_bytes: usize,
) {
    for (side, bytes) in [(Side::Client, request_bytes), (Side::Server, response_bytes)] {
        let records = encrypted(traffic, bytes);
        connection.send_message(traffic, side, &records);
    }
}

/// Returns records with application data, each of at most 16 KiB.
pub(crate) fn encrypted(traffic: &Traffic, bytes: usize) -> Vec<u8> {
    let mut records = Vec::with_capacity(bytes + 16);
    let mut remaining = bytes;
    while remaining > 0 {
        let length = remaining.min(16_384);
        records.extend_from_slice(&[23, 3, 3]);
        records.extend_from_slice(&be16(length));
        records.extend_from_slice(traffic.noise.get(..length).unwrap_or_default());
        remaining -= length;
    }
    records
}

fn extension(out: &mut Vec<u8>, kind: usize, body: &[u8]) {
    out.extend_from_slice(&be16(kind));
    out.extend_from_slice(&be16(body.len()));
    out.extend_from_slice(body);
}

/// Returns a TLS record that contains one handshake message.
fn message(kind: u8, body: &[u8]) -> Vec<u8> {
    let mut record = vec![22, 3, 1];
    record.extend_from_slice(&be16(body.len() + 4));
    record.extend_from_slice(&[kind, 0]);
    record.extend_from_slice(&be16(body.len()));
    record.extend_from_slice(body);
    record
}
