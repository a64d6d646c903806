//! Creates, lists and revokes the API tokens with which programs use the REST API.

use super::{
    Service,
    error::ServiceError,
    people::{no_random_numbers, own_or_named},
    text::parse_role,
    writer::{ChangeContext, Written},
};
use crate::{
    caller::Caller,
    sign_in::{Secret, SecretKind},
};
use netguard_cluster::wall_clock;
use netguard_core::{identity::Role, time::Timestamp};
use netguard_ledger::{
    Command, PeopleCommand,
    people::{ApiToken, People, TAXII_ROLE},
};
use netguard_proto::{convert::wire_time, v1};

/// How long a token is valid by default.
const TTL_SECONDS: u64 = 90 * 86_400;

impl Service {
    /// Creates a token of a person, or of the caller if `person` is empty. Its secret appears only in the answer.
    pub(crate) async fn create_api_token(
        &self,
        by: ChangeContext,
        request: v1::CreateApiTokenRequest,
    ) -> Result<v1::CreateApiTokenResponse, ServiceError> {
        let v1::CreateApiTokenRequest { name, person, role, ttl_seconds } = request;
        let role = match role.as_str() {
            TAXII_ROLE => None,
            "" => Some(Role::AdminViewer),
            role => Some(parse_role(role)?),
        };
        let person = own_or_named(&by.caller, person, "create API tokens for others")?;
        self.check_account_change(&by.caller)?;
        // A token must not create one that may do more than itself.
        if let Some(role) = role.filter(|role| *role > by.caller.role()) {
            return Err(ServiceError::forbidden(format!(
                "your role is {}: it cannot create an API token with the role {role}",
                by.caller.role()
            )));
        }
        let secret = Secret::generate(SecretKind::ApiToken).ok_or_else(no_random_numbers)?;
        let ttl_seconds = if ttl_seconds == 0 { TTL_SECONDS } else { ttl_seconds };
        let command = match role {
            Some(role) => {
                PeopleCommand::CreateApiToken { name, person, role, secret: secret.hash(), ttl_seconds }
            }
            None => PeopleCommand::CreateTaxiiToken { name, person, secret: secret.hash(), ttl_seconds },
        };
        self.writer("api_token.create", by).commit(Command::People(command)).await?;
        let token = self.ledger().people().api_token(&secret.hash()).cloned();
        let token = token.ok_or_else(|| ServiceError::precondition("the API token was revoked meanwhile"))?;
        Ok(v1::CreateApiTokenResponse { token: secret.into_text(), created: Some(write_api_token(token)) })
    }

    /// Lists the tokens of a person, or everybody's.
    pub(crate) async fn list_api_tokens(
        &self,
        caller: &Caller,
        request: v1::ListApiTokensRequest,
    ) -> Result<v1::ListApiTokensResponse, ServiceError> {
        let v1::ListApiTokensRequest { person, all } = request;
        let person = match all {
            true if caller.role() == Role::AdminOwner => None,
            true => return Err(ServiceError::forbidden("only an owner may list the API tokens of others")),
            false => Some(own_or_named(caller, person, "list the API tokens of others")?),
        };
        let tokens = list(self.ledger().people(), person.as_deref(), wall_clock::now());
        Ok(v1::ListApiTokensResponse { tokens: tokens.into_iter().map(write_api_token).collect() })
    }

    pub(crate) async fn revoke_api_token(
        &self,
        by: ChangeContext,
        request: v1::RevokeApiTokenRequest,
    ) -> Result<Written, ServiceError> {
        let v1::RevokeApiTokenRequest { name, person, .. } = request;
        let person = own_or_named(&by.caller, person, "revoke the API tokens of others")?;
        self.check_account_change(&by.caller)?;
        let described = format!("the API token {name} of {person} is revoked");
        let command = Command::People(PeopleCommand::RevokeApiToken { name, person });
        self.writer("api_token.revoke", by).commit_and_describe(command, |_| described).await
    }
}

/// Returns the tokens by person and name, with the role that each gives now.
fn list(people: &People, person: Option<&str>, now: Timestamp) -> Vec<ApiToken> {
    let selected = people.api_tokens().filter(|token| token.expires_at > now);
    let selected = selected.filter(|token| person.is_none_or(|person| token.person == person));
    let mut tokens: Vec<ApiToken> = selected
        .map(|token| {
            let of_person = people.get(&token.person).map_or(token.role, |person| person.role);
            ApiToken { role: token.role.min(of_person), ..token.clone() }
        })
        .collect();
    tokens.sort_by(|a, b| (&a.person, &a.name).cmp(&(&b.person, &b.name)));
    tokens
}

/// Converts an API token, without its secret.
fn write_api_token(token: ApiToken) -> v1::ApiToken {
    let ApiToken { name, person, role, created_at, expires_at, used_at, taxii_only } = token;
    v1::ApiToken {
        name,
        person,
        role: if taxii_only { TAXII_ROLE } else { role.name() }.to_owned(),
        created_at: created_at.as_micros(),
        expires_at: expires_at.as_micros(),
        last_used_at: wire_time(used_at),
    }
}
