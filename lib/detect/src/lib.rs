//! Turns packets and log lines into evidence. It is pure, as [`netguard_core`] is.
//!
//! * [`packet`]: bytes → headers and payload
//! * [`fragments`]: fragments → whole packets
//! * [`flow`]: headers → flows with their TCP state
//! * [`application`]: payload → fields of application protocols
//! * [`conversations`]: flows → traffic totals for each client and service
//! * [`web`]: HTTP requests → their clients, and the attacks that they attempt
//! * [`outbound`]: beacons, tunnels and uploads of our own hosts
//! * [`baseline`]: the usual traffic of our own hosts, and deviations from it
//! * [`evidence`]: flows → mergeable evidence for each subject
//! * [`logs`]: lines of known programs → logins and requests
//! * [`standing`]: logins and requests → what each address did well
//! * [`honeytokens`]: transactions and lines → uses of planted secrets

mod account_name;
pub mod application;
pub mod baseline;
pub mod conversations;
pub mod evidence;
pub mod flow;
pub mod fragments;
pub mod honeytokens;
pub mod lanes;
pub mod listed;
pub mod logins;
pub mod logs;
pub mod memory;
mod observer;
pub mod outbound;
mod pace;
pub mod packet;
pub mod standing;
pub mod web;
