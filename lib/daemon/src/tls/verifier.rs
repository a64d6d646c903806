//! Decides whether the certificate of a foreign server is accepted, and explains a refusal.
//!
//! Invariant: the server has to prove that it has the key, also for a pinned certificate.

use super::fingerprint::Fingerprint;
use rustls::{
    CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme,
    client::{
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_cert_signed_by_trust_anchor, verify_server_name,
    },
    crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key},
    server::ParsedCertificate,
};
use rustls_pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use std::{io, sync::Arc};
use webpki::RawPublicKeyEntity;
use x509_parser::certificate::X509Certificate;

#[derive(Debug)]
pub(super) struct Verifier {
    /// The certificates in `ca_file`.
    listed: Vec<CertificateDer<'static>>,
    pinned: Vec<Fingerprint>,
    authorities: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    pub(super) fn new(
        listed: Vec<CertificateDer<'static>>,
        pinned: Vec<Fingerprint>,
        algorithms: WebPkiSupportedAlgorithms,
        trusts_host: bool,
    ) -> Self {
        let mut authorities = RootCertStore::empty();
        authorities.add_parsable_certificates(listed.iter().cloned());
        if trusts_host || listed.is_empty() && pinned.is_empty() {
            // A host without certificate authorities is only a problem for servers with TLS, which report it.
            authorities.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        Self { listed, pinned, authorities, algorithms }
    }

    /// Checks a certificate that is not pinned.
    ///
    /// Errors: the fault and its remedy.
    fn check(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), String> {
        if self.listed.is_empty() && !self.pinned.is_empty() {
            return Err("it is not the pinned one. Find out why it has changed".to_owned());
        }
        let certificate = parse(der).map_err(|_| "it is damaged. Replace it")?;
        check_dates(&certificate, now)?;
        if !self.listed.iter().any(|listed| listed.as_ref() == der.as_ref()) {
            let issued = ParsedCertificate::try_from(der).and_then(|parsed| {
                let (authorities, algorithms) = (&self.authorities, self.algorithms.all);
                verify_server_cert_signed_by_trust_anchor(
                    &parsed,
                    authorities,
                    intermediates,
                    now,
                    algorithms,
                )
            });
            issued.map_err(|error| self.advice_for_issuer(&certificate, &error))?;
        } else if !has_names(&certificate) {
            return Ok(());
        }
        match ParsedCertificate::try_from(der).and_then(|parsed| verify_server_name(&parsed, name)) {
            Ok(()) => Ok(()),
            Err(_) if !has_names(&certificate) => Err(NO_NAMES.to_owned()),
            Err(_) => {
                Err(format!("it is not for the name {}. Use one of its names in the address", name.to_str()))
            }
        }
    }

    fn advice_for_issuer(&self, certificate: &X509Certificate<'_>, error: &Error) -> String {
        let advice = if certificate.issuer() == certificate.subject() {
            "it is self-signed. Put this certificate into `tls.ca_file`"
        } else if !has_names(certificate) {
            NO_NAMES
        } else if *error != Error::InvalidCertificate(CertificateError::UnknownIssuer) {
            return format!("its chain is invalid ({error}). Have it issued again");
        } else if !self.listed.is_empty() {
            "its issuer is not in `tls.ca_file`. Add that authority"
        } else if self.authorities.is_empty() {
            "this host knows no authorities. Install ca-certificates, or set `tls.ca_file`"
        } else {
            "its issuer is unknown. Name that authority in `tls.ca_file`"
        };
        advice.to_owned()
    }
}

const NO_NAMES: &str =
    "it has no alternative names. Put this certificate, not its issuer, into `tls.ca_file`";

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let fingerprint = Fingerprint::of(certificate);
        if !self.pinned.contains(&fingerprint)
            && let Err(why) = self.check(certificate, intermediates, name, now)
        {
            let why = format!("{why}, or compare on the server and set `tls.fingerprint` to {fingerprint}");
            return Err(CertificateError::Other(OtherError(Arc::new(io::Error::other(why)))).into());
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = public_key(certificate)?;
        let key = RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
        // In TLS 1.2, a scheme does not determine the curve, so it has several algorithms.
        let of_scheme = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        let mut algorithms = of_scheme.flat_map(|(_, algorithms)| algorithms.iter());
        if algorithms.any(|algorithm| key.verify_signature(*algorithm, message, signed.signature()).is_ok()) {
            return Ok(HandshakeSignatureValid::assertion());
        }
        Err(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature_with_raw_key(message, &public_key(certificate)?, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Parses a certificate of any version. The parser of rustls takes only version 3.
pub(super) fn parse(der: &[u8]) -> Result<X509Certificate<'_>, CertificateError> {
    let (_, certificate) =
        x509_parser::parse_x509_certificate(der).map_err(|_| CertificateError::BadEncoding)?;
    Ok(certificate)
}

fn public_key(der: &[u8]) -> Result<SubjectPublicKeyInfoDer<'static>, CertificateError> {
    Ok(parse(der)?.public_key().raw.to_vec().into())
}

fn has_names(certificate: &X509Certificate<'_>) -> bool {
    !matches!(certificate.subject_alternative_name(), Ok(None))
}

fn check_dates(certificate: &X509Certificate<'_>, now: UnixTime) -> Result<(), String> {
    let (validity, now) = (certificate.validity(), i64::try_from(now.as_secs()).unwrap_or(i64::MAX));
    if now > validity.not_after.timestamp() {
        return Err(format!("it expired on {}. Renew it", validity.not_after));
    }
    if now < validity.not_before.timestamp() {
        return Err(format!("it is not valid before {}. Check this host's clock", validity.not_before));
    }
    Ok(())
}
