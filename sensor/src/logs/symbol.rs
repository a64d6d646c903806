//! The names of logs, programs and hosts.

use std::sync::Arc;

/// A name that many lines share.
pub type Symbol = Arc<str>;
