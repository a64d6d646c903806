//! Applies operators to values.

use super::{
    structure::difference,
    tree::Operator,
    value::{Failure, List, Outcome, Value},
};
use netguard_core::time::Timestamp;
use std::{cmp::Ordering, time::Duration};

/// Longest text in bytes that an operator creates.
pub(super) const MAX_TEXT: usize = 1 << 20;
/// Most entries of a range.
const MAX_RANGE: i64 = 100_000;

/// Whether the result of an operator is true or false.
pub(super) const fn is_test(operator: Operator) -> bool {
    !matches!(
        operator,
        Operator::Range
            | Operator::Add
            | Operator::Subtract
            | Operator::Multiply
            | Operator::Divide
            | Operator::Remainder
            | Operator::Power
            | Operator::Else
    )
}

/// Tests two values.
pub(super) fn test(operator: Operator, left: &Value<'_>, right: &Value<'_>) -> Result<bool, Failure> {
    let texts = || match (left, right) {
        (Value::Text(left), Value::Text(right)) => Ok((&**left, &**right)),
        _ => Err(Failure::Type),
    };
    Ok(match operator {
        Operator::Equal => left.equals(right),
        Operator::NotEqual => !left.equals(right),
        Operator::Less => left.compare(right)? == Ordering::Less,
        Operator::LessOrEqual => left.compare(right)? != Ordering::Greater,
        Operator::Greater => left.compare(right)? == Ordering::Greater,
        Operator::GreaterOrEqual => left.compare(right)? != Ordering::Less,
        Operator::In => left.is_in(right)?,
        Operator::Contains => texts().map(|(text, part)| text.contains(part))?,
        Operator::StartsWith => texts().map(|(text, part)| text.starts_with(part))?,
        Operator::EndsWith => texts().map(|(text, part)| text.ends_with(part))?,
        _ => return Err(Failure::Type),
    })
}

/// Computes a value from two others.
pub(super) fn compute<'a>(operator: Operator, left: Value<'a>, right: Value<'a>) -> Outcome<'a> {
    match (operator, left, right) {
        (Operator::Add, Value::Text(left), Value::Text(right)) => {
            if left.len() + right.len() > MAX_TEXT {
                return Err(Failure::Limit);
            }
            let mut text = left.into_owned();
            text.push_str(&right);
            Ok(Value::from(text))
        }
        (Operator::Range, Value::Int(from), Value::Int(to)) => {
            if to.saturating_sub(from) >= MAX_RANGE {
                return Err(Failure::Limit);
            }
            Ok(Value::List(List::Values((from..=to).map(Value::Int).collect())))
        }
        (Operator::Subtract, Value::Time(left), Value::Time(right)) => {
            Ok(Value::Duration(difference(left, right)))
        }
        (Operator::Add, Value::Time(at), Value::Duration(micros))
        | (Operator::Add, Value::Duration(micros), Value::Time(at)) => Ok(Value::Time(shift(at, micros))),
        (Operator::Subtract, Value::Time(at), Value::Duration(micros)) => {
            Ok(Value::Time(shift(at, micros.saturating_neg())))
        }
        (Operator::Add, Value::Duration(left), Value::Duration(right)) => {
            Ok(Value::Duration(left.saturating_add(right)))
        }
        (Operator::Subtract, Value::Duration(left), Value::Duration(right)) => {
            Ok(Value::Duration(left.saturating_sub(right)))
        }
        (_, Value::Int(left), Value::Int(right)) => compute_int(operator, left, right),
        (_, left, right) => compute_float(operator, left.float()?, right.float()?),
    }
}

fn shift(at: Timestamp, micros: i64) -> Timestamp {
    let duration = Duration::from_micros(micros.unsigned_abs());
    if micros < 0 { at.saturating_sub(duration) } else { at.saturating_add(duration) }
}

fn compute_int<'a>(operator: Operator, left: i64, right: i64) -> Outcome<'a> {
    let number = match operator {
        Operator::Add => left.wrapping_add(right),
        Operator::Subtract => left.wrapping_sub(right),
        Operator::Multiply => left.wrapping_mul(right),
        Operator::Remainder => left.checked_rem(right).ok_or(Failure::Type)?,
        _ => return compute_float(operator, left as f64, right as f64),
    };
    Ok(Value::Int(number))
}

fn compute_float<'a>(operator: Operator, left: f64, right: f64) -> Outcome<'a> {
    let number = match operator {
        Operator::Add => left + right,
        Operator::Subtract => left - right,
        Operator::Multiply => left * right,
        Operator::Divide => left / right,
        Operator::Power => left.powf(right),
        _ => return Err(Failure::Type),
    };
    Ok(Value::Float(number))
}
