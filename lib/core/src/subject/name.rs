//! Names of accounts and hosts.

use serde::{Deserialize, Serialize};

/// Longest name in bytes. An e-mail address has at most 254 (RFC 5321 section 4.5.3.1.3), the name of a host 253.
pub const MAX_SUBJECT_NAME: usize = 256;

/// The name of an account or a host. It may contain any character, because strangers choose the accounts that they try.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct SubjectName(Box<str>);

/// A name that is empty or too long.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the name of an account or a host has 1 to 256 bytes")]
pub struct BadSubjectName;

impl SubjectName {
    /// Checks the length of a name.
    ///
    /// Errors: [`BadSubjectName`].
    pub fn new(name: &str) -> Result<Self, BadSubjectName> {
        if (1..=MAX_SUBJECT_NAME).contains(&name.len()) { Ok(Self(name.into())) } else { Err(BadSubjectName) }
    }

    /// Returns a name that was valid when it was stored.
    pub fn from_stored(name: String) -> Self {
        Self(name.into())
    }

    /// Returns the name as it was reported. To show it, use the text of its [`super::Subject`].
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for SubjectName {
    type Error = BadSubjectName;

    fn try_from(name: String) -> Result<Self, BadSubjectName> {
        Self::new(&name)
    }
}

impl From<SubjectName> for String {
    fn from(name: SubjectName) -> Self {
        name.0.into()
    }
}
