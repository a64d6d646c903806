//! The things in the ledger that expire.

use netguard_core::{decision::DecisionId, identity::TokenId, net::Prefix};

/// Something that expires.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Expiry {
    Decision(DecisionId),
    /// The displayed claim on a decision that has others.
    Claim(DecisionId),
    Allowlist(Prefix),
    Token(TokenId),
}
