//! Keys and the certificate of a persona, which are the same after each start.

use crate::wire::{der, take_counted};
use anyhow::Context as _;
use netguard_persona::Persona;
use rand::{SeedableRng as _, rngs::StdRng};
use rcgen::{
    CertificateParams, DnType, PKCS_ECDSA_P256_SHA256, PublicKeyData, SignatureAlgorithm, SigningKey,
};
use russh::keys::{
    PrivateKey,
    pkcs8::{decode_pkcs8, encode_pkcs8},
    signature::Signer as _,
    ssh_key::{
        Signature,
        private::{EcdsaKeypair, Ed25519Keypair, RsaKeypair},
    },
};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use time::{Duration, OffsetDateTime};

/// A key of P-256 in PKCS #8, up to its 32 secret bytes.
const P256_PREFIX: &[u8] = b"\x30\x41\x02\x01\0\x30\x13\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\
    \x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07\x04\x27\x30\x25\x02\x01\x01\x04\x20";

/// The key is derived at each start, and a longer one would take seconds.
const RSA_BITS: usize = 2_048;

fn p256_key(persona: &Persona, label: &str) -> anyhow::Result<PrivateKey> {
    Ok(decode_pkcs8(&[P256_PREFIX, &persona.derive(label)].concat(), None)?)
}

pub(crate) fn host_keys(persona: &Persona) -> anyhow::Result<Vec<PrivateKey>> {
    Ok(vec![
        p256_key(persona, "ssh ecdsa")?,
        Ed25519Keypair::from_seed(&persona.derive("ssh ed25519")).into(),
        RsaKeypair::random(&mut StdRng::from_seed(persona.derive("ssh rsa")), RSA_BITS)?.into(),
    ])
}

/// Returns a certificate that is valid for ten years, and its key.
pub(crate) fn self_signed(
    persona: &Persona,
) -> anyhow::Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)> {
    let key = p256_key(persona, "tls")?;
    let mut parameters = CertificateParams::new([persona.host_name().to_owned()])?;
    parameters.distinguished_name.push(DnType::CommonName, persona.host_name());
    let created = OffsetDateTime::from_unix_timestamp(persona.created().try_into()?)?;
    // A certificate of today would reveal a new decoy.
    let [days, minutes, ..] = persona.derive("tls age").map(i64::from);
    parameters.not_before = created - Duration::days(90 + days) - Duration::minutes(minutes);
    parameters.not_after = parameters.not_before.saturating_add(Duration::days(3650));
    let signer = RepeatableSigner(key.key_data().ecdsa().context("the key is not for ECDSA")?);
    Ok((vec![parameters.self_signed(&signer)?.into()], PrivateKeyDer::Pkcs8(encode_pkcs8(&key)?.into())))
}

/// Signs without randomness (RFC 6979), so that a certificate keeps its fingerprint.
struct RepeatableSigner<'a>(&'a EcdsaKeypair);

impl PublicKeyData for RepeatableSigner<'_> {
    fn der_bytes(&self) -> &[u8] {
        self.0.public_key_bytes()
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &PKCS_ECDSA_P256_SHA256
    }
}

impl SigningKey for RepeatableSigner<'_> {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        let signature: Signature = self.0.try_sign(message).map_err(|_| rcgen::Error::RemoteKeyError)?;
        let mut rest = signature.as_bytes();
        let integers =
            std::iter::from_fn(|| take_counted(&mut rest, 4)).flat_map(|integer| der(0x02, integer));
        Ok(der(0x30, &integers.collect::<Vec<_>>()))
    }
}
