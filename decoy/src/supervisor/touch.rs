//! Determines what an observation proves about its source.

use netguard_core::honeytoken::{Found, Honeytokens, is_link_shaped};
use netguard_persona::Observation;

/// The meaning of one observation.
pub(super) struct Touch {
    /// What the client did on purpose, in words without its own text.
    pub(super) act: Option<&'static str>,
    pub(super) honeytoken: Option<Found>,
    /// Whether it used a login or key that is a honeytoken.
    pub(super) uses_credential: bool,
    /// Whether it only opened a honeytoken's link, which may be revoked by now.
    pub(super) opens_link: bool,
}

impl Touch {
    pub(super) fn of(observation: &Observation, follows_links: bool, honeytokens: &Honeytokens) -> Self {
        let opens_link = follows_links
            && matches!(observation, Observation::Request { line, .. } if opens_link(line, honeytokens));
        let (act, texts): (_, [&[u8]; 2]) = match observation {
            Observation::Login { user, password, .. } => (
                Some(if password.is_empty() { "tried to log in" } else { "tried a password" }),
                [user.as_bytes(), password.as_bytes()],
            ),
            Observation::Command { input } => (Some("ran a command"), [input.as_bytes(), b""]),
            Observation::Request { line, content, harmless } => (
                (!harmless && !opens_link).then_some("sent a request"),
                [line.as_bytes(), content.as_bytes()],
            ),
            Observation::Forward { host, .. } => (Some("tried to forward a port"), [host.as_bytes(), b""]),
            // The command that wrote the file was the act.
            Observation::File { path, content } => (None, [path.as_bytes(), content]),
            Observation::Client { version: text }
            | Observation::LargeFile { path: text, .. }
            | Observation::ServerName { name: text }
            | Observation::OfferedKey { user: text, .. }
            | Observation::Download { url: text } => (None, [text.as_bytes(), b""]),
            Observation::Algorithms { .. } | Observation::Remember(_) => (None, [b"", b""]),
        };
        let honeytoken = texts
            .into_iter()
            .filter_map(|text| honeytokens.find(text))
            .max_by_key(|found| found.is_credential);
        // A foreign page can put a secret into the requests of an innocent browser.
        let uses_credential =
            honeytoken.is_some_and(|found| found.is_credential) && (act.is_some() || !follows_links);
        Self { act, honeytoken, uses_credential, opens_link }
    }
}

fn opens_link(line: &str, honeytokens: &Honeytokens) -> bool {
    let mut words = line.split(' ');
    let (Some("GET" | "HEAD" | "OPTIONS" | "PROPFIND"), Some(target)) = (words.next(), words.next()) else {
        return false;
    };
    is_link_shaped(target) || honeytokens.find(target.as_bytes()).is_some_and(|found| !found.is_credential)
}
