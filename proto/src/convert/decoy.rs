//! The reports of decoys, and the digests of honeytokens.

use super::{ConvertError, address, at_most, net::port, optional_time};
use crate::v1;
use netguard_core::{
    decoy::PROTOCOLS,
    escape,
    honeytoken::{Honeytokens, MAX_HONEYTOKENS, SecretDigest},
};

/// Longest text that a client chose, and longest reason, in bytes before they are escaped.
pub(super) const MAX_TYPED: usize = 255;
const MAX_REASON: usize = 512;

impl Eq for v1::DecoyReport {}

/// Checks a report against the limits in `decoy.proto`, and escapes its texts.
///
/// Errors: [`ConvertError`] names the field.
pub fn decoy_report(mut wire: v1::DecoyReport) -> Result<v1::DecoyReport, ConvertError> {
    at_most("decoy.listeners", wire.listeners.len(), 64)?;
    at_most("decoy.spare_ports", wire.spare_ports.len(), 256)?;
    at_most("decoy.frequent_sources", wire.frequent_sources.len(), 8)?;
    wire.listeners.iter_mut().try_for_each(check_listener)?;
    for spare in &wire.spare_ports {
        port("decoy.spare_ports", *spare)?;
    }
    for source in &wire.frequent_sources {
        address("decoy.frequent_sources", &source.address)?;
    }
    check_text("decoy.persona", &mut wire.persona, MAX_TYPED)?;
    check_text("decoy.worker_problem", &mut wire.worker_problem, MAX_REASON)?;
    check_text("decoy.records_problem", &mut wire.records_problem, MAX_REASON)?;
    if let Some(model) = &mut wire.model {
        check_text("decoy.model.used", &mut model.used, MAX_TYPED)?;
    }
    Ok(wire)
}

pub(super) fn check_listener(wire: &mut v1::DecoyListener) -> Result<(), ConvertError> {
    check_protocol("listener.protocol", &wire.protocol)?;
    address("listener.address", &wire.address)?;
    port("listener.port", wire.port)?;
    optional_time("listener.last_contact", wire.last_contact)?;
    check_text("listener.reason", &mut wire.reason, MAX_REASON)
}

pub(super) fn check_protocol(field: &'static str, name: &str) -> Result<(), ConvertError> {
    if PROTOCOLS.contains(&name) { Ok(()) } else { Err(ConvertError::Name { field }) }
}

/// Checks the length of a text, and escapes it.
pub(super) fn check_text(field: &'static str, text: &mut String, max: usize) -> Result<(), ConvertError> {
    at_most(field, text.len(), max)?;
    *text = escape::into_one_line(std::mem::take(text));
    Ok(())
}

impl TryFrom<v1::HoneytokenDigests> for Honeytokens {
    type Error = ConvertError;

    fn try_from(wire: v1::HoneytokenDigests) -> Result<Self, ConvertError> {
        let digests = |field, bytes: &[u8]| {
            let digests = bytes.chunks(size_of::<SecretDigest>());
            at_most(field, digests.len(), MAX_HONEYTOKENS)?;
            digests.map(|bytes| secret_digest(field, bytes)).collect::<Result<Vec<_>, _>>()
        };
        Ok(Self::new(
            digests("honeytokens.credentials", &wire.credentials)?,
            digests("honeytokens.links", &wire.links)?,
        ))
    }
}

pub(super) fn secret_digest(field: &'static str, bytes: &[u8]) -> Result<SecretDigest, ConvertError> {
    bytes.try_into().map_err(|_| ConvertError::Bytes { field, len: bytes.len(), takes: "32" })
}
