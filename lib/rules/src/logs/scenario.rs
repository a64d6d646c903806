//! Scenarios: which events are counted, how they are grouped, and how many are an attack.

mod entry;

pub(super) use entry::ScenarioEntry;

use super::{DataFiles, Expression, ItemError, MatchScope, jail::Jail};
use entry::Counting;
use netguard_core::{kind::RuleId, logs::LeakyBucket, rules::BucketSettings};
use std::{sync::Arc, time::Duration};

/// Most events that a bucket stores. The conditions of `CrowdSec`'s hub read the last four.
const MAX_REMEMBERED: usize = 100;
/// The fields with the source of an event. A group by one of them never contains several sources.
const SOURCES: [&str; 3] = ["evt.Meta.source_ip", "evt.Parsed.source_ip", "evt.Overflow.Alert.Source"];

/// A compiled scenario.
#[derive(Debug, Clone)]
pub(super) struct Scenario {
    pub(super) rule: RuleId,
    /// The name that its author chose, such as `crowdsecurity/ssh-bf`.
    pub(super) name: String,
    pub(super) filter: Expression,
    /// Finds its lines in place of the parsers.
    pub(super) jail: Option<Arc<Jail>>,
    /// The value by which events are grouped. Without one, all events share a bucket.
    pub(super) group_by: Option<Expression>,
    /// Whether the events of each source are counted by themselves.
    pub(super) separates_sources: bool,
    pub(super) distinct: Option<Expression>,
    pub(super) cancel_on: Option<Expression>,
    pub(super) condition: Option<Expression>,
    pub(super) settings: BucketSettings,
    /// Whether a full bucket overflows. Otherwise only the condition decides.
    pub(super) has_limit: bool,
    pub(super) blackhole: Duration,
    /// Number of events that the bucket stores.
    pub(super) remembered: usize,
    /// Where the events are counted.
    pub(super) scope: MatchScope,
    pub(super) is_about_source: bool,
    /// The type of subject for decisions, such as `Ip`.
    pub(super) subject: String,
    /// Whether ordinary clients match the rule too. Then only frequent matches are sent.
    pub(super) is_ordinary: bool,
    pub(super) remediation: bool,
    /// Whether other scenarios count its overflows.
    pub(super) reprocess: bool,
    /// Whether it counts overflows of other scenarios instead of lines.
    pub(super) reads_overflows: bool,
}

impl Scenario {
    /// Compiles the expressions of a scenario. `rule` and `scope` are the results of [`ScenarioEntry::rule`].
    ///
    /// Errors: the first invalid expression or setting.
    pub(super) fn compile(
        entry: &ScenarioEntry,
        (rule, is_ordinary): (RuleId, bool),
        scope: MatchScope,
        data: &DataFiles,
    ) -> Result<Self, ItemError> {
        let value = |text: &Option<String>| -> Result<Option<Expression>, ItemError> {
            text.as_deref().map(|text| Expression::compile(text, data)).transpose()
        };
        let test = |text: &Option<String>| -> Result<Option<Expression>, ItemError> {
            text.as_deref().map(|text| Expression::compile_condition(text, data)).transpose()
        };
        let settings = entry.bucket()?;
        let has_limit = entry.counting != Counting::Conditional;
        let condition = test(&entry.condition)?;
        if !has_limit && condition.is_none() {
            return Err(ItemError::new(
                "conditional",
                "a scenario of the type conditional needs a condition",
            ));
        }
        // `CrowdSec` stores one event more than the smaller of these.
        let sizes = [entry.cache_size, entry.capacity].into_iter().flatten();
        let size = sizes.filter_map(|size| usize::try_from(size).ok()).filter(|size| *size > 0).min();
        let remembered = size.map_or(MAX_REMEMBERED, |size| size.saturating_add(1).min(MAX_REMEMBERED));
        let group_by = value(&entry.groupby)?;
        let names_source =
            group_by.as_ref().is_some_and(|group| SOURCES.iter().any(|source| group.reads(source)));
        Ok(Self {
            rule,
            name: entry.name.clone(),
            filter: Expression::compile_condition(&entry.filter, data)?,
            jail: entry.jail.as_ref().map(Jail::compile).transpose()?.map(Arc::new),
            group_by,
            separates_sources: names_source || entry.counting == Counting::Trigger,
            distinct: value(&entry.distinct)?,
            cancel_on: test(&entry.cancel_on)?,
            remembered: if condition.is_some() { remembered } else { 0 },
            condition,
            settings,
            has_limit,
            blackhole: entry.blackhole.map_or(Duration::ZERO, |blackhole| blackhole.0),
            scope,
            is_about_source: entry.is_about_source(),
            subject: entry.scope.as_ref().map_or("Ip", |scope| scope.kind.as_str()).to_owned(),
            is_ordinary,
            remediation: entry.remediation(),
            reprocess: entry.reprocess,
            reads_overflows: entry.reads_overflows(),
        })
    }

    /// Returns the bucket of a group of events.
    pub(super) const fn bucket(&self) -> LeakyBucket {
        self.settings.bucket()
    }

    /// Makes the buckets store their events, for whitelists that read them.
    pub(super) fn remember_events(&mut self) {
        if self.remembered == 0 {
            self.remembered = (self.settings.capacity as usize + 1).min(MAX_REMEMBERED);
        }
    }
}
