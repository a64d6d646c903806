//! Join tokens: `ngj1.<id>.<secret>.<sha256 of the CA's public key>`.
//!
//! A fifth field may follow: the addresses of coordinators in base64url, each with a comma after it. Version 0.2.0 reads
//! only the first four.

use crate::known_coordinators::usable;
use base64::{Engine as _, prelude::BASE64_URL_SAFE_NO_PAD};
use data_encoding::HEXLOWER;
use ring::rand::{SecureRandom, SystemRandom};
use std::{fmt, hint::black_box, str::FromStr};

/// A join token as the operator gives it to the new host. The coordinator stores only
/// [`secret_hash`](Self::secret_hash).
#[derive(Clone)]
pub struct JoinToken {
    pub id: u64,
    pub secret: [u8; 32],
    /// The new host only sends its secret to a server whose chain contains a CA with this key.
    pub ca_spki_sha256: [u8; 32],
    /// `host:port` of coordinators.
    pub(super) servers: Vec<String>,
}

/// The reason why a text is not a token. Messages never contain the text, since it may be most of a secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    #[error("a join token starts with `ngj1.`; check that it was copied from the beginning")]
    Prefix,
    #[error("a join token has at least 151 characters; check that it was copied to the end")]
    Length,
    #[error("between its dots, a join token contains only the digits 0-9 and a-f")]
    Digit,
    #[error("the addresses at the end of the join token are damaged; check that it was copied to the end")]
    Addresses,
}

const PREFIX: &str = "ngj1";

impl JoinToken {
    /// Creates a token with a random id and secret. Returns `None` if there are no random numbers.
    #[must_use]
    pub fn generate(ca_spki_sha256: [u8; 32]) -> Option<Self> {
        let (mut id, mut secret) = ([0; 8], [0; 32]);
        let random = SystemRandom::new();
        random.fill(&mut id).ok()?;
        random.fill(&mut secret).ok()?;
        Some(Self { id: u64::from_be_bytes(id), secret, ca_spki_sha256, servers: Vec::new() })
    }

    /// Returns the same token with these addresses of coordinators.
    #[must_use]
    pub fn with_servers(self, servers: &[String]) -> Self {
        Self { servers: usable(servers.iter().map(String::as_str)), ..self }
    }

    /// Returns the SHA-256 of the secret. A slow hash is not needed for 256 random bits.
    #[must_use]
    pub fn secret_hash(&self) -> [u8; 32] {
        let mut hash = [0; 32];
        hash.copy_from_slice(ring::digest::digest(&ring::digest::SHA256, &self.secret).as_ref());
        hash
    }

    /// Returns whether the secret has this hash. The comparison takes the same time for every secret.
    #[must_use]
    pub fn matches(&self, secret_hash: &[u8; 32]) -> bool {
        constant_time_equal(&self.secret_hash(), secret_hash)
    }

    /// Returns the id in the form that operators see: 16 hexadecimal digits.
    #[must_use]
    pub fn id_text(&self) -> String {
        format!("{:016x}", self.id)
    }
}

/// Compares in a time that does not depend on where the first difference is.
fn constant_time_equal(one: &[u8; 32], other: &[u8; 32]) -> bool {
    let difference = one.iter().zip(other).fold(0, |sum, (a, b)| black_box(sum | (a ^ b)));
    black_box(difference) == 0
}

impl PartialEq for JoinToken {
    fn eq(&self, other: &Self) -> bool {
        let secrets = constant_time_equal(&self.secret, &other.secret);
        secrets & (self.id == other.id) & constant_time_equal(&self.ca_spki_sha256, &other.ca_spki_sha256)
    }
}

impl Eq for JoinToken {}

/// Formats only the id.
impl fmt::Debug for JoinToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinToken").field("id", &self.id_text()).finish_non_exhaustive()
    }
}

/// Formats the whole token with its secret, to hand it out once.
impl fmt::Display for JoinToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let secret = HEXLOWER.encode(&self.secret);
        let pin = HEXLOWER.encode(&self.ca_spki_sha256);
        write!(f, "{PREFIX}.{:016x}.{secret}.{pin}", self.id)?;
        if self.servers.is_empty() {
            return Ok(());
        }
        write!(f, ".{}", encode_servers(&self.servers))
    }
}

impl FromStr for JoinToken {
    type Err = TokenError;

    fn from_str(text: &str) -> Result<Self, TokenError> {
        let mut parts = text.trim().split('.');
        if parts.next() != Some(PREFIX) {
            return Err(TokenError::Prefix);
        }
        let (Some(id), Some(secret), Some(pin), servers, None) =
            (parts.next(), parts.next(), parts.next(), parts.next(), parts.next())
        else {
            return Err(TokenError::Length);
        };
        Ok(Self {
            id: u64::from_be_bytes(parse_hex(id)?),
            secret: parse_hex(secret)?,
            ca_spki_sha256: parse_hex(pin)?,
            servers: servers.map(parse_servers).transpose()?.unwrap_or_default(),
        })
    }
}

fn encode_servers(servers: &[String]) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(servers.join(",") + ",")
}

/// Accepts only the output of [`encode_servers`], so that a token that was cut off never names another port.
fn parse_servers(field: &str) -> Result<Vec<String>, TokenError> {
    let bytes = BASE64_URL_SAFE_NO_PAD.decode(field).map_err(|_| TokenError::Addresses)?;
    let servers = usable(String::from_utf8_lossy(&bytes).split(','));
    if servers.is_empty() || encode_servers(&servers) != field {
        return Err(TokenError::Addresses);
    }
    Ok(servers)
}

/// Parses exactly `N` bytes from lower-case hexadecimal.
fn parse_hex<const N: usize>(text: &str) -> Result<[u8; N], TokenError> {
    if text.len() != 2 * N {
        return Err(TokenError::Length);
    }
    let bytes = HEXLOWER.decode(text.as_bytes()).map_err(|_| TokenError::Digit)?;
    bytes.try_into().map_err(|_| TokenError::Length)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_token_is_parsed_as_written_and_matches_only_its_own_hash() {
        let token = JoinToken::generate([7; 32]).unwrap();
        let text = token.to_string();
        assert_eq!(text.len(), 151);
        assert_eq!(format!("{text}\n").parse::<JoinToken>(), Ok(token.clone()));
        assert!(token.matches(&token.secret_hash()));
        let other = JoinToken::generate([7; 32]).unwrap();
        assert!(!other.matches(&token.secret_hash()) && other != token);
    }

    #[test]
    fn an_incomplete_token_is_refused_with_the_reason() {
        let text = JoinToken { id: 0xabc, secret: [0x5a; 32], ca_spki_sha256: [9; 32], servers: Vec::new() }
            .to_string();
        for cut in 0..text.len() {
            assert!(text[..cut].parse::<JoinToken>().is_err(), "cut at {cut}");
        }
        assert_eq!("ngj2.x".parse::<JoinToken>(), Err(TokenError::Prefix));
        assert_eq!(text[1..].parse::<JoinToken>(), Err(TokenError::Prefix));
        assert_eq!(format!("{text}.00.00").parse::<JoinToken>(), Err(TokenError::Length));
        assert_eq!(text.replace('a', "A").parse::<JoinToken>(), Err(TokenError::Digit));
    }

    #[test]
    fn a_token_carries_addresses_and_no_cut_changes_one() {
        let servers = ["[2001:db8::1]:7443".to_owned(), "c1.example:7443".to_owned()];
        let short = JoinToken::generate([7; 32]).unwrap();
        let text = short.clone().with_servers(&servers).to_string();
        let credential: crate::identity::EnrolmentCredential = format!("{text}\r\n").parse().unwrap();
        assert_eq!((credential.secret(), credential.servers()), (short.to_string().as_str(), &servers[..]));
        for token in (0..text.len()).filter_map(|cut| text[..cut].parse::<JoinToken>().ok()) {
            assert!(servers.starts_with(&token.servers), "{:?}", token.servers);
        }
    }

    #[test]
    fn debug_output_does_not_contain_the_secret() {
        let token = JoinToken { id: 1, secret: [0xee; 32], ca_spki_sha256: [9; 32], servers: Vec::new() };
        assert!(!format!("{token:?}").contains("ee"));
    }

    proptest! {
        #[test]
        fn no_text_makes_the_parser_panic(text in "(ngj1\\.)?.{0,160}") {
            let _ = text.parse::<JoinToken>();
        }
    }
}
