//! From packets to decisions: which decisions attacks lead to, and that harmless traffic that resembles them leads to
//! none.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test: a panic is its report")]

mod bounce;
mod broadcast;
mod connection;
mod device_logins;
mod floods;
mod fragments;
mod honeytokens;
mod limits;
mod link;
mod listed;
mod many_sources;
mod messages;
mod outbound;
mod patient_logins;
mod protocols;
mod scans;
mod scene;
mod services;
mod signs;
mod slow_http;
mod spoofed;
mod sweeps;
mod web;

use netguard_testkit::packets;
