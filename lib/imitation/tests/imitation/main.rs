//! The protocols, with real clients and with bytes that no real client sends.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

mod clients;
mod decoy;
mod intent;
mod limits;
mod ssh;
