//! The shared key of the Forward protocol: HELO, PING and PONG. The key itself is never sent.

use super::{
    answers::add_text,
    values::{InvalidMessage, Value, Values},
};
use data_encoding::HEXLOWER;
use rmp::encode::{self, ByteBuf};
use sha2::{Digest as _, Sha512};
use std::fmt;

/// The name of this server in its answers. Clients refuse a server with their own name, so this is not the name of
/// the host.
const SERVER_NAME: &[u8] = b"netguard-sensor";

/// A key that clients have to know.
#[derive(Clone)]
pub(in crate::logs) struct SharedKey(Vec<u8>);

/// The file contains no key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("its first line is empty: write the shared key there")]
pub(in crate::logs) struct EmptyKey;

/// A handshake with one client.
#[derive(Debug)]
pub(super) struct Handshake<'a> {
    key: &'a SharedKey,
    nonce: [u8; 16],
}

impl SharedKey {
    /// Reads the key from the first line of a file.
    ///
    /// Errors: the line is empty.
    pub(in crate::logs) fn from_file(content: &[u8]) -> Result<Self, EmptyKey> {
        let line = content.split(|byte| matches!(byte, b'\n' | b'\r')).next().unwrap_or_default();
        if line.is_empty() { Err(EmptyKey) } else { Ok(Self(line.to_vec())) }
    }
}

impl fmt::Debug for SharedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SharedKey")
    }
}

impl<'a> Handshake<'a> {
    /// Begins a handshake. `nonce` has to be random, so that recorded answers are useless.
    pub(super) fn new(key: &'a SharedKey, nonce: [u8; 16]) -> Self {
        Self { key, nonce }
    }

    /// Returns the first message, which the server sends: `["HELO", {"nonce": …, "auth": "", "keepalive": true}]`.
    pub(super) fn helo(&self) -> Vec<u8> {
        let mut message = ByteBuf::new();
        let Ok(_) = encode::write_array_len(&mut message, 2);
        add_text(b"HELO", &mut message);
        let Ok(_) = encode::write_map_len(&mut message, 3);
        add_text(b"nonce", &mut message);
        add_text(&self.nonce, &mut message);
        add_text(b"auth", &mut message);
        add_text(b"", &mut message);
        add_text(b"keepalive", &mut message);
        let Ok(()) = encode::write_bool(&mut message, true);
        message.into_vec()
    }

    /// Returns the answer to `["PING", client, salt, digest, user, password]`, and whether the client knows the
    /// key. The answer is `["PONG", is known, reason, server, digest]`.
    ///
    /// Errors: the message is no PING.
    pub(super) fn answer(&self, ping: &[u8]) -> Result<(Vec<u8>, bool), InvalidMessage> {
        let (mut values, mut fields) = (Values(ping), [&b""[..]; 6]);
        if values.next()? != Value::Array(fields.len()) {
            return Err(InvalidMessage::Malformed);
        }
        for field in &mut fields {
            let Value::Text(text) = values.next()? else { return Err(InvalidMessage::Malformed) };
            *field = text;
        }
        let [b"PING", client, salt, digest, ..] = fields else { return Err(InvalidMessage::Malformed) };
        let is_known = is_same(self.digest(salt, client).as_bytes(), digest);
        let (reason, name, proof) = match is_known {
            true => (&b""[..], SERVER_NAME, self.digest(salt, SERVER_NAME)),
            false => (&b"shared_key mismatch"[..], &b""[..], String::new()),
        };
        let mut message = ByteBuf::new();
        let Ok(_) = encode::write_array_len(&mut message, 5);
        add_text(b"PONG", &mut message);
        let Ok(()) = encode::write_bool(&mut message, is_known);
        [reason, name, proof.as_bytes()].into_iter().for_each(|text| add_text(text, &mut message));
        Ok((message.into_vec(), is_known))
    }

    /// Returns the digest that proves knowledge of the key to the other side, in hexadecimal digits.
    fn digest(&self, salt: &[u8], name: &[u8]) -> String {
        let digest = Sha512::new()
            .chain_update(salt)
            .chain_update(name)
            .chain_update(self.nonce)
            .chain_update(&self.key.0)
            .finalize();
        HEXLOWER.encode(&digest)
    }
}

/// Compares two digests. The time does not depend on where they differ.
fn is_same(one: &[u8], other: &[u8]) -> bool {
    one.len() == other.len() && one.iter().zip(other).fold(0, |different, (a, b)| different | (a ^ b)) == 0
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::logs::source::forward::testing::{array, text};

    #[test]
    fn a_client_needs_the_key_and_gets_a_proof_that_the_server_knows_it() {
        let key = SharedKey::from_file(b"secret\n").unwrap();
        let handshake = Handshake::new(&key, [7; 16]);
        let helo = handshake.helo();
        assert!(
            helo.windows(16).any(|bytes| bytes == [7; 16])
                && !helo.windows(6).any(|bytes| bytes == b"secret")
        );
        let ping = |digest: &str| {
            array(&[text("PING"), text("web-1"), text("salt"), text(digest), text(""), text("")])
        };
        // The digest as the specification defines it: SHA-512 of salt, name, nonce and key.
        let expected = |name: &str| {
            let digest = Sha512::digest([&b"salt"[..], name.as_bytes(), &[7; 16], b"secret"].concat());
            digest.iter().map(|byte| format!("{byte:02x}")).collect::<String>()
        };
        let (pong, is_known) = handshake.answer(&ping(&expected("web-1"))).unwrap();
        let mut values = Values(&pong);
        let fields: Vec<_> = (0..6).map(|_| values.next().unwrap()).collect();
        assert!(is_known && fields[..3] == [Value::Array(5), Value::Text(b"PONG"), Value::Boolean(true)]);
        let proof = expected("netguard-sensor");
        assert_eq!(fields[4..], [Value::Text(SERVER_NAME), Value::Text(proof.as_bytes())]);

        let (pong, is_known) = handshake.answer(&ping(&expected("web-2"))).unwrap();
        assert!(!is_known && !pong.windows(8).any(|bytes| bytes == &proof.as_bytes()[..8]));
        assert_eq!(handshake.answer(&text("PING")), Err(InvalidMessage::Malformed));
    }

    #[test]
    fn an_empty_file_has_no_key() {
        assert_eq!(SharedKey::from_file(b"\nsecret").err(), Some(EmptyKey));
    }
}
