//! Patterns that operators add to those of this module. Another crate reads and compiles them.

use super::{AttackSet, BodyFormat};
use crate::kind::RuleId;
use std::fmt;

/// A part of a request, which is searched while it is read because it is not stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestPart<'a> {
    Method,
    /// The path, without the question mark and what follows.
    Path,
    Query,
    /// The value of the header with this name.
    Header(&'a [u8]),
    /// The beginning of the body.
    Body(BodyFormat),
}

/// The conditions that the parts of a request have met, by numbers that [`RequestPatterns`] gave them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MetConditions(Vec<u64>);

impl MetConditions {
    /// Most conditions of one request. Requests that meet more are made to do so.
    const MAX: usize = 1_024;

    pub fn insert(&mut self, condition: u64) {
        if let Err(at) = self.0.binary_search(&condition)
            && self.0.len() < Self::MAX
        {
            self.0.insert(at, condition);
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = u64> {
        self.0.iter().copied()
    }
}

/// Patterns for requests. A pattern consists of conditions on several parts.
pub trait RequestPatterns: fmt::Debug + Send + Sync {
    /// Adds the conditions that a part of a request meets. The time is linear in the length of the part.
    fn inspect(&self, part: RequestPart<'_>, text: &[u8], met: &mut MetConditions);

    /// Returns the attacks whose conditions are all met. Conditions that other patterns gave are ignored.
    fn attacks(&self, met: &MetConditions) -> AttackSet;

    /// Returns the packs' rules whose patterns match, each once, as for [`Self::attacks`].
    fn rules(&self, met: &MetConditions) -> Vec<RuleId>;
}
