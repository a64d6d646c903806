//! Writes people and their sessions as a response.

use super::{ListedPerson, ListedSession};
use netguard_ledger::people::{Account, Person, Session};
use netguard_proto::{convert::wire_time, v1};

impl From<ListedSession> for v1::Session {
    fn from(listed: ListedSession) -> Self {
        let ListedSession { id, session, role, is_current, token_ends_at } = listed;
        let expires_at = token_ends_at.unwrap_or_else(|| session.expires_at());
        let ends_at = token_ends_at.unwrap_or_else(|| session.ends_at());
        let Session { person, started_at, used_at, address, .. } = session;
        Self {
            id,
            person,
            role: role.name().to_owned(),
            started_at: started_at.as_micros(),
            last_used_at: used_at.as_micros(),
            expires_at: expires_at.as_micros(),
            ends_at: ends_at.as_micros(),
            address: address.map(|address| address.to_string()).unwrap_or_default(),
            current: is_current,
        }
    }
}

impl From<ListedPerson> for v1::Person {
    fn from(listed: ListedPerson) -> Self {
        let ListedPerson { person, session_count, token_count, last_used_at, sessions } = listed;
        let Person { name, role, account, is_disabled, created_by, created_at, link, second_factor, .. } =
            person;
        let (issuer, subject, has_password) = match account {
            Account::Local { password_hash } => (String::new(), String::new(), password_hash.is_some()),
            Account::Oidc { issuer, subject } => (issuer, subject, false),
        };
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        Self {
            name,
            role: role.name().to_owned(),
            disabled: is_disabled,
            issuer,
            subject,
            has_password,
            has_second_factor: second_factor.is_some(),
            recovery_codes_left: second_factor.map_or(0, |factor| count(factor.recovery_codes.len())),
            link_expires_at: wire_time(link.map(|link| link.expires_at)),
            created_by,
            created_at: created_at.as_micros(),
            last_used_at: wire_time(last_used_at),
            session_count: count(session_count),
            token_count: count(token_count),
            sessions: sessions.into_iter().map(Into::into).collect(),
        }
    }
}
