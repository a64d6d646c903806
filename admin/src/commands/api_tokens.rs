//! `api-tokens`: manages the tokens with which programs use the REST API.

use super::{change, request::new_request_id};
use crate::{
    Failure,
    args::ApiTokenCommand,
    cluster::{Cluster, Retry},
    moment::{ago, time_left},
    output::{Format, Output, View, table},
};
use netguard_proto::{
    json::{ApiTokens, NewApiToken},
    v1::{CreateApiTokenRequest, ListApiTokensRequest, RevokeApiTokenRequest, preview_request::Change},
};

impl View for ApiTokens {
    fn text(&self, now: u64) -> String {
        let rows = self.tokens.iter().map(|token| {
            [
                token.name.clone(),
                token.person.clone(),
                token.role.clone(),
                ago(token.last_used_at_us, now),
                time_left(token.expires_at_us, now),
            ]
        });
        table(["API TOKEN", "PERSON", "ROLE", "LAST USE", "LEFT"], rows)
    }
}

impl View for NewApiToken {
    /// Returns only the token, so that `$(netguard api-tokens create …)` works.
    fn text(&self, _: u64) -> String {
        crate::escape::one_line(&self.token).into_owned()
    }
}

pub(super) async fn execute(
    command: Option<ApiTokenCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command.unwrap_or(ApiTokenCommand::List) {
        ApiTokenCommand::Create { name, person, role, taxii_only, ttl } => {
            let role = if taxii_only { "taxii" } else { role.name() };
            let (role, ttl_seconds) = (role.to_owned(), ttl.unwrap_or_default());
            let request = CreateApiTokenRequest { name, person, role, ttl_seconds };
            // A repeated request would be refused, and the token in the first answer lost.
            let created = cluster
                .call(Retry::Never, async |mut client| client.create_api_token(request.clone()).await)
                .await?;
            let created = NewApiToken::from(created);
            if output.format == Format::Table {
                let left = time_left(created.created.expires_at_us, output.now());
                output.remark(&format!(
                    "API token {} of {}, valid for {left} and shown only once:",
                    created.created.name, created.created.person
                ));
            }
            output.show(&created)
        }
        ApiTokenCommand::List => {
            let request = ListApiTokensRequest { person: String::new(), all: true };
            let listed = cluster
                .call(Retry::Safe, async |mut client| client.list_api_tokens(request.clone()).await)
                .await?;
            output.show(&ApiTokens::from(listed))
        }
        ApiTokenCommand::Revoke { name, person } => {
            let request = RevokeApiTokenRequest { name, person, request_id: new_request_id()? };
            change::make(Retry::Safe, Change::RevokeApiToken(request), cluster, output).await
        }
    }
}
