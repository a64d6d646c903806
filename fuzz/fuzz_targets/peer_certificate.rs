//! Parses a peer's certificate in DER and PEM. The input is tried as a whole certificate, and as the fields of one from its validity on:
//! random changes rarely get that far by themselves.
#![cfg_attr(fuzzing, no_main)]

use netguard_daemon::identity::{Identity, peer_identity_from_cert, peer_identity_from_pem};
use netguard_fuzz::fuzz_target;

/// Parts of a certificate in DER.
const VERSION_3: &[u8] = &[0xa0, 3, 2, 1, 2];
const SERIAL_NUMBER: &[u8] = &[2, 1, 1];
const ED25519: &[u8] = &[0x30, 5, 6, 3, 0x2b, 0x65, 0x70];
const EMPTY_ISSUER: &[u8] = &[0x30, 0];
const EMPTY_SIGNATURE: &[u8] = &[3, 1, 0];

/// Returns a DER sequence of these parts.
fn sequence(parts: &[&[u8]]) -> Option<Vec<u8>> {
    let content = parts.concat();
    let header = match u16::try_from(content.len()).ok()?.to_be_bytes() {
        [0, length @ ..0x80] => vec![0x30, length],
        [0, length] => vec![0x30, 0x81, length],
        [high, low] => vec![0x30, 0x82, high, low],
    };
    Some([header, content].concat())
}

/// Returns a certificate with these last fields. It needs no signature, since TLS checks that before the identity is read.
fn unsigned_certificate(fields: &[u8]) -> Option<Vec<u8>> {
    let content = sequence(&[VERSION_3, SERIAL_NUMBER, ED25519, EMPTY_ISSUER, fields])?;
    sequence(&[&content, ED25519, EMPTY_SIGNATURE])
}

fuzz_target!(|bytes: &[u8]| {
    for certificate in [Some(bytes), unsigned_certificate(bytes).as_deref()].into_iter().flatten() {
        if let Ok(peer) = peer_identity_from_cert(certificate) {
            assert!(peer.uri.starts_with("spiffe://"));
        }
    }
    if let Ok(text) = std::str::from_utf8(bytes) {
        let _ = peer_identity_from_pem(text);
        let _ = Identity::from_pem(text, text, text);
    }
});
