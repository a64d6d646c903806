//! Web addresses that may contain a credential, such as the address of a webhook.

use crate::secret::{CurrentSecret, Secret, SecretSource};
use anyhow::Context as _;
use reqwest::Url;
use std::{iter, path::Path};

/// Minimum length of a part of an address that counts as a secret. Shorter ones are words.
const MIN_SECRET_PART: usize = 16;

/// The address of a web server, which may be its only credential.
#[derive(Debug)]
pub(crate) enum Address {
    Public(Url),
    Secret(CurrentSecret),
}

impl Address {
    /// Returns the address in the settings `url`, `url_file` and `url_env` of `what`.
    ///
    /// Errors: there is none, or several, or the text is no address.
    pub(crate) fn from_settings(
        what: &str,
        url: Option<&str>,
        file: Option<&Path>,
        variable: Option<&str>,
    ) -> anyhow::Result<Self> {
        match (url, SecretSource::from_settings("url", file, variable)?) {
            (Some(url), None) => {
                let url = parse_url(url)?;
                let has_credential = !url.username().is_empty() || url.password().is_some();
                anyhow::ensure!(
                    !has_credential,
                    "`url` contains a password: move the address to a file, and name that in `url_file`"
                );
                Ok(Self::Public(url))
            }
            (None, Some(source)) => Ok(Self::Secret(CurrentSecret::new(source))),
            (None, None) => anyhow::bail!("{what} needs `url`, `url_file` or `url_env`"),
            (Some(_), Some(_)) => anyhow::bail!("give only one of `url`, `url_file` and `url_env`"),
        }
    }

    /// Returns the current address, and the secrets in it, which must never be shown.
    ///
    /// Errors: the secret cannot be read, or is no address.
    pub(crate) fn get(&self) -> anyhow::Result<(Url, Vec<Secret>)> {
        match self {
            Self::Public(url) => Ok((url.clone(), Vec::new())),
            Self::Secret(address) => {
                let address = address.get()?;
                let url = parse_url(address.expose())?;
                let secrets = iter::once(address).chain(secret_parts(&url)).collect();
                Ok((url, secrets))
            }
        }
    }
}

/// Returns the parts of a secret address that servers may repeat in their answers without the others: the path, the
/// parameters, a password, and everything random in them, such as the signature in an address of Teams.
fn secret_parts(url: &Url) -> Vec<Secret> {
    let path = url.path().trim_start_matches('/');
    let parameters = url.query().unwrap_or_default().split(['&', '=']);
    let random = path.split('/').chain(parameters).filter(|part| part.len() >= MIN_SECRET_PART);
    let parts = iter::once(path).chain(url.query()).chain(url.password()).chain(random);
    parts.map(|part| Secret::from(part.to_owned())).collect()
}

/// Parses the address of a server. Errors do not repeat it.
fn parse_url(text: &str) -> anyhow::Result<Url> {
    let url = Url::parse(text).context("the address is not a URL")?;
    let is_http = matches!(url.scheme(), "http" | "https") && url.has_host();
    anyhow::ensure!(is_http, "the address has to start with https:// or http://");
    Ok(url)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secret::redact;

    #[test]
    fn every_random_part_of_a_secret_address_is_removed() {
        let address = "https://netguard:pa55word@teams.example/workflows/0123456789abcdef/invoke?version=1&sig=Zm9vYmFyYmF6cXV4";
        let answer = "wrong signature Zm9vYmFyYmF6cXV4 of 0123456789abcdef, pa55word: cannot invoke";
        let secrets = secret_parts(&Url::parse(address).unwrap());
        assert_eq!(redact(&secrets, answer), "wrong signature *** of ***, ***: cannot invoke");
    }
}
