//! The names of the rules in packs, as small values.

use super::UnknownKind;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::{
    collections::BTreeMap,
    fmt,
    str::FromStr,
    sync::{Mutex, PoisonError},
};

/// Longest name of a rule in bytes. The longest in CrowdSec's hub has 56.
pub const MAX_RULE_NAME: usize = 96;

/// The name of a rule in a pack, such as `acme/bad-bot`.
///
/// Each name is stored once and never freed, so that its id is a pointer. Ids are compared, ordered, hashed, stored
/// and sent by their names: which names the process has stored so far changes no result. Names that sensors report
/// stay texts until a pack in force has them, see [`crate::rules::RuleSet`], so that nobody can fill the memory
/// with names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RuleId(&'static &'static str);

static NAMES: Mutex<BTreeMap<&'static str, RuleId>> = Mutex::new(BTreeMap::new());

impl RuleId {
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.0
    }

    /// Returns the name within the pack, such as `bad-bot`. Several packs may have the same rule.
    #[must_use]
    pub fn name_in_pack(self) -> &'static str {
        self.name().split_once('/').map_or("", |(_, name)| name)
    }

    /// Whether a text can be the name of a rule. Stores nothing, so any text may be checked.
    #[must_use]
    pub fn is_valid(text: &str) -> bool {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
        let is_part = |part: &str| !part.is_empty() && part.bytes().all(is_allowed);
        text.len() <= MAX_RULE_NAME && text.contains('/') && text.split('/').all(is_part)
    }

    /// Returns the id of a name that was valid for the program that wrote it.
    pub(super) fn from_name(name: &str) -> Self {
        let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = names.get(name) {
            return *known;
        }
        let name: &'static str = Box::leak(name.into());
        let id = Self(Box::leak(Box::new(name)));
        names.insert(name, id);
        id
    }
}

impl FromStr for RuleId {
    type Err = UnknownKind;

    fn from_str(text: &str) -> Result<Self, UnknownKind> {
        if Self::is_valid(text) { Ok(Self::from_name(text)) } else { Err(UnknownKind::new(text)) }
    }
}

impl fmt::Debug for RuleId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl fmt::Display for RuleId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl Serialize for RuleId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for RuleId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|name| Self::from_name(&name))
    }
}
