//! The functions that expressions can call.

mod json;
mod network;
mod pairs;
mod text;
mod time;
mod xml;

pub(in crate::logs) use network::{parse_address, parse_prefix};

use super::{
    scope::Scope,
    value::{Failure, List, Outcome, Value},
};
use std::{borrow::Cow, fmt};

/// Most arguments of a function.
const MAX_ARGUMENTS: usize = 8;

/// The type of a value, as far as the compiler knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Any,
    Nil,
    Bool,
    Number,
    Text,
    Time,
    Duration,
    List,
    Map,
}

#[derive(Debug)]
pub(super) struct Function {
    pub(super) name: &'static str,
    pub(super) parameters: &'static [Kind],
    /// Number of parameters at the end that are optional.
    pub(super) optional: usize,
    pub(super) result: Kind,
    /// Whether the result depends only on the arguments.
    pub(super) is_pure: bool,
    pub(super) call: for<'a> fn(&mut Arguments<'a>, &Scope<'a>) -> Outcome<'a>,
}

/// Functions of `CrowdSec` that need its database or the network, which packs cannot use.
const UNAVAILABLE: &[&str] = &[
    "CrowdsecCTI",
    "GeoIPASNEnrich",
    "GeoIPEnrich",
    "GeoIPRangeEnrich",
    "GetActiveDecisionsCount",
    "GetActiveDecisionsTimeLeft",
    "GetDecisionsCount",
    "GetDecisionsSinceCount",
    "Hostname",
    "LookupHost",
];

/// Returns the function with this name.
///
/// Errors: there is none, or packs cannot use it.
pub(super) fn find(name: &str) -> Result<&'static Function, String> {
    let all = [
        json::FUNCTIONS,
        network::FUNCTIONS,
        pairs::FUNCTIONS,
        text::FUNCTIONS,
        time::FUNCTIONS,
        xml::FUNCTIONS,
    ];
    let found = all.into_iter().flatten().find(|function| function.name == name);
    found.ok_or_else(|| match UNAVAILABLE.contains(&name) {
        true => {
            format!("the function {name} needs CrowdSec's database or the network, which packs cannot use")
        }
        false => format!("there is no function {name}"),
    })
}

impl Kind {
    /// Whether a value of this type is accepted where `needed` is required.
    pub(super) fn fits(self, needed: Self) -> bool {
        self == needed || self == Self::Any || needed == Self::Any
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Any => "any value",
            Self::Nil => "nil",
            Self::Bool => "true or false",
            Self::Number => "a number",
            Self::Text => "a text",
            Self::Time => "a time",
            Self::Duration => "a duration",
            Self::List => "a list",
            Self::Map => "a map",
        })
    }
}

/// The arguments of a call. Each can be taken once.
#[derive(Debug, Default)]
pub(super) struct Arguments<'a> {
    values: [Value<'a>; MAX_ARGUMENTS],
    count: usize,
}

impl<'a> Arguments<'a> {
    pub(super) fn push(&mut self, value: Value<'a>) -> Result<(), Failure> {
        *self.values.get_mut(self.count).ok_or(Failure::Limit)? = value;
        self.count += 1;
        Ok(())
    }

    const fn count(&self) -> usize {
        self.count
    }

    fn take(&mut self, index: usize) -> Value<'a> {
        self.values.get_mut(index).map(std::mem::take).unwrap_or_default()
    }

    fn text(&mut self, index: usize) -> Result<Cow<'a, str>, Failure> {
        self.take(index).into_text()
    }

    fn list(&mut self, index: usize) -> Result<List<'a>, Failure> {
        self.take(index).into_list()
    }

    fn int(&mut self, index: usize) -> Result<i64, Failure> {
        self.take(index).int()
    }
}
