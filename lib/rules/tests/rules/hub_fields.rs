//! Compares the fields that the parsers of `CrowdSec`'s hub find with the hub's own assertions.
//!
//! `NETGUARD_DATA` is a directory with `hub/` (`parsers/`) and `logs/crowdsec/` (the hub's `.tests/`);
//! `NETGUARD_PATTERNS` has the patterns, such as `/etc/crowdsec/patterns`.

#![allow(clippy::unwrap_used, reason = "a panic is the report")]

use netguard_core::{logs::Program, time::Timestamp};
use netguard_detect::logs::{AccessFormat, LocalClock, LogReader, SyslogMessage};
use netguard_rules::logs::{
    DataFiles, Event, LineInput, Parser, ParserMemory, Parsers, Patterns, decode, documents,
};
use netguard_testkit::requirements::{can_run, samples};
use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs,
    path::{Path, PathBuf},
    sync::Arc,
};

/// One of the hub's tests was recorded in this month, and its dates have no year.
const RECORDED: Timestamp = Timestamp::from_secs(1_769_000_000);

fn patterns() -> PathBuf {
    let unpacked =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/tools/crowdsec/etc/crowdsec/patterns");
    env::var_os("NETGUARD_PATTERNS").map_or(unpacked, PathBuf::from)
}

fn has_hub() -> bool {
    samples("hub").is_some() && can_run(patterns().is_dir(), "scripts/setup/unpack.sh crowdsec has not run")
}

fn entries(directory: &Path) -> Vec<PathBuf> {
    let mut entries: Vec<PathBuf> =
        fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    entries.sort();
    entries
}

fn name(path: &Path) -> String {
    path.file_name().unwrap().to_string_lossy().into_owned()
}

/// Reads all parsers of the hub. Returns them by stage, how many documents there are, and why some cannot be used.
fn hub() -> (BTreeMap<String, Vec<Parser>>, usize, Vec<String>) {
    let patterns = entries(&patterns());
    let patterns: Vec<_> =
        patterns.iter().map(|file| (name(file), fs::read_to_string(file).unwrap())).collect();
    let (patterns, _) = Patterns::new(patterns.iter().map(|(file, text)| (file.as_str(), text.as_str())));
    let (mut stages, mut count, mut problems) = (BTreeMap::new(), 0, Vec::new());
    for stage in entries(&samples("").unwrap().join("hub/parsers")) {
        let parsers: &mut Vec<Parser> = stages.entry(name(&stage)).or_default();
        let files = entries(&stage).iter().flat_map(|author| entries(author)).collect::<Vec<_>>();
        for file in files.iter().filter(|file| file.extension().is_some_and(|extension| extension == "yaml"))
        {
            let content = fs::read(file).unwrap();
            let (path, text) = (name(file), decode(&name(file), &content).unwrap());
            for document in documents(&path, &text) {
                count += 1;
                match Parser::read(&document, &patterns, &DataFiles::default()) {
                    Ok(parser) => parsers.push(parser),
                    Err(problem) => problems.push(problem.to_string()),
                }
            }
        }
    }
    (stages, count, problems)
}

/// What a parser left of each line that it tried: whether it succeeded, and the event.
type Results = BTreeMap<(String, String), Vec<(bool, Event)>>;

/// Returns the text of `key: value` and of the list below `key:` in a small YAML file.
fn settings(text: &str, key: &str) -> Vec<String> {
    let start = format!("{key}:");
    let mut lines = text.lines().skip_while(|line| !line.starts_with(&start));
    let first = lines.next().and_then(|line| line.strip_prefix(&start)).unwrap_or_default().trim();
    if !first.is_empty() {
        return vec![first.to_owned()];
    }
    lines
        .map_while(|line| line.trim_start().strip_prefix("- "))
        .map(|entry| entry.trim().to_owned())
        .collect()
}

/// Runs the lines of a test through the parsers that it names, `as_sensor` after the readers of known programs.
fn run(test: &Path, hub: &BTreeMap<String, Vec<Parser>>, as_sensor: bool) -> Results {
    let config = fs::read_to_string(test.join("config.yaml")).unwrap();
    let base = |name: &str| name.rsplit('/').next().unwrap_or_default().trim_end_matches(".yaml").to_owned();
    let used: BTreeSet<String> = settings(&config, "parsers").iter().map(|name| base(name)).collect();
    // The file `syslog-logs` has two parsers, and one has another name than its file.
    let is_used = |parser: &Parser| {
        let parser = base(parser.name());
        used.contains(&parser)
            || (parser == "non-syslog" && used.contains("syslog-logs"))
            || used.contains(&format!("{parser}-logs"))
    };
    let stages = hub.iter().map(|(stage, parsers)| {
        (stage.clone(), parsers.iter().filter(|parser| is_used(parser)).cloned().map(Arc::new).collect())
    });
    let (parsers, mut memory) = (Parsers::new(stages.collect()), ParserMemory::replay());
    let (file, program) = (settings(&config, "log_file"), settings(&config, "log_type"));
    let content = fs::read(test.join(&file[0])).unwrap();
    let (mut results, mut readers) = (Results::new(), BTreeMap::new());
    for text in content.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
        let (mut text, mut program, mut known) = (text, program[0].clone(), None);
        if as_sensor {
            if program == "syslog" {
                let message = SyslogMessage::read(text, LocalClock { now: RECORDED, offset: 0 });
                (text, program) = (message.text, String::from_utf8_lossy(message.program).into_owned());
            }
            known = Program::from_name(program.as_bytes()).map(|known| {
                let new_reader = || LogReader::new(known, AccessFormat::default());
                readers.entry(program.clone()).or_insert_with(new_reader).read(text)
            });
        }
        let (log_path, known) = (file[0].as_str(), known.as_ref());
        let line = LineInput { text, at: RECORDED, program: &program, log_path, known };
        parsers.trace(&mut Event::from_line(&line), &mut memory, |stage, parser, succeeded, event| {
            let key = (stage.to_owned(), parser.to_owned());
            results.entry(key).or_default().push((succeeded, event.clone()));
        });
    }
    results
}

/// Splits `results["a"]["b"][0].Evt.Meta["c"] == "d"` into the texts in brackets, what is between them, and the
/// expected value.
fn assertion(line: &str) -> Option<(Vec<String>, String, String)> {
    let (left, expected) = line.split_once(" == ")?;
    let left = left.strip_prefix("basename(").and_then(|left| left.strip_suffix(')')).unwrap_or(left);
    let (mut keys, mut path) = (Vec::new(), String::new());
    for part in left.split('[') {
        let (key, rest) = part.split_once(']').unwrap_or(("", part));
        if !key.is_empty() {
            keys.push(key.trim_matches('"').to_owned());
        }
        path.push_str(rest);
    }
    let expected = serde_json::from_str(expected).unwrap_or_else(|_| expected.to_owned());
    Some((keys, path, expected))
}

/// Returns what the results have and what an assertion expects. `None` if it is about something else than a field.
fn compare(results: &Results, line: &str) -> Option<(String, String)> {
    let (keys, path, expected) = assertion(line)?;
    let [stage, parser, index, names @ ..] = keys.as_slice() else { return None };
    let results = results.get(&(stage.clone(), parser.clone())).map(Vec::as_slice).unwrap_or_default();
    // Parsers for other programs are not tried, which is no success.
    let found = results.get(index.parse::<usize>().ok()?);
    let event = found.map(|(_, event)| event);
    let field = |get: fn(&Event, &str) -> String| {
        event.map_or_else(String::new, |event| get(event, names[0].as_str()))
    };
    let actual = match path.as_str() {
        "results.Success" => found.is_some_and(|(succeeded, _)| *succeeded).to_string(),
        "results.Evt.Whitelisted" => event.is_some_and(|event| event.whitelisted_by().is_some()).to_string(),
        "results.Evt.Parsed" => field(|event, name| event.parsed(name).to_owned()),
        "results.Evt.Meta" => field(|event, name| event.meta(name).to_owned()),
        "results.Evt.Enriched" => field(|event, name| event.enriched(name).to_owned()),
        _ => return None,
    };
    let actual = match names.get(1) {
        Some(_) => actual.get(4..).unwrap_or_default().to_owned(),
        None => actual,
    };
    Some((actual, expected))
}

/// Compares all fields that the tests of the hub name. Returns how many there are, and the differences.
fn compare_all(hub: &BTreeMap<String, Vec<Parser>>, as_sensor: bool) -> (usize, Vec<String>) {
    let (mut compared, mut differences) = (0, Vec::new());
    for test in entries(&samples("").unwrap().join("logs/crowdsec")) {
        let Ok(assertions) = fs::read_to_string(test.join("parser.assert")) else { continue };
        if assertions.trim().is_empty() {
            continue;
        }
        let results = run(&test, hub, as_sensor);
        for line in assertions.lines() {
            let Some((actual, expected)) = compare(&results, line) else { continue };
            compared += 1;
            if actual != expected {
                differences.push(format!("{}: {line}: {actual:?}", name(&test)));
            }
        }
    }
    (compared, differences)
}

#[test]
fn the_fields_of_the_hubs_samples_are_found() {
    if !has_hub() {
        return;
    }
    let (hub, count, problems) = hub();
    println!("{} of {count} parsers cannot be used:\n{}", problems.len(), problems.join("\n"));
    assert!(problems.len() * 20 <= count, "more than 5 % cannot be used");
    let (compared, differences) = compare_all(&hub, false);
    println!("{compared} assertions compared");
    assert!(compared > 1_000);
    assert!(differences.is_empty(), "{} differ:\n{}", differences.len(), differences.join("\n"));
}

/// The fields by which scenarios take and group lines.
const USED_BY_SCENARIOS: [&str; 8] = [
    "log_type",
    "source_ip",
    "service",
    "http_status",
    "http_path",
    "http_verb",
    "http_user_agent",
    "http_args_len",
];

#[test]
fn scenarios_see_the_same_fields_after_the_readers_of_known_programs() {
    if !has_hub() {
        return;
    }
    let (_, differences) = compare_all(&hub().0, true);
    println!("{} fields differ:\n{}", differences.len(), differences.join("\n"));
    let is_used = |difference: &&String| {
        USED_BY_SCENARIOS.iter().any(|name| difference.contains(&format!("Evt.Meta[\"{name}\"]")))
    };
    let used: Vec<&String> = differences.iter().filter(is_used).collect();
    assert!(used.is_empty(), "{used:#?}");
}
