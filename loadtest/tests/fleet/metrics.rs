//! Checks that docs/reference/metrics.md lists exactly the metrics of running processes, and that alerts and
//! dashboards use only metrics on that page.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use netguard_coordinator::{
    app as coordinator,
    config::Config,
    events::relay::{EventsConfig, Syslog},
    testing::{FREE_PORT, create_cluster, local_config},
};
use netguard_core::identity::Role;
use netguard_daemon::drain::Drain;
use netguard_lab::{fleet::POLL_INTERVAL, world::process::Process};
use netguard_responder::{
    app as responder,
    config::{BackendKind, ResponderConfig},
    forward_auth::ForwardAuthConfig,
};
use netguard_sensor::{app as sensor, config::SensorConfig};
use netguard_testkit::requirements::{has_programs, has_root};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

const BLESS_COMMAND: &str = "NETGUARD_BLESS=1 cargo test -p netguard-lab --test fleet metrics";
const TIMEOUT: Duration = Duration::from_secs(60);

/// The metadata and the labels of one metric.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
struct Metric {
    kind: String,
    unit: String,
    help: String,
    labels: BTreeSet<String>,
}

/// Metrics by the name that queries use.
type Metrics = BTreeMap<String, Metric>;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

/// Reads the OpenMetrics text format.
fn parse_open_metrics(text: &str) -> Metrics {
    let mut metrics = Metrics::new();
    for line in text.lines() {
        let words: Vec<_> = line.splitn(4, ' ').collect();
        match words[..] {
            ["#", "HELP", name, help] => metrics.entry(name.to_owned()).or_default().help = help.to_owned(),
            ["#", "TYPE", name, kind] => metrics.entry(name.to_owned()).or_default().kind = kind.to_owned(),
            ["#", "UNIT", name, unit] => metrics.entry(name.to_owned()).or_default().unit = unit.to_owned(),
            ["#", ..] => {}
            _ => {
                let sample = line.split([' ', '{']).next().unwrap();
                let name = ["_total", "_bucket", "_sum", "_count", "_info"]
                    .iter()
                    .find_map(|suffix| sample.strip_suffix(suffix).filter(|name| metrics.contains_key(*name)))
                    .unwrap_or(sample);
                let braces = line.split_once('{').and_then(|(_, rest)| rest.split_once('}'));
                let labels =
                    braces.into_iter().flat_map(|(labels, _)| labels.split("\",")).filter_map(|label| {
                        label.split_once('=').map(|(key, _)| key.to_owned()).filter(|key| key != "le")
                    });
                metrics.get_mut(name).unwrap_or_else(|| panic!("{line}")).labels.extend(labels);
            }
        }
    }
    let by_query_name = |(name, metric): (String, Metric)| match metric.kind.as_str() {
        "counter" => (format!("{name}_total"), metric),
        "info" => (format!("{name}_info"), metric),
        _ => (name, metric),
    };
    metrics.into_iter().map(by_query_name).collect()
}

async fn scrape(address: SocketAddr) -> Metrics {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    let (head, body) = response.split_once("\r\n\r\n").unwrap();
    assert!(head.starts_with("HTTP/1.1 200") && body.contains("# EOF"), "{response}");
    // A long body is sent in chunks, each preceded by a line with its length.
    let is_length = |line: &str| !line.is_empty() && line.chars().all(|c| c.is_ascii_hexdigit());
    let lines = body.lines().filter(|line| !line.trim().is_empty() && !is_length(line.trim()));
    parse_open_metrics(&lines.collect::<Vec<_>>().join("\n"))
}

/// Runs a decoy as a process, since it starts its own program again as the worker.
async fn scrape_decoy(coordinator: &coordinator::Running, data_dir: &Path) -> Metrics {
    let identity = coordinator.local_identity(Role::Decoy, "local").await.unwrap();
    identity.store(&data_dir.join("identity")).unwrap();
    let config = serde_json::json!({
        "coordinators": [coordinator.agents], "data_dir": data_dir, "metrics": FREE_PORT, "decoys": ["ftp:127.0.0.1:0"],
    });
    let path = data_dir.join("decoy.yaml");
    fs::write(&path, config.to_string()).unwrap();
    let mut command = Command::new(crate::lab::binaries().unwrap().path("netguard-decoy").unwrap());
    command.args(["run", "--config"]).arg(path);
    let mut decoy = Process::spawn(command, data_dir, "decoy").unwrap();
    let deadline = Instant::now() + TIMEOUT;
    let address_after = |output: &str, field: &str| {
        let line = output.lines().find(|line| line.contains("the decoy is running"))?;
        let rest = line.split_once(field)?.1.split_once("127.0.0.1:")?.1;
        let port = rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()?;
        Some(SocketAddr::new(FREE_PORT.ip(), port))
    };
    loop {
        decoy.check().unwrap();
        let output = decoy.output();
        if let [Some(ftp), Some(metrics)] = ["listeners", "metrics"].map(|it| address_after(&output, it)) {
            // The counter of a protocol appears with its first connection.
            TcpStream::connect(ftp).await.unwrap().read_u8().await.unwrap();
            return scrape(metrics).await;
        }
        assert!(Instant::now() < deadline, "{output}");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Runs a coordinator, a responder, a sensor and a decoy with every optional part that has metrics, and returns the
/// metrics of each once they are complete.
async fn scrape_all_roles() -> [(&'static str, Metrics); 4] {
    netguard_daemon::crypto::install();
    let directory = tempfile::tempdir().unwrap();
    let drain = Drain::new();
    create_cluster(directory.path()).unwrap();
    let syslog = Some(Syslog::Unix(directory.path().join("no-listener")));
    let config = Config {
        events: EventsConfig { syslog, ..EventsConfig::default() },
        bouncer_listen: Some(FREE_PORT),
        ..local_config(&directory.path().join("data"))
    };
    let running_coordinator = coordinator::run(config, drain.clone()).await.unwrap();
    tokio::time::timeout(TIMEOUT, running_coordinator.readiness.ready()).await.expect("no leader");
    let coordinators = vec![running_coordinator.agents.to_string()];

    let data_dir = directory.path().join("responder");
    running_coordinator
        .local_identity(Role::Responder, "local")
        .await
        .unwrap()
        .store(&data_dir.join("identity"))
        .unwrap();
    let config = ResponderConfig {
        coordinators: coordinators.clone(),
        backend: BackendKind::Memory,
        data_dir,
        metrics: FREE_PORT,
        forward_auth: Some(ForwardAuthConfig { listen: FREE_PORT, ..ForwardAuthConfig::default() }),
        ..ResponderConfig::default()
    };
    let running_responder = responder::run(config, drain.clone()).await.unwrap();

    let data_dir = directory.path().join("sensor");
    running_coordinator
        .local_identity(Role::Sensor, "local")
        .await
        .unwrap()
        .store(&data_dir.join("identity"))
        .unwrap();
    let interfaces = vec!["lo".to_owned()];
    let config =
        SensorConfig { coordinators, interfaces, data_dir, metrics: FREE_PORT, ..SensorConfig::default() };
    let running_sensor = sensor::run(config, drain.clone()).await.unwrap();
    tokio::time::timeout(TIMEOUT, running_sensor.ready.ready())
        .await
        .expect("the sensor did not connect to a coordinator");

    let deadline = Instant::now() + TIMEOUT;
    let sensor_metrics = loop {
        let metrics = scrape(running_sensor.metrics).await;
        // The metrics of an interface appear when its capture thread reports counters for the first time.
        if metrics.contains_key("netguard_sensor_frames_total") {
            break metrics;
        }
        assert!(Instant::now() < deadline, "the sensor has no metrics of an interface: {metrics:?}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    };
    let all = [
        ("coordinator", scrape(running_coordinator.health).await),
        ("responder", scrape(running_responder.metrics).await),
        ("sensor", sensor_metrics),
        ("decoy", scrape_decoy(&running_coordinator, &directory.path().join("decoy")).await),
    ];
    drain.start();
    running_sensor.finished().await;
    running_coordinator.finished().await.unwrap();
    all
}

fn write_table(metrics: &Metrics, page: &mut String) {
    page.push_str("\n| metric | type | unit | labels | meaning |\n|---|---|---|---|---|\n");
    for (name, Metric { kind, unit, help, labels }) in metrics {
        let labels: Vec<_> = labels.iter().map(|label| format!("`{label}`")).collect();
        // Some names contain their unit.
        let is_in_name = |unit: &&str| name.trim_end_matches("_total").ends_with(*unit);
        let unit = ["bytes", "seconds"].into_iter().find(is_in_name).unwrap_or(unit);
        let help = help.trim_end_matches('.').replace('|', "\\|");
        writeln!(page, "| `{name}` | {kind} | {unit} | {} | {help} |", labels.join(", ")).unwrap();
    }
}

fn render(roles: &[(&str, Metrics)]) -> String {
    let mut page = format!(
        "# Metrics\n\nPrometheus scrapes these metrics at `/metrics`: from coordinators at port 9443, from sensors at port 9444, \
         from\nresponders at port 9445 and from decoys at port 9447. At the same ports, `/healthz` succeeds while the process runs, and `/readyz` once it \
         can do its\nwork. Queries use a histogram with the suffix `_bucket`, `_sum` or `_count`. Alert rules and dashboards for \
         these metrics\nare in `packaging/alerts` and `packaging/dashboards` (installed: `/usr/share/netguard`).\n\nThis page is \
         rendered from running processes: `{BLESS_COMMAND}`.\n\n## All programs\n"
    );
    let common: Metrics = roles[0]
        .1
        .iter()
        .filter(|(name, _)| roles.iter().all(|(_, metrics)| metrics.contains_key(*name)))
        .map(|(name, metric)| (name.clone(), metric.clone()))
        .collect();
    write_table(&common, &mut page);
    for (role, metrics) in roles {
        let own = metrics.iter().filter(|(name, _)| !common.contains_key(*name));
        write!(page, "\n## {}s\n", role[..1].to_uppercase() + &role[1..]).unwrap();
        write_table(&own.map(|(name, metric)| (name.clone(), metric.clone())).collect(), &mut page);
    }
    page
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_page_of_metrics_lists_the_metrics_of_running_processes() {
    if !has_root() {
        return;
    }
    // Which items were dropped so far depends on the timing, so this row is not taken from the processes.
    let mut roles = scrape_all_roles().await;
    for (_, metrics) in &mut roles {
        let dropped = metrics.entry("netguard_dropped_total".to_owned()).or_default();
        *dropped = Metric {
            kind: "counter".into(),
            unit: String::new(),
            help: "Number of items that were dropped, by stage and reason".into(),
            labels: ["stage", "reason"].map(str::to_owned).into(),
        };
    }
    let page = render(&roles);
    let path = root().join("docs/reference/metrics.md");
    if std::env::var("NETGUARD_BLESS").is_ok_and(|value| value == "1") {
        fs::write(&path, &page).unwrap();
    }
    let written = fs::read_to_string(&path).unwrap_or_default();
    assert_eq!(
        written, page,
        "docs/reference/metrics.md differs from the metrics of running processes: run {BLESS_COMMAND}"
    );
}

/// Returns the names on the page, and for each histogram also the names of its series. Texts of alerts use
/// the name of the histogram itself.
fn documented_names() -> BTreeSet<String> {
    let page = fs::read_to_string(root().join("docs/reference/metrics.md")).unwrap();
    let mut names = BTreeSet::new();
    for row in page.lines().filter_map(|line| line.strip_prefix("| `")) {
        let (name, rest) = row.split_once('`').unwrap();
        if rest.starts_with(" | histogram") {
            names.extend(["", "_bucket", "_sum", "_count"].map(|suffix| format!("{name}{suffix}")));
        } else {
            names.insert(name.to_owned());
        }
    }
    assert!(names.len() > 60, "{names:?}");
    names
}

fn files_with_extension(directory: &str, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(root().join(directory)).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = entries.filter(|path| path.extension().is_some_and(|e| e == extension)).collect();
    files.sort();
    assert!(!files.is_empty(), "{directory}");
    files
}

#[test]
fn alerts_and_dashboards_use_only_metrics_that_exist() {
    let known = documented_names();
    let mut used = BTreeSet::new();
    for file in files_with_extension("packaging/alerts", "yaml")
        .into_iter()
        .chain(files_with_extension("packaging/dashboards", "json"))
    {
        let text = fs::read_to_string(&file).unwrap();
        for word in text.split(|c: char| !(c.is_ascii_alphanumeric() || c == '_')) {
            if word.starts_with("netguard_") {
                assert!(known.contains(word), "{} uses {word}, which no program exports", file.display());
                used.insert(word.to_owned());
            }
        }
    }
    assert!(used.len() > 40, "{used:?}");
}

#[test]
fn dashboards_are_complete() {
    let mut uids = BTreeSet::new();
    for file in files_with_extension("packaging/dashboards", "json") {
        let dashboard: serde_json::Value = serde_json::from_str(&fs::read_to_string(&file).unwrap()).unwrap();
        assert!(
            uids.insert(dashboard["uid"].as_str().unwrap().to_owned()),
            "{}: another dashboard has the same uid",
            file.display()
        );
        let mut ids = BTreeSet::new();
        for panel in dashboard["panels"].as_array().unwrap() {
            assert!(ids.insert(panel["id"].as_u64().unwrap()), "{}: {panel}", file.display());
            assert!(panel["gridPos"]["x"].as_u64().unwrap() + panel["gridPos"]["w"].as_u64().unwrap() <= 24);
            for target in panel["targets"].as_array().unwrap() {
                assert!(
                    target["expr"].as_str().unwrap().contains("netguard_"),
                    "{}: {panel}",
                    file.display()
                );
            }
        }
    }
    assert_eq!(uids.len(), 5);
}

/// Returns the Prometheus queries of all dashboards.
fn dashboard_queries() -> BTreeSet<String> {
    let dashboards = files_with_extension("packaging/dashboards", "json")
        .into_iter()
        .map(|file| fs::read_to_string(file).unwrap());
    let dashboards = dashboards.map(|text| serde_json::from_str::<serde_json::Value>(&text).unwrap());
    let panels = dashboards.flat_map(|dashboard| dashboard["panels"].as_array().unwrap().clone());
    let targets = panels.flat_map(|panel| panel["targets"].as_array().unwrap().clone());
    targets.map(|target| target["expr"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn prometheus_accepts_all_queries_and_the_alerts_fire_as_expected() {
    let promtool = |arguments: &[&str]| {
        Command::new("promtool").args(arguments).current_dir(root().join("packaging/alerts")).output()
    };
    if !has_programs(&["promtool"]) {
        return;
    }
    let checked = promtool(&["check", "rules", "netguard.yaml"]).unwrap();
    assert!(checked.status.success(), "{}", String::from_utf8_lossy(&checked.stderr));
    // promtool cannot check single queries, so they are written as recording rules.
    let recording_rules: Vec<_> = dashboard_queries()
        .into_iter()
        .enumerate()
        .map(|(n, expr)| serde_json::json!({ "record": format!("query:{n}"), "expr": expr }))
        .collect();
    let rules = serde_json::json!({ "groups": [{ "name": "dashboards", "rules": recording_rules }] });
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(file.path(), rules.to_string()).unwrap();
    let queries = promtool(&["check", "rules", file.path().to_str().unwrap()]).unwrap();
    assert!(queries.status.success(), "{}", String::from_utf8_lossy(&queries.stderr));
    let tests = promtool(&["test", "rules", "tests/netguard.yaml"]).unwrap();
    let output = [tests.stdout, tests.stderr].concat();
    assert!(tests.status.success(), "{}", String::from_utf8_lossy(&output));
}
