//! Correlations, which count the events of other rules.

use super::{condition::Count, counts::Limit, file::CorrelationEntry};
use crate::logs::ItemError;
use serde_norway::Value;
use std::{collections::BTreeMap, time::Duration};

/// Longest period in which judges count events.
const MAX_FLEET_TIMESPAN: Duration = Duration::from_secs(3_600);

/// How the events of rules are counted.
#[derive(Debug, Clone)]
pub(super) struct Correlation {
    /// The names of the fields by which events are grouped. Each rule may use other names.
    pub(super) group_by: Vec<String>,
    /// The field whose distinct values are counted.
    pub(super) value: Option<String>,
    pub(super) threshold: u64,
    pub(super) timespan: Duration,
    aliases: BTreeMap<String, BTreeMap<String, String>>,
}

impl Correlation {
    /// Checks a correlation.
    ///
    /// Errors: its type or condition is not supported.
    pub(super) fn read(entry: CorrelationEntry) -> Result<Self, ItemError> {
        let field = match entry.condition.get("field") {
            Some(Value::String(field)) => Some(field.clone()),
            Some(_) => return Err(ItemError::new("field:", "`field` takes the name of one field")),
            None => None,
        };
        match (entry.kind.as_str(), &field) {
            ("event_count", None) | ("value_count", Some(_)) => {}
            ("event_count", Some(_)) => {
                return Err(ItemError::new("field:", "`field` needs `type: value_count`"));
            }
            ("value_count", None) => {
                return Err(ItemError::new("condition:", "`value_count` needs a `field` in its condition"));
            }
            (kind, _) => {
                let what = format!(
                    "correlations of type `{kind}` are not supported: event_count and value_count are"
                );
                return Err(ItemError::new("type:", what));
            }
        }
        Ok(Self {
            group_by: entry.group_by.as_slice().to_vec(),
            value: field,
            threshold: threshold(&entry.condition)?,
            timespan: timespan(&entry.timespan)?,
            aliases: entry.aliases,
        })
    }

    /// Returns the correlation for the count of an older rule.
    ///
    /// Errors: there is no valid `timeframe`.
    pub(super) fn of_count(count: Count, timeframe: Option<&Value>) -> Result<Self, ItemError> {
        let Some(timeframe) = timeframe.and_then(Value::as_str) else {
            return Err(ItemError::new("condition:", "a count needs a `timeframe`, such as 5m"));
        };
        Ok(Self {
            group_by: count.group_by.into_iter().collect(),
            value: count.field,
            threshold: count.threshold,
            timespan: timespan(timeframe)?,
            aliases: BTreeMap::new(),
        })
    }

    /// Returns the name of a `group-by` field in a rule. `references` are the names of the rule.
    pub(super) fn field_in<'a>(&'a self, field: &'a str, references: &[String]) -> &'a str {
        let names = self.aliases.get(field);
        let alias = names.and_then(|names| references.iter().find_map(|reference| names.get(reference)));
        alias.map_or(field, String::as_str)
    }

    /// Returns the limit for counting on this host, or `None` if the judges can count. They can only group events
    /// by source.
    ///
    /// Errors: the number is too large for this host.
    pub(super) fn limit(&self, is_by_source_alone: bool) -> Result<Option<Limit>, String> {
        if is_by_source_alone && self.timespan <= MAX_FLEET_TIMESPAN {
            return Ok(None);
        }
        let threshold = usize::try_from(self.threshold).ok().filter(|count| *count <= Limit::MAX_THRESHOLD);
        let threshold = threshold.ok_or_else(|| {
            let max = Limit::MAX_THRESHOLD;
            format!("it counts up to {max} events, unless it groups by the source alone and within an hour")
        })?;
        Ok(Some(Limit { threshold, timespan: self.timespan }))
    }
}

/// Parses a condition such as `gte: 10` or `gt: 9`.
fn threshold(condition: &BTreeMap<String, Value>) -> Result<u64, ItemError> {
    let mut limits = condition.iter().filter(|(key, _)| *key != "field");
    let limit = match (limits.next(), limits.next()) {
        (Some((key, value)), None) => match key.as_str() {
            "gte" => value.as_u64(),
            "gt" => value.as_u64().and_then(|value| value.checked_add(1)),
            _ => None,
        },
        _ => None,
    };
    let what =
        "the condition takes `gte` or `gt` with a number above 0: what is missing or rare cannot be counted";
    limit.filter(|limit| *limit > 0).ok_or_else(|| ItemError::new("condition:", what))
}

/// Parses a number with a unit: `s`, `m`, `h` or `d`.
fn timespan(text: &str) -> Result<Duration, ItemError> {
    let seconds =
        [('s', 1), ('m', 60), ('h', 3_600), ('d', 86_400)].into_iter().find_map(|(unit, seconds)| {
            let number: u64 = text.strip_suffix(unit)?.trim().parse().ok()?;
            number.checked_mul(seconds)
        });
    let timespan =
        seconds.map(Duration::from_secs).filter(|time| !time.is_zero() && *time <= Limit::MAX_TIMESPAN);
    timespan.ok_or_else(|| {
        let what = format!("{text:?} is no timespan: write a number and s, m, h or d, such as 5m, up to 7d");
        ItemError::new(text, what)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(yaml: &str) -> Result<Correlation, String> {
        let entry = serde_norway::from_str(yaml).map_err(|error| error.to_string())?;
        Correlation::read(entry).map_err(|error| error.what)
    }

    #[test]
    fn judges_count_by_source_and_within_an_hour_and_hosts_the_rest() {
        let limit = |timespan: &str, is_by_source| {
            let yaml = format!("{{type: event_count, rules: a, timespan: {timespan}, condition: {{gt: 9}}}}");
            let correlation = read(&yaml).unwrap();
            assert_eq!(correlation.threshold, 10);
            correlation.limit(is_by_source).unwrap()
        };
        assert_eq!(limit("5m", true), None);
        assert_eq!(limit("60m", true), None);
        let day = Limit { threshold: 10, timespan: Duration::from_secs(86_400) };
        assert_eq!([limit("1d", true), limit("24h", false)], [Some(day), Some(day)]);
    }

    #[test]
    fn a_correlation_that_cannot_be_counted_is_refused_with_the_reason() {
        for (yaml, expected) in [
            ("{type: temporal, rules: a, timespan: 5m}", "`temporal` are not supported"),
            ("{type: event_count, rules: a, timespan: 5m, condition: {lt: 3}}", "`gte` or `gt`"),
            ("{type: event_count, rules: a, timespan: 5m, condition: {gte: 0}}", "above 0"),
            ("{type: event_count, rules: a, timespan: 5 years, condition: {gte: 1}}", "no timespan"),
            (
                "{type: event_count, rules: a, timespan: 99999999999999999999d, condition: {gte: 1}}",
                "no timespan",
            ),
            ("{type: value_count, rules: a, timespan: 5m, condition: {gte: 3}}", "needs a `field`"),
            ("{type: event_count, rules: a, timespan: 5m, condition: {gte: 3, field: user}}", "value_count"),
            ("{type: event_count, rules: a}", "timespan"),
        ] {
            let error = read(yaml).unwrap_err();
            assert!(error.contains(expected), "{yaml}: {error}");
        }
    }

    #[test]
    fn a_field_has_another_name_where_an_alias_says_so() {
        let yaml = "{type: event_count, rules: [a, b], group-by: ip, timespan: 1h, condition: {gte: 2}, aliases: {ip: {a: c-ip, b: addr}}}";
        let correlation = read(yaml).unwrap();
        let field = |rule: &str| correlation.field_in("ip", &["id".to_owned(), rule.to_owned()]).to_owned();
        assert_eq!([field("a"), field("b"), field("c")], ["c-ip", "addr", "ip"]);
    }
}
