//! Tests of plans, and of their packs beside fail2ban.

#![allow(clippy::unwrap_used, reason = "a panic here is the report")]

mod filters;
mod plans;
