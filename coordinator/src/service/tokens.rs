//! Creates and revokes join tokens.

use super::{
    Service,
    error::ServiceError,
    writer::{ChangeContext, Written},
};
use netguard_core::{
    identity::{Role, TokenUses},
    time::Timestamp,
};
use netguard_daemon::identity::JoinToken;
use netguard_ledger::{Command, CountedToken, Outcome, Token, TokenId, TokenState};

/// The default lifetime of a token: enough to install a host, and too short to be useful to somebody who finds it in a
/// shell history.
const DEFAULT_TTL_SECONDS: u64 = 3600;

/// A token that was just created.
#[derive(Debug)]
pub(crate) struct NewToken {
    /// The whole token. This is the only time that its secret appears; the ledger stores a hash.
    pub(crate) token: JoinToken,
    pub(crate) id: TokenId,
    pub(crate) expires_at: Timestamp,
    /// The command line for the new host.
    pub(crate) command: String,
    pub(crate) role: &'static str,
    pub(crate) uses: u32,
}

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
        order: TokenOrder,
    ) -> Result<NewToken, ServiceError> {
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
        let server = &self.shared.node.advertise_agents;
        let mut servers = self.shared.consensus.cluster().borrow().agent_addresses();
        servers.push(server.to_string());
        let token = if counts_hosts { token.with_servers(&servers) } else { token };
        // Each of these prompts for the token, since an argument would show in the list of processes. `-` makes a host
        // that has an identity prompt too.
        let command = match (role, counts_hosts) {
            _ if with_responder => "sudo netguard join -".to_owned(),
            (Role::Coordinator, _) => "sudo netguard join --coordinator -".to_owned(),
            (_, true) => format!("sudo netguard-{role} enroll"),
            (_, false) => format!("sudo netguard-{role} enroll --server {server}"),
        };
        Ok(NewToken { token, id, expires_at, command, role: uses.role_name(role), uses: uses.limit })
    }

    pub(crate) fn tokens(&self) -> Vec<Token> {
        self.ledger().tokens().cloned().collect()
    }

    pub(crate) async fn revoke_token(&self, by: ChangeContext, id: TokenId) -> Result<Written, ServiceError> {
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
pub(crate) fn parse_token_id(typed: &str) -> Result<TokenId, ServiceError> {
    if let Ok(token) = typed.parse::<JoinToken>() {
        return Ok(TokenId(token.id));
    }
    let hex = typed.len() == 16 && typed.bytes().all(|b| b.is_ascii_hexdigit());
    hex.then(|| u64::from_str_radix(typed, 16).ok().map(TokenId)).flatten().ok_or_else(|| {
        ServiceError::invalid("a token's id is 16 hex digits, as `netguard-admin token list` shows it")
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
