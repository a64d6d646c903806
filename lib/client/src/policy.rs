//! Reads, compares and changes the texts of policies.

use crate::{failure::Failure, yaml};
use netguard_core::{escape, policy::Policy};
use netguard_proto::json::SettingChange;
use serde::de::DeserializeOwned;
use serde_norway::{Mapping, Value};
use std::{collections::BTreeMap, io};

/// The most bytes of a policy. One that sets everything for every kind takes about 5 KiB.
pub const MAX_POLICY_BYTES: usize = 256 << 10;

/// Parses and validates a policy.
///
/// Errors: `name`, the line, and what the setting accepts.
pub fn read(name: &str, text: &str) -> Result<Policy, String> {
    let policy: Policy = read_as(name, text)?;
    policy.validate().map_err(|error| {
        let problem = format!("{} takes {}", error.setting, error.takes);
        describe(name, yaml::line_of(text, &error.setting), &problem)
    })?;
    Ok(policy)
}

/// Returns all settings that a policy has once it is applied, in the form in which the cluster writes them.
///
/// Errors: as [`read`], but the limits of values are not checked.
pub fn complete(name: &str, text: &str) -> Result<Mapping, Failure> {
    let policy: Policy = read_as(name, text).map_err(Failure::Usage)?;
    parse(name, &serde_norway::to_string(&policy).map_err(io::Error::other)?)
}

/// Parses a policy that a person has written, and checks only its syntax, since the cluster may know other settings.
///
/// Errors: [`Failure::Usage`], which begins with `name`.
pub fn parse_file(name: &str, text: &str) -> Result<Mapping, Failure> {
    read_as(name, text).map_err(Failure::Usage)
}

/// Checks that a text that is to replace the policy has a setting. An empty one is far likelier a failed download or an
/// unset variable than the wish for all defaults.
///
/// Errors: it has none. Other mistakes are left to [`read`].
pub fn refuse_empty(name: &str, text: &str) -> Result<(), String> {
    let has_no_setting = |policy| settings_of(policy).iter().all(|(_, value)| is_empty(value));
    if !read_as::<Value>(name, text)
        .is_ok_and(|policy| is_empty(&policy) || policy.as_mapping().cloned().is_some_and(has_no_setting))
    {
        return Ok(());
    }
    Err(format!(
        "{name} has no setting, so nothing was changed: to return to all defaults, apply a policy that has only `mode`"
    ))
}

/// Returns whether a value is null or an empty list, which is also how PHP and Lua write an empty section.
#[must_use]
pub fn is_empty(value: &Value) -> bool {
    value.is_null() || value.as_sequence().is_some_and(Vec::is_empty)
}

/// Returns each value of a policy with its path.
#[must_use]
pub fn settings_of(policy: Mapping) -> Vec<Setting> {
    let mut all = Vec::new();
    for (name, value) in policy {
        let name = name.as_str().map_or_else(|| format!("{name:?}"), str::to_owned);
        let below = match value {
            Value::Mapping(inner) => settings_of(inner),
            value => vec![(Vec::new(), value)],
        };
        all.extend(below.into_iter().map(|(path, value)| ([vec![name.clone()], path].concat(), value)));
    }
    all
}

fn read_as<T: DeserializeOwned>(name: &str, text: &str) -> Result<T, String> {
    if text.len() > MAX_POLICY_BYTES {
        return Err(format!("a policy has at most {MAX_POLICY_BYTES} bytes"));
    }
    yaml::parse(text).map_err(|fault| describe(name, fault.line, &fault.problem))
}

fn describe(name: &str, line: Option<usize>, problem: &str) -> String {
    let line = line.map(|line| format!(":{line}")).unwrap_or_default();
    format!("{name}{line}: {}", escape::lines(problem))
}

/// Parses a policy that the cluster has written, and checks only that it is a mapping.
///
/// Errors: [`Failure::Usage`], which begins with `name`.
pub fn parse(name: &str, yaml: &str) -> Result<Mapping, Failure> {
    match serde_norway::from_str(yaml) {
        Ok(Value::Mapping(mapping)) => Ok(mapping),
        Ok(Value::Null) => Ok(Mapping::new()),
        Ok(_) => Err(Failure::usage(format!(
            "{name}: not a policy: it must consist of lines such as `setting: value`"
        ))),
        Err(error) => Err(Failure::usage(format!("{name}: {error}"))),
    }
}

/// The path of a setting, and its value. Null stands for the default of a kind's setting.
pub type Setting = (Vec<String>, Value);

/// Returns `policy` with `settings` changed, as YAML.
///
/// Errors: [`Failure::Usage`] if a path leads below a single value.
pub fn with_settings(mut policy: Mapping, settings: &[Setting]) -> Result<String, Failure> {
    for (path, value) in settings {
        set_value(&mut policy, path, value.clone())?;
    }
    Ok(serde_norway::to_string(&policy).map_err(io::Error::other)?)
}

fn set_value(mapping: &mut Mapping, path: &[String], value: Value) -> Result<(), Failure> {
    match path {
        [] => Ok(()),
        // A rule or a site is removed by setting it to null.
        [section, name] if value.is_null() && ["access", "sites"].contains(&section.as_str()) => {
            let removed =
                mapping.get_mut(section).and_then(Value::as_mapping_mut).and_then(|it| it.remove(name));
            removed.map(drop).ok_or_else(|| Failure::usage(format!("the policy has no {section}.{name}")))
        }
        [last] => {
            mapping.insert(last.as_str().into(), value);
            Ok(())
        }
        [first, rest @ ..] => {
            let inner =
                mapping.entry(first.as_str().into()).or_insert_with(|| Value::Mapping(Mapping::new()));
            match inner {
                Value::Mapping(inner) => set_value(inner, rest, value),
                _ => Err(Failure::usage(format!("`{first}` has a single value, and no settings below it"))),
            }
        }
    }
}

/// Returns the values as texts, by their dotted paths. A setting that is null has its default value, as if it were missing.
fn shown_settings(policy: &Mapping) -> BTreeMap<String, String> {
    let given = settings_of(policy.clone()).into_iter().filter(|(_, value)| !value.is_null());
    let text = |value| serde_norway::to_string(&value).unwrap_or_default().trim().to_owned();
    given.map(|(path, value)| (path.join("."), text(value))).collect()
}

/// Returns the settings that differ, by name.
#[must_use]
pub fn difference(old: &Mapping, new: &Mapping) -> Vec<SettingChange> {
    let (before, after) = (shown_settings(old), shown_settings(new));
    let mut settings: Vec<_> = before.keys().chain(after.keys()).cloned().collect();
    settings.sort_unstable();
    settings.dedup();
    settings
        .into_iter()
        .map(|setting| SettingChange {
            from: before.get(&setting).cloned(),
            to: after.get(&setting).cloned(),
            setting,
        })
        .filter(|change| change.from != change.to)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_names_each_setting() {
        let old =
            parse("x", "mode: simulate\nact_score: 100\nkinds: {port_scan: {threshold: 15, weight: null}}\n")
                .unwrap();
        let new =
            parse("x", "act_score: 100\nmode: enforce\nkinds: {port_scan: {}, brute_force: {weight: 9}}\n")
                .unwrap();
        let change = |setting: &str, from: Option<&str>, to: Option<&str>| SettingChange {
            setting: setting.into(),
            from: from.map(str::to_owned),
            to: to.map(str::to_owned),
        };
        assert_eq!(
            difference(&old, &new),
            [
                change("kinds.brute_force.weight", None, Some("9")),
                change("kinds.port_scan.threshold", Some("15"), None),
                change("mode", Some("simulate"), Some("enforce")),
            ]
        );
        assert!(difference(&old, &old).is_empty());
    }

    #[test]
    fn a_file_that_is_no_policy_is_refused_before_it_is_sent() {
        for bad in ["- a\n", "just text", "a: 1\na: 2\n", "a: [\n", "a: &x 1\nb: *y\n"] {
            assert!(matches!(parse_file("file.yaml", bad), Err(Failure::Usage(_))), "{bad}");
        }
    }
}
