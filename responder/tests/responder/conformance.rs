//! Makes the conformance suite available under the name that the tests use.

#![allow(unreachable_pub, unused_imports, reason = "shared by several tests")]

pub use netguard_responder::conformance::*;
