//! The condition of a rule as a tree.

use super::{check::Check, field::Field, needed_texts::NeededTexts, record::Record};
use std::sync::Arc;

/// The time and memory for a regular expression, compared with those for a text.
const REGULAR_EXPRESSION_SIZE: usize = 500;

/// A combination of conditions. Parts are shared, since a rule may use a selection several times.
#[derive(Debug)]
pub(super) enum Expression {
    All(Vec<Arc<Expression>>),
    Any(Vec<Arc<Expression>>),
    Not(Arc<Expression>),
    Field(Field, Check),
}

impl Expression {
    /// Combines at least one part.
    pub(super) fn join(mut parts: Vec<Arc<Self>>, join: fn(Vec<Arc<Self>>) -> Self) -> Arc<Self> {
        match parts.pop() {
            Some(only) if parts.is_empty() => only,
            last => {
                parts.extend(last);
                Arc::new(join(parts))
            }
        }
    }

    pub(super) fn is_met(&self, record: &Record<'_>) -> bool {
        match self {
            Self::All(parts) => parts.iter().all(|part| part.is_met(record)),
            Self::Any(parts) => parts.iter().any(|part| part.is_met(record)),
            Self::Not(part) => !part.is_met(record),
            Self::Field(field, check) => record.is_met(field, check),
        }
    }

    /// Returns the greatest effort for one line, as a number of comparisons with a text.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::All(parts) | Self::Any(parts) => {
                parts.iter().fold(0, |size, part| size.saturating_add(part.size()))
            }
            Self::Not(part) => part.size(),
            Self::Field(_, Check::Expression(_)) => REGULAR_EXPRESSION_SIZE,
            Self::Field(..) => 1,
        }
    }

    /// Returns texts, one of which every matching line contains. `None` if a line can match without any text.
    pub(super) fn needed_texts(&self) -> Option<NeededTexts> {
        match self {
            Self::All(parts) => NeededTexts::of_all(parts.iter().map(|part| part.needed_texts())),
            Self::Any(parts) => NeededTexts::of_any(parts.iter().map(|part| part.needed_texts())),
            Self::Not(_) => None,
            Self::Field(field, check) => {
                let texts = check.needed_texts().filter(|_| field.is_in_line())?;
                Some(if field.has_common_values() { texts.common() } else { texts })
            }
        }
    }

    /// Whether a part of the condition is about this field.
    pub(super) fn reads(&self, field: &Field) -> bool {
        match self {
            Self::All(parts) | Self::Any(parts) => parts.iter().any(|part| part.reads(field)),
            Self::Not(part) => part.reads(field),
            Self::Field(own, _) => own == field,
        }
    }
}
