//! The name of a host in a certificate of any CA, by which hosts that send logs are distinguished.

use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

/// Longest name of a host in bytes (RFC 1035, section 2.3.4).
const MAX_NAME: usize = 253;

/// Returns the first DNS name of a DER certificate, or its common name if it has none, in lower case. `None` if
/// that is no name of a single host.
#[must_use]
pub fn host_name_from_cert(der: &[u8]) -> Option<String> {
    let (_, certificate) = X509Certificate::from_der(der).ok()?;
    let names = certificate.subject_alternative_name().ok()?;
    let dns_name = names.and_then(|names| {
        names.value.general_names.iter().find_map(|name| match name {
            GeneralName::DNSName(name) => Some((*name).to_owned()),
            _ => None,
        })
    });
    let common_name = || {
        let name = certificate.subject().iter_common_name().next()?;
        name.as_str().ok().map(str::to_owned)
    };
    let name = dns_name.or_else(common_name)?.to_ascii_lowercase();
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_');
    ((1..=MAX_NAME).contains(&name.len()) && name.bytes().all(is_allowed)).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{CertificateParams, DnType, KeyPair, SanType};

    fn name(common_name: Option<&str>, dns_names: &[&str]) -> Option<String> {
        let mut params = CertificateParams::default();
        params.distinguished_name = rcgen::DistinguishedName::new();
        if let Some(name) = common_name {
            params.distinguished_name.push(DnType::CommonName, name);
        }
        let names = dns_names.iter().map(|name| SanType::DnsName((*name).try_into().unwrap()));
        params.subject_alt_names = names.collect();
        let certificate = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
        host_name_from_cert(certificate.der())
    }

    #[test]
    fn the_dns_name_goes_before_the_common_name() {
        assert_eq!(name(Some("Web 1"), &["Web-1.example", "other"]).as_deref(), Some("web-1.example"));
        assert_eq!(name(Some("web-2"), &[]).as_deref(), Some("web-2"));
    }

    #[test]
    fn names_that_do_not_identify_one_host_are_refused() {
        for (common_name, dns_names) in
            [(None, &[][..]), (Some("Web 1"), &[][..]), (Some("a"), &["*.example"][..])]
        {
            assert_eq!(name(common_name, dns_names), None, "{common_name:?} {dns_names:?}");
        }
        assert_eq!(host_name_from_cert(b"no certificate"), None);
    }
}
