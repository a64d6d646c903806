//! People who use the console, their sessions and API tokens, and the consoles themselves.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Person {
    pub name: String,
    pub role: String,
    pub disabled: bool,
    /// The OpenID Connect provider where the person signs in, and the provider's id for them. Both are empty for a person
    /// with a password.
    pub issuer: String,
    pub subject: String,
    pub has_password: bool,
    /// Whether signing in needs a code too.
    pub has_second_factor: bool,
    pub recovery_codes_left: u32,
    pub link_expires_at: Option<String>,
    pub link_expires_at_us: u64,
    pub created_by: String,
    pub created_at: Option<String>,
    pub created_at_us: u64,
    pub last_used_at: Option<String>,
    pub last_used_at_us: u64,
    pub session_count: u32,
    pub token_count: u32,
    pub sessions: Vec<Session>,
}

/// A sign-in with a browser.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Session {
    pub id: String,
    pub person: String,
    pub role: String,
    pub started_at: Option<String>,
    pub started_at_us: u64,
    pub last_used_at: Option<String>,
    pub last_used_at_us: u64,
    /// When it ends unless it is used before.
    pub expires_at: Option<String>,
    pub expires_at_us: u64,
    /// When it ends in any case.
    pub ends_at: Option<String>,
    pub ends_at_us: u64,
    pub address: String,
    /// Whether the request was made with it.
    pub current: bool,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct People {
    pub people: Vec<Person>,
    /// Where people reach the console, or empty.
    pub console_url: String,
}

/// A person after a change, perhaps with a sign-in link, which appears only here.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ChangedPerson {
    pub outcome: String,
    pub log_index: u64,
    /// The secret of the link.
    pub link: String,
    /// The whole link, if the address of the console is known.
    pub link_url: String,
    pub link_expires_at: Option<String>,
    pub link_expires_at_us: u64,
}

#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct ApiToken {
    pub name: String,
    pub person: String,
    pub role: String,
    pub created_at: Option<String>,
    pub created_at_us: u64,
    pub expires_at: Option<String>,
    pub expires_at_us: u64,
    pub last_used_at: Option<String>,
    pub last_used_at_us: u64,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ApiTokens {
    pub tokens: Vec<ApiToken>,
}

/// An API token that was just created. Its secret appears only here.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct NewApiToken {
    pub token: String,
    pub created: ApiToken,
}

/// A console that has enrolled.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Console {
    pub id: String,
    pub revoked: bool,
    /// Whether its last certificate has expired.
    pub gone: bool,
    pub enrolled_at: Option<String>,
    pub enrolled_at_us: u64,
    pub certificate_expires_at: Option<String>,
    pub certificate_expires_at_us: u64,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Consoles {
    pub consoles: Vec<Console>,
}

impl From<v1::Session> for Session {
    fn from(session: v1::Session) -> Self {
        Self {
            id: session.id,
            person: session.person,
            role: session.role,
            started_at: format_iso(session.started_at),
            started_at_us: session.started_at,
            last_used_at: format_iso(session.last_used_at),
            last_used_at_us: session.last_used_at,
            expires_at: format_iso(session.expires_at),
            expires_at_us: session.expires_at,
            ends_at: format_iso(session.ends_at),
            ends_at_us: session.ends_at,
            address: session.address,
            current: session.current,
        }
    }
}

impl From<v1::Person> for Person {
    fn from(person: v1::Person) -> Self {
        Self {
            name: person.name,
            role: person.role,
            disabled: person.disabled,
            issuer: person.issuer,
            subject: person.subject,
            has_password: person.has_password,
            has_second_factor: person.has_second_factor,
            recovery_codes_left: person.recovery_codes_left,
            link_expires_at: format_iso(person.link_expires_at),
            link_expires_at_us: person.link_expires_at,
            created_by: person.created_by,
            created_at: format_iso(person.created_at),
            created_at_us: person.created_at,
            last_used_at: format_iso(person.last_used_at),
            last_used_at_us: person.last_used_at,
            session_count: person.session_count,
            token_count: person.token_count,
            sessions: person.sessions.into_iter().map(Session::from).collect(),
        }
    }
}

impl From<v1::ListPeopleResponse> for People {
    fn from(list: v1::ListPeopleResponse) -> Self {
        Self { people: list.people.into_iter().map(Person::from).collect(), console_url: list.console_url }
    }
}

impl From<v1::SetPersonResponse> for ChangedPerson {
    fn from(changed: v1::SetPersonResponse) -> Self {
        Self {
            outcome: changed.outcome,
            log_index: changed.log_index,
            link: changed.link,
            link_url: changed.link_url,
            link_expires_at: format_iso(changed.link_expires_at),
            link_expires_at_us: changed.link_expires_at,
        }
    }
}

impl From<v1::ApiToken> for ApiToken {
    fn from(token: v1::ApiToken) -> Self {
        Self {
            name: token.name,
            person: token.person,
            role: token.role,
            created_at: format_iso(token.created_at),
            created_at_us: token.created_at,
            expires_at: format_iso(token.expires_at),
            expires_at_us: token.expires_at,
            last_used_at: format_iso(token.last_used_at),
            last_used_at_us: token.last_used_at,
        }
    }
}

impl From<v1::ListApiTokensResponse> for ApiTokens {
    fn from(list: v1::ListApiTokensResponse) -> Self {
        Self { tokens: list.tokens.into_iter().map(ApiToken::from).collect() }
    }
}

impl From<v1::CreateApiTokenResponse> for NewApiToken {
    fn from(created: v1::CreateApiTokenResponse) -> Self {
        Self { token: created.token, created: created.created.map(ApiToken::from).unwrap_or_default() }
    }
}

impl From<v1::ListAgentsResponse> for Consoles {
    fn from(enrolled: v1::ListAgentsResponse) -> Self {
        let consoles = enrolled.agents.into_iter().map(|agent| Console {
            id: agent.id,
            revoked: agent.revoked,
            gone: agent.gone,
            enrolled_at: format_iso(agent.enrolled_at),
            enrolled_at_us: agent.enrolled_at,
            certificate_expires_at: format_iso(agent.certificate_expires_at),
            certificate_expires_at_us: agent.certificate_expires_at,
        });
        Self { consoles: consoles.collect() }
    }
}
