//! Encrypts private keys and backups with a key that the operator provides, so that a stolen disk or backup is of no
//! use without it.
//!
//! Each text is encrypted with AES-256-GCM by a key of its own, which HKDF-SHA256 derives from the operator's key and a
//! random salt. So no nonce is ever used twice.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use ring::{
    aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey},
    error::Unspecified,
    hkdf::{HKDF_SHA256, Salt},
    rand::{SecureRandom, SystemRandom},
};
use std::{
    env, fmt, fs, io,
    path::{Path, PathBuf},
};

/// The environment variable with the path of the operator's key.
pub const KEY_FILE_VARIABLE: &str = "NETGUARD_KEY_FILE";
/// The name of the systemd credential with the operator's key.
pub const KEY_CREDENTIAL: &str = "netguard-key";

/// The file with the operator's key if neither names one. A Secret of the Helm chart is there.
const DEFAULT_KEY_FILE: &str = "/etc/netguard/secrets/netguard-key";

/// Identifies encrypted data and its format.
const MAGIC: &[u8] = b"netguard encrypted 1\n";
const SALT_BYTES: usize = 32;
/// Shortest key in characters. The output of `openssl rand -hex 32` has twice as many.
const MIN_KEY_LENGTH: usize = 32;
/// Largest file with keys, in bytes.
const MAX_FILE_BYTES: u64 = 64 << 10;

const BEGIN: &str = "-----BEGIN NETGUARD ENCRYPTED PRIVATE KEY-----";
const END: &str = "-----END NETGUARD ENCRYPTED PRIVATE KEY-----";
/// Number of characters in a line of base64, as in PEM files (RFC 7468).
const LINE_LENGTH: usize = 64;

/// The reason why something cannot be encrypted or decrypted. Messages never contain a key.
#[derive(Debug, thiserror::Error)]
pub enum EncryptionError {
    #[error("the key for encryption cannot be read: {}: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
    #[error(
        "{} contains no key for encryption: it needs a line of at least {MIN_KEY_LENGTH} random characters, such as those of \
         `openssl rand -hex 32`. Lines that begin with # are comments", .0.display()
    )]
    NoKey(PathBuf),
    #[error(
        "{what} is encrypted: provide the key in the file that {KEY_FILE_VARIABLE} names, or as the systemd credential {KEY_CREDENTIAL}"
    )]
    KeyRequired { what: String },
    #[error("{what} was encrypted with another key, or is damaged")]
    WrongKey { what: String },
    #[error("the system's random number generator failed")]
    Random,
}

impl From<Unspecified> for EncryptionError {
    fn from(_: Unspecified) -> Self {
        Self::Random
    }
}

/// Returns the path of the operator's key: the file that [`KEY_FILE_VARIABLE`] names, else the systemd credential
/// [`KEY_CREDENTIAL`], else `DEFAULT_KEY_FILE`. `None`: there is none, and private keys are not encrypted.
#[must_use]
pub fn key_file() -> Option<PathBuf> {
    let credential = || {
        let path = Path::new(&env::var_os("CREDENTIALS_DIRECTORY")?).join(KEY_CREDENTIAL);
        path.exists().then_some(path)
    };
    let named = env::var_os(KEY_FILE_VARIABLE).filter(|path| !path.is_empty());
    let default = || Some(PathBuf::from(DEFAULT_KEY_FILE)).filter(|path| path.exists());
    named.map(PathBuf::from).or_else(credential).or_else(default)
}

/// The operator's keys, one on each line of their file. The first encrypts, and all decrypt, so that a key can be
/// replaced.
#[derive(Clone, PartialEq, Eq)]
pub struct OperatorKeys(Vec<String>);

impl fmt::Debug for OperatorKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OperatorKeys").finish_non_exhaustive()
    }
}

impl OperatorKeys {
    /// Reads the keys from a file, which may have comments and a byte order mark.
    ///
    /// Errors: it cannot be read, or contains a line that is too short for a key.
    pub fn read(path: &Path) -> Result<Self, EncryptionError> {
        let failed = |error| EncryptionError::Io { path: path.to_owned(), error };
        if fs::metadata(path).map_err(failed)?.len() > MAX_FILE_BYTES {
            return Err(failed(io::Error::other(format!("it has more than {MAX_FILE_BYTES} bytes"))));
        }
        let text = fs::read_to_string(path).map_err(failed)?;
        let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
        let keys = lines.clone().map(|line| line.trim_start_matches('\u{feff}').trim_start());
        let mut keys: Vec<_> =
            keys.filter(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_owned).collect();
        if keys.is_empty() || keys.iter().any(|key| key.len() < MIN_KEY_LENGTH) {
            return Err(EncryptionError::NoKey(path.to_owned()));
        }
        // Earlier versions encrypted with the first line, even if it was a comment. What they stored must still be decrypted.
        let literal =
            lines.filter(|line| line.len() >= MIN_KEY_LENGTH && !keys.iter().any(|key| key == line));
        keys.extend(literal.map(str::to_owned).collect::<Vec<_>>());
        Ok(Self(keys))
    }

    /// Encrypts data.
    ///
    /// Errors: the operating system returned no random numbers.
    pub fn encrypt(&self, plain: &[u8]) -> Result<Vec<u8>, EncryptionError> {
        let mut salt = [0; SALT_BYTES];
        SystemRandom::new().fill(&mut salt)?;
        let key = derive(self.0.first().map_or("", String::as_str), &salt)?;
        let mut encrypted = plain.to_vec();
        key.seal_in_place_append_tag(nonce(), Aad::from(MAGIC), &mut encrypted)?;
        Ok([MAGIC, &salt, &encrypted].concat())
    }

    /// Decrypts what [`Self::encrypt`] returned. `what` names it in errors.
    ///
    /// Errors: it was encrypted with another key, or is damaged.
    pub fn decrypt(&self, what: &str, encrypted: &[u8]) -> Result<Vec<u8>, EncryptionError> {
        let wrong = || EncryptionError::WrongKey { what: what.to_owned() };
        let rest = encrypted.strip_prefix(MAGIC).ok_or_else(wrong)?;
        let (salt, text) = rest.split_first_chunk::<SALT_BYTES>().ok_or_else(wrong)?;
        let decrypted = self.0.iter().find_map(|key| {
            let mut text = text.to_vec();
            let length =
                derive(key, salt).ok()?.open_in_place(nonce(), Aad::from(MAGIC), &mut text).ok()?.len();
            text.truncate(length);
            Some(text)
        });
        decrypted.ok_or_else(wrong)
    }
}

/// Returns the key for one text.
fn derive(key: &str, salt: &[u8; SALT_BYTES]) -> Result<LessSafeKey, Unspecified> {
    let extracted = Salt::new(HKDF_SHA256, salt).extract(key.as_bytes());
    let expanded = extracted.expand(&[MAGIC], &AES_256_GCM)?;
    Ok(LessSafeKey::new(UnboundKey::from(expanded)))
}

/// Returns the nonce, which is the same for all texts because each has its own key.
fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

/// Returns whether data is encrypted.
#[must_use]
pub fn is_encrypted(data: &[u8]) -> bool {
    data.starts_with(MAGIC)
}

/// Decrypts data with the keys in `key_file`, if it is encrypted. `what` names it in errors.
///
/// Errors: there is no key, or it is the wrong one.
pub fn decrypt_if_needed(
    what: &str,
    data: Vec<u8>,
    key_file: Option<&Path>,
) -> Result<Vec<u8>, EncryptionError> {
    if !is_encrypted(&data) {
        return Ok(data);
    }
    let key_file = key_file.ok_or_else(|| EncryptionError::KeyRequired { what: what.to_owned() })?;
    OperatorKeys::read(key_file)?.decrypt(what, &data)
}

/// Returns whether the text of a key file is encrypted.
#[must_use]
pub fn is_encrypted_key(text: &str) -> bool {
    text.trim_start().starts_with(BEGIN)
}

/// Returns a private key (PEM) in the form in which it is written to a disk: encrypted if there is a `key_file`.
///
/// Errors: the operator's key cannot be read.
pub fn encrypt_key(pem: &str, key_file: Option<&Path>) -> Result<String, EncryptionError> {
    let Some(key_file) = key_file else { return Ok(pem.to_owned()) };
    let encoded = BASE64_STANDARD.encode(OperatorKeys::read(key_file)?.encrypt(pem.as_bytes())?);
    let mut text = format!("{BEGIN}\n");
    for (position, character) in encoded.chars().enumerate() {
        if position > 0 && position % LINE_LENGTH == 0 {
            text.push('\n');
        }
        text.push(character);
    }
    text.push_str(&format!("\n{END}\n"));
    Ok(text)
}

/// Returns the private key (PEM) in a file's text, which may be encrypted. `path` names it in errors.
///
/// Errors: there is no key for it, or it is the wrong one.
pub fn decrypt_key(path: &Path, text: String, key_file: Option<&Path>) -> Result<String, EncryptionError> {
    if !is_encrypted_key(&text) {
        return Ok(text);
    }
    let what = path.display().to_string();
    let wrong = || EncryptionError::WrongKey { what: what.clone() };
    let encrypted = decode(&text).ok_or_else(wrong)?;
    String::from_utf8(decrypt_if_needed(&what, encrypted, key_file)?).map_err(|_| wrong())
}

/// Returns whether the text of a key file has to be encrypted again: it is not encrypted, or not with the first of the
/// operator's keys.
///
/// Errors: the operator's key cannot be read.
pub fn is_outdated(text: &str, key_file: Option<&Path>) -> Result<bool, EncryptionError> {
    let Some(key_file) = key_file else { return Ok(false) };
    let mut keys = OperatorKeys::read(key_file)?;
    keys.0.truncate(1);
    Ok(decode(text).is_none_or(|encrypted| keys.decrypt("the private key", &encrypted).is_err()))
}

/// Returns the encrypted data in the text of a key file.
fn decode(text: &str) -> Option<Vec<u8>> {
    let lines = text.trim().strip_prefix(BEGIN)?.strip_suffix(END)?;
    let encoded: String = lines.split_whitespace().collect();
    BASE64_STANDARD.decode(encoded).ok().filter(|data| is_encrypted(data))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: &str = "4f1c5a0e8b7d4c9a9e2f3b6d7a8c1e0f";
    const SECOND: &str = "c0ffee00c0ffee00c0ffee00c0ffee00";

    fn file(directory: &tempfile::TempDir, name: &str, text: &str) -> PathBuf {
        let path = directory.path().join(name);
        fs::write(&path, text).unwrap();
        path
    }

    #[test]
    fn only_the_operators_key_decrypts_and_every_damage_is_found() {
        let directory = tempfile::tempdir().unwrap();
        let keys = OperatorKeys::read(&file(&directory, "a", FIRST)).unwrap();
        let other = OperatorKeys::read(&file(&directory, "b", SECOND)).unwrap();
        let encrypted = keys.encrypt(b"a secret").unwrap();
        assert!(is_encrypted(&encrypted) && !encrypted.windows(8).any(|part| part == b"a secret"));
        assert_ne!(keys.encrypt(b"a secret").unwrap(), encrypted, "each text has its own key");
        assert_eq!(keys.decrypt("x", &encrypted).unwrap(), b"a secret");
        assert!(matches!(other.decrypt("x", &encrypted), Err(EncryptionError::WrongKey { .. })));
        for position in 0..encrypted.len() {
            let mut damaged = encrypted.clone();
            damaged[position] ^= 1;
            assert!(keys.decrypt("x", &damaged).is_err(), "byte {position}");
            assert!(keys.decrypt("x", &encrypted[..position]).is_err(), "cut at {position}");
        }
    }

    #[test]
    fn a_comment_or_a_byte_order_mark_never_becomes_the_key() {
        let directory = tempfile::tempdir().unwrap();
        let read = |text: &str| OperatorKeys::read(&file(&directory, "key", text));
        let comment = "# The key for backups, created in December";
        for text in [
            format!("{comment}\n{FIRST}\n"),
            format!("#{SECOND}\n#key\n{FIRST}"),
            format!("\u{feff}{FIRST}\r\n"),
            format!("\u{feff}{comment}\r\n\r\n{FIRST}"),
        ] {
            let keys = read(&text).unwrap();
            let encrypted = keys.encrypt(b"a secret").unwrap();
            assert_eq!(read(FIRST).unwrap().decrypt("x", &encrypted).unwrap(), b"a secret", "{text}");
            let earlier_version = OperatorKeys(text.lines().take(1).map(str::to_owned).collect());
            let stored = earlier_version.encrypt(b"a secret").unwrap();
            assert_eq!(keys.decrypt("x", &stored).unwrap(), b"a secret", "{text}");
        }
        assert!(matches!(read(comment), Err(EncryptionError::NoKey(_))));
    }

    #[test]
    fn the_operators_key_can_be_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let old = file(&directory, "old", FIRST);
        let both = file(&directory, "both", &format!("{SECOND}\n{FIRST}\n"));
        let new = file(&directory, "new", SECOND);
        let read = |text: &str, key: &Path| decrypt_key(Path::new("key.pem"), text.to_owned(), Some(key));
        let text = encrypt_key("the key\n", Some(&old)).unwrap();
        assert!(is_encrypted_key(&text) && text.lines().all(|line| line.len() <= LINE_LENGTH));
        assert_eq!(read(&text, &both).unwrap(), "the key\n");
        assert!(is_outdated(&text, Some(&both)).unwrap() && is_outdated("clear", Some(&both)).unwrap());
        let text = encrypt_key("the key\n", Some(&both)).unwrap();
        assert!(!is_outdated(&text, Some(&both)).unwrap() && !is_outdated("clear", None).unwrap());
        assert_eq!(read(&text, &new).unwrap(), "the key\n");
        assert!(read(&text, &old).is_err());
    }

    #[test]
    fn the_error_about_an_encrypted_key_says_how_to_provide_the_operators() {
        let directory = tempfile::tempdir().unwrap();
        let key = file(&directory, "key", FIRST);
        let text = encrypt_key("the key\n", Some(&key)).unwrap();
        let error = decrypt_key(Path::new("/x/key.pem"), text, None).unwrap_err().to_string();
        assert!(error.contains("/x/key.pem") && error.contains(KEY_FILE_VARIABLE), "{error}");
        assert_eq!(decrypt_key(Path::new("x"), "clear".to_owned(), None).unwrap(), "clear");
        for short in ["", "\n", "password", &format!("{FIRST}\nshort")] {
            let error = OperatorKeys::read(&file(&directory, "short", short)).unwrap_err().to_string();
            assert!(error.contains("openssl rand -hex 32"), "{error}");
        }
    }
}
