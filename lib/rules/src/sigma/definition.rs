//! Defines for the judges how rules and correlations count.

use super::{correlation::Correlation, field::Field, file::RuleEntry, log_source::LogSource, output::Output};
use netguard_core::{
    policy::Family,
    rules::{BucketSettings, PackRule, RuleSubject},
};

/// The bucket of a single event, which counts as evidence for this time.
const EVENT: BucketSettings = BucketSettings { capacity: 0, leak_ms: 60_000 };

/// Whether events are grouped by their source.
pub(super) fn is_about_source(output: &Output) -> bool {
    output.group_by.contains(&Field::Source)
}

/// Returns the family of the built-in kinds that detect the same in these lines.
pub(super) fn family_of(source: &LogSource) -> Family {
    match source {
        LogSource::Requests => Family::Web,
        LogSource::Programs(names) if names.iter().any(|name| name == "sshd") => Family::Login,
        _ => Family::Other,
    }
}

/// Returns the definition of a rule for which each event counts.
pub(super) fn event_definition(entry: &RuleEntry, name: &str, is_about_source: bool) -> PackRule {
    let level = entry.level.with_status(entry.status);
    PackRule {
        id: name.to_owned(),
        description: entry.description(),
        counts: "matching log lines".to_owned(),
        bucket: Some(EVENT),
        weight: level.event_weight(),
        technique: entry.technique(),
        report_only: level.only_reports(),
        subject: if is_about_source { RuleSubject::Source } else { RuleSubject::Host },
        ..PackRule::default()
    }
}

/// Returns the definition of a rule for which several events count together.
pub(super) fn count_definition(
    entry: &RuleEntry,
    name: &str,
    count: &Correlation,
    output: &Output,
) -> PackRule {
    let level = entry.level.with_status(entry.status);
    let event = event_definition(entry, name, false);
    definition_of_group(PackRule { weight: level.count_weight(), ..event }, count, output)
}

/// Sets the parts of a definition that depend on how events are grouped.
pub(super) fn definition_of_group(definition: PackRule, count: &Correlation, output: &Output) -> PackRule {
    let subject = if is_about_source(output) { RuleSubject::Source } else { RuleSubject::Host };
    if output.limit.is_some() {
        // This host counts, and reports each time that the limit is reached.
        let counts = format!("times that {} log lines matched", count.threshold);
        let (distinct, threshold, window_seconds) = (false, 0, 0);
        return PackRule {
            subject,
            counts,
            distinct,
            bucket: Some(EVENT),
            threshold,
            window_seconds,
            ..definition
        };
    }
    let distinct = count.value.is_some();
    let counts = if distinct { "different values in matching log lines" } else { "matching log lines" };
    PackRule {
        subject,
        counts: counts.to_owned(),
        distinct,
        bucket: None,
        threshold: count.threshold,
        window_seconds: count.timespan.as_secs(),
        ..definition
    }
}
