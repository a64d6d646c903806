//! Reads nftables sets, as `nft list` prints them or a file for `nft -f` defines them.

mod json;
mod text;
mod tokens;

pub(super) use json::read as read_json;
pub(super) use text::read;

use crate::reader::Purpose;

/// Why an element is rejected.
const CONCATENATION: &str = "a concatenation cannot be blocked as a source";
const ENDING: &str = "it ends within a second";
const OTHER_VERDICT: &str =
    "an element of a map whose value is another one than `drop` (for an allowlist: `accept`)";

/// Returns the value that an element of a map must have to be in a list for this purpose.
const fn verdict(purpose: Purpose) -> &'static str {
    match purpose {
        Purpose::Block | Purpose::Feed => "drop",
        Purpose::Allow => "accept",
    }
}
