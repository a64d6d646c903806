//! People who use the console, their sessions and API tokens, and the consoles themselves.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Person from person: v1::Person {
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
        pub link_expires_at: Option<String> = format_iso(person.link_expires_at),
        pub link_expires_at_us: u64 = person.link_expires_at,
        pub created_by: String,
        pub created_at: Option<String> = format_iso(person.created_at),
        pub created_at_us: u64 = person.created_at,
        pub last_used_at: Option<String> = format_iso(person.last_used_at),
        pub last_used_at_us: u64 = person.last_used_at,
        pub session_count: u32,
        pub token_count: u32,
        pub sessions: Vec<Session> = person.sessions.into_iter().map(Session::from).collect(),
    }
}

shown! {
    /// A sign-in with a browser.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Session from session: v1::Session {
        pub id: String,
        pub person: String,
        pub role: String,
        pub started_at: Option<String> = format_iso(session.started_at),
        pub started_at_us: u64 = session.started_at,
        pub last_used_at: Option<String> = format_iso(session.last_used_at),
        pub last_used_at_us: u64 = session.last_used_at,
        /// When it ends unless it is used before.
        pub expires_at: Option<String> = format_iso(session.expires_at),
        pub expires_at_us: u64 = session.expires_at,
        /// When it ends in any case.
        pub ends_at: Option<String> = format_iso(session.ends_at),
        pub ends_at_us: u64 = session.ends_at,
        pub address: String,
        /// Whether the request was made with it.
        pub current: bool,
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct People from list: v1::ListPeopleResponse {
        pub people: Vec<Person> = list.people.into_iter().map(Person::from).collect(),
        /// Where people reach the console, or empty.
        pub console_url: String,
    }
}

shown! {
    /// A person after a change, perhaps with a sign-in link, which appears only here.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct ChangedPerson from changed: v1::SetPersonResponse {
        pub outcome: String,
        pub log_index: u64,
        /// The secret of the link.
        pub link: String,
        /// The whole link, if the address of the console is known.
        pub link_url: String,
        pub link_expires_at: Option<String> = format_iso(changed.link_expires_at),
        pub link_expires_at_us: u64 = changed.link_expires_at,
    }
}

shown! {
    #[derive(Debug, Clone, Default, Serialize, JsonSchema)]
    pub struct ApiToken from token: v1::ApiToken {
        pub name: String,
        pub person: String,
        pub role: String,
        pub created_at: Option<String> = format_iso(token.created_at),
        pub created_at_us: u64 = token.created_at,
        pub expires_at: Option<String> = format_iso(token.expires_at),
        pub expires_at_us: u64 = token.expires_at,
        pub last_used_at: Option<String> = format_iso(token.last_used_at),
        pub last_used_at_us: u64 = token.last_used_at,
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct ApiTokens from list: v1::ListApiTokensResponse {
        pub tokens: Vec<ApiToken> = list.tokens.into_iter().map(ApiToken::from).collect(),
    }
}

shown! {
    /// An API token that was just created. Its secret appears only here.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct NewApiToken from created: v1::CreateApiTokenResponse {
        pub token: String,
        pub created: ApiToken = created.created.map(ApiToken::from).unwrap_or_default(),
    }
}

shown! {
    /// A console that has enrolled.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Console from agent: v1::Agent {
        pub id: String,
        pub revoked: bool,
        /// Whether its last certificate has expired.
        pub gone: bool,
        pub enrolled_at: Option<String> = format_iso(agent.enrolled_at),
        pub enrolled_at_us: u64 = agent.enrolled_at,
        pub certificate_expires_at: Option<String> = format_iso(agent.certificate_expires_at),
        pub certificate_expires_at_us: u64 = agent.certificate_expires_at,
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Consoles from enrolled: v1::ListAgentsResponse {
        pub consoles: Vec<Console> = enrolled.agents.into_iter().map(Into::into).collect(),
    }
}
