//! The ways in which a policy names addresses.

use crate::{
    identity::is_name,
    net::{AddressSet, Prefix, PublishedList},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt, str::FromStr, sync::Arc};

/// An IP address, a network, or the name of a list. Access rules also take `country:DE`, `as:64496` and a DNS name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub enum Source {
    Prefix(Prefix),
    List(String),
    Country(String),
    As(u32),
    /// All addresses that the database of locations knows.
    Located,
}

impl Source {
    /// Whether its addresses come from the database of locations.
    #[must_use]
    pub const fn is_location(&self) -> bool {
        matches!(self, Self::Country(_) | Self::As(_) | Self::Located)
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prefix(prefix) => prefix.fmt(f),
            Self::List(name) => name.fmt(f),
            Self::Country(code) => write!(f, "country:{code}"),
            Self::As(number) => write!(f, "as:{number}"),
            Self::Located => f.write_str("country:any"),
        }
    }
}

impl FromStr for Source {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let lower = text.trim().to_ascii_lowercase();
        if let Some(number) =
            lower.strip_prefix("as").and_then(|rest| rest.trim_start_matches(':').parse().ok())
        {
            return Ok(Self::As(number));
        }
        match lower.strip_prefix("country:").map(str::trim) {
            Some("any") => Ok(Self::Located),
            Some("uk") => Err("the code of the United Kingdom is GB".to_owned()),
            Some(code) if code.len() == 2 && code.bytes().all(|byte| byte.is_ascii_lowercase()) => {
                Ok(Self::Country(code.to_ascii_uppercase()))
            }
            Some(_) => Err("a country has two letters, as in country:DE".to_owned()),
            None if lower.starts_with("as:") => {
                Err("an autonomous system has a number, as in as:64496".to_owned())
            }
            None if is_name(&lower) && lower.contains(char::is_alphabetic) => Ok(Self::List(lower)),
            None => lower.parse().map(Self::Prefix).map_err(|error| error.to_string()),
        }
    }
}

impl TryFrom<String> for Source {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Source> for String {
    fn from(source: Source) -> Self {
        source.to_string()
    }
}

/// The addresses of lists, countries and autonomous systems. Clones share them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SourceRanges(pub Arc<BTreeMap<Source, AddressSet>>);

impl SourceRanges {
    #[must_use]
    pub fn get(&self, source: &Source) -> Option<&AddressSet> {
        self.0.get(source).or_else(|| match source {
            Source::List(name) => PublishedList::named(name).map(|list| &list.addresses),
            _ => None,
        })
    }

    /// Whether one of the sources has an address of the prefix.
    #[must_use]
    pub fn overlaps(&self, sources: &[Source], prefix: Prefix) -> bool {
        sources.iter().any(|source| match source {
            Source::Prefix(own) => own.overlaps(&prefix),
            named => self.get(named).is_some_and(|set| set.overlaps(prefix)),
        })
    }

    /// Returns the addresses of those sources that are known.
    pub fn union<'a>(&self, sources: impl IntoIterator<Item = &'a Source>) -> AddressSet {
        let (mut prefixes, mut sets) = (Vec::new(), Vec::new());
        for source in sources {
            match source {
                Source::Prefix(prefix) => prefixes.push(*prefix),
                named => sets.extend(self.get(named)),
            }
        }
        sets.into_iter().fold(prefixes.into_iter().collect(), |all: AddressSet, set| all.union(set))
    }
}
