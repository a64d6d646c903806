//! Reads a filter with the options that a jail gives it, and replaces its `<tags>`.

use crate::{
    ini::Options,
    installation::Installation,
    settings::{Budget, Settings},
};
use anyhow::{Context as _, Result};

const DEFINITION: &str = "Definition";

#[derive(Debug, Default)]
pub(crate) struct Filter {
    /// Empty for a jail without a filter.
    pub(crate) name: String,
    pub(crate) is_journal: bool,
    settings: Settings,
    pub(crate) given: Options,
}

impl Filter {
    /// Reads the filter of a reference such as `postfix[mode=rbl]`.
    pub(crate) fn read(from: &dyn Installation, reference: &str, is_journal: bool) -> Result<Self> {
        let (name, options) = reference.split_once('[').unwrap_or((reference, "]"));
        let name = name.trim().to_owned();
        if name.is_empty() {
            return Ok(Self { is_journal, ..Self::default() });
        }
        let mut given =
            parse_options(options).context("the options of `filter` are not of the form [name=value, …]")?;
        let settings = Settings::read(from, &format!("filter.d/{name}"))?;
        if settings.own(DEFINITION, "logtype").is_none() {
            given.entry("logtype".into()).or_insert(if is_journal { "journal" } else { "file" }.into());
        }
        // Sensors remove such a header, and the pack restores a traditional one.
        if let Some(logtype) = given.get_mut("logtype").filter(|logtype| *logtype == "rfc5424") {
            *logtype = "file".into();
        }
        Ok(Self { name, is_journal, settings, given })
    }

    /// Returns the filter without its `.local` file.
    pub(crate) fn as_shipped(&self, from: &dyn Installation) -> Result<Self> {
        let settings = Settings::read_files(from, &[format!("filter.d/{}.conf", self.name).into()])?;
        Ok(Self { name: self.name.clone(), is_journal: self.is_journal, settings, given: self.given.clone() })
    }

    /// Returns an option, or an empty text.
    pub(crate) fn get(&self, key: &str) -> Result<String> {
        Ok(self
            .expand(key, 0, &mut Budget::default())
            .with_context(|| format!("`{key}`"))?
            .unwrap_or_default())
    }

    fn expand(&self, tag: &str, depth: usize, budget: &mut Budget) -> Result<Option<String>> {
        let is_initial = |key| self.settings.own("Init", key).is_some();
        let none = Options::new();
        let (scope, key) = match tag.split_once('/') {
            Some(("known", key)) if is_initial(key) => (("Init", &none), key),
            Some(("known", key)) if self.settings.own(DEFINITION, tag).is_none() => {
                ((DEFINITION, &none), key)
            }
            Some((section, key)) if self.settings.0.contains_key(section) => ((section, &none), key),
            None if is_initial(tag) && !self.given.contains_key(tag) => (("Init", &none), tag),
            _ => ((DEFINITION, &self.given), tag),
        };
        let Some(text) = self.settings.expand(scope, key, depth, budget)? else { return Ok(None) };
        // The name of a tag may contain other tags.
        let (mut value, mut starts) = (String::new(), Vec::new());
        for character in text.chars() {
            match character {
                '<' => starts.push(value.len()),
                '>' => {
                    if let Some(start) = starts.pop()
                        && let Some(name) = value.get(start + 1..).filter(|name| !name.starts_with('/'))
                        && let Some(found) = self.expand(name, depth + 1, budget)?
                    {
                        value.replace_range(start.., &found);
                        continue;
                    }
                    starts.clear();
                }
                _ => {}
            }
            value.push(character);
        }
        Ok(Some(value))
    }
}

/// Parses `a=1, b="2, 3"][c=4]`.
fn parse_options(text: &str) -> Option<Options> {
    let (mut options, mut rest) = (Options::new(), text.trim_end().strip_suffix(']')?.trim());
    while !rest.is_empty() {
        let (key, after) = rest.split_once('=')?;
        let (value, after) = match after.chars().next() {
            Some(quote @ ('"' | '\'')) => after.strip_prefix(quote)?.split_once(quote)?,
            _ => after.split_once([',', ']']).unwrap_or((after, "")),
        };
        options.insert(key.trim().to_lowercase(), value.trim().to_owned());
        rest = after.trim_start_matches([',', ']', '[', ' ', '\t', '\n']);
    }
    Some(options)
}
