//! Parses `detection:`, which consists of selections and a condition.

use super::{
    condition::{self, Count, Selections},
    expression::Expression,
    log_source::LogSource,
    selection::read_selection,
};
use crate::logs::ItemError;
use serde_norway::Value;
use std::{collections::BTreeMap, sync::Arc};

/// Parses the selections and the condition. For older rules, also returns their count.
///
/// Errors: the first error, with the text that causes it.
pub(super) fn read_detection(
    detection: &BTreeMap<String, Value>,
    source: &LogSource,
) -> Result<(Arc<Expression>, Option<Count>), ItemError> {
    let mut selections = Selections::new();
    for (name, value) in
        detection.iter().filter(|(name, _)| !matches!(name.as_str(), "condition" | "timeframe"))
    {
        let selection = read_selection(value, source).map_err(|error| {
            let near = if error.near.is_empty() { format!("{name}:") } else { error.near };
            ItemError::new(near, error.what)
        })?;
        selections.insert(name.clone(), selection);
    }
    let wrong = |what: String| ItemError::new("condition:", what);
    match detection.get("condition") {
        Some(Value::String(text)) => condition::parse(text, &selections).map_err(wrong),
        // Older rules have a list of conditions, one of which has to be met.
        Some(Value::Sequence(texts)) if !texts.is_empty() => {
            let mut parts = Vec::new();
            for text in texts.iter().filter_map(Value::as_str) {
                parts.push(condition::parse(text, &selections).map_err(wrong)?.0);
            }
            if parts.len() < texts.len() {
                return Err(wrong("a condition is a text".to_owned()));
            }
            Ok((Expression::join(parts, Expression::Any), None))
        }
        _ => Err(ItemError::new("detection:", "it has no `condition`")),
    }
}
