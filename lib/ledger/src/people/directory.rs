//! Everybody who may sign in, with their sessions and API tokens.

use super::{Account, ApiToken, MAX_SESSIONS_OF_PERSON, Person, SecretHash, Session, SignedIn};
use netguard_core::time::Timestamp;
use rpds::RedBlackTreeMapSync;

/// People, their sessions and their API tokens. It takes constant time to clone.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct People {
    pub(crate) by_name: RedBlackTreeMapSync<String, Person>,
    pub(crate) sessions: RedBlackTreeMapSync<SecretHash, Session>,
    pub(crate) tokens: RedBlackTreeMapSync<SecretHash, ApiToken>,
    /// Where people reach the console, or empty.
    pub(crate) console_url: String,
    /// Number of changes that people can see.
    pub(crate) changes: u64,
}

impl People {
    /// Iterates over everybody by name.
    pub fn iter(&self) -> impl Iterator<Item = &Person> {
        self.by_name.values()
    }

    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Person> {
        self.by_name.get(name)
    }

    /// Returns the person with this account at an OpenID Connect provider.
    #[must_use]
    pub fn with_account(&self, account: &Account) -> Option<&Person> {
        self.iter().find(|person| person.account == *account)
    }

    /// Returns the person whom a link signs in, if it is still valid.
    #[must_use]
    pub fn with_link(&self, secret: &SecretHash, now: Timestamp) -> Option<&Person> {
        let is_valid = |person: &&Person| {
            let link = person.link.as_ref().filter(|link| link.secret == *secret);
            link.is_some_and(|link| link.expires_at > now) && !person.is_disabled
        };
        self.iter().find(is_valid)
    }

    /// Returns who acts with the secret of a session or of an API token. `None` if it is not known, has expired, or
    /// belongs to a disabled person.
    #[must_use]
    pub fn signed_in(&self, secret: &SecretHash, now: Timestamp) -> Option<SignedIn> {
        let (name, token) = match (self.sessions.get(secret), self.tokens.get(secret)) {
            (Some(session), _) if session.expires_at() > now => (&session.person, None),
            (None, Some(token)) if token.expires_at > now => (&token.person, Some(token)),
            _ => return None,
        };
        let person = self.get(name).filter(|person| !person.is_disabled)?;
        Some(SignedIn {
            name: person.name.clone(),
            role: token.map_or(person.role, |token| token.role.min(person.role)),
            token: token.map(|token| token.name.clone()),
            secret: *secret,
        })
    }

    #[must_use]
    pub fn session(&self, secret: &SecretHash) -> Option<&Session> {
        self.sessions.get(secret)
    }

    /// Iterates over all sessions, also those that have expired and were not removed yet.
    pub fn sessions(&self) -> impl Iterator<Item = (&SecretHash, &Session)> {
        self.sessions.iter()
    }

    /// Iterates over the sessions of a person, also those that have expired and were not removed yet.
    pub fn sessions_of(&self, name: &str) -> impl Iterator<Item = (&SecretHash, &Session)> {
        self.sessions.iter().filter(move |(_, session)| session.person == name)
    }

    #[must_use]
    pub fn api_token(&self, secret: &SecretHash) -> Option<&ApiToken> {
        self.tokens.get(secret)
    }

    /// Iterates over all API tokens, in no useful order.
    pub fn api_tokens(&self) -> impl Iterator<Item = &ApiToken> {
        self.tokens.values()
    }

    /// Returns where people reach the console, or an empty text if no console said so.
    #[must_use]
    pub fn console_url(&self) -> &str {
        &self.console_url
    }

    /// Returns a number that is another one after people, their sessions or their tokens have changed.
    #[must_use]
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// Adds a session. If the person has too many, the oldest ends.
    pub(crate) fn add_session(&mut self, secret: SecretHash, session: Session) {
        let mut earlier: Vec<_> = self
            .sessions_of(&session.person)
            .map(|(secret, session)| (session.started_at, *secret))
            .collect();
        earlier.sort_unstable();
        let excess = (earlier.len() + 1).saturating_sub(MAX_SESSIONS_OF_PERSON);
        for (_, oldest) in earlier.into_iter().take(excess) {
            self.sessions.remove_mut(&oldest);
        }
        self.sessions.insert_mut(secret, session);
    }

    /// Ends the sessions of a person that `is_ending` selects. Returns their number.
    pub(crate) fn end_sessions(&mut self, name: &str, is_ending: impl Fn(&SecretHash) -> bool) -> usize {
        let ending: Vec<SecretHash> =
            self.sessions_of(name).map(|(secret, _)| *secret).filter(|secret| is_ending(secret)).collect();
        for secret in &ending {
            self.sessions.remove_mut(secret);
        }
        ending.len()
    }

    /// Removes the API tokens that `is_ending` selects. Returns their number.
    pub(crate) fn end_tokens(&mut self, is_ending: impl Fn(&ApiToken) -> bool) -> usize {
        let ending: Vec<SecretHash> =
            self.tokens.iter().filter(|(_, token)| is_ending(token)).map(|(secret, _)| *secret).collect();
        for secret in &ending {
            self.tokens.remove_mut(secret);
        }
        ending.len()
    }

    /// Removes what has expired.
    pub(crate) fn remove_expired(&mut self, now: Timestamp) {
        let expired: Vec<SecretHash> = self
            .sessions
            .iter()
            .filter(|(_, session)| session.expires_at() <= now)
            .map(|(secret, _)| *secret)
            .collect();
        for secret in &expired {
            self.sessions.remove_mut(secret);
        }
        self.end_tokens(|token| token.expires_at <= now);
    }
}
