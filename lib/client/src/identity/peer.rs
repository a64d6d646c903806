//! Rules that a peer's certificate has to follow in addition to the chain check.

use super::{SpiffeParts, certificates};
use data_encoding::HEXLOWER;
use std::{
    net::IpAddr,
    time::{Duration, SystemTime},
};
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

/// Maximum length of an identity URI in bytes: three names of 63, and the rest.
const MAX_URI_LEN: usize = 255;

/// A certificate that names exactly one identity. The TLS layer checks its chain and its dates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerCert {
    pub uri: String,
    pub spiffe: SpiffeParts,
    pub not_before: SystemTime,
    pub not_after: SystemTime,
    /// In hexadecimal.
    pub serial: String,
    /// SHA-256 of the whole certificate, which distinguishes a renewed one from the old one.
    pub fingerprint: [u8; 32],
    /// SubjectPublicKeyInfo, DER.
    pub public_key: Vec<u8>,
    /// SHA-256 of the name of its CA. No two CAs of a cluster have the same name.
    pub issuer: [u8; 32],
    /// Distinguishes the machines that had a name one after the other. It is the organisational unit of the subject, or 0.
    pub generation: u64,
    /// The DNS names and IP addresses for which it is valid as a server.
    pub server_names: Vec<String>,
}

impl PeerCert {
    #[must_use]
    pub fn is_expired(&self, now: SystemTime) -> bool {
        now >= self.not_after
    }
}

/// The rule that a certificate breaks. This is only logged here: the peer learns only that it was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PeerCertError {
    #[error("not an X.509 certificate")]
    NotACertificate,
    #[error("a CA certificate cannot be an identity")]
    IsCa,
    #[error("no extended key usage: it must be for clientAuth or serverAuth")]
    NoKeyUsage,
    #[error("its extended key usage says \"any\" or neither clientAuth nor serverAuth")]
    WrongKeyUsage,
    #[error("it contains no URI that names an identity")]
    NoUri,
    #[error("it contains more than one URI")]
    SeveralUris,
    #[error("the URI is not of the form spiffe://<cluster>/<role>/<id>")]
    NotSpiffe,
    #[error("it contains a wildcard name")]
    Wildcard,
    #[error("it contains a type of subject alternative name that NetGuard does not issue")]
    UnsupportedName,
    #[error("its dates cannot be read")]
    BadDates,
}

/// Reads the identity from a DER certificate.
pub fn peer_identity_from_cert(der: &[u8]) -> Result<PeerCert, PeerCertError> {
    let (rest, certificate) = X509Certificate::from_der(der).map_err(|_| PeerCertError::NotACertificate)?;
    if !rest.is_empty() {
        return Err(PeerCertError::NotACertificate);
    }
    // x509-parser returns an error for an extension that occurs twice, since programs may differ in which one they use.
    if certificate
        .basic_constraints()
        .map_err(|_| PeerCertError::NotACertificate)?
        .is_some_and(|it| it.value.ca)
    {
        return Err(PeerCertError::IsCa);
    }
    let usage = certificate
        .extended_key_usage()
        .map_err(|_| PeerCertError::NotACertificate)?
        .ok_or(PeerCertError::NoKeyUsage)?
        .value;
    if usage.any || !(usage.client_auth || usage.server_auth) {
        return Err(PeerCertError::WrongKeyUsage);
    }
    let names = certificate
        .subject_alternative_name()
        .map_err(|_| PeerCertError::NotACertificate)?
        .ok_or(PeerCertError::NoUri)?
        .value;
    let mut uri = None;
    let mut server_names = Vec::new();
    for name in &names.general_names {
        match name {
            GeneralName::URI(_) if uri.is_some() => return Err(PeerCertError::SeveralUris),
            GeneralName::URI(text) => uri = Some(*text),
            GeneralName::DNSName(name) if name.contains('*') => return Err(PeerCertError::Wildcard),
            GeneralName::DNSName(name) => server_names.push((*name).to_owned()),
            GeneralName::IPAddress(bytes) => server_names.extend(address_of(bytes).map(|it| it.to_string())),
            _ => return Err(PeerCertError::UnsupportedName),
        }
    }
    let uri = uri.ok_or(PeerCertError::NoUri)?;
    if uri.contains('*') {
        return Err(PeerCertError::Wildcard);
    }
    let printable = uri.len() <= MAX_URI_LEN && uri.bytes().all(|byte| byte.is_ascii_graphic());
    let spiffe = SpiffeParts::parse(uri).filter(|_| printable).ok_or(PeerCertError::NotSpiffe)?;
    let validity = certificate.validity();
    let digest = |data: &[u8]| -> Result<[u8; 32], PeerCertError> {
        let digest = ring::digest::digest(&ring::digest::SHA256, data);
        digest.as_ref().try_into().map_err(|_| PeerCertError::NotACertificate)
    };
    let unit = certificate.subject().iter_organizational_unit().next();
    Ok(PeerCert {
        generation: unit.and_then(|unit| unit.as_str().ok()?.parse().ok()).unwrap_or_default(),
        uri: uri.to_owned(),
        server_names,
        spiffe,
        not_before: to_time(validity.not_before.timestamp())?,
        not_after: to_time(validity.not_after.timestamp())?,
        serial: HEXLOWER.encode(certificate.raw_serial()),
        fingerprint: digest(der)?,
        public_key: certificate.public_key().raw.to_vec(),
        issuer: digest(certificate.issuer().as_raw())?,
    })
}

/// Reads the identity from the first certificate of a PEM text.
pub fn peer_identity_from_pem(pem: &str) -> Result<PeerCert, PeerCertError> {
    let all = certificates("the certificate", pem).map_err(|_| PeerCertError::NotACertificate)?;
    all.first().map_or(Err(PeerCertError::NotACertificate), |leaf| peer_identity_from_cert(leaf))
}

fn address_of(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

fn to_time(seconds: i64) -> Result<SystemTime, PeerCertError> {
    let seconds = u64::try_from(seconds).map_err(|_| PeerCertError::BadDates)?;
    SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(seconds)).ok_or(PeerCertError::BadDates)
}
