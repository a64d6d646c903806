//! Changes one setting of a configuration file, and keeps all other lines.

use anyhow::Context as _;
use netguard_daemon::{config, replace};
use serde_json::{Map, Value};
use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

/// Reads a file that may be missing.
fn load(file: &Path) -> anyhow::Result<Map<String, Value>> {
    Ok(config::layers::read::<Map<String, Value>>(file)?)
}

/// Returns a setting as it is written, or `null`.
pub(super) fn get(file: &Path, key: &str) -> anyhow::Result<Value> {
    Ok(load(file)?.remove(key).unwrap_or_default())
}

/// Errors: the file cannot be written, or has a layout in which the change would affect other settings.
pub(super) fn set(file: &Path, key: &str, value: &Value) -> anyhow::Result<()> {
    let mut expected: Map<String, Value> = load(file)?;
    expected.insert(key.to_owned(), value.clone());
    let old = if file.exists() { fs::read_to_string(file)? } else { String::new() };
    let new = with_setting(old.trim_start_matches('\u{feff}'), key, value);
    let remedy = || format!("cannot change {}: set `{key}: {value}` there yourself", file.display());
    anyhow::ensure!(config::parse(file, &new).ok() == Some(expected), remedy());
    let mode = fs::metadata(file).map_or(0o644, |found| found.permissions().mode());
    file.parent().map(fs::create_dir_all).transpose().with_context(remedy)?;
    replace::foreign_file(file, new.as_bytes(), mode).with_context(remedy)
}

fn with_setting(text: &str, key: &str, value: &Value) -> String {
    let mut setting = Some(match value {
        Value::Array(items) => {
            items.iter().fold(format!("{key}:"), |list, item| format!("{list}\n  - {item}"))
        }
        _ => format!("{key}: {value}"),
    });
    let (mut lines, mut is_inside) = (Vec::new(), false);
    for line in text.lines() {
        let is_comment = line.trim().is_empty() || line.trim_start().starts_with('#');
        if !is_comment && !line.starts_with([' ', '-', ']', '}']) {
            is_inside = line.split(':').next().map(str::trim_end) == Some(key);
        }
        if is_inside && !is_comment {
            lines.extend(setting.take());
        } else {
            lines.push(line.to_owned());
        }
    }
    lines.extend(setting);
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_the_one_setting_changes() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("relay.yaml");
        for (old, new) in [
            ("a: 1\n#b: 1", Some("a: 1\n#b: 1\nb:\n  - {\"c\":\"d\"}\n")),
            (
                "\u{feff}b:\r\n- x\r\n\r\n# Why.\r\nbb: on\r\n",
                Some("b:\n  - {\"c\":\"d\"}\n\n# Why.\nbb: on\n"),
            ),
            ("---\na:\n  b: 1\nb: [1]\n", Some("---\na:\n  b: 1\nb:\n  - {\"c\":\"d\"}\n")),
            ("{a: 1, b: 2}\n", None),
        ] {
            replace::file_without_sync(&file, old.as_bytes(), 0o600).unwrap();
            assert_eq!(set(&file, "b", &json!([{"c": "d"}])).is_ok(), new.is_some(), "{old}");
            assert_eq!(fs::read_to_string(&file).unwrap(), new.unwrap_or(old));
        }
    }
}
