//! A certificate authority for tests, which also issues invalid certificates. Released programs do not contain it:
//! the tests of other crates enable it by the feature `testing`.
#![allow(clippy::unwrap_used, reason = "a panic is the report of a test")]

#[cfg(feature = "testing")]
pub mod coordinator;

use crate::identity::Identity;
use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DistinguishedName,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, SanType,
};
use std::{fmt, time::Duration};
use time::OffsetDateTime;

pub const SERVER_NAME: &str = netguard_proto::COORDINATOR_SERVER_NAME;

pub struct Ca {
    pub pem: String,
    issuer: Issuer<'static, KeyPair>,
}

impl fmt::Debug for Ca {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ca").finish_non_exhaustive()
    }
}

impl Default for Ca {
    fn default() -> Self {
        Self::new()
    }
}

impl Ca {
    pub fn new() -> Self {
        crate::crypto::install();
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.distinguished_name.push(rcgen::DnType::CommonName, "test CA");
        let pem = params.self_signed(&key).unwrap().pem();
        Self { pem, issuer: Issuer::new(params, key) }
    }

    /// Returns a certificate and its key, in PEM.
    pub fn issue(&self, params: &CertificateParams) -> (String, String) {
        let key = KeyPair::generate().unwrap();
        (params.signed_by(&key, &self.issuer).unwrap().pem(), key.serialize_pem())
    }

    pub fn identity(&self, params: &CertificateParams) -> Identity {
        let (cert, key) = self.issue(params);
        Identity::from_pem(&cert, &key, &self.pem).unwrap()
    }

    pub fn agent(&self, id: &str) -> Identity {
        self.identity(&agent(id))
    }

    pub fn server(&self) -> Identity {
        self.identity(&server())
    }

    /// Certifies a CSR like a coordinator, which only uses its public key.
    pub fn certify(&self, csr_der: &[u8], params: CertificateParams) -> String {
        let mut request = CertificateSigningRequestParams::from_der(&csr_der.into()).unwrap();
        request.params = params;
        request.signed_by(&self.issuer).unwrap().pem()
    }
}

fn leaf(names: Vec<SanType>, usages: Vec<ExtendedKeyUsagePurpose>) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.subject_alt_names = names;
    params.extended_key_usages = usages;
    params.not_before = OffsetDateTime::now_utc() - Duration::from_secs(300);
    params.not_after = OffsetDateTime::now_utc() + Duration::from_secs(86_400);
    params
}

pub fn uri(text: &str) -> SanType {
    SanType::URI(text.try_into().unwrap())
}

pub fn dns(text: &str) -> SanType {
    SanType::DnsName(text.try_into().unwrap())
}

pub fn agent(id: &str) -> CertificateParams {
    leaf(vec![uri(&format!("spiffe://test/sensor/{id}"))], vec![ExtendedKeyUsagePurpose::ClientAuth])
}

/// Returns the certificate of a responder.
pub fn responder(id: &str) -> CertificateParams {
    leaf(vec![uri(&format!("spiffe://test/responder/{id}"))], vec![ExtendedKeyUsagePurpose::ClientAuth])
}

/// Returns the certificate of a host that sends logs.
pub fn host(name: &str) -> CertificateParams {
    leaf(vec![dns(name)], vec![ExtendedKeyUsagePurpose::ClientAuth])
}

/// Returns an owner's certificate that was issued `age` seconds ago and is valid for another `left` seconds.
pub fn owner(left: u64, age: u64) -> CertificateParams {
    let mut params =
        leaf(vec![uri("spiffe://test/admin:owner/owner")], vec![ExtendedKeyUsagePurpose::ClientAuth]);
    params.not_before = OffsetDateTime::now_utc() - Duration::from_secs(age);
    params.not_after = OffsetDateTime::now_utc() + Duration::from_secs(left);
    params
}

pub fn server() -> CertificateParams {
    leaf(
        vec![uri("spiffe://test/coordinator/1"), dns(SERVER_NAME)],
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth],
    )
}
