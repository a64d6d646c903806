//! Join tokens.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    /// A token that was just created. Its secret appears only here.
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct NewToken from created: v1::CreateTokenResponse {
        pub token: String,
        pub id: String,
        pub role: String,
        pub expires_at: Option<String> = format_iso(created.expires_at),
        pub expires_at_us: u64 = created.expires_at,
        /// The number of hosts that can join with it.
        pub uses: u32 = created.uses.max(1),
        /// The command line for the new host. It prompts for the token, which is never one of its arguments.
        pub command: String,
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Token from token: v1::Token where {
        let is_used = token.state == "used";
    } {
        pub id: String,
        pub role: String,
        pub name: String,
        pub state: String,
        pub used_by: String,
        pub created_by: String,
        pub created_at: Option<String> = format_iso(token.created_at),
        pub created_at_us: u64 = token.created_at,
        pub expires_at: Option<String> = format_iso(token.expires_at),
        pub expires_at_us: u64 = token.expires_at,
        /// The number of hosts that can join with it.
        pub uses: u32 = token.uses.max(1),
        /// The number of hosts that have joined.
        pub spent: u32 = token.spent.max(is_used.into()),
        /// Whether its hosts leave by themselves.
        pub ephemeral: bool,
    }
}

shown! {
    #[derive(Debug, Serialize, JsonSchema)]
    pub struct Tokens from list: v1::ListTokensResponse {
        pub tokens: Vec<Token> = list.tokens.into_iter().map(Token::from).collect(),
    }
}
