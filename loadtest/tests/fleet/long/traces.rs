//! Checks that a scan leads to a block on every host, and that Jaeger has all steps in one trace, to which
//! `netguard-admin explain` prints a link.

use crate::lab::{self, wait_until};
use anyhow::{Context, ensure};
use netguard_core::policy::Mode;
use netguard_lab::{
    fleet::{Binaries, Fleet, Telemetry},
    world::{World, in_world_with_hosts, process::Process},
};
use netguard_testkit::requirements::{can_run, has_root};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    io::{Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::Path,
    time::Duration,
};

const HOSTS: u8 = 3;
/// Daemons send their spans every five seconds. The rest is a reserve for busy machines.
const TIMEOUT: Duration = Duration::from_secs(90);
/// Address of Jaeger's API in the network namespace of this test.
const JAEGER_API: &str = "127.0.0.1:16686";
/// Each span with its parent.
const SPAN_PARENTS: [(&str, &str); 5] = [
    ("coordinator.judge", "sensor.batch"),
    ("coordinator.propose", "coordinator.judge"),
    ("coordinator.commit", "coordinator.propose"),
    ("coordinator.push", "coordinator.commit"),
    ("responder.apply", "coordinator.push"),
];

#[tokio::test]
async fn jaeger_has_the_complete_trace_of_a_decision_and_no_unrelated_traces() {
    if !has_root() {
        return;
    }
    let jaeger = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/tools/jaeger");
    if !can_run(jaeger.exists(), "Jaeger is missing: run scripts/setup/install-jaeger.sh") {
        return;
    }
    in_world_with_hosts(HOSTS, async |world| {
        let jaeger = jaeger.to_str().context("not UTF-8")?;
        // Without this setting from docs/reference/operations.md, only programs on its own host reach it.
        let command = ["JAEGER_LISTEN_HOST=0.0.0.0", jaeger, "--set=service.telemetry.logs.level=error"];
        let mut jaeger = Process::start(&world.control, world.scratch(), "jaeger", "env", &command)?;
        wait_until("Jaeger answers", async || Ok(get_json("/api/services").is_ok().then_some(()))).await?;

        let binaries = lab::binaries()?;
        let telemetry = Telemetry {
            otlp_endpoint: Some(format!("http://{}:4317", world.control.address())),
            // Without sampling, only the spans of a decision are sent.
            sample: Some(0.0),
            ..Telemetry::with_log_filter("info,openraft=error")
        };
        let fleet = Fleet::start_with_telemetry(world, &binaries, &telemetry).await?;
        fleet.admin.change_policy(|policy| policy.mode = Mode::Enforce).await?;
        let (decision, page) = block_scanner(world, &binaries).await?;

        let path = page
            .strip_prefix(&format!("http://{JAEGER_API}"))
            .context("the link does not lead to Jaeger's API")?;
        let trace =
            wait_until("the trace is complete", async || Ok(fetch_trace(path)?.filter(Trace::is_complete)))
                .await?;
        trace.check(&decision)?;
        let search = format!(
            "/api/traces?service=netguard-coordinator&lookback=1h&tags=%7B%22decision%22%3A%22{decision}%22%7D"
        );
        let found = get_json(&search)?;
        let found = found["data"].as_array().context("the search failed")?;
        ensure!(found.len() == 1 && found[0]["traceID"] == *trace.id, "the search for {decision} finds {found:?}");
        wait_until("the first batches of the scan have arrived", async || {
            let mut linked = trace.links("coordinator.judge").into_iter();
            let is_there = |id: String| self::fetch_trace(&format!("/api/traces/{id}"));
            linked.try_fold(Some(()), |all, id| Ok(all.filter(|()| matches!(is_there(id), Ok(Some(_))))))
        })
        .await?;
        check_no_unrelated_traces()?;
        drop(fleet);
        jaeger.stop();
        Ok(())
    })
    .await
    .unwrap();
}

/// Scans a host slowly enough for several batches of evidence. Returns the id of the decision and the link to
/// its trace.
async fn block_scanner(world: &World, binaries: &Binaries) -> anyhow::Result<(String, String)> {
    let (host, attacker) = (&world.hosts[0], &world.attackers[0]);
    let _open = host.within(|| [22, 80].map(|port| TcpListener::bind(("0.0.0.0", port))))?;
    let target = host.address().to_string();
    let scan = ["-sT", "-Pn", "-n", "--max-retries", "0", "--scan-delay", "25ms", "-p", "1-100", &target];
    attacker.run("nmap", &scan)?;

    let admin = binaries.path("netguard-admin")?;
    let server = format!("{}:7443", world.coordinators[0].address());
    let (owner, source) = (world.scratch().join("owner"), attacker.address().to_string());
    let owner = owner.to_str().context("not UTF-8")?;
    let trace_url = format!("http://{JAEGER_API}/api/traces/{{trace_id}}");
    let arguments = [
        "--server",
        &server,
        "--identity",
        owner,
        "-o",
        "json",
        "explain",
        &source,
        "--trace-url",
        &trace_url,
    ];
    wait_until("all hosts block the scanner", async || {
        let explanation: Value = serde_json::from_str(&world.control.run(&admin, &arguments)?)?;
        let decisions = explanation["decisions"].as_array().context("no decisions")?;
        let is_effective_everywhere = |decision: &Value| {
            let hosts = decision["hosts"].as_array().into_iter().flatten();
            hosts.filter(|host| host["effective"] == true).count() == usize::from(HOSTS)
        };
        let found = decisions
            .iter()
            .find(|decision| decision["verb"] == "block" && is_effective_everywhere(decision));
        let text = |decision: &Value, field: &str| decision[field].as_str().map(str::to_owned);
        Ok(found.and_then(|decision| Some((text(decision, "id")?, text(decision, "trace_url")?))))
    })
    .await
}

/// Checks that without sampling, every trace of a sensor led to a decision, or is linked from a trace that
/// did.
fn check_no_unrelated_traces() -> anyhow::Result<()> {
    let all = get_json("/api/traces?service=netguard-sensor&limit=1000&lookback=1h")?;
    let traces: Vec<Trace> =
        all["data"].as_array().context("no traces")?.iter().map(Trace::from_json).collect();
    let linked: BTreeSet<_> = traces.iter().flat_map(|trace| trace.links("coordinator.judge")).collect();
    for trace in &traces {
        let has_decision = trace.spans.values().any(|span| span.name == "coordinator.propose");
        ensure!(has_decision || linked.contains(&trace.id), "a trace without a decision: {trace:?}");
    }
    Ok(())
}

#[derive(Debug)]
struct Trace {
    id: String,
    spans: BTreeMap<String, Span>,
}

#[derive(Debug)]
struct Span {
    name: String,
    parent: Option<String>,
    links: Vec<String>,
    tags: BTreeMap<String, String>,
}

impl Trace {
    fn from_json(data: &Value) -> Self {
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let items = |value: &Value| value.as_array().cloned().unwrap_or_default();
        let id = text(&data["traceID"]);
        let spans = items(&data["spans"]).into_iter().map(|span| {
            let references = items(&span["references"]);
            let (parents, links): (Vec<_>, Vec<_>) =
                references.iter().partition(|reference| reference["refType"] == "CHILD_OF");
            let tags = items(&span["tags"]).into_iter().map(|tag| (text(&tag["key"]), text(&tag["value"])));
            let parsed = Span {
                name: text(&span["operationName"]),
                parent: parents.first().map(|parent| text(&parent["spanID"])),
                links: links.iter().map(|link| text(&link["traceID"])).collect(),
                tags: tags.collect(),
            };
            (text(&span["spanID"]), parsed)
        });
        Self { spans: spans.collect(), id }
    }

    fn spans_named(&self, name: &str) -> impl Iterator<Item = &Span> {
        self.spans.values().filter(move |span| span.name == name)
    }

    fn links(&self, name: &str) -> Vec<String> {
        self.spans_named(name).flat_map(|span| span.links.clone()).collect()
    }

    /// Returns whether all daemons have sent their spans of this trace.
    fn is_complete(&self) -> bool {
        let names = SPAN_PARENTS.iter().flat_map(|(name, parent)| [name, parent]);
        names.into_iter().all(|name| self.spans_named(name).next().is_some())
            && self.spans_named("responder.apply").count() >= usize::from(HOSTS)
            && self
                .spans
                .values()
                .all(|span| span.parent.as_ref().is_none_or(|parent| self.spans.contains_key(parent)))
    }

    fn check(&self, decision: &str) -> anyhow::Result<()> {
        for (name, parent) in SPAN_PARENTS {
            for span in self.spans_named(name) {
                let parent_span = span.parent.as_ref().and_then(|parent| self.spans.get(parent));
                ensure!(
                    parent_span.is_some_and(|parent_span| parent_span.name == parent),
                    "{name} is not a child of {parent}: {self:#?}"
                );
            }
        }
        let roots: Vec<_> = self.spans.values().filter(|span| span.parent.is_none()).collect();
        ensure!(roots.len() == 1 && roots[0].name == "sensor.batch", "{roots:?}");
        let tag_values = |name: &str, tag: &str| -> BTreeSet<_> {
            self.spans_named(name).filter_map(|span| span.tags.get(tag)).map(String::as_str).collect()
        };
        ensure!(tag_values("coordinator.propose", "decision").contains(decision), "{self:#?}");
        ensure!(tag_values("coordinator.propose", "outcome").contains("committed"), "{self:#?}");
        ensure!(tag_values("responder.apply", "decision").contains(decision), "{self:#?}");
        ensure!(
            tag_values("responder.apply", "responder") == BTreeSet::from(["host-1", "host-2", "host-3"]),
            "{self:#?}"
        );
        ensure!(tag_values("responder.apply", "effective") == BTreeSet::from(["true"]), "{self:#?}");
        ensure!(
            !self.links("coordinator.judge").is_empty(),
            "the evidence of the scan was in a single batch: {self:#?}"
        );
        Ok(())
    }
}

fn fetch_trace(path: &str) -> anyhow::Result<Option<Trace>> {
    Ok(get_json(path)?["data"].as_array().and_then(|data| data.first()).map(Trace::from_json))
}

/// Requests a path of Jaeger's API and returns the JSON response, which may be an error.
fn get_json(path: &str) -> anyhow::Result<Value> {
    let mut stream = TcpStream::connect(JAEGER_API)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    write!(stream, "GET {path} HTTP/1.0\r\nHost: jaeger\r\n\r\n")?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    let (_, body) = response.split_once("\r\n\r\n").context("the response has no body")?;
    serde_json::from_str(body).with_context(|| response.clone())
}
