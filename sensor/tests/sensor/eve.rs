//! Compares whole events with what docs/reference/outputs.md describes. Each test writes one small transaction to a
//! capture, and reads it as an operator would.
#![allow(
    clippy::unwrap_used,
    clippy::cast_possible_truncation,
    reason = "a test: a panic is its report, and lengths are what it chose"
)]

mod capture;
mod connections;
mod datagrams;
