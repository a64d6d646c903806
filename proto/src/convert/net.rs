//! Addresses, prefixes, services, subjects and targets. IPv4-mapped bytes become IPv4 here.

use super::{ConvertError, enumerations::packets, required};
use crate::v1;
use ipnet::IpNet;
use netguard_core::{
    decision::{Ports, Target},
    location::Location,
    net::{Prefix, Protocol, canonical},
    signature::{Flood, LengthRange, Signature},
    subject::{MAX_SUBJECT_NAME, Service, Subject, SubjectName},
};
use std::net::IpAddr;

/// Reads an address from 4 or 16 bytes. An IPv4-mapped one becomes IPv4.
///
/// Errors: [`ConvertError::Bytes`] for any other length.
pub fn address(field: &'static str, bytes: &[u8]) -> Result<IpAddr, ConvertError> {
    raw_address(field, bytes).map(canonical)
}

fn raw_address(field: &'static str, bytes: &[u8]) -> Result<IpAddr, ConvertError> {
    if let Ok(octets) = <[u8; 4]>::try_from(bytes) {
        return Ok(IpAddr::from(octets));
    }
    let octets = <[u8; 16]>::try_from(bytes);
    octets.map(IpAddr::from).map_err(|_| ConvertError::Bytes { field, len: bytes.len(), takes: "4 or 16" })
}

/// Returns an address in the form of a message.
#[must_use]
pub fn address_bytes(address: IpAddr) -> Vec<u8> {
    match canonical(address) {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    }
}

impl TryFrom<v1::Prefix> for Prefix {
    type Error = ConvertError;

    fn try_from(wire: v1::Prefix) -> Result<Self, ConvertError> {
        let address = raw_address("prefix.address", &wire.address)?;
        let length = ConvertError::OutOfRange {
            field: "prefix.length",
            value: u64::from(wire.length),
            takes: "0 to 32 for IPv4, 0 to 128 for IPv6",
        };
        let Ok(len) = u8::try_from(wire.length) else { return Err(length) };
        let net = IpNet::new(address, len).map_err(|_| length)?;
        Self::try_from(net).map_err(|error| ConvertError::Prefix { field: "prefix", error })
    }
}

impl From<Prefix> for v1::Prefix {
    fn from(prefix: Prefix) -> Self {
        Self { address: address_bytes(prefix.address()), length: u32::from(prefix.prefix_len()) }
    }
}

impl From<Location> for v1::Location {
    fn from(Location { country, asn, as_name }: Location) -> Self {
        Self {
            country: country.unwrap_or_default(),
            asn: asn.unwrap_or_default(),
            as_name: as_name.unwrap_or_default(),
        }
    }
}

impl TryFrom<v1::Service> for Service {
    type Error = ConvertError;

    fn try_from(wire: v1::Service) -> Result<Self, ConvertError> {
        Ok(Self {
            address: address("service.address", &wire.address)?,
            protocol: protocol("service.protocol", wire.protocol)?,
            port: port("service.port", wire.port)?,
        })
    }
}

/// Converts an IP protocol number.
pub(super) fn protocol(field: &'static str, number: u32) -> Result<Protocol, ConvertError> {
    let value = u64::from(number);
    u8::try_from(number).map(Protocol).map_err(|_| ConvertError::OutOfRange {
        field,
        value,
        takes: "0 to 255",
    })
}

impl From<Service> for v1::Service {
    fn from(service: Service) -> Self {
        Self {
            address: address_bytes(service.address),
            protocol: u32::from(service.protocol.0),
            port: u32::from(service.port),
        }
    }
}

pub(super) fn port(field: &'static str, value: u32) -> Result<u16, ConvertError> {
    u16::try_from(value).map_err(|_| ConvertError::OutOfRange {
        field,
        value: u64::from(value),
        takes: "0 to 65535",
    })
}

impl TryFrom<v1::Subject> for Subject {
    type Error = ConvertError;

    fn try_from(wire: v1::Subject) -> Result<Self, ConvertError> {
        Ok(match required("subject", wire.of)? {
            v1::subject::Of::Source(bytes) => Self::Source(address("subject.source", &bytes)?),
            v1::subject::Of::Service(service) => Self::Service(service.try_into()?),
            v1::subject::Of::Network(network) => Self::from(Prefix::try_from(network)?),
            v1::subject::Of::Account(name) => Self::Account(subject_name("subject.account", &name)?),
            v1::subject::Of::Host(name) => Self::Host(subject_name("subject.host", &name)?),
        })
    }
}

impl From<Subject> for v1::Subject {
    fn from(subject: Subject) -> Self {
        let of = match subject {
            Subject::Source(address) => v1::subject::Of::Source(address_bytes(address)),
            Subject::Service(service) => v1::subject::Of::Service(service.into()),
            Subject::Network(network) => v1::subject::Of::Network(network.into()),
            Subject::Account(name) => v1::subject::Of::Account(name.into()),
            Subject::Host(name) => v1::subject::Of::Host(name.into()),
        };
        Self { of: Some(of) }
    }
}

/// Reads the name of an account or a host.
pub(super) fn subject_name(field: &'static str, name: &str) -> Result<SubjectName, ConvertError> {
    SubjectName::new(name).map_err(|_| match name.len() {
        0 => ConvertError::Missing { field },
        len => ConvertError::TooMany { field, len, max: MAX_SUBJECT_NAME },
    })
}

impl TryFrom<v1::Target> for Target {
    type Error = ConvertError;

    fn try_from(wire: v1::Target) -> Result<Self, ConvertError> {
        Ok(match (required("target", wire.of)?, wire.signature) {
            (v1::target::Of::Source(prefix), _) => Self::Source(prefix.try_into()?),
            (v1::target::Of::SourceAt(v1::SourceAt { source, ports }), _) => {
                Self::SourceAt(self::ports(&ports)?, required("target.source", source)?.try_into()?)
            }
            (v1::target::Of::Service(service), None) => Self::Service(service.try_into()?),
            (v1::target::Of::Service(service), Some(signature)) => {
                Self::Flood(Flood { service: service.try_into()?, signature: signature.try_into()? })
            }
        })
    }
}

pub(super) fn ports(text: &str) -> Result<Ports, ConvertError> {
    text.parse().map_err(|_| ConvertError::Character { field: "ports" })
}

impl From<Target> for v1::Target {
    fn from(target: Target) -> Self {
        let (of, signature) = match target {
            Target::Source(prefix) => (v1::target::Of::Source(prefix.into()), None),
            Target::SourceAt(ports, prefix) => {
                let (source, ports) = (Some(prefix.into()), ports.to_string());
                (v1::target::Of::SourceAt(v1::SourceAt { source, ports }), None)
            }
            Target::Service(service) => (v1::target::Of::Service(service.into()), None),
            Target::Flood(flood) => {
                (v1::target::Of::Service(flood.service.into()), Some(flood.signature.into()))
            }
        };
        Self { of: Some(of), signature }
    }
}

/// Describes a signature in words, or returns `?` if it is invalid.
#[must_use]
pub fn signature_text(wire: v1::Signature) -> String {
    Signature::try_from(wire).map_or_else(|_| "?".to_owned(), |signature| signature.to_string())
}

impl TryFrom<v1::Signature> for Signature {
    type Error = ConvertError;

    fn try_from(wire: v1::Signature) -> Result<Self, ConvertError> {
        let lengths = match (wire.shortest, wire.longest) {
            (0, 0) => LengthRange::ANY,
            (shortest, longest) => LengthRange::covering(
                port("signature.shortest", shortest)?,
                port("signature.longest", longest)?,
            ),
        };
        Ok(Self {
            source_port: port("signature.source_port", wire.source_port)?,
            lengths,
            packets: packets(wire.packets)?,
        })
    }
}

impl From<Signature> for v1::Signature {
    fn from(signature: Signature) -> Self {
        let (shortest, longest) = match signature.lengths {
            LengthRange::ANY => (0, 0),
            lengths => lengths.bounds(),
        };
        Self {
            source_port: signature.source_port.into(),
            shortest: shortest.into(),
            longest: longest.into(),
            packets: v1::Packets::from(signature.packets).into(),
        }
    }
}
