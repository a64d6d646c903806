//! People, their sessions and API tokens.

use super::{
    Context, Failure,
    input::{Limit, Page, page_of},
};
use netguard_proto::{
    json::{ApiToken, ApiTokens, People},
    v1::{
        CreateApiTokenRequest, ListApiTokensRequest, ListPeopleRequest, SetPersonRequest,
        preview_request::Change,
    },
};
use schemars::JsonSchema;
use serde::Deserialize;

/// What a person or a token may do.
#[derive(Debug, Clone, Copy, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Role {
    #[default]
    Viewer,
    Operator,
    Owner,
}

impl Role {
    /// Returns the name for the cluster.
    fn name(self) -> String {
        let name = match self {
            Self::Viewer => "admin:viewer",
            Self::Operator => "admin:operator",
            Self::Owner => "admin:owner",
        };
        name.to_owned()
    }
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct PersonList {
    /// Only this person.
    name: String,
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

pub(super) async fn list(context: Context, query: PersonList) -> Result<Page<People>, Failure> {
    let PersonList { name, limit, next } = query;
    let found: People = context.cluster().list_people(ListPeopleRequest { name }).await?.into_inner().into();
    let (people, next) = page_of(found.people, limit, &next, |person| person.name.clone())?;
    Ok(Page { list: People { people, console_url: found.console_url }, next })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NewPerson {
    /// The name with which the person signs in.
    name: String,
    /// What the person may do.
    role: Role,
}

pub(super) fn add(_: &Context, NewPerson { name, role }: NewPerson) -> Change {
    let role = role.name();
    Change::SetPerson(SetPersonRequest { name, role, add: true, link: true, ..SetPersonRequest::default() })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PersonChange {
    /// The name of the person to change.
    name: String,
    /// Without it, the role stays as it is.
    #[serde(default)]
    role: Option<Role>,
    /// Whether the person may not sign in.
    #[serde(default)]
    disabled: Option<bool>,
}

pub(super) fn set(_: &Context, PersonChange { name, role, disabled }: PersonChange) -> Change {
    let role = role.map(Role::name).unwrap_or_default();
    Change::SetPerson(SetPersonRequest { name, role, disabled, ..SetPersonRequest::default() })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PersonName {
    /// The name of the person.
    name: String,
}

pub(super) fn create_link(_: &Context, PersonName { name }: PersonName) -> Change {
    Change::SetPerson(SetPersonRequest { name, link: true, ..SetPersonRequest::default() })
}

pub(super) fn remove_second_factor(_: &Context, PersonName { name }: PersonName) -> Change {
    Change::SetPerson(SetPersonRequest { name, remove_second_factor: true, ..SetPersonRequest::default() })
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct TokenList {
    /// Whose tokens. Without it, your own. Only owners see those of others.
    person: String,
    /// Everybody's.
    all: bool,
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

pub(super) async fn list_tokens(context: Context, query: TokenList) -> Result<Page<ApiTokens>, Failure> {
    let TokenList { person, all, limit, next } = query;
    let request = ListApiTokensRequest { person, all };
    let found: ApiTokens = context.cluster().list_api_tokens(request).await?.into_inner().into();
    let name = |token: &ApiToken| format!("{} {}", token.person, token.name);
    let (tokens, next) = page_of(found.tokens, limit, &next, name)?;
    Ok(Page { list: ApiTokens { tokens }, next })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NewToken {
    /// What the token is for. Unique among the tokens of a person.
    name: String,
    /// At most the role of the person. Without it: `viewer`.
    #[serde(default)]
    role: Role,
    /// Whether it only reads TAXII, whatever `role` says.
    #[serde(default)]
    taxii_only: bool,
    /// For how long it is valid. 0: 90 days.
    #[serde(default)]
    ttl_seconds: u64,
    /// Whose it is. Without it, your own. Only owners create tokens for others.
    #[serde(default)]
    person: String,
}

pub(super) fn create_token(_: &Context, request: NewToken) -> Change {
    let NewToken { name, role, taxii_only, ttl_seconds, person } = request;
    let role = if taxii_only { "taxii".to_owned() } else { role.name() };
    Change::CreateApiToken(CreateApiTokenRequest { name, person, role, ttl_seconds })
}
