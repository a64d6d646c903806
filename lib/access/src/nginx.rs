//! Reads the configuration of nginx: its sites, and the directives with which NetGuard's lines are not safe.

pub mod block_files;
mod blocks;
mod conflicts;
mod files;
mod harm;
mod includes;
mod servers;
mod site_files;
mod statements;
#[cfg(test)]
mod tests;

pub use conflicts::Lines;
pub use files::Configuration;
pub use harm::{Conflict, Harm};
pub use servers::Server;
pub use site_files::SiteFile;
pub use statements::{Statement, statements};

/// The main file of nginx in the packages of all distributions.
pub const USUAL_FILE: &str = "/etc/nginx/nginx.conf";
/// The file with the code of the hook, beside the main file.
pub const SCRIPT: &str = "netguard-hook.lua";
/// The file with the lines for nginx without Lua, beside the main file.
pub const BLOCKS_SNIPPET: &str = "netguard-blocks.conf";
/// How sites include that file. nginx would not start without a file whose name has no wildcard.
const BLOCKS_PATTERN: &str = "netguard-blocks[.]conf";
