//! Parses `condition:`, such as `selection and not 1 of filter_*`. In older rules, a count may follow after `|`.

use super::{
    expression::Expression,
    pattern::{Pattern, Position},
};
use std::{collections::BTreeMap, sync::Arc};

/// Longest condition in bytes, and deepest nesting of its parentheses.
const MAX_BYTES: usize = 4_096;
const MAX_DEPTH: usize = 32;

/// The selections of `detection:` by name.
pub(super) type Selections = BTreeMap<String, Arc<Expression>>;

/// The count of an older rule: `| count(field) by group > 10`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Count {
    /// The field whose distinct values are counted.
    pub(super) field: Option<String>,
    pub(super) group_by: Option<String>,
    /// The number that is an attack.
    pub(super) threshold: u64,
}

/// Parses a condition.
///
/// Errors: the first error.
pub(super) fn parse(text: &str, selections: &Selections) -> Result<(Arc<Expression>, Option<Count>), String> {
    if text.len() > MAX_BYTES {
        return Err(format!("the condition has more than {MAX_BYTES} bytes"));
    }
    let words = split_words(text);
    let mut parser = Parser { words: &words, selections, depth: 0 };
    let expression = parser.any()?;
    let count = match parser.words {
        [] => None,
        ["|", count @ ..] => Some(parse_count(count)?),
        [word, ..] => return Err(format!("`{word}` is not expected here in the condition")),
    };
    Ok((expression, count))
}

/// Splits a condition at spaces. Parentheses and bars become separate words.
fn split_words(text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for mut word in text.split_whitespace() {
        while let Some(at) = word.find(['(', ')', '|']) {
            let (before, after) = word.split_at(at);
            let (mark, after) = after.split_at(1);
            words.extend([before, mark].into_iter().filter(|word| !word.is_empty()));
            word = after;
        }
        words.extend(Some(word).filter(|word| !word.is_empty()));
    }
    words
}

struct Parser<'a> {
    /// The words that are not parsed yet.
    words: &'a [&'a str],
    selections: &'a Selections,
    depth: usize,
}

impl Parser<'_> {
    fn any(&mut self) -> Result<Arc<Expression>, String> {
        let mut parts = vec![self.all()?];
        while self.skip("or") {
            parts.push(self.all()?);
        }
        Ok(Expression::join(parts, Expression::Any))
    }

    fn all(&mut self) -> Result<Arc<Expression>, String> {
        let mut parts = vec![self.one()?];
        while self.skip("and") {
            parts.push(self.one()?);
        }
        Ok(Expression::join(parts, Expression::All))
    }

    fn one(&mut self) -> Result<Arc<Expression>, String> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(format!("the condition is nested more than {MAX_DEPTH} times"));
        }
        let [word, rest @ ..] = self.words else { return Err("the condition ends too early".to_owned()) };
        self.words = rest;
        let expression = match word.to_ascii_lowercase().as_str() {
            "not" => Arc::new(Expression::Not(self.one()?)),
            "(" => {
                let inner = self.any()?;
                if !self.skip(")") {
                    return Err("a parenthesis in the condition is not closed".to_owned());
                }
                inner
            }
            "1" | "any" if self.skip("of") => self.several(Expression::Any)?,
            "all" if self.skip("of") => self.several(Expression::All)?,
            _ => {
                let selection = self.selections.get(*word);
                selection
                    .ok_or_else(|| format!("the condition names `{word}`, which is no selection"))?
                    .clone()
            }
        };
        self.depth -= 1;
        Ok(expression)
    }

    /// Parses the selections of `1 of` or `all of`: `them`, or a name with wildcards.
    fn several(&mut self, join: fn(Vec<Arc<Expression>>) -> Expression) -> Result<Arc<Expression>, String> {
        let [word, rest @ ..] = self.words else { return Err("the condition ends after `of`".to_owned()) };
        self.words = rest;
        let pattern = Pattern::new(word, Position::Whole, true);
        let is_meant = |name: &str| match *word {
            "them" => !name.starts_with('_'),
            _ => pattern.is_match(name.as_bytes()),
        };
        let meant = self.selections.iter().filter(|(name, _)| is_meant(name));
        let meant: Vec<_> = meant.map(|(_, selection)| selection.clone()).collect();
        if meant.is_empty() {
            return Err(format!("the condition names `{word}`, which no selection fits"));
        }
        Ok(Expression::join(meant, join))
    }

    /// Skips a word if it is the next one. Returns whether it was.
    fn skip(&mut self, word: &str) -> bool {
        match self.words {
            [next, rest @ ..] if next.eq_ignore_ascii_case(word) => {
                self.words = rest;
                true
            }
            _ => false,
        }
    }
}

/// Parses the count after the bar: `count() by field > 10`.
fn parse_count(words: &[&str]) -> Result<Count, String> {
    let unsupported = || format!("`| {}` is not supported: count with a correlation rule", words.join(" "));
    let (field, rest) = match words {
        ["count", "(", ")", rest @ ..] => (None, rest),
        ["count", "(", field, ")", rest @ ..] => (Some((*field).to_owned()), rest),
        _ => return Err(unsupported()),
    };
    let (group_by, rest) = match rest {
        ["by", field, rest @ ..] => (Some((*field).to_owned()), rest),
        _ => (None, rest),
    };
    let limit = rest.concat();
    let (digits, more) = match limit.strip_prefix(">=") {
        Some(digits) => (digits, 0),
        None => (limit.strip_prefix('>').ok_or_else(unsupported)?, 1),
    };
    let threshold = digits.parse::<u64>().ok().and_then(|number| number.checked_add(more));
    let threshold = threshold.filter(|threshold| *threshold > 0).ok_or_else(unsupported)?;
    Ok(Count { field, group_by, threshold })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sigma::{check::Check, field::Field};

    /// Returns selections with a fixed result for every line.
    fn selections(values: &[(&str, bool)]) -> Selections {
        let selection = |value: bool| Arc::new(Expression::Field(Field::Line, Check::HasValue(value)));
        values.iter().map(|(name, value)| ((*name).to_owned(), selection(*value))).collect()
    }

    fn is_met(condition: &str) -> Result<bool, String> {
        use crate::{logs::LineInput, sigma::record::Record};
        let selections = selections(&[("yes", true), ("no", false), ("yes_too", true), ("_hidden", false)]);
        let (expression, _) = parse(condition, &selections)?;
        let (text, at) = (&b"x"[..], netguard_core::time::Timestamp::default());
        let line = LineInput { text, at, program: "", log_path: "", known: None };
        Ok(expression.is_met(&Record::new(&line, None)))
    }

    #[test]
    fn not_binds_more_than_and_and_that_more_than_or() {
        for (condition, expected) in [
            ("yes", true),
            ("not no and yes", true),
            ("yes or yes and no", true),
            ("(yes or yes) and no", false),
            ("not (yes and no)", true),
            ("NOT yes OR no", false),
            ("1 of yes*", true),
            ("all of yes*", true),
            ("all of them", false),
            ("1 of them and not 1 of _*", true),
            ("any of no*", false),
        ] {
            assert_eq!(is_met(condition), Ok(expected), "{condition}");
        }
    }

    #[test]
    fn a_wrong_condition_is_refused_with_the_reason() {
        for (condition, expected) in [
            ("", "ends too early"),
            ("yes and", "ends too early"),
            ("yes no", "`no` is not expected"),
            ("(yes", "not closed"),
            ("maybe", "`maybe`, which is no selection"),
            ("1 of maybe*", "`maybe*`, which no selection fits"),
            ("yes | near no", "count with a correlation"),
            ("not ".repeat(100).as_str(), "nested"),
        ] {
            let error = is_met(condition).unwrap_err();
            assert!(error.contains(expected), "{condition}: {error}");
        }
    }

    #[test]
    fn the_counts_of_older_rules_are_read() {
        let selections = selections(&[("selection", true)]);
        let count = |text: &str| parse(text, &selections).unwrap().1.unwrap();
        let field = |name: &str| Some(name.to_owned());
        assert_eq!(
            count("selection | count() by src_ip > 10"),
            Count { field: None, group_by: field("src_ip"), threshold: 11 }
        );
        assert_eq!(
            count("selection | count(user) >=5"),
            Count { field: field("user"), group_by: None, threshold: 5 }
        );
    }
}
