//! `netguard init`, `join`, `restore`, `recover`, `status`, `stop` and `leave`: sets a host up as a member of a fleet, and starts its roles.
//!
//! Invariant: each step looks at what exists and adds only what is missing, so that a command can be repeated, also after an
//! interruption.

mod address;
mod applied;
mod aside;
mod claim;
mod diagnosis;
mod entering;
mod fallback;
mod finding;
mod first_host;
mod foreground;
mod format;
mod health;
pub(crate) mod hook;
mod host;
mod init;
mod join;
mod known_addresses;
mod leave;
mod mail;
pub(crate) mod member;
mod migrate;
pub(crate) mod old_settings;
mod processes;
mod question;
mod record;
mod recover;
mod remedy;
mod restore;
mod rights;
mod secret_file;
mod service;
mod services;
mod settings_file;
mod setup;
mod starting;
mod state;
mod status;

pub(crate) use address::of_this_host as own_address;
pub(crate) use host::Place;
pub(crate) use init::Init;
pub(crate) use join::Join;
pub(crate) use leave::Leave;
pub(crate) use migrate::Migrate;
pub(crate) use recover::Recover;
pub(crate) use restore::Restore;
pub(crate) use services::Services;
pub(crate) use starting::{InFleet, UnitStep};
pub use state::StateName;
pub(crate) use status::Status;
