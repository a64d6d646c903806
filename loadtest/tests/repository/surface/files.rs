//! Reads the names of chart values, installed files and alert rules.

use super::Surface;
use serde_json::Value;
use std::{
    fs,
    path::{Path, PathBuf},
};

pub(super) fn read(root: &Path, surface: &mut Surface) {
    let schema = fs::read_to_string(root.join("helm/netguard/values.schema.json")).unwrap();
    add_chart_values("", &serde_json::from_str(&schema).unwrap(), surface);
    for directory in ["systemd", "etc", "sysusers.d", "tmpfiles.d", "dashboards"] {
        for file in fs::read_dir(root.join("packaging").join(directory)).unwrap() {
            let name = file.unwrap().file_name();
            surface.add(format!("installed {directory}/{}", name.to_str().unwrap()), "");
        }
    }
    let alerts = fs::read_to_string(root.join("packaging/alerts/netguard.yaml")).unwrap();
    for alert in alerts.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")) {
        surface.add(format!("alert {alert}"), "");
    }
}

fn add_chart_values(prefix: &str, schema: &Value, surface: &mut Surface) {
    for (name, value) in schema["properties"].as_object().into_iter().flatten() {
        let name = format!("{prefix}{name}");
        let kind = value["type"].as_str().map_or_else(|| value["type"].to_string(), str::to_owned);
        surface.add(format!("chart value {name}"), if kind == "null" { String::new() } else { kind });
        for choice in value["enum"].as_array().into_iter().flatten() {
            surface.add(format!("chart value {name}={choice}"), "");
        }
        add_chart_values(&format!("{name}."), value, surface);
    }
}

/// Returns all files with this extension in a directory and its subdirectories.
pub(super) fn files_below(directory: &Path, extension: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(files_below(&path, extension));
        } else if path.extension().is_some_and(|found| found == extension) {
            files.push(path);
        }
    }
    files
}
