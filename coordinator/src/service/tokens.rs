//! Creates and revokes join tokens.

use super::{
    Service,
    error::ServiceError,
    text::{escape_input, given},
    writer::{ChangeContext, Written},
};
use crate::caller::Caller;
use netguard_core::identity::{Role, TokenUses};
use netguard_daemon::identity::JoinToken;
use netguard_ledger::{Command, CountedToken, Outcome, Token, TokenId, TokenState};
use netguard_proto::v1;

/// The default lifetime of a token: enough to install a host, and too short to be useful to somebody who finds it in a
/// shell history.
const DEFAULT_TTL_SECONDS: u64 = 3600;

/// The programs that a token enrols.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TokenRole {
    /// A sensor and a responder.
    Host,
    Only(Role),
}

/// The token to create. 0 stands for a default.
#[derive(Debug)]
pub(crate) struct TokenOrder {
    pub(crate) role: TokenRole,
    /// The id that a single host gets.
    pub(crate) name: Option<String>,
    pub(crate) ttl_seconds: u64,
    pub(crate) uses: u32,
    pub(crate) ephemeral: bool,
    /// The host whose place the machine takes that uses it.
    pub(crate) replaces: Option<String>,
}

impl Service {
    pub(crate) async fn create_token(
        &self,
        by: ChangeContext,
        request: v1::CreateTokenRequest,
    ) -> Result<v1::CreateTokenResponse, ServiceError> {
        let v1::CreateTokenRequest { role, name, ttl_seconds, uses, ephemeral } = request;
        let (role, name) = (joining_role(&role)?, given(name));
        self.issue_token(by, TokenOrder { role, name, ttl_seconds, uses, ephemeral, replaces: None }).await
    }

    /// Creates a token. This is the only time that its secret appears; the ledger stores a hash.
    pub(super) async fn issue_token(
        &self,
        by: ChangeContext,
        order: TokenOrder,
    ) -> Result<v1::CreateTokenResponse, ServiceError> {
        let TokenOrder { role, name, ttl_seconds, uses, ephemeral, replaces } = order;
        let token = JoinToken::generate(self.shared.ring.presented().agents.spki_sha256())
            .ok_or_else(|| ServiceError::internal("the operating system returned no random numbers"))?;
        let (id, secret_sha256) = (TokenId(token.id), token.secret_hash());
        let ttl_seconds = if ttl_seconds == 0 { DEFAULT_TTL_SECONDS } else { ttl_seconds };
        let (role, with_responder) = match role {
            TokenRole::Host => (Role::Sensor, true),
            TokenRole::Only(role) => (role, false),
        };
        let counts_hosts = with_responder || ephemeral || uses > 0 || role == Role::Coordinator;
        let uses = TokenUses { limit: uses.max(1), spent: 0, with_responder, ephemeral };
        let create = if counts_hosts {
            let new = Box::new(CountedToken { id, secret_sha256, role, name, ttl_seconds, uses });
            match replaces {
                Some(name) => Command::Host { name, command: netguard_ledger::HostCommand::Replace(new) },
                None => Command::CountedTokenCreate(new),
            }
        } else {
            Command::TokenCreate { id, secret_sha256, role, name, ttl_seconds }
        };
        let Outcome::Token { id, expires_at } = self.writer("token.create", by).commit(create).await?.1
        else {
            return Err(ServiceError::internal("the ledger did not create the token"));
        };
        // Pods enrol with their service accounts, so a token is for a host that cannot reach the names of pods. A
        // further coordinator has to reach them all the same.
        let external = self.shared.ring.services().external.as_ref().filter(|_| role != Role::Coordinator);
        let server = external.unwrap_or(&self.shared.node.advertise_agents);
        let mut servers = vec![server.to_string()];
        if external.is_none() {
            servers.extend(self.shared.consensus.cluster().borrow().agent_addresses());
        }
        let token = if counts_hosts { token.with_servers(&servers) } else { token };
        // Each of these prompts for the token, since an argument would show in the list of processes. `-` makes a host
        // that has an identity prompt too.
        let command = match (role, counts_hosts) {
            _ if with_responder => "sudo netguard join -".to_owned(),
            (Role::Coordinator, _) => "sudo netguard join --coordinator -".to_owned(),
            (_, true) => format!("sudo netguard-{role} enroll"),
            (_, false) => format!("sudo netguard-{role} enroll --server {server}"),
        };
        Ok(v1::CreateTokenResponse {
            token: token.to_string(),
            id: id.to_string(),
            expires_at: expires_at.as_micros(),
            command,
            role: uses.role_name(role).to_owned(),
            uses: uses.limit,
        })
    }

    pub(crate) async fn list_tokens(
        &self,
        _: &Caller,
        _: v1::ListTokensRequest,
    ) -> Result<v1::ListTokensResponse, ServiceError> {
        Ok(v1::ListTokensResponse { tokens: self.ledger().tokens().map(Into::into).collect() })
    }

    pub(crate) async fn revoke_token(
        &self,
        by: ChangeContext,
        request: v1::RevokeTokenRequest,
    ) -> Result<Written, ServiceError> {
        let id = parse_token_id(&request.id)?;
        let ledger = self.ledger();
        let counts_hosts = ledger.token(id).is_some_and(|token| token.uses.is_some());
        match ledger.token(id).map(|token| &token.state) {
            None => return Err(ServiceError::not_found(format!("there is no token {id}"))),
            Some(TokenState::Used { .. }) if counts_hosts => {}
            Some(TokenState::Used { by, .. }) => {
                return Err(ServiceError::precondition(format!(
                    "token {id} is already used: {by} joined with it; revoke that agent instead"
                )));
            }
            Some(TokenState::Expired) => {
                return Err(ServiceError::precondition(format!("token {id} has already expired")));
            }
            Some(TokenState::Open | TokenState::Revoked { .. }) => {}
        }
        self.writer("token.revoke", by)
            .commit_and_describe(Command::TokenRevoke { id }, |outcome| match outcome {
                Outcome::Unchanged => format!("token {id} is already revoked"),
                _ => format!("token {id} is revoked"),
            })
            .await
    }
}

/// Parses the public half of a token, which is 16 hex digits. Accepts the whole token too, and uses its public half.
fn parse_token_id(typed: &str) -> Result<TokenId, ServiceError> {
    if let Ok(token) = typed.parse::<JoinToken>() {
        return Ok(TokenId(token.id));
    }
    let hex = typed.len() == 16 && typed.bytes().all(|b| b.is_ascii_hexdigit());
    hex.then(|| u64::from_str_radix(typed, 16).ok().map(TokenId)).flatten().ok_or_else(|| {
        ServiceError::invalid("a token's id is 16 hex digits, as `netguard token list` shows it")
    })
}

/// Parses the role of an agent that is to join. The ledger decides which roles can.
fn joining_role(name: &str) -> Result<TokenRole, ServiceError> {
    if name == Token::HOST {
        return Ok(TokenRole::Host);
    }
    name.parse().map(TokenRole::Only).map_err(|_| {
        ServiceError::invalid(format!(
            "`{}` cannot join with a token: host, sensor, responder, decoy, relay, console or coordinator can",
            escape_input(name)
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_identified_by_its_public_half_or_the_whole_token() {
        let token = JoinToken::generate([7; 32]).unwrap();
        assert_eq!(parse_token_id(&token.to_string()).unwrap(), TokenId(token.id));
        assert_eq!(parse_token_id(&TokenId(token.id).to_string()).unwrap(), TokenId(token.id));
        for bad in ["", "1", "+00000000000000f", "zzzzzzzzzzzzzzzz", "00000000000000001"] {
            assert!(parse_token_id(bad).is_err(), "{bad:?}");
        }
    }
}
