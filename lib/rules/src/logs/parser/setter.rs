//! Sets fields of an event, as the entries below `statics` in hub files say.

use super::{ParserMemory, Places, date::read_date, entry::SetterEntry};
use crate::logs::{
    DataFiles, Event, ItemError,
    event::{Name, Part, Section, Span},
    expression::{Expression, Scope, iso_time},
};
use std::{collections::BTreeSet, net::IpAddr, time::Duration};

/// Dates in lines are ignored if they differ from the time of reading by more than this.
const MAX_DIFFERENCE: Duration = Duration::from_secs(24 * 3_600);
const SOURCE: &str = "source_ip";

#[derive(Debug, Clone)]
pub(super) struct Setter {
    target: Target,
    value: Text,
}

#[derive(Debug, Clone)]
enum Text {
    Fixed(String),
    Expression(Expression),
}

#[derive(Debug, Clone)]
enum Target {
    Field(Section, Name),
    /// The source. The address that a known reader found takes precedence.
    Source(Name),
    Part(Part),
    /// `evt.Overflow.Alert.Source.Value`
    AlertValue,
    /// `evt.Overflow.Alert.Source.Scope`
    AlertScope,
    /// Parses a date.
    Date,
    /// Finds the country or network of an address.
    Place,
    /// An entry without effect here.
    Nothing,
}

impl Setter {
    /// Compiles the entries of a list. Adds those without effect to `ineffective`.
    pub(super) fn compile_all(
        entries: Vec<SetterEntry>,
        data: &DataFiles,
        ineffective: &mut Vec<ItemError>,
    ) -> Result<Vec<Self>, ItemError> {
        entries.into_iter().map(|entry| Self::compile(entry, data, ineffective)).collect()
    }

    fn compile(
        entry: SetterEntry,
        data: &DataFiles,
        ineffective: &mut Vec<ItemError>,
    ) -> Result<Self, ItemError> {
        let target = match &entry {
            SetterEntry { method: Some(method), .. } => Target::method(method, ineffective),
            SetterEntry { parsed: Some(name), .. } => Target::Field(Section::Parsed, Name::new(name)),
            SetterEntry { meta: Some(name), .. } if name == SOURCE => Target::Source(Name::new(name)),
            SetterEntry { meta: Some(name), .. } => Target::Field(Section::Meta, Name::new(name)),
            SetterEntry { enriched: Some(name), .. } => Target::Field(Section::Enriched, Name::new(name)),
            SetterEntry { target: Some(target), .. } => Target::path(target, ineffective),
            _ => {
                return Err(ItemError::new(
                    "statics",
                    "an entry of `statics` needs `meta`, `parsed`, `target` or `method`",
                ));
            }
        };
        let value = match (entry.value, entry.expression) {
            (Some(value), _) if !value.is_empty() => Text::Fixed(value),
            (_, Some(expression)) => Text::Expression(Expression::compile(&expression, data)?),
            _ => {
                return Err(ItemError::new(
                    "statics",
                    "an entry of `statics` needs a `value` or an `expression`",
                ));
            }
        };
        Ok(Self { target, value })
    }

    /// Adds the fields that the entry can set.
    pub(super) fn add_fields(&self, fields: &mut BTreeSet<String>) {
        match &self.target {
            Target::Field(section, name) => fields.extend([section.path_of(name.text())]),
            Target::Source(name) => fields.extend([Section::Meta.path_of(name.text())]),
            Target::Date => fields.extend([Section::Enriched.path_of("MarshaledTime")]),
            Target::Place => fields.extend(Places::FIELDS.map(|name| Section::Enriched.path_of(name))),
            Target::Part(_) | Target::AlertValue | Target::AlertScope | Target::Nothing => {}
        }
    }

    /// Sets the field, unless the text is empty.
    pub(super) fn run(&self, event: &mut Event, memory: &ParserMemory) {
        let text = match &self.value {
            Text::Fixed(text) => event.store(text),
            Text::Expression(expression) => match expression.field() {
                Some((section, name)) => event.settled_span(section, name.digest()),
                None => {
                    let text = expression.text(&Scope::new(event).with_stashes(&memory.stashes)).into_owned();
                    event.store(&text)
                }
            },
        };
        let text = text.unwrap_or_default();
        if !text.range().is_empty() {
            self.target.set(event, text, memory);
        }
    }
}

impl Target {
    fn method(method: &str, ineffective: &mut Vec<ItemError>) -> Self {
        match method {
            "ParseDate" => Self::Date,
            "GeoIpCity" | "GeoIpASN" | "IpToRange" => Self::Place,
            "reverse_dns" => {
                ineffective.push(ItemError::new(
                    method,
                    "host names are never looked up: `evt.Enriched.reverse_dns` stays empty",
                ));
                Self::Nothing
            }
            _ => {
                ineffective.push(ItemError::new(
                    method,
                    format!("the method {method} does not exist and has no effect"),
                ));
                Self::Nothing
            }
        }
    }

    fn path(path: &str, ineffective: &mut Vec<ItemError>) -> Self {
        let parts: Vec<&str> = path.strip_prefix("evt.").unwrap_or(path).split('.').collect();
        match parts.as_slice() {
            ["Parsed", name] => Self::Field(Section::Parsed, Name::new(name)),
            ["Meta", name] if *name == SOURCE => Self::Source(Name::new(name)),
            ["Meta", name] => Self::Field(Section::Meta, Name::new(name)),
            ["Enriched", name] => Self::Field(Section::Enriched, Name::new(name)),
            ["StrTime"] => Self::Part(Part::Date),
            ["StrTimeFormat"] => Self::Part(Part::DateFormat),
            ["MarshaledTime"] => Self::Part(Part::MarshaledDate),
            ["Overflow", "Alert", "Source", "Value"] => Self::AlertValue,
            ["Overflow", "Alert", "Source", "Scope"] => Self::AlertScope,
            _ => {
                ineffective.push(ItemError::new(
                    path,
                    format!("{path} is no field that can be set, so it has no effect"),
                ));
                Self::Nothing
            }
        }
    }

    fn set(&self, event: &mut Event, text: Span, memory: &ParserMemory) {
        match self {
            Self::Field(section, name) => event.set(*section, name, text),
            Self::Source(name) => {
                let source = event.known_source().unwrap_or(text);
                event.set(Section::Meta, name, source);
            }
            Self::Part(part) => event.set_other(*part, text),
            Self::AlertValue | Self::AlertScope => {
                let value = event.part(text).to_owned();
                if let Some(alert) = event.alert_mut() {
                    *(if matches!(self, Self::AlertValue) { &mut alert.value } else { &mut alert.scope }) =
                        value;
                }
            }
            Self::Date => set_date(event, text, memory.is_replay),
            Self::Place => {
                let address = event.part(text).parse::<IpAddr>().ok();
                let Some((places, address)) = memory.places.as_ref().zip(address) else { return };
                for (name, value) in places.find(address) {
                    event.set_text(Section::Enriched, &Name::new(name), &value);
                }
            }
            Self::Nothing => {}
        }
    }
}

/// Parses a date, and uses it as the time of the event if it is plausible. A date without a time zone is ignored,
/// except when old lines are tested.
fn set_date(event: &mut Event, text: Span, is_replay: bool) {
    let now = event.received_at();
    let date = read_date(event.part(text), event.other(Part::DateFormat), now);
    if let Some(date) = &date {
        let difference = date.at.since(now).max(now.since(date.at));
        if is_replay || (date.has_zone && difference <= MAX_DIFFERENCE) {
            event.set_at(date.at);
        }
    }
    let text = date.map_or_else(|| iso_time(now), |date| date.text);
    event.set_text(Section::Enriched, &Name::new("MarshaledTime"), &text);
}
