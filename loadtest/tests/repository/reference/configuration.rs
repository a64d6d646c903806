//! Renders the page with every setting of every configuration file, from the types that parse these files.

use super::{BLESS_COMMAND, check_page, format_cell, format_list, repeated_settings::Listed};
use netguard::config::StandaloneConfig;
use netguard_console::config::ConsoleConfig;
use netguard_coordinator::config::Config;
use netguard_core::policy::Policy;
use netguard_decoy::config::DecoyConfig;
use netguard_relay::config::RelayConfig;
use netguard_responder::config::ResponderConfig;
use netguard_sensor::config::SensorConfig;
use schemars::{Schema, schema_for};
use serde_json::{Map, Value};
use std::{fmt::Write as _, net::SocketAddr};

const INTRODUCTION: &str = "\
A host has its settings in `netguard.yaml`. The other files are for the chart and for
[single roles](debian.md#files-for-single-roles). Settings are optional unless they are marked as *required*.
Thresholds, modes and lifetimes apply to the whole fleet and are in the [policy](#policy). Flags and environment variables take
precedence over the file. A program does not start if its file has an unknown key, a repeated key or a value without its unit; the
message names the line. `run --test` checks a file and changes nothing.

A *duration* is written as `90s`, `4h` or `1h30m` (`d`, `h`, `m`, `s`, `ms`), a *size* as `64KiB`, `100MiB` or `1GiB`. `a.b` stands
for `b:` indented below `a:`, `a[].b` for `b:` in each entry of the list `a:`, `a[to: c].b` for `b:` in the entries with `to: c`, and
`a.NAME.b` for `b:` below a name that you choose.
";

/// Names for schema types that say more than `string`.
const TYPE_NAMES: [(&str, &str); 2] =
    [("Prefix", "address or prefix"), ("Source", "address or prefix or name")];

const POLICY: &str = "
## Policy

The policy is one document for the whole fleet: `netguard policy show` prints it, `policy apply` replaces it, and `policy set`
changes single settings. The names of the kinds and their defaults are in [detection](detection.md).

";

struct ConfigFile {
    name: &'static str,
    read_by: &'static str,
    schema: Schema,
}

#[derive(Clone, PartialEq)]
pub(super) struct Setting {
    pub(super) key: String,
    kind: String,
    default: String,
    pub(super) meaning: String,
    /// Explains the possible values.
    values: String,
}

/// Resolves references and optional types in a schema. Returns the name of the referenced type, if any, and
/// the resulting schema.
fn resolve(schema: &Value, definitions: &Map<String, Value>) -> (Option<String>, Map<String, Value>) {
    let mut resolved = schema.as_object().cloned().unwrap_or_default();
    let mut name = None;
    let non_null = resolved.remove("anyOf").and_then(|any| {
        any.as_array().unwrap().iter().find(|one| one.get("type") != Some(&Value::from("null"))).cloned()
    });
    let inner = non_null.or_else(|| {
        let reference = resolved.remove("$ref")?;
        let target = reference.as_str()?.rsplit('/').next()?.to_owned();
        let definition = definitions[&target].clone();
        name = Some(target);
        Some(definition)
    });
    if let Some(inner) = inner {
        let (inner_name, inner) = self::resolve(&inner, definitions);
        name = name.or(inner_name);
        for (key, value) in inner {
            resolved.entry(key).or_insert(value);
        }
    }
    (name, resolved)
}

/// Returns the possible values of a setting, each with its meaning.
fn possible_values(schema: &Map<String, Value>) -> Vec<(String, String)> {
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let mut values = Vec::new();
    for variant in schema.get("oneOf").and_then(Value::as_array).into_iter().flatten() {
        let meaning = variant.get("description").and_then(text).unwrap_or_default();
        values.extend(variant.get("const").and_then(text).map(|value| (value, meaning)));
        let undescribed =
            variant.get("enum").and_then(Value::as_array).into_iter().flatten().filter_map(text);
        values.extend(undescribed.map(|value| (value, String::new())));
    }
    let undescribed = schema.get("enum").and_then(Value::as_array).into_iter().flatten().filter_map(text);
    values.extend(undescribed.map(|value| (value, String::new())));
    values
}

fn describe_type(
    name: Option<&str>,
    schema: &Map<String, Value>,
    definitions: &Map<String, Value>,
) -> String {
    if let Some((_, type_name)) = TYPE_NAMES.iter().find(|(named, _)| Some(*named) == name) {
        return (*type_name).to_owned();
    }
    if let Some(title) = schema.get("title").and_then(Value::as_str) {
        return title.to_owned();
    }
    if !possible_values(schema).is_empty() {
        return "choice".to_owned();
    }
    let types = match schema.get("type") {
        Some(Value::Array(types)) => types.iter().filter_map(Value::as_str).find(|name| *name != "null"),
        other => other.and_then(Value::as_str),
    };
    match types {
        Some("array") => {
            let (name, items) = resolve(&schema["items"], definitions);
            if items.contains_key("properties") {
                return "list of sections".to_owned();
            }
            format!("list: {}", describe_type(name.as_deref(), &items, definitions))
        }
        Some("object") if schema.contains_key("properties") => "section".to_owned(),
        Some("object") if named_sections(schema, definitions).is_some() => "sections by name".to_owned(),
        Some("object") => "pairs of texts".to_owned(),
        Some("integer" | "number") => "number".to_owned(),
        Some("boolean") => "true or false".to_owned(),
        Some("string") if is_listener(schema) => "address:port".to_owned(),
        Some("string") => "text".to_owned(),
        other => panic!("no description for the type {other:?}: {schema:?}"),
    }
}

/// Returns the schema of the sections, if a setting is a mapping from names to sections.
fn named_sections(
    schema: &Map<String, Value>,
    definitions: &Map<String, Value>,
) -> Option<Map<String, Value>> {
    let (_, section) = resolve(schema.get("additionalProperties")?, definitions);
    section.contains_key("properties").then_some(section)
}

fn is_listener(schema: &Map<String, Value>) -> bool {
    let default = schema.get("default").and_then(Value::as_str);
    default.is_some_and(|default| default.parse::<SocketAddr>().is_ok())
}

fn describe_default(schema: &Map<String, Value>, is_required: bool) -> String {
    if is_required {
        return "*required*".to_owned();
    }
    match schema.get("x-default").or_else(|| schema.get("default")) {
        None | Some(Value::Null | Value::Object(_)) => String::new(),
        Some(Value::String(text)) if text.is_empty() => String::new(),
        Some(Value::Array(all)) if all.is_empty() => String::new(),
        Some(Value::Array(all)) => {
            format_list(all.iter().map(|one| one.as_str().map_or_else(|| one.to_string(), str::to_owned)))
        }
        Some(Value::String(text)) => format!("`{text}`"),
        Some(other) => format!("`{other}`"),
    }
}

fn collect_settings(
    schema: &Map<String, Value>,
    definitions: &Map<String, Value>,
    prefix: &str,
) -> Vec<Setting> {
    let required: Vec<_> = schema.get("required").and_then(Value::as_array).into_iter().flatten().collect();
    let mut all = Vec::new();
    for (name, property) in schema["properties"].as_object().unwrap() {
        let (schema_name, property) = resolve(property, definitions);
        let key = format!("{prefix}{name}");
        let description = property.get("description").and_then(Value::as_str);
        let mut meaning = format_cell(description.unwrap_or_else(|| panic!("{key} has no description")));
        let items = property.get("items").map(|items| resolve(items, definitions).1).unwrap_or_default();
        let values = [possible_values(&property), possible_values(&items)].concat();
        if !values.is_empty() {
            write!(meaning, " One of {}.", format_list(values.iter().map(|(value, _)| value))).unwrap();
        }
        let explanations = values.iter().filter(|(_, description)| !description.is_empty());
        let explanations =
            explanations.map(|(value, description)| format!(" `{value}`: {}", format_cell(description)));
        all.push(Setting {
            kind: describe_type(schema_name.as_deref(), &property, definitions),
            default: describe_default(&property, required.contains(&&Value::from(name.as_str()))),
            meaning,
            values: explanations.collect(),
            key: key.clone(),
        });
        if property.contains_key("properties") {
            all.extend(collect_settings(&property, definitions, &format!("{key}.")));
        }
        if items.contains_key("properties") {
            all.extend(collect_settings(&items, definitions, &format!("{key}[].")));
            all.extend(collect_kinds(&items, definitions, &key));
        }
        if let Some(section) = named_sections(&property, definitions) {
            all.extend(collect_settings(&section, definitions, &format!("{key}.NAME.")));
        }
    }
    all
}

/// Returns the settings of sections that are of several kinds, and the setting that names the kind.
fn collect_kinds(section: &Map<String, Value>, definitions: &Map<String, Value>, key: &str) -> Vec<Setting> {
    let (mut tag, mut names) = (String::new(), Vec::new());
    let (mut values, mut all) = (String::new(), Vec::new());
    for kind in section.get("oneOf").and_then(Value::as_array).into_iter().flatten() {
        let properties = kind["properties"].as_object().unwrap();
        let constant = |(name, property): (&'_ String, &'_ Value)| {
            property.get("const").and_then(Value::as_str).map(|value| (name.clone(), value.to_owned()))
        };
        let (name, value) = properties.iter().find_map(constant).unwrap();
        let settings = kind["$ref"].as_str().and_then(|reference| reference.rsplit('/').next());
        let mut settings = settings.map_or(kind, |target| &definitions[target]).as_object().unwrap().clone();
        if let Some(Value::Object(properties)) = settings.get_mut("properties") {
            properties.remove(&name);
        }
        all.extend(collect_settings(&settings, definitions, &format!("{key}[{name}: {value}].")));
        write!(values, " `{value}`: {}", format_cell(kind["description"].as_str().unwrap())).unwrap();
        names.push(value);
        tag = name;
    }
    if !names.is_empty() {
        let meaning = format!("The kind. One of {}.", format_list(&names));
        let (kind, default) = ("choice".to_owned(), "*required*".to_owned());
        all.insert(0, Setting { key: format!("{key}[].{tag}"), kind, default, meaning, values });
    }
    all
}

fn settings_of(schema: &Schema) -> Vec<Setting> {
    let schema = schema.as_object().unwrap();
    let none = Map::new();
    collect_settings(schema, schema.get("$defs").and_then(Value::as_object).unwrap_or(&none), "")
}

fn write_table(page: &mut String, settings: &[Setting]) {
    page.push_str("| key | type | default | meaning |\n|---|---|---|---|\n");
    for Setting { key, kind, default, meaning, values } in settings {
        // The same values are explained only once, at the setting with the fewest levels.
        let with_same_values = settings.iter().filter(|other| other.values == *values);
        let first = with_same_values.min_by_key(|other| other.key.matches('.').count());
        let values = if first.is_some_and(|first| first.key == *key) { values } else { "" };
        writeln!(page, "| `{key}` | {kind} | {default} | {meaning}{values} |").unwrap();
    }
}

/// Returns the page. Without `listed`, it repeats what several files or sections have in common.
pub(crate) fn render(mut listed: Option<Listed>) -> String {
    let files = [
        ConfigFile { name: "netguard.yaml", read_by: "netguard", schema: schema_for!(StandaloneConfig) },
        ConfigFile { name: "coordinator.yaml", read_by: "netguard-coordinator", schema: schema_for!(Config) },
        ConfigFile { name: "sensor.yaml", read_by: "netguard-sensor", schema: schema_for!(SensorConfig) },
        ConfigFile {
            name: "responder.yaml",
            read_by: "netguard-responder",
            schema: schema_for!(ResponderConfig),
        },
        ConfigFile { name: "decoy.yaml", read_by: "netguard-decoy", schema: schema_for!(DecoyConfig) },
        ConfigFile { name: "relay.yaml", read_by: "netguard-relay", schema: schema_for!(RelayConfig) },
        ConfigFile { name: "console.yaml", read_by: "netguard-console", schema: schema_for!(ConsoleConfig) },
    ];
    let mut page = format!(
        "# Settings\n\n{INTRODUCTION}\nThis page is rendered from the types that read the files: `{BLESS_COMMAND}`.\n"
    );
    for file in files {
        let (name, program) = (file.name, file.read_by);
        write!(
            page,
            "\n## {name}\n\n`/etc/netguard/{name}`, read by [`{program} run`]({page}.md#{program}-run).\n\n",
            page = if program == "netguard" { "netguard" } else { "netguard-roles" }
        )
        .unwrap();
        let mut settings = settings_of(&file.schema);
        if let Some(listed) = &mut listed {
            page.push_str(&listed.remove_from(name, &mut settings));
        }
        write_table(&mut page, &settings);
    }
    page.push_str(POLICY);
    write_table(&mut page, &settings_of(&schema_for!(Policy)));
    page
}

#[test]
fn the_page_of_settings_matches_the_types_of_the_configuration_files() {
    check_page("configuration.md", &render(Some(Listed::default())));
}
