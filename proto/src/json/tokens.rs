//! Join tokens.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

/// A token that was just created. Its secret appears only here.
#[derive(Debug, Serialize, JsonSchema)]
pub struct NewToken {
    pub token: String,
    pub id: String,
    pub role: String,
    pub expires_at: Option<String>,
    pub expires_at_us: u64,
    /// The number of hosts that can join with it.
    pub uses: u32,
    /// The command line for the new host.
    pub command: String,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Token {
    pub id: String,
    pub role: String,
    pub name: String,
    pub state: String,
    pub used_by: String,
    pub created_by: String,
    pub created_at: Option<String>,
    pub created_at_us: u64,
    pub expires_at: Option<String>,
    pub expires_at_us: u64,
    /// The number of hosts that can join with it.
    pub uses: u32,
    /// The number of hosts that have joined.
    pub spent: u32,
    /// Whether its hosts leave by themselves.
    pub ephemeral: bool,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Tokens {
    pub tokens: Vec<Token>,
}

impl From<v1::CreateTokenResponse> for NewToken {
    fn from(created: v1::CreateTokenResponse) -> Self {
        let v1::CreateTokenResponse { token, id, expires_at: expires_at_us, command, role, uses } = created;
        Self {
            token,
            id,
            role,
            expires_at: format_iso(expires_at_us),
            expires_at_us,
            uses: uses.max(1),
            command,
        }
    }
}

impl From<v1::Token> for Token {
    fn from(token: v1::Token) -> Self {
        Self {
            uses: token.uses.max(1),
            spent: token.spent.max(u32::from(token.state == "used")),
            ephemeral: token.ephemeral,
            id: token.id,
            role: token.role,
            name: token.name,
            state: token.state,
            used_by: token.used_by,
            created_by: token.created_by,
            created_at: format_iso(token.created_at),
            created_at_us: token.created_at,
            expires_at: format_iso(token.expires_at),
            expires_at_us: token.expires_at,
        }
    }
}

impl From<v1::ListTokensResponse> for Tokens {
    fn from(list: v1::ListTokensResponse) -> Self {
        Self { tokens: list.tokens.into_iter().map(Token::from).collect() }
    }
}
