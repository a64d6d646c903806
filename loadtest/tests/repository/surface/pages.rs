//! Reads the names in the reference pages: commands, settings, kinds, metrics, events and their
//! formats, errors, permissions and the REST API. Other tests check that these pages match the code.

use super::Surface;
use serde_json::Value;
use std::{fs, path::Path};

pub(super) fn read(root: &Path, surface: &mut Surface) {
    let page = |name: &str| fs::read_to_string(root.join("docs/reference").join(name)).unwrap();
    for program in netguard::pages::programs() {
        add_commands(&crate::reference::commands::render(with_former_names(program)), surface);
    }
    let settings = crate::reference::configuration::render(None);
    add_settings(&settings, surface);
    for row in table_rows(&page("detection.md")).filter(|row| row.header[0] == "detection") {
        surface.add(format!("kind {}", row.code(0)), "");
    }
    for row in table_rows(&page("metrics.md")).filter(|row| row.header[0] == "metric") {
        surface.add(format!("metric {}", row.code(0)), row.cells[1].clone());
        for label in code_spans(&row.cells[3]) {
            surface.add(format!("metric {}{{{label}}}", row.code(0)), "");
        }
    }
    add_events(&page("events.md"), surface);
    for row in table_rows(&page("formats.md")) {
        surface.add(format!("format {}: {}", row.heading, row.code(0)), "");
    }
    add_operations(&page("rest.md"), surface);
    for row in table_rows(&page("errors.md")).filter(|row| row.header[0] == "code") {
        let exit = row.cells.last().unwrap();
        surface.add(format!("error {}", row.code(0)), format!("netguard-admin exits with {exit}"));
    }
    for row in table_rows(&page("access.md")).filter(|row| row.header[0] == "call") {
        for (role, may) in row.header.iter().zip(&row.cells).skip(1).filter(|(_, may)| !may.is_empty()) {
            let (role, call) = (role.trim_matches('`'), &row.cells[0]);
            surface.add(format!("{role} may call {call}"), may.clone());
        }
    }
}

/// Turns each hidden alias of a command into a command of its own.
fn with_former_names(program: clap::Command) -> clap::Command {
    let renamed = program.get_subcommands().flat_map(|command| {
        // Names of commands are static.
        let copy = |alias: &str| command.clone().alias(None).name(&*alias.to_owned().leak());
        command.get_aliases().map(copy).collect::<Vec<_>>()
    });
    let renamed: Vec<_> = renamed.collect();
    let without_aliases = |command: clap::Command| command.alias(None);
    program.mut_subcommands(without_aliases).subcommands(renamed)
}

/// A row of a table, with the heading above the table and the names of the columns.
struct Row {
    heading: String,
    header: Vec<String>,
    cells: Vec<String>,
}

impl Row {
    /// Returns the first text in backticks of a cell.
    fn code(&self, cell: usize) -> String {
        code_spans(&self.cells[cell]).into_iter().next().unwrap_or_default()
    }

    /// Returns the values that are listed after "One of".
    fn values(&self) -> Vec<String> {
        let listed = self.cells.last().and_then(|meaning| meaning.split_once("One of "));
        let listed = listed.map(|(_, values)| values.split('.').next().unwrap_or_default());
        code_spans(listed.unwrap_or_default())
    }
}

fn code_spans(text: &str) -> Vec<String> {
    text.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

fn table_rows(page: &str) -> impl Iterator<Item = Row> {
    let (mut heading, mut header) = (String::new(), Vec::new());
    let mut rows = Vec::new();
    for line in page.lines() {
        if let Some(title) = line.strip_prefix('#') {
            title.trim_start_matches('#').trim().clone_into(&mut heading);
        }
        let Some(row) = line.strip_prefix('|').and_then(|row| row.strip_suffix('|')) else {
            header.clear();
            continue;
        };
        let row = row.replace("\\|", "\u{1}");
        let cells: Vec<_> = row.split('|').map(|cell| cell.trim().replace('\u{1}', "|")).collect();
        if header.is_empty() {
            header = cells;
        } else if !cells[0].starts_with("---") {
            rows.push(Row { heading: heading.clone(), header: header.clone(), cells });
        }
    }
    rows.into_iter()
}

fn add_commands(page: &str, surface: &mut Surface) {
    let titles = page.lines().filter_map(|line| line.strip_prefix("## ").or(line.strip_prefix("# ")));
    for command in titles {
        let options = || table_rows(page).filter(|row| row.header[0] == "option" && row.heading == command);
        let syntax = |row: &Row| code_spans(&row.cells[0]).concat();
        let required: Vec<_> =
            options().filter(|row| row.cells[1].contains("Required.")).map(|row| syntax(&row)).collect();
        surface.add(
            command,
            if required.is_empty() { String::new() } else { format!("needs {}", required.join(" ")) },
        );
        let mut arguments = 0;
        for row in options() {
            let syntax = syntax(&row);
            let flags: Vec<_> = syntax
                .split([' ', ',', '['])
                .filter(|word| word.starts_with('-'))
                .map(str::to_owned)
                .collect();
            let kind = if syntax.contains('<') { "takes a value" } else { "takes no value" };
            let names = if flags.is_empty() {
                arguments += 1;
                vec![format!("argument {arguments}")]
            } else {
                flags
            };
            for name in &names {
                surface.add(format!("{command} {name}"), kind);
                for value in row.values() {
                    surface.add(format!("{command} {name}={value}"), "");
                }
            }
            let variable =
                row.cells[1].split_once("Environment: ").map(|(_, text)| code_spans(text).concat());
            if let Some(variable) = variable {
                surface.add(format!("{command} environment {variable}"), names.join(" "));
            }
        }
    }
    let program = page.lines().next().unwrap().trim_start_matches("# ");
    let exits = page.lines().find_map(|line| line.strip_prefix("Exit codes: ")).unwrap_or_default();
    for code in exits.split(", ").filter_map(|description| description.split(' ').next()?.parse::<u8>().ok())
    {
        surface.add(format!("{program} exits with {code}"), "");
    }
}

fn add_settings(page: &str, surface: &mut Surface) {
    for row in table_rows(page).filter(|row| row.header[0] == "key") {
        let (file, key) = (row.heading.to_lowercase(), row.code(0));
        let required = if row.cells[2] == "*required*" { ", required" } else { "" };
        surface.add(format!("{file} {key}"), format!("{}{required}", row.cells[1]));
        for value in row.values() {
            surface.add(format!("{file} {key}={value}"), "");
        }
    }
}

/// Adds the operations of the REST API with their fields, and the routes of older systems.
fn add_operations(page: &str, surface: &mut Surface) {
    for row in table_rows(page) {
        match row.header[0].as_str() {
            "operation" => {
                let name = row.cells[0].split(['[', ']']).nth(1).unwrap();
                surface.add(format!("operation {name}"), format!("{} as {}", row.code(1), row.cells[2]));
            }
            "field" => {
                let name = format!("operation {} {} {}", row.heading, row.cells[1], row.code(0));
                let choices = code_spans(&row.cells[2]);
                let kind = if choices.is_empty() { &row.cells[2] } else { "choice" };
                let required = if row.cells[3].contains("*Required.*") { ", required" } else { "" };
                for choice in choices {
                    surface.add(format!("{name}={choice}"), "");
                }
                surface.add(name, format!("{kind}{required}"));
            }
            _ => surface.add(format!("route {}", row.code(1)), ""),
        }
    }
}

/// Adds the events with their fields. The fields are listed below each heading, and the example after them
/// shows the types of most.
fn add_events(page: &str, surface: &mut Surface) {
    // The meanings of the fields are in a separate section at the end.
    for section in page.split("\n## ").skip(1).filter(|section| !section.starts_with("Fields\n")) {
        let (kind, rest) = section.split_once('\n').unwrap();
        let (fields, example) = rest.split_once("```json").unwrap_or((rest, ""));
        let example: Value =
            example.split("```").next().and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
        surface.add(format!("event {kind}"), "");
        for field in code_spans(fields) {
            let kind_of_value = match (&example[&field], &example["netguard"][&field]) {
                (Value::Null, Value::Null) => "",
                (Value::String(_), _) | (_, Value::String(_)) => "text",
                (Value::Number(_), _) | (_, Value::Number(_)) => "number",
                (Value::Bool(_), _) | (_, Value::Bool(_)) => "true or false",
                (Value::Array(_), _) | (_, Value::Array(_)) => "list",
                (Value::Object(_), _) | (_, Value::Object(_)) => "object",
            };
            surface.add(format!("event {kind} {field}"), kind_of_value);
        }
    }
}
