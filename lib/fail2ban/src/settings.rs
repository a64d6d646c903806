//! Merges files of settings in the order of jail.conf(5), and replaces their `%(name)s`.

use crate::{
    ini::{self, Options, Sections},
    installation::Installation,
};
use anyhow::{Context as _, Result, ensure};
use std::path::{Path, PathBuf};

pub(crate) const DEFAULT: &str = "DEFAULT";
/// Longest chain of includes or references. Python follows ten references.
const MAX_DEPTH: usize = 24;
/// Most bytes that are read for one value, and for all files of a filter or of the jails.
const MAX_VALUE_BYTES: usize = 1 << 20;
const MAX_FILES_BYTES: usize = 8 << 20;
/// The least that a file costs, so that at most 8,192 are read.
const MIN_FILE_BYTES: usize = 1 << 10;

/// The bytes that an expansion may still read.
#[derive(Debug)]
pub(crate) struct Budget(usize);

impl Default for Budget {
    fn default() -> Self {
        Self(MAX_VALUE_BYTES)
    }
}

impl Budget {
    pub(crate) fn spend(&mut self, bytes: usize, depth: usize) -> Result<()> {
        ensure!(depth <= MAX_DEPTH, "it refers to itself, or to others more than {MAX_DEPTH} deep");
        self.0 = self.0.checked_sub(bytes + 1).context("it expands to too much text")?;
        Ok(())
    }
}

/// The merged sections. An option that a later file replaced is kept as `known/NAME`.
#[derive(Debug, Default)]
pub(crate) struct Settings(pub(crate) Sections);

impl Settings {
    /// Reads `NAME.conf`, `NAME.d/*.conf`, `NAME.local` and `NAME.d/*.local`.
    pub(crate) fn read(from: &dyn Installation, name: &str) -> Result<Self> {
        let directory = format!("{name}.d");
        let mut added = from.list(Path::new(&directory)).context(directory)?;
        added.retain(|file| file.file_name().is_some_and(|name| !name.as_encoded_bytes().starts_with(b".")));
        added.sort();
        let mut files = Vec::new();
        for ending in ["conf", "local"] {
            files.push(format!("{name}.{ending}").into());
            files.extend(added.iter().filter(|file| file.extension() == Some(ending.as_ref())).cloned());
        }
        let settings = Self::read_files(from, &files)?;
        ensure!(!settings.0.is_empty(), "{name}.conf is missing or empty");
        Ok(settings)
    }

    pub(crate) fn read_files(from: &dyn Installation, files: &[PathBuf]) -> Result<Self> {
        let (mut settings, mut budget) = (Self::default(), Budget(MAX_FILES_BYTES));
        files.iter().try_for_each(|file| settings.add(from, file, &[], &mut budget))?;
        Ok(settings)
    }

    /// Adds a file between those that it includes. `outer` has the files that include it.
    fn add(
        &mut self,
        from: &dyn Installation,
        file: &Path,
        outer: &[&Path],
        budget: &mut Budget,
    ) -> Result<()> {
        let name = || file.display().to_string();
        ensure!(!outer.contains(&file), "{} includes itself: remove the cycle from [INCLUDES]", name());
        let bytes = from.read(file).with_context(name)?.unwrap_or_default();
        budget.spend(bytes.len().max(MIN_FILE_BYTES), outer.len()).with_context(name)?;
        let mut sections = ini::parse(&bytes).with_context(name)?;
        let (includes, outer) = (sections.remove("INCLUDES").unwrap_or_default(), [outer, &[file]].concat());
        let mut include = |settings: &mut Self, key: &str| -> Result<()> {
            for name in includes.get(key).into_iter().flat_map(|names| lines(names)) {
                let included = file.with_file_name(name);
                let local = included.with_extension("local");
                settings.add(from, &included, &outer, budget)?;
                if local != included && !outer.contains(&local.as_path()) {
                    settings.add(from, &local, &outer, budget)?;
                }
            }
            Ok(())
        };
        include(self, "before")?;
        for (section, options) in sections {
            let merged = self.0.entry(section).or_default();
            for (key, value) in options {
                if let Some(earlier) = merged.insert(key.clone(), value) {
                    merged.insert(format!("known/{key}"), earlier);
                }
            }
        }
        include(self, "after")
    }

    /// Returns an option as it is written in this very section.
    pub(crate) fn own(&self, section: &str, key: &str) -> Option<&str> {
        self.0.get(section)?.get(key).map(String::as_str)
    }

    /// Returns an option with its references replaced. The options in `given` take precedence.
    pub(crate) fn get(&self, section: &str, key: &str, given: &Options) -> Result<Option<String>> {
        self.expand((section, given), key, 0, &mut Budget::default()).with_context(|| format!("`{key}`"))
    }

    fn written<'a>(&'a self, (section, given): (&'a str, &'a Options), key: &str) -> Option<&'a str> {
        let lower = key.to_lowercase();
        let own = given.get(&lower).map(String::as_str).or_else(|| self.own(section, &lower));
        own.or_else(|| match key.split_once('/') {
            Some((other, key)) => self.own(other, key).or_else(|| self.own(DEFAULT, key)),
            None if key == "__name__" => Some(section),
            None if key.starts_with("fail2ban_") => self.own(DEFAULT, key).or(Some("")),
            None => self.own(DEFAULT, &lower),
        })
    }

    pub(crate) fn expand(
        &self,
        scope: (&str, &Options),
        key: &str,
        depth: usize,
        budget: &mut Budget,
    ) -> Result<Option<String>> {
        let Some(mut rest) = self.written(scope, key) else { return Ok(None) };
        budget.spend(rest.len(), depth)?;
        let mut value = String::new();
        while let Some((before, after)) = rest.split_once('%') {
            value.push_str(before);
            if let Some(reference) = after.strip_prefix('(') {
                let (name, after) = reference.split_once(")s").context("a `%(` lacks its `)s`")?;
                let found = self.expand(scope, name, depth + 1, budget)?;
                value.push_str(&found.with_context(|| format!("`{name}` is not set"))?);
                rest = after;
            } else {
                value.push('%');
                rest = after.strip_prefix('%').unwrap_or(after);
            }
        }
        Ok(Some(value + rest))
    }
}

/// Returns the lines of a value that are not empty.
pub(crate) fn lines(value: &str) -> impl Iterator<Item = &str> {
    value.lines().filter(|line| !line.trim().is_empty())
}
