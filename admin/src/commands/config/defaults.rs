//! The values that the file need not name. An export leaves them out, so that the file follows those of later releases.

use super::file::{Feed, FleetFile};
use crate::moment::parse_seconds;
use netguard_core::{feed::FeedSettings, policy::Policy, time::format_duration};
use netguard_intel::KnownFeed;
use serde_norway::{Error, Value, to_value};

/// Returns the file without the defaults of its policy. The mode stays, since people look for it.
pub(super) fn shortened(file: &FleetFile) -> Result<Value, Error> {
    let mut defaults = to_value(Policy::default())?;
    defaults["mode"] = Value::Null;
    let mut whole = to_value(file)?;
    if let Some(policy) = whole.get_mut("policy") {
        remove(policy, &defaults);
    }
    Ok(whole)
}

fn remove(settings: &mut Value, defaults: &Value) {
    match settings {
        Value::Mapping(section) => {
            section.retain(|key, value| *value != defaults[key]);
            section.iter_mut().for_each(|(key, value)| remove(value, &defaults[key]));
        }
        Value::Sequence(items) => items.iter_mut().for_each(|item| remove(item, &Value::Null)),
        _ => {}
    }
}

impl Feed {
    /// Returns an exported feed without the values that any feed with a URL gets. An upload would keep other values.
    pub(super) fn without_defaults(mut self) -> Self {
        if self.every.is_some() {
            let base = settings_with_url(&self.name);
            self.format.take_if(|format| *format == base.format.to_string());
            self.action.take_if(|action| *action == base.action.to_string());
            self.every.take_if(|every| parse_seconds(every) == Ok(base.every_seconds));
            self.reliability.take_if(|percent| *percent == u32::from(base.reliability));
        }
        self
    }

    /// Returns a declared feed with the values that it gets in place of `known`, and with the source of that.
    pub(super) fn with_defaults(self, known: &Self) -> Self {
        let has_source = !self.url.is_empty() || self.url_file.is_some() || self.file.is_some();
        let base = match KnownFeed::named(&self.name) {
            _ if !has_source && known.every.is_none() => known.clone(),
            Some(listed) if !has_source && !known.url.is_empty() => Self::with_settings(listed.settings()),
            _ => Self::with_settings(settings_with_url(&self.name)),
        };
        let every = self.every.or(base.every).and_then(|every| parse_seconds(&every).ok());
        Self {
            url: known.url.clone(),
            url_file: None,
            file: None,
            provider: self.provider.or(known.provider.clone()),
            format: self.format.or(base.format),
            action: self.action.or(base.action),
            every: every.filter(|_| known.every.is_some()).map(format_duration),
            confidence: self.confidence.or(base.confidence),
            reliability: self.reliability.or(base.reliability),
            column: self.column.or(base.column),
            lifetime_days: self.lifetime_days.or(base.lifetime_days),
            ..self
        }
    }

    fn with_settings(settings: FeedSettings) -> Self {
        Self {
            format: Some(settings.format.to_string()),
            action: Some(settings.action.to_string()),
            every: Some(format_duration(settings.every_seconds)),
            confidence: settings.confidence.map(u32::from),
            reliability: Some(settings.reliability.into()),
            column: settings.column,
            lifetime_days: settings.lifetime_days.map(u32::from),
            ..Self::default()
        }
    }
}

fn settings_with_url(name: &str) -> FeedSettings {
    FeedSettings {
        action: KnownFeed::named(name).map(|listed| listed.action).unwrap_or_default(),
        ..FeedSettings::default()
    }
}
