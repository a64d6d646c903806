//! Parses the Sigma rules of a pack, one document at a time.

use super::{
    correlation::Correlation,
    definition::{count_definition, definition_of_group, event_definition, family_of, is_about_source},
    detection::read_detection,
    field::Field,
    file::{CorrelationEntry, RuleEntry},
    log_source::LogSource,
    output::Output,
    pack::{SigmaPack, SigmaRule},
};
use crate::logs::{Document, ItemError, Problem};
use netguard_core::{
    kind::{MAX_RULE_NAME, RuleId},
    rules::PackRule,
};
use serde_norway::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Most comparisons that a rule needs for a line. The same limit applies to all rules of a pack together. Sigma's
/// largest rule has some 300 texts.
const MAX_RULE_SIZE: usize = 10_000;
const MAX_PACK_SIZE: usize = 200_000;
/// Number of bytes at the end of a name that distinguish rules with the same name.
const NUMBER_BYTES: usize = 5;

/// The rules of a pack whose files are being parsed.
#[derive(Debug)]
pub struct SigmaReader {
    pack: String,
    rules: Vec<ReadRule>,
    correlations: Vec<ReadCorrelation>,
    names: BTreeSet<String>,
    size: usize,
}

/// A parsed rule, and how it counts by itself.
#[derive(Debug)]
struct ReadRule {
    rule: SigmaRule,
    definition: PackRule,
    /// The names by which correlations refer to the rule: its name and its id.
    references: Vec<String>,
}

#[derive(Debug)]
struct ReadCorrelation {
    correlation: Correlation,
    definition: PackRule,
    rules: Vec<String>,
    generates: bool,
    /// The position of the rule, for errors that are found later.
    place: Problem,
}

impl SigmaReader {
    /// Whether a document is a Sigma rule or correlation. Packs may contain other documents.
    #[must_use]
    pub fn is_sigma(document: &Document<'_>) -> bool {
        document.has_key("detection") || document.has_key("correlation")
    }

    #[must_use]
    pub fn new(pack: &str) -> Self {
        Self {
            pack: pack.to_owned(),
            rules: Vec::new(),
            correlations: Vec::new(),
            names: BTreeSet::new(),
            size: 0,
        }
    }

    /// Parses a rule or a correlation.
    ///
    /// Errors: the reason why it is disabled.
    pub fn add(&mut self, document: &Document<'_>) -> Result<(), Problem> {
        let mut entry: RuleEntry = document.read()?;
        let (detection, correlation) = (entry.detection.take(), entry.correlation.take());
        let added = match (detection, correlation) {
            _ if !entry.status.is_in_use() => Err(ItemError::new(
                "status:",
                "its author has given up this rule: change its status to use it",
            )),
            (Some(detection), None) => self.add_rule(document, &entry, &detection),
            (None, Some(correlation)) => self.add_correlation(document, &entry, correlation),
            _ => Err(ItemError::new("", "a document has either `detection` or `correlation`")),
        };
        added.map_err(|error| document.problem(&error))
    }

    fn add_rule(
        &mut self,
        document: &Document<'_>,
        entry: &RuleEntry,
        detection: &BTreeMap<String, Value>,
    ) -> Result<(), ItemError> {
        let source = entry.logsource.resolve().map_err(|what| ItemError::new("logsource:", what))?;
        let (expression, count) = read_detection(detection, &source)?;
        let size = expression.size();
        if size > MAX_RULE_SIZE || self.size + size > MAX_PACK_SIZE {
            return Err(ItemError::new(
                "detection:",
                "it has too many texts and expressions, alone or with the others",
            ));
        }
        let texts = expression.needed_texts().ok_or_else(|| {
            let what = "no text has to be in a line that fits, so the rule would run on every line: add one";
            ItemError::new("condition:", what)
        })?;
        let references: Vec<String> = entry.name.iter().chain(&entry.id).cloned().collect();
        let (name, id) = self.new_name(document, entry)?;
        let count =
            count.map(|count| Correlation::of_count(count, detection.get("timeframe"))).transpose()?;
        let (output, definition) = match count {
            Some(count) => {
                let output = counted(&count, id, &source, &references);
                let output = output.map_err(|what| ItemError::new("condition:", what))?;
                let definition = count_definition(entry, &name, &count, &output);
                (output, definition)
            }
            None => {
                let is_about_source = source == LogSource::Requests || expression.reads(&Field::Source);
                let group_by = if is_about_source { vec![Field::Source] } else { Vec::new() };
                let output = Output { rule: id, group_by, value: None, threshold: 1, limit: None };
                (output, event_definition(entry, &name, is_about_source))
            }
        };
        let definition = PackRule { family: family_of(&source), ..definition };
        self.size += size;
        self.names.insert(name);
        let rule = SigmaRule { source, expression, texts, outputs: vec![output] };
        self.rules.push(ReadRule { rule, definition, references });
        Ok(())
    }

    fn add_correlation(
        &mut self,
        document: &Document<'_>,
        entry: &RuleEntry,
        correlation: CorrelationEntry,
    ) -> Result<(), ItemError> {
        let (rules, generates) = (correlation.rules.as_slice().to_vec(), correlation.generate);
        let correlation = Correlation::read(correlation)?;
        let (name, id) = self.new_name(document, entry)?;
        // The grouping is set when all its rules are known.
        let threshold = correlation.threshold;
        let output = Output { rule: id, group_by: Vec::new(), value: None, threshold, limit: None };
        let definition = count_definition(entry, &name, &correlation, &output);
        let place = document.problem(&ItemError::new("correlation:", ""));
        self.names.insert(name);
        self.correlations.push(ReadCorrelation { correlation, definition, rules, generates, place });
        Ok(())
    }

    /// Returns a unique name for a rule, and its id. The name is that of the rule or of its file.
    fn new_name(&self, document: &Document<'_>, entry: &RuleEntry) -> Result<(String, RuleId), ItemError> {
        let file = document.file().rsplit('/').next().unwrap_or_default();
        let stem = file.strip_suffix(".yml").or_else(|| file.strip_suffix(".yaml")).unwrap_or(file);
        let wanted = entry.name.as_deref().filter(|name| !name.is_empty()).unwrap_or(stem);
        let length = MAX_RULE_NAME.saturating_sub(self.pack.len() + 1 + NUMBER_BYTES);
        let allowed = |char: char| char.is_ascii_alphanumeric() || matches!(char, '_' | '-');
        let wanted: String =
            wanted.chars().map(|char| if allowed(char) { char } else { '-' }).take(length).collect();
        let numbered = (2..).map(|number| format!("{wanted}-{number}"));
        let name = std::iter::once(wanted.clone()).chain(numbered).find(|name| !self.names.contains(name));
        let name = name.unwrap_or_default();
        let id = format!("{}/{name}", self.pack).parse::<RuleId>();
        let id = id.map_err(|_| ItemError::new("name:", "its name is no name of a rule"))?;
        Ok((name, id))
    }

    /// Returns the rules that can be used, and the errors in correlations.
    #[must_use]
    pub fn finish(mut self) -> (SigmaPack, Vec<Problem>) {
        let mut problems = Vec::new();
        let mut definitions = Vec::new();
        // A rule that exists only for a correlation does not count by itself, even if the correlation is disabled.
        let counted: BTreeSet<String> = self
            .correlations
            .iter()
            .filter(|correlation| !correlation.generates)
            .flat_map(|correlation| correlation.rules.iter().cloned())
            .collect();
        for rule in &mut self.rules {
            if rule.references.iter().any(|reference| counted.contains(reference)) {
                rule.rule.outputs.clear();
            } else {
                definitions.push(rule.definition.clone());
            }
        }
        for correlation in self.correlations {
            match correlation.connect(&self.pack, &mut self.rules) {
                Ok(definition) => definitions.push(definition),
                Err(what) => problems.push(Problem { what, ..correlation.place }),
            }
        }
        let rules = self.rules.into_iter().map(|read| read.rule).filter(|rule| !rule.outputs.is_empty());
        (SigmaPack { rules: rules.map(Arc::new).collect(), definitions }, problems)
    }
}

impl ReadCorrelation {
    /// Makes rules count for this correlation. Returns its definition for the judges.
    ///
    /// Errors: a rule is missing, or its lines lack a field.
    fn connect(&self, pack: &str, rules: &mut [ReadRule]) -> Result<PackRule, String> {
        let id =
            format!("{pack}/{}", self.definition.id).parse::<RuleId>().map_err(|error| error.to_string())?;
        let mut outputs: Vec<(usize, Output)> = Vec::new();
        let mut family = None;
        for name in &self.rules {
            let place = rules.iter().position(|rule| rule.references.contains(name));
            let place = place
                .ok_or_else(|| format!("it counts `{name}`, which is no rule of this pack or is off"))?;
            let Some(rule) = rules.get(place) else { continue };
            outputs.push((place, counted(&self.correlation, id, &rule.rule.source, &rule.references)?));
            family.get_or_insert(rule.definition.family);
        }
        let Some((_, first)) = outputs.first() else { return Err("it names no rule".to_owned()) };
        let definition = definition_of_group(self.definition.clone(), &self.correlation, first);
        if outputs
            .iter()
            .any(|(_, other)| other.limit != first.limit || is_about_source(other) != is_about_source(first))
        {
            return Err(
                "its rules have different groups: one is about sources and another one is not".to_owned()
            );
        }
        for (place, output) in outputs {
            if let Some(rule) = rules.get_mut(place) {
                rule.rule.outputs.push(output);
            }
        }
        Ok(PackRule { family: family.unwrap_or_default(), ..definition })
    }
}

/// Returns how the matches of a rule count for a correlation.
///
/// Errors: the lines of the rule lack a field.
fn counted(
    correlation: &Correlation,
    id: RuleId,
    source: &LogSource,
    references: &[String],
) -> Result<Output, String> {
    let find = |name: &String| {
        let name = correlation.field_in(name, references);
        Field::find(name, source).ok_or_else(|| format!("the lines that it counts have no field `{name}`"))
    };
    let group_by = correlation.group_by.iter().map(find).collect::<Result<Vec<_>, _>>()?;
    let value = correlation.value.as_ref().map(find).transpose()?;
    let limit = correlation.limit(group_by == [Field::Source])?;
    Ok(Output { rule: id, group_by, value, threshold: correlation.threshold, limit })
}
