//! Conditions on a single value.

use super::{needed_texts::NeededTexts, pattern::Pattern, regular_expression::RegularExpression};
use netguard_core::net::{Prefix, parse_address};

/// A condition on the value of a field.
#[derive(Debug, Clone)]
pub(super) enum Check {
    Text(Pattern),
    Expression(RegularExpression),
    Network(Prefix),
    Number(Comparison, f64),
    /// Whether the field has a value at all.
    HasValue(bool),
}

/// How a number is compared with the one in the rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Comparison {
    Greater,
    GreaterOrEqual,
    Less,
    LessOrEqual,
}

impl Check {
    /// Whether a value meets the condition. A missing field has an empty value.
    pub(super) fn is_met(&self, value: &[u8]) -> bool {
        if let Self::HasValue(expected) = self {
            return value.is_empty() != *expected;
        }
        !value.is_empty()
            && match self {
                Self::Text(pattern) => pattern.is_match(value),
                Self::Expression(expression) => expression.is_match(value),
                Self::Network(network) => {
                    let address = std::str::from_utf8(value).ok().and_then(|text| parse_address(text).ok());
                    address.is_some_and(|address| network.contains(address))
                }
                Self::Number(comparison, limit) => {
                    let number = std::str::from_utf8(value).ok().and_then(|text| text.parse::<f64>().ok());
                    number.is_some_and(|number| comparison.holds(number, *limit))
                }
                Self::HasValue(_) => true,
            }
    }

    /// Returns texts, one of which every matching value contains.
    pub(super) fn needed_texts(&self) -> Option<NeededTexts> {
        match self {
            Self::Text(pattern) => NeededTexts::new([pattern.longest_text()]),
            Self::Expression(expression) => NeededTexts::new(expression.texts().iter().cloned()),
            Self::Network(_) | Self::Number(..) | Self::HasValue(_) => None,
        }
    }
}

impl Comparison {
    fn holds(self, number: f64, limit: f64) -> bool {
        match self {
            Self::Greater => number > limit,
            Self::GreaterOrEqual => number >= limit,
            Self::Less => number < limit,
            Self::LessOrEqual => number <= limit,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sigma::pattern::Position;

    #[test]
    fn a_missing_value_meets_only_the_condition_that_there_is_none() {
        let any = Check::Text(Pattern::new("*", Position::Whole, false));
        for (check, expected) in [
            (Check::HasValue(false), [true, false]),
            (Check::HasValue(true), [false, true]),
            (any, [false, true]),
            (Check::Number(Comparison::Less, 5.0), [false, true]),
        ] {
            assert_eq!([check.is_met(b""), check.is_met(b"4")], expected, "{check:?}");
        }
    }

    #[test]
    fn numbers_and_networks_are_compared_by_value() {
        let over = Check::Number(Comparison::GreaterOrEqual, 500.0);
        assert_eq!(
            [&b"499"[..], b"500", b"1e3", b"x"].map(|value| over.is_met(value)),
            [false, true, true, false]
        );
        let local = Check::Network("192.0.2.0/24".parse().unwrap());
        assert_eq!(
            [&b"192.0.2.7"[..], b"198.51.100.1", b"192.0.2"].map(|value| local.is_met(value)),
            [true, false, false]
        );
    }
}
