//! The local sender of a host's traffic.

use serde::Serialize;
use std::fmt;

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Owner {
    /// A name or a number.
    pub user: String,
    /// A systemd unit, `container:NAME`, or empty.
    pub unit: String,
    /// The name that the program gives itself, or empty.
    pub program: String,
}

impl Owner {
    /// Reads the owner that a sensor has written into a sign, which has no program.
    #[must_use]
    pub fn of_sensor(text: &str) -> Option<Self> {
        let text = text.strip_prefix("user ")?;
        let (user, unit) = text.split_once(" in ").unwrap_or((text, ""));
        Some(Self { user: user.to_owned(), unit: unit.to_owned(), program: String::new() })
    }

    /// Whether user and unit are equal. One script starts many programs.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        self.user == other.user && self.unit == other.unit
    }

    /// Whether this is the name of its user or unit. That of a program does not count, since malware can choose it.
    #[must_use]
    pub fn is_named(&self, name: &str) -> bool {
        self.user == name || self.unit == name
    }

    /// Returns the narrowest name that lasts. Scopes end with their sessions, and cron runs the jobs of all users.
    #[must_use]
    pub fn name(&self) -> &str {
        let is_vague = self.unit.ends_with(".scope")
            || matches!(self.unit.as_str(), "" | "cron.service" | "crond.service");
        if is_vague { &self.user } else { &self.unit }
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "user {}", self.user)?;
        if !self.unit.is_empty() {
            write!(f, " in {}", self.unit)?;
        }
        if !self.program.is_empty() {
            write!(f, " ({})", self.program)?;
        }
        Ok(())
    }
}
