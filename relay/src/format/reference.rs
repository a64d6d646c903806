//! Renders docs/reference/formats.md: the fields of each format, with examples that the code writes.

mod meanings;

use super::{
    BulkDocument, Encode, Json, LineProtocol, OtlpRecord, SplunkEvent, SyslogContent, SyslogMessage,
    ValkeyCommand, cef, fields::EventFields, row::COLUMNS, samples,
};
use crate::event::RelayEvent;
use opentelemetry_proto::tonic::logs::v1::ScopeLogs;
use prost::Message as _;
use serde_json::Value;
use std::{collections::BTreeSet, env, fmt::Write as _, fs, path::Path};

type FieldMeaning = (&'static str, &'static str);

const BLESS: &str = "NETGUARD_BLESS=1 cargo test -p netguard-relay --lib format::reference";

const INTRODUCTION: &str = "\
What an event looks like at each [output](../outputs.md). It has the same id everywhere, which is unique within its installation.
A webhook gets the JSON of [`watch`](events.md), with `event_id`, `installation` and `severity`. Fields without a value are left out.
";

/// A section of the page.
struct Section {
    title: &'static str,
    text: String,
    fields: &'static [FieldMeaning],
}

fn encoded(format: &dyn Encode, event: &RelayEvent) -> String {
    let mut out = Vec::new();
    format.encode(event, &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

/// Returns the paths of all values in a JSON object. The fields in `netguard` have their own page.
fn paths(value: &Value, prefix: &str, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(fields) if prefix != "netguard" => {
            let begin = if prefix.is_empty() { String::new() } else { format!("{prefix}.") };
            fields.iter().for_each(|(name, value)| paths(value, &format!("{begin}{name}"), found));
        }
        _ => {
            found.insert(prefix.to_owned());
        }
    }
}

/// An event with IPv6 addresses, for which CEF has other keys. No sample has one.
const WITH_IPV6: &str = r#"{"event_type":"warning","src_ip":"2001:db8::7","dest_ip":"2001:db8::80","timestamp":"2026-01-01T12:00:00.000000+0000"}"#;

/// Returns the names that a format uses for any event.
fn used(names: impl Fn(&RelayEvent, &mut BTreeSet<String>)) -> BTreeSet<String> {
    let mut used = BTreeSet::new();
    samples::all().iter().chain([&samples::raw(WITH_IPV6)]).for_each(|event| names(event, &mut used));
    used
}

fn otlp_names(event: &RelayEvent, found: &mut BTreeSet<String>) {
    let mut out = Vec::new();
    OtlpRecord.encode(event, &mut out).unwrap();
    let record = ScopeLogs::decode(out.as_slice()).unwrap().log_records.remove(0);
    let present = [
        ("body", record.body.is_some()),
        ("event_name", !record.event_name.is_empty()),
        ("severity_number", record.severity_number != 0),
        ("severity_text", !record.severity_text.is_empty()),
        ("time_unix_nano", record.time_unix_nano != 0),
        ("trace_id", !record.trace_id.is_empty()),
    ];
    found.extend(present.into_iter().filter(|(_, present)| *present).map(|(name, _)| name.to_owned()));
    let attributes = record.attributes.into_iter().map(|attribute| attribute.key);
    found.extend(
        attributes.map(|key| if key.starts_with("netguard.") { "netguard.*".to_owned() } else { key }),
    );
}

#[test]
fn every_field_of_every_format_is_explained_and_no_other() {
    let splunk = SplunkEvent { index: Some("main".into()), source_type: "netguard".into() };
    let json = |text: &str| serde_json::from_str::<Value>(text).unwrap();
    let ecs = used(|event, found| {
        let text = encoded(&BulkDocument::new("default"), event);
        paths(&json(text.lines().nth(1).unwrap()), "", found);
    });
    let keys = used(|event, found| {
        found.extend(json(&encoded(&splunk, event)).as_object().unwrap().keys().cloned());
    });
    let extension = used(|event, found| {
        let pairs = cef::extension(event, &EventFields::of(event).unwrap()).unwrap();
        found.extend(pairs.into_iter().map(|(key, _)| key.to_owned()));
    });
    let influxdb = used(|event, found| {
        found.insert("time".to_owned());
        found.extend(super::influxdb::tests::names(event));
    });
    let columns = COLUMNS.iter().map(|(name, _)| (*name).to_owned()).collect();
    for (used, meanings) in [
        (ecs, meanings::ECS),
        (keys, meanings::SPLUNK),
        (extension, meanings::CEF),
        (used(otlp_names), meanings::OTLP),
        (influxdb, meanings::INFLUXDB),
        (columns, meanings::PARQUET),
    ] {
        let explained: BTreeSet<_> = meanings.iter().map(|(name, _)| (*name).to_owned()).collect();
        assert_eq!(used, explained);
    }
}

fn sections(event: &RelayEvent) -> Vec<Section> {
    let example = |language: &str, text: &str| format!("```{language}\n{}\n```\n", text.trim_end());
    let pretty = |text: &str| {
        example("json", &serde_json::to_string_pretty(&serde_json::from_str::<Value>(text).unwrap()).unwrap())
    };
    let syslog = |content| {
        let message = encoded(&SyslogMessage { content, host: "relay-1".into(), process: 812 }, event);
        example("", message.split_once(' ').unwrap().1)
    };
    let document = encoded(&BulkDocument::new("default"), event);
    let splunk = SplunkEvent { index: Some("main".into()), source_type: "netguard".into() };
    let set = encoded(&ValkeyCommand { prefix: "netguard".into() }, event);
    let arguments: Vec<&str> = set.lines().skip(2).step_by(2).collect();
    let valkey = format!("{} {} EVENT {} {}", arguments[0], arguments[1], arguments[3], arguments[4]);
    let structured = "The fields of the [event](events.md) are structured data. Lists repeat their name.\n\n";
    vec![
        Section {
            title: "Elasticsearch and OpenSearch",
            text: pretty(document.lines().nth(1).unwrap()),
            fields: meanings::ECS,
        },
        Section { title: "Splunk", text: pretty(&encoded(&splunk, event)), fields: meanings::SPLUNK },
        Section {
            title: "Syslog",
            text: format!("{structured}{}", syslog(SyslogContent::StructuredData)),
            fields: &[],
        },
        Section { title: "CEF", text: syslog(SyslogContent::Cef), fields: meanings::CEF },
        Section { title: "OTLP", text: String::new(), fields: meanings::OTLP },
        Section {
            title: "InfluxDB",
            text: example("", &encoded(&LineProtocol, event)),
            fields: meanings::INFLUXDB,
        },
        Section { title: "Kafka", text: example("json", &encoded(&Json, event)), fields: meanings::KAFKA },
        Section { title: "Valkey and Redis", text: example("", &valkey), fields: meanings::VALKEY },
        Section { title: "Parquet", text: String::new(), fields: meanings::PARQUET },
    ]
}

#[test]
fn the_reference_page_matches_the_formats() {
    let events = samples::all();
    let is_block = |event: &&RelayEvent| {
        event.json().contains(r#""event_type":"decision""#) && event.json().contains("port_scan")
    };
    let mut page = format!("# Formats\n\n{INTRODUCTION}\nThis page is rendered from the code: `{BLESS}`.\n");
    for Section { title, text, fields } in sections(events.iter().find(is_block).unwrap()) {
        write!(page, "\n## {title}\n\n{text}").unwrap();
        if !fields.is_empty() {
            let gap = if text.is_empty() { "" } else { "\n" };
            write!(page, "{gap}| field | meaning |\n|---|---|\n").unwrap();
        }
        for (name, meaning) in fields {
            writeln!(page, "| `{name}` | {meaning} |").unwrap();
        }
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/formats.md");
    if env::var("NETGUARD_BLESS").is_ok_and(|value| value == "1") {
        fs::write(&path, &page).unwrap();
    }
    let written = fs::read_to_string(&path).unwrap_or_default();
    assert!(written == page, "docs/reference/formats.md does not match the formats: run {BLESS}");
}
