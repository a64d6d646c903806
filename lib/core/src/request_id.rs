//! The id of a request that changes the ledger.

use serde::{Deserialize, Serialize};

/// 128 random bits drawn by the client. A request that is sent repeatedly is applied once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RequestId(pub u128);
