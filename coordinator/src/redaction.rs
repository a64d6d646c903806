//! Replaces the secrets in answers by digests, for callers whose role does not include them.
//!
//! Owners see the passwords that were tried at decoys, and the paths of feeds' URLs. Operators also see the places of
//! honeytokens. Invariant: digests have a key that only coordinators know, so that no list of passwords reverses them.

use crate::history::EmittedEvent;
use netguard_cluster::key_ring::KeyRing;
use netguard_core::{
    event::{Event, EventRecord},
    identity::Role,
    kind::Kind,
};
use netguard_proto::v1;
use ring::hmac;
use std::{borrow::Cow, sync::Arc};

const DIGEST: &str = "digest:";
/// Length from which a password is also replaced within commands. Shorter ones are parts of ordinary words.
const MIN_SEARCHED_BYTES: usize = 6;

/// What one caller may see.
#[derive(Debug, Clone)]
pub(crate) struct Redaction {
    role: Role,
    key: hmac::Key,
}

impl Redaction {
    /// Digests are the same at all coordinators, until the authorities are replaced.
    pub(crate) fn new(role: Role, ring: &KeyRing) -> Self {
        let secret = format!("redaction {}", ring.presented().agents.key_pem());
        Self { role, key: hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()) }
    }

    fn is_owner(&self) -> bool {
        self.role == Role::AdminOwner
    }

    fn sees_places(&self) -> bool {
        self.is_owner() || self.role == Role::AdminOperator
    }

    fn digest(&self, secret: &str) -> String {
        let tag = hmac::sign(&self.key, secret.as_bytes());
        format!(
            "{DIGEST}{:016x}",
            u64::from_be_bytes(tag.as_ref().first_chunk().copied().unwrap_or_default())
        )
    }

    /// Hides a password, also in the `texts` of its session, such as a request that has it in its query.
    fn password<'a>(&self, password: &mut String, texts: impl Iterator<Item = &'a mut String>) {
        if password.is_empty() || password.starts_with(DIGEST) {
            return;
        }
        let digest = self.digest(password);
        if password.len() >= MIN_SEARCHED_BYTES {
            texts.for_each(|text| *text = text.replace(password.as_str(), &digest));
        }
        *password = digest;
    }

    pub(crate) fn session<'a>(&self, session: &'a v1::DecoySession) -> Cow<'a, v1::DecoySession> {
        let mut shown = Cow::Borrowed(session);
        if !self.is_owner() && !session.logins.is_empty() {
            let v1::DecoySession { logins, commands, urls, .. } = shown.to_mut();
            for login in logins {
                self.password(&mut login.password, commands.iter_mut().chain(urls.iter_mut()));
            }
        }
        shown
    }

    pub(crate) fn event(&self, event: Arc<EmittedEvent>) -> Arc<EmittedEvent> {
        // Other stored events are passed on without being parsed.
        if self.is_owner() || !matches!(event.event_type(), "decoy_session" | "honeytoken") {
            return event;
        }
        let mut record = EventRecord::clone(&event);
        match &mut record.event {
            Event::DecoySession(session) => {
                for login in &mut session.logins {
                    self.password(&mut login.password, session.commands.iter_mut().chain(&mut session.urls));
                }
            }
            Event::Honeytoken(used) => self.place(&used.honeytoken, &mut used.place),
            _ => {}
        }
        Arc::new(EmittedEvent::new(event.id(), record))
    }

    /// Hides the place of the honeytoken with this id. The digest does not reveal which ones share a place.
    pub(crate) fn place(&self, id: &str, place: &mut String) {
        if !self.sees_places() {
            *place = self.digest(id);
        }
    }

    /// Replaces the summary of a honeytoken's alert, which begins with the place.
    pub(crate) fn alert(&self, alert: &mut v1::Alert) {
        if !self.sees_places() && alert.kind == Kind::Honeytoken.name() {
            "a honeytoken was used or opened: operators and owners see its place"
                .clone_into(&mut alert.summary);
        }
    }

    /// Keeps only the origin of a URL, since some providers put the key into the path.
    pub(crate) fn url(&self, url: &mut String) {
        if let Some((end, _)) = url.match_indices(['/', '?', '#']).nth(2).filter(|_| !self.is_owner()) {
            let digest = self.digest(url);
            url.replace_range(end.., &format!("/{digest}"));
        }
    }
}
