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
    /// Returns only the token, so that `$(netguard token create …)` works.
    fn text(&self, _: u64) -> String {
        crate::escape::one_line(&self.token).into_owned()
    }
}

impl View for Tokens {
    fn text(&self, now: u64) -> String {
        let rows = self.tokens.iter().map(|token| {
            [
                token.id.clone(),
                if token.ephemeral { format!("{} (ephemeral)", token.role) } else { token.role.clone() },
                token.state.clone(),
                token.name.clone(),
                token.used_by.clone(),
                ago(token.created_at_us, now),
                if token.state == "open" { time_left(token.expires_at_us, now) } else { String::new() },
                token.created_by.clone(),
                format!("{}/{}", token.spent, token.uses),
            ]
        });
        table(["TOKEN", "ROLE", "STATE", "NAME", "USED BY", "CREATED", "LEFT", "BY", "USES"], rows)
    }
}

pub(super) async fn execute(
    command: TokenCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command {
        TokenCommand::Create { role, uses, ephemeral, name, ttl } => {
            let request = CreateTokenRequest {
                role: role.clone(),
                name,
                ttl_seconds: ttl.unwrap_or(0),
                uses: uses.unwrap_or(0),
                ephemeral,
            };
            // A repeated request would leave a second valid token, which nobody has seen.
            let created = cluster
                .call(Retry::Never, async |mut client| client.create_token(request.clone()).await)
                .await?;
            let created = NewToken { role, ..created.into() };
            if uses.is_some_and(|uses| uses != created.uses) {
                return Err(Failure::Refused("--uses needs an upgrade of all coordinators".to_owned()));
            }
            if ephemeral && created.command.is_empty() {
                return Err(Failure::Refused("--ephemeral needs an upgrade of all coordinators".to_owned()));
            }
            if output.format == Format::Table {
                introduce(&created, output);
            }
            output.show(&created)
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

/// Prints the command for the new host, and the line above the token.
pub(super) fn introduce(created: &NewToken, output: &mut Output<'_>) {
    let NewToken { id, role, uses, command, .. } = created;
    if !command.is_empty() {
        let place = if *uses == 1 { "the" } else { "each" };
        let heading = format!("Run this on {place} new host, and paste the token when it prompts for one:");
        for line in [&heading, "", &format!("  {command}"), ""] {
            output.remark(line);
        }
    }
    let hosts = if *uses == 1 { format!("one {role}") } else { format!("{uses} {role}s") };
    let left = time_left(created.expires_at_us, output.now());
    output.remark(&format!("token {id} for {hosts}, valid for {left} and shown only once:"));
}
