//! Reads the configuration of nginx: its sites, and the directives with which NetGuard's lines are not safe.
//!
//! nginx takes "not blocked" for "authorised", and applies only the innermost `auth_request`.

mod blocks;
mod conflicts;
mod files;
mod harm;
mod includes;
mod servers;
mod statements;
#[cfg(test)]
mod tests;

pub use conflicts::Lines;
pub use files::Configuration;
pub use harm::{Conflict, Harm};
pub use servers::Server;
pub use statements::{Statement, statements};

/// The main file of nginx in the packages of all distributions.
pub const USUAL_FILE: &str = "/etc/nginx/nginx.conf";
