//! Version 5: the types that differ from version 4. Requests and outcomes are stored as there.

mod ledger;

pub(crate) use ledger::*;
