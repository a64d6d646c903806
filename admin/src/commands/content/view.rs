//! Tables about content, for people.

use crate::{
    moment::{ago, format_duration},
    output::{View, pairs, table},
};
use netguard_core::escape;
use netguard_proto::json::{Content, ContentDetails, ContentList};
use std::time::Duration;

/// Returns the number of the version in a state, or nothing.
fn version_in_state(content: &Content, state: &str) -> String {
    let version = content.versions.iter().find(|version| version.state == state);
    version.map_or_else(String::new, |version| version.version.to_string())
}

impl View for ContentList {
    fn text(&self, now: u64) -> String {
        let rows = self.contents.iter().map(|content| {
            let newest = content.versions.last();
            [
                content.name.clone(),
                content.content_type.clone(),
                version_in_state(content, "active"),
                version_in_state(content, "canary"),
                content.failing.to_string(),
                newest.map_or_else(String::new, |version| ago(version.added_at_us, now)),
                newest.map_or_else(String::new, |version| version.added_by.clone()),
            ]
        });
        table(["NAME", "TYPE", "ACTIVE", "CANARY", "FAILING", "CHANGED", "BY"], rows)
    }
}

impl View for ContentDetails {
    fn text(&self, now: u64) -> String {
        let Some(content) = &self.content else { return "(none)".to_owned() };
        let head = pairs(&[
            ("name", content.name.clone()),
            ("type", content.content_type.clone()),
            ("canaries", content.canaries.join(", ")),
        ]);
        let versions = content.versions.iter().rev().map(|version| {
            [
                version.version.to_string(),
                version.state.clone(),
                version.sensors.to_string(),
                version.size.to_string(),
                ago(version.added_at_us, now),
                version.added_by.clone(),
                version.why.clone(),
            ]
        });
        let versions = table(["VERSION", "STATE", "SENSORS", "BYTES", "ADDED", "BY", "WHY"], versions);
        let sensors = self.sensors.iter().map(|sensor| {
            let used = sensor.version > 0;
            [
                sensor.sensor.clone(),
                if used { sensor.version.to_string() } else { String::new() },
                if used {
                    format_duration(Duration::from_secs(sensor.used_for_seconds))
                } else {
                    String::new()
                },
                sensor.problem.clone(),
            ]
        });
        let sensors = table(["SENSOR", "VERSION", "FOR", "PROBLEM"], sensors);
        let problems = content.problems.iter().map(|problem| format!("\n  {}", escape::one_line(problem)));
        let problems: String = problems.collect();
        let problems = if problems.is_empty() { problems } else { format!("\n\nproblems:{problems}") };
        format!("{head}\n\n{versions}\n\n{sensors}{problems}")
    }
}
