//! What can be said about the URL of a feed without the network.

use crate::{FetchError, reach};
use netguard_core::feed::Provider;
use reqwest::Url;

/// Stands for the secret in a URL.
pub(crate) const SECRET: &str = "{secret}";

/// Checks a URL before it is stored.
pub fn check_url(url: &str, allow_private: bool) -> Result<(), String> {
    parse(url).and_then(|url| check(&url, allow_private)).map_err(|error| error.why)
}

pub(crate) fn parse(url: &str) -> Result<Url, FetchError> {
    Url::parse(url)
        .map_err(|error| FetchError::new(format!("not a URL ({error}): write it like https://host/list.txt")))
}

/// Checks the URL of any request. A literal address is checked here, since it passes no resolver.
pub(crate) fn check(url: &Url, allow_private: bool) -> Result<(), FetchError> {
    let host = url.host_str().unwrap_or_default();
    let why = if !matches!(url.scheme(), "http" | "https") {
        "only https:// and http:// are fetched: upload a file with `feeds add NAME FILE`"
    } else if !url.username().is_empty() || url.password().is_some() {
        "the URL has a user or a password: write user:password into a secret, and name it with --secret"
    } else if host.contains(SECRET) {
        "the secret may be in the path or the query of a URL, but not in its host"
    } else {
        return host
            .trim_matches(['[', ']'])
            .parse()
            .map_or(Ok(()), |address| reach::check(address, allow_private));
    };
    Err(FetchError::new(why))
}

pub(crate) fn segments(url: &Url) -> Vec<&str> {
    url.path().split('/').filter(|segment| !segment.is_empty()).collect()
}

/// Returns the URL with `end` at the end of its path, unless it is there.
pub(crate) fn ending_with(url: &Url, end: &str) -> Url {
    let (path, mut whole) = (url.path().trim_end_matches('/'), url.clone());
    whole.set_path(&format!("{}{end}", path.strip_suffix(end.trim_end_matches('/')).unwrap_or(path)));
    whole
}

/// Returns the URL with those parameters set that have a value.
pub(crate) fn with_query(url: &Url, parameters: &[(&str, Option<&str>)]) -> Url {
    let set = parameters.iter().filter_map(|(name, value)| Some((*name, (*value)?)));
    let others = url.query_pairs().filter(|(name, _)| !set.clone().any(|(set, _)| set == name));
    let mut whole = url.clone();
    whole.query_pairs_mut().clear().extend_pairs(others).extend_pairs(set.clone());
    if whole.query() == Some("") { url.clone() } else { whole }
}

/// Returns the provider whose API has such a URL.
#[must_use]
pub fn provider_of(url: &str) -> Provider {
    let Ok(url) = Url::parse(url) else { return Provider::Url };
    match segments(&url)[..] {
        [.., "manifest.json"] => Provider::MispFeed,
        [.., "attributes", "restSearch"] => Provider::Misp,
        [.., "pulses", "subscribed" | "activity" | "my"] => Provider::Otx,
        [] if url.host_str() == Some("otx.alienvault.com") => Provider::Otx,
        [.., file] if file.contains('.') => Provider::Url,
        [.., "collections" | "taxii2" | "taxii"]
        | [.., "collections" | "taxii2", _]
        | [.., "collections", _, "objects"] => Provider::Taxii,
        _ => Provider::Url,
    }
}

/// Returns a URL without the values of its query, which may be keys.
#[must_use]
pub fn shown_url(url: &str) -> String {
    let Some((before, query)) = url.split_once('?') else { return url.to_owned() };
    let hidden = query.split('&').map(|pair| match pair.split_once('=') {
        Some((_, SECRET)) => pair.to_owned(),
        Some((name, _)) => format!("{name}=***"),
        None => "***".to_owned(),
    });
    format!("{before}?{}", hidden.collect::<Vec<_>>().join("&"))
}
