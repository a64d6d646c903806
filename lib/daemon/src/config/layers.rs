//! Combines the settings of several files: a role reads its own file, and over it its share of the host's `netguard.yaml`.

use super::{ConfigError, chosen_file, file, load, parse};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::path::{Path, PathBuf};

/// Settings as they are written.
pub type Written = Map<String, Value>;

/// The lists whose entries add up, so that an entry in one file cannot hide those of another.
const ADDED_UP: [&str; 12] = [
    "accept_bypass",
    "alerts",
    "endpoints",
    "files",
    "networks",
    "never_block",
    "outputs",
    "ports",
    "proxies",
    "records",
    "sources",
    "trusted_proxies",
];

/// Reads a file that may be missing or have only comments, after checking it as a `T`.
pub fn read<T: DeserializeOwned>(path: &Path) -> Result<Written, ConfigError> {
    if !path.exists() {
        return Ok(Written::new());
    }
    let text = file::read(path, file::Secrecy::Public)?;
    if text.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with('#') || line == "---") {
        return Ok(Written::new());
    }
    parse::<T>(path, &text)?;
    parse(path, &text)
}

/// Returns the entries of a list, for which a single value can stand.
#[must_use]
pub fn entries(list: Value) -> Vec<Value> {
    match list {
        Value::Array(entries) => entries,
        Value::Null => Vec::new(),
        only => vec![only],
    }
}

/// Adds `upper` to `lower`. Sections are combined, and other values replace those below.
pub fn merge(lower: &mut Written, upper: Written) {
    for (key, value) in upper {
        let merged = match (lower.remove(&key), value) {
            (Some(below), Value::Null) => below,
            (Some(below), above) if ADDED_UP.contains(&key.as_str()) => {
                let below = entries(below);
                let further = entries(above).into_iter().filter(|entry| !below.contains(entry));
                below.iter().cloned().chain(further).collect()
            }
            (Some(Value::Object(mut below)), Value::Object(above)) => {
                merge(&mut below, above);
                below.into()
            }
            (_, above) => above,
        };
        lower.insert(key, merged);
    }
}

/// Converts settings into `T`. `path` is only used in errors.
pub fn typed<T: DeserializeOwned>(path: &Path, written: Written) -> Result<T, ConfigError> {
    netguard_client::yaml::parse(&format!("{:#}", Value::from(written)))
        .map_err(|fault| ConfigError::Unusable { path: path.to_owned(), problem: fault.problem })
}

/// Returns where the role with this file finds its share of the host's settings, as they were last checked and applied.
#[must_use]
pub fn applied_file(role_file: &Path) -> PathBuf {
    let directory = match role_file.parent() {
        Some(directory) if directory == Path::new("/etc/netguard") => "/var/lib/netguard/applied".into(),
        _ => role_file.with_file_name("applied"),
    };
    directory.join(role_file.file_name().unwrap_or_default())
}

/// Returns all settings of the role with this file.
pub fn written_for_role<T: DeserializeOwned>(role_file: &Path) -> Result<Written, ConfigError> {
    let mut written = read::<T>(role_file)?;
    merge(&mut written, read::<Written>(&applied_file(role_file))?);
    Ok(written)
}

/// Reads the settings of a role, whose file is `named` by a flag or else the default one.
pub fn load_for_role<T: DeserializeOwned + Default>(
    named: Option<&Path>,
    default: &str,
) -> Result<T, ConfigError> {
    let role_file = named.unwrap_or(Path::new(default));
    if applied_file(role_file).exists() {
        return typed(role_file, written_for_role::<T>(role_file)?);
    }
    chosen_file(named, default).map_or_else(|| Ok(T::default()), load)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upper_file_hides_no_entry_that_protects() {
        let written = |text| parse::<Written>(Path::new("a.yaml"), text).unwrap();
        let mut lower =
            written("{never_block: a, interfaces: [auto], logs: {files: [x], journal: off}, backend: ufw}");
        merge(&mut lower, written("{never_block: [a, b], interfaces: [eth0], logs.files: y, backend: }"));
        assert_eq!(
            lower,
            written(
                "{never_block: [a, b], interfaces: [eth0], logs: {files: [x, y], journal: off}, backend: ufw}"
            )
        );
    }
}
