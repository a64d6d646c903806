//! `token`: creates, lists and revokes join tokens.

use super::change;
use crate::{
    Failure,
    args::TokenCommand,
    cluster::{Cluster, Retry},
    moment::{ago, time_left},
    output::{Format, Output, View, table},
};
use netguard_proto::{
    json::{NewToken, Tokens},
    v1::{CreateTokenRequest, ListTokensRequest, RevokeTokenRequest, preview_request::Change},
};

impl View for NewToken {
    /// Returns only the token, so that `$(netguard-admin token create …)` works.
    fn text(&self, _: u64) -> String {
        crate::escape::one_line(&self.token).into_owned()
    }
}

impl View for Tokens {
    fn text(&self, now: u64) -> String {
        let rows = self.tokens.iter().map(|token| {
            [
                token.id.clone(),
                token.role.clone(),
                token.state.clone(),
                token.name.clone(),
                token.used_by.clone(),
                ago(token.created_at_us, now),
                if token.state == "open" { time_left(token.expires_at_us, now) } else { String::new() },
                token.created_by.clone(),
            ]
        });
        table(["TOKEN", "ROLE", "STATE", "NAME", "USED BY", "CREATED", "LEFT", "BY"], rows)
    }
}

pub(super) async fn execute(
    command: TokenCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command {
        TokenCommand::Create { role, name, ttl } => {
            let request = CreateTokenRequest { role: role.clone(), name, ttl_seconds: ttl.unwrap_or(0) };
            // A repeated request would leave a second valid token, which nobody has seen.
            let created = cluster
                .call(Retry::Never, async |mut client| client.create_token(request.clone()).await)
                .await?;
            if output.format == Format::Table {
                let left = time_left(created.expires_at, output.now());
                output.remark(&format!(
                    "token {} for one {role}, valid for {left} and shown only once:",
                    created.id
                ));
            }
            output.show(&NewToken::new(role, created))
        }
        TokenCommand::List => {
            let listed = cluster
                .call(Retry::Safe, async |mut client| client.list_tokens(ListTokensRequest {}).await)
                .await?;
            output.show(&Tokens::from(listed))
        }
        TokenCommand::Revoke { id } => {
            let request = RevokeTokenRequest { id };
            change::make(Retry::Safe, Change::RevokeToken(request), cluster, output).await
        }
    }
}
