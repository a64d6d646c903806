//! Parses the selections of `detection:`.

use super::{
    expression::Expression, field::Field, log_source::LogSource, modifiers::Modifiers, pattern::Position,
};
use crate::logs::ItemError;
use serde_norway::{Mapping, Value};
use std::sync::Arc;

/// Parses a selection. In a map, all fields have to match. In a list, one entry has to match. A text is a keyword.
///
/// Errors: the first error, with the text that causes it.
pub(super) fn read_selection(value: &Value, source: &LogSource) -> Result<Arc<Expression>, ItemError> {
    match value {
        Value::Mapping(fields) => read_fields(fields, source),
        Value::Sequence(entries) => {
            let entries = entries.iter().map(|entry| match entry {
                Value::Mapping(fields) => read_fields(fields, source),
                Value::Sequence(_) => Err(ItemError::new("", "a list in a list is no selection")),
                keyword => read_values("", keyword, source),
            });
            joined(entries.collect::<Result<_, _>>()?, Expression::Any)
        }
        keyword => read_values("", keyword, source),
    }
}

fn read_fields(fields: &Mapping, source: &LogSource) -> Result<Arc<Expression>, ItemError> {
    let fields = fields.iter().map(|(key, value)| match key.as_str() {
        Some(key) => read_values(key, value, source),
        None => Err(ItemError::new("", "the name of a field is a text")),
    });
    joined(fields.collect::<Result<_, _>>()?, Expression::All)
}

/// Parses the values of a field. `key` is its name with the modifiers. Without a name, the values are keywords.
fn read_values(key: &str, value: &Value, source: &LogSource) -> Result<Arc<Expression>, ItemError> {
    let problem =
        |what: String| ItemError::new(key, if key.is_empty() { what } else { format!("{key}: {what}") });
    let mut parts = key.split('|');
    let name = parts.next().unwrap_or_default();
    let mut modifiers = Modifiers::parse(parts).map_err(problem)?;
    let field = match name {
        "" => {
            modifiers.set_position(Position::Anywhere);
            Field::Line
        }
        name => {
            Field::find(name, source).ok_or_else(|| problem("these logs have no such field".to_owned()))?
        }
    };
    let values = match value {
        Value::Sequence(values) => values.as_slice(),
        value => std::slice::from_ref(value),
    };
    let mut expressions = Vec::with_capacity(values.len());
    for value in values {
        let checks = modifiers.checks(value).map_err(problem)?.into_iter();
        let checks = checks.map(|check| Arc::new(Expression::Field(field.clone(), check)));
        expressions.push(joined(checks.collect(), Expression::Any)?);
    }
    joined(expressions, if modifiers.needs_all { Expression::All } else { Expression::Any })
}

fn joined(
    parts: Vec<Arc<Expression>>,
    join: fn(Vec<Arc<Expression>>) -> Expression,
) -> Result<Arc<Expression>, ItemError> {
    if parts.is_empty() {
        return Err(ItemError::new("", "an empty selection fits every line"));
    }
    Ok(Expression::join(parts, join))
}
