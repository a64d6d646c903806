//! Websites that challenge their visitors while they are too busy.

use super::{Mode, PolicyError};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Each site is a row in the report of every responder.
pub const MAX_SITES: usize = 256;
const MAX_PATHS: usize = 64;

/// The rate limit of a website.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Site {
    /// How many requests a second one host serves to visitors who have not solved the challenge. Without it, requests are only counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub requests_per_second: Option<u32>,
    /// By default `enforce`, whatever the mode of the policy is. `simulate` only counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<Mode>,
    /// Paths that contain one of these are challenged even while the site is calm.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub always: Vec<String>,
    /// Paths that begin with one of these are neither challenged nor limited.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub never: Vec<String>,
    /// Where visitors get help, such as a mail address. The page of the challenge shows it.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub contact: String,
}

impl Site {
    pub(super) fn validate(&self, name: &str) -> Result<(), PolicyError> {
        let are_paths = |paths: &[String]| {
            paths.len() <= MAX_PATHS && paths.iter().all(|it| it.starts_with('/') && !it.contains(['*', '?']))
        };
        let paths = "up to 64 paths that begin with a slash, without `*` and `?`";
        let checks = [
            ("", is_site_pattern(name), "a host name such as example.org or '*.example.org' as its name"),
            (
                ".requests_per_second",
                self.requests_per_second.is_none_or(|it| (1..=100_000).contains(&it)),
                "1 to 100000",
            ),
            (".always", are_paths(&self.always), paths),
            (".never", are_paths(&self.never), paths),
            (
                ".contact",
                self.contact.len() <= 100 && !self.contact.contains(char::is_control),
                "a line of at most 100 bytes",
            ),
        ];
        PolicyError::of_first(&format!("sites.{name}"), &checks)
    }
}

pub(super) fn is_site_pattern(pattern: &str) -> bool {
    let is_label = |label: &str| {
        !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    pattern == "*"
        || pattern.len() <= 253 && pattern.strip_prefix("*.").unwrap_or(pattern).split('.').all(is_label)
}
