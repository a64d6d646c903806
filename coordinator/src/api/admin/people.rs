//! People and API tokens: requests of admins → domain types → responses.

use crate::service::{
    api_tokens::CreatedApiToken,
    error::ServiceError,
    people::{ChangedPerson, CreatedLink, ListedPerson, ListedSession, PeopleList, PersonChange},
    text::parse_role,
};
use netguard_core::identity::Role;
use netguard_ledger::people::{Account, ApiToken, Person, Session};
use netguard_proto::{
    convert::{self, wire_time},
    v1,
};

impl TryFrom<v1::SetPersonRequest> for PersonChange {
    type Error = ServiceError;

    fn try_from(request: v1::SetPersonRequest) -> Result<Self, ServiceError> {
        let v1::SetPersonRequest {
            name,
            add,
            role: role_name,
            disabled,
            link,
            link_ttl_seconds,
            remove_second_factor,
        } = request;
        let name = convert::name("name", name)?;
        let role = if role_name.is_empty() { None } else { Some(parse_role(&role_name)?) };
        if remove_second_factor && (add || link || role.is_some() || disabled.is_some()) {
            return Err(ServiceError::invalid("remove a second factor without other changes"));
        }
        let link_seconds = link.then_some(link_ttl_seconds);
        Ok(Self {
            name,
            adds: add,
            role,
            is_disabled: disabled,
            link_seconds,
            removes_second_factor: remove_second_factor,
        })
    }
}

/// Returns the role of an API token, which may be missing.
pub(super) fn token_role(name: &str) -> Result<Role, ServiceError> {
    if name.is_empty() { Ok(Role::AdminViewer) } else { parse_role(name) }
}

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

impl From<PeopleList> for v1::ListPeopleResponse {
    fn from(list: PeopleList) -> Self {
        Self { people: list.people.into_iter().map(Into::into).collect(), console_url: list.console_url }
    }
}

impl From<ChangedPerson> for v1::SetPersonResponse {
    fn from(changed: ChangedPerson) -> Self {
        let ChangedPerson { outcome, log_index, link } = changed;
        let without_link = Self { outcome, log_index, ..Self::default() };
        let Some(link) = link else { return without_link };
        let link_url = link.url();
        let CreatedLink { secret, expires_at, .. } = link;
        Self { link: secret.into_text(), link_expires_at: expires_at.as_micros(), link_url, ..without_link }
    }
}

/// Converts an API token, without its secret.
pub(super) fn write_api_token(token: ApiToken) -> v1::ApiToken {
    let ApiToken { name, person, role, created_at, expires_at, used_at, taxii_only } = token;
    v1::ApiToken {
        name,
        person,
        role: if taxii_only { netguard_ledger::people::TAXII_ROLE } else { role.name() }.to_owned(),
        created_at: created_at.as_micros(),
        expires_at: expires_at.as_micros(),
        last_used_at: wire_time(used_at),
    }
}

impl From<CreatedApiToken> for v1::CreateApiTokenResponse {
    fn from(created: CreatedApiToken) -> Self {
        let CreatedApiToken { secret, token } = created;
        Self { token: secret.into_text(), created: Some(write_api_token(token)) }
    }
}
