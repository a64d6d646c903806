//! The pure core of NetGuard: the types and rules that all programs share.
//!
//! It has no IO, no async code, no clock and no randomness. `now` and hash seeds are arguments, so that a
//! replay of the same packets, evidence or commands gives the same result on every machine. `Cargo.toml` and
//! `clippy.toml` enforce this.
//!
//! * [`evidence`], [`conversations`], [`logs`], [`web`]: what sensors measure
//! * [`decision`]: what the cluster decided; [`change`]: the form in which responders receive it
//! * [`policy`]: the table of detection kinds, and the operator's settings
//! * [`rules`]: packs of further kinds
//! * [`content`]: rule packs, indicator sets and models for sensors, named by their digests
//! * [`rollout`]: canary rollouts: the choice of canaries, and when to promote or revert
//! * [`known_peers`]: peers with which a host has long exchanged data, and the guard that keeps automatic
//!   decisions from blocking several of them
//! * [`event`]: the event stream, its JSON and its words
//! * [`exposed`]: the addresses and ports of Kubernetes Services
//! * [`feed`]: lists of what others know to be bad
//! * [`decoy`], [`honeytoken`]: services and secrets that no honest client uses
//! * [`attack`]: the techniques of MITRE ATT&CK
//! * [`location`]: the country and the network of an address
//! * [`alert`]: events → alerts, and which messages about them are due
//! * [`plan`]: desired and actual firewall state → actions
//! * [`forward_auth`]: whether a client of a reverse proxy is blocked or throttled
//! * [`rate`]: rate limits
//! * [`signature`]: what the packets of a flood have in common
//! * [`shard`]: which coordinator owns a subject

pub mod alert;
pub mod attack;
pub mod audit_chain;
pub mod balance;
pub mod change;
pub mod content;
pub mod conversations;
pub mod decision;
pub mod decoy;
pub mod escape;
pub mod event;
pub mod evidence;
pub mod exposed;
pub mod feed;
pub mod forward_auth;
pub mod honeytoken;
pub mod identity;
pub mod kind;
pub mod known_peers;
pub mod location;
pub mod logs;
pub mod net;
pub mod output;
pub mod percent;
pub mod plan;
pub mod plural;
pub mod pod;
pub mod policy;
pub mod rate;
pub mod request_id;
pub mod rollout;
pub mod rules;
pub mod screening;
pub mod shard;
pub mod sign;
pub mod signature;
pub mod standing;
pub mod subject;
pub mod time;
pub mod trace;
pub mod web;
