//! Checks the configuration of nginx for directives with which NetGuard's `auth_request` is not safe.
//!
//! nginx takes "not blocked" for "authorised", and applies only the innermost `auth_request`.

mod conflicts;
mod files;
mod includes;
mod statements;
#[cfg(test)]
mod tests;

pub use conflicts::{Conflict, Harm, Lines};
pub use files::Configuration;
pub use statements::{Statement, statements};

/// The main file of nginx in the packages of all distributions.
pub const USUAL_FILE: &str = "/etc/nginx/nginx.conf";
