//! Recognises repeated credentials in login requests without storing them.

use crate::{application::command::with_decoded, logs::is_login_page};
use foldhash::fast::FixedState;
use memchr::memmem;
use netguard_core::honeytoken::{Found, Honeytokens};
use std::hash::{BuildHasher, Hash, Hasher};

/// Identifies credentials without revealing them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Credentials {
    /// 32 bits of a keyed digest whose key never leaves the sensor. That is enough to recognise equal
    /// credentials, but too little to find the right one among many guesses.
    pub digest: u32,
    /// Whether they were sent in a form and not in `Authorization`.
    pub in_form: bool,
}

/// Maximum length of a login form in bytes. Longer forms have other purposes.
pub(super) const MAX_FORM: usize = 2_048;
/// Parts of the names that login fields have: `j_password`, `pwd`, `user[email]`, `log`.
const PASSWORD_FIELDS: [&[u8]; 3] = [b"pass", b"pwd", b"passwort"];
const USER_FIELDS: [&[u8]; 5] = [b"user", b"login", b"mail", b"log", b"name"];

/// Reads `Authorization: Basic …` (RFC 7617). Other schemes are ignored: tokens are random and cannot be
/// guessed, and Digest and NTLM send a different value each time.
pub(super) fn from_authorization(value: &[u8], digests: &FixedState) -> Option<Credentials> {
    let (scheme, rest) = value.split_at_checked(6)?;
    scheme.eq_ignore_ascii_case(b"Basic ").then(|| {
        let digest = truncate_digest(digests.hash_one(rest.trim_ascii()));
        Credentials { digest, in_form: false }
    })
}

/// A credential in a header of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeaderCredential {
    pub(crate) found: Found,
    pub(crate) is_basic: bool,
}

/// Returns the honeytoken in a header for credentials, such as `Authorization`, `X-API-Key` or `Private-Token`.
pub(super) fn honeytoken(name: &[u8], value: &[u8], known: &Honeytokens) -> Option<HeaderCredential> {
    let ends_with =
        |end: &[u8]| name.rchunks(end.len()).next().is_some_and(|it| it.eq_ignore_ascii_case(end));
    if !(ends_with(b"authorization") || ends_with(b"key") || ends_with(b"token")) {
        return None;
    }
    let basic = value.split_at_checked(6).filter(|(scheme, _)| scheme.eq_ignore_ascii_case(b"Basic "));
    let found = match basic {
        Some((_, encoded)) => with_decoded(encoded, |plain| known.find(plain))??,
        None => known.find(value)?,
    };
    found.is_credential.then_some(HeaderCredential { found, is_basic: basic.is_some() })
}

/// Reads a form that contains a password. Only user names and passwords count, because other fields change
/// each time (tokens against request forgery).
pub(super) fn from_form(form: &[u8], digests: &FixedState) -> Option<Credentials> {
    let mut hasher = digests.build_hasher();
    let mut has_password = false;
    if form.trim_ascii_start().starts_with(b"{") {
        has_password = PASSWORD_FIELDS.iter().any(|name| memmem::find(form, name).is_some());
        form.hash(&mut hasher);
    } else {
        for field in form.split(|byte| *byte == b'&') {
            let name = field.split(|byte| *byte == b'=').next().unwrap_or_default();
            let is_password = PASSWORD_FIELDS.iter().any(|known| contains_word(known, name));
            if is_password || USER_FIELDS.iter().any(|known| contains_word(known, name)) {
                field.hash(&mut hasher);
            }
            has_password |= is_password;
        }
    }
    has_password.then(|| Credentials { digest: truncate_digest(hasher.finish()), in_form: true })
}

/// Reads a query with a password. Most queries are no logins, so their names must fit more closely than those of forms.
pub(super) fn from_query(target: &[u8], digests: &FixedState) -> Option<Credentials> {
    const PASSWORDS: [&str; 6] = ["password", "passwd", "passwort", "pwd", "pass", "pw"];
    const USERS: [&str; 8] = ["username", "user", "userid", "uname", "usr", "login", "log", "email"];
    let (path, query) = target.split_at_checked(memchr::memchr(b'?', target)?)?;
    let fields = |names: &'static [&str]| {
        query.split(|byte| matches!(byte, b'?' | b'&')).filter(move |field| {
            let name = field.split(|byte| *byte == b'=').next().unwrap_or_default();
            // The last word counts: `j_password`, `user[email]`.
            let name = name.strip_suffix(b"%5D").or(name.strip_suffix(b"]")).unwrap_or(name);
            names.iter().any(|known| {
                let (before, word) = name.split_at(name.len().saturating_sub(known.len()));
                word.eq_ignore_ascii_case(known.as_bytes())
                    && (known.len() > 4 || !before.last().is_some_and(u8::is_ascii_lowercase))
            })
        })
    };
    fields(&PASSWORDS).next()?;
    if fields(&USERS).next().is_none() && !is_login_page(path) {
        return None;
    }
    let credentials: Vec<_> = fields(&USERS).chain(fields(&PASSWORDS)).collect();
    Some(Credentials { digest: truncate_digest(digests.hash_one(credentials)), in_form: true })
}

fn contains_word(word: &[u8], name: &[u8]) -> bool {
    name.windows(word.len()).any(|window| window.eq_ignore_ascii_case(word))
}

#[expect(clippy::cast_possible_truncation, reason = "half of the digest, see `Credentials::digest`")]
const fn truncate_digest(digest: u64) -> u32 {
    digest as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_credentials_are_recognised_and_different_ones_distinguished() {
        let digests = FixedState::with_seed(7);
        let basic = |value: &str| from_authorization(value.as_bytes(), &digests);
        assert_eq!(basic("Basic YTpi"), basic("basic  YTpi "));
        assert_ne!(basic("Basic YTpi"), basic("Basic YTpj"));
        assert_eq!(
            [basic("Bearer YTpi"), basic("Digest username=\"a\""), basic("Basic"), basic("")],
            [None; 4]
        );
        let form = |text: &str| from_form(text.as_bytes(), &digests);
        assert_eq!(form("csrf=1&log=admin&pwd=a"), form("csrf=2&log=admin&pwd=a"));
        assert_ne!(form("log=admin&pwd=a"), form("log=admin&pwd=b"));
        assert_ne!(form("user[email]=a&user[password]=x"), form("user[email]=b&user[password]=x"));
        assert_ne!(form("{\"user\":\"a\",\"password\":\"b\"}"), form("{\"user\":\"a\",\"password\":\"c\"}"));
        assert_eq!([form("q=1&comment=x"), form("{\"q\":1}"), form("")], [None; 3]);
    }
}
