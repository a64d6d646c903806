//! A trace reaches from the packets that crossed the threshold to the rule in the kernel, as an OTLP collector
//! receives it.

use netguard_testkit::{requirements::has_root, waiting::Wait};
use netguard_world::{
    collector::Collector,
    {
        in_world,
        namespace::{INTERFACE, Namespace},
        process::Process,
    },
};
use opentelemetry_proto::tonic::trace::v1::{Span, span::SpanKind};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::TcpListener,
    time::Duration,
};

/// Far more time than it takes on a busy machine.
const DEADLINE: Duration = Duration::from_secs(180);
/// The spans of a block, in this order.
const SPANS: [(&str, SpanKind); 6] = [
    ("sensor.batch", SpanKind::Producer),
    ("coordinator.judge", SpanKind::Consumer),
    ("coordinator.propose", SpanKind::Internal),
    ("coordinator.commit", SpanKind::Internal),
    ("coordinator.push", SpanKind::Producer),
    ("responder.apply", SpanKind::Consumer),
];

fn listen(host: &Namespace, address: &str) -> anyhow::Result<TcpListener> {
    let listener = host.within(|| TcpListener::bind(address))??;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

#[test]
fn a_block_is_one_trace_from_the_evidence_to_the_kernel() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(in_world(async |world| {
        let (host, attacker) = (&world.hosts[0], &world.attackers[0]);
        let _services = [listen(host, "0.0.0.0:22")?, listen(host, "0.0.0.0:80")?];
        let collector = Collector::default();
        collector.serve(tokio::net::TcpListener::from_std(listen(host, "127.0.0.1:4317")?)?);

        let data_dir = world.scratch().join("standalone");
        let mut netguard = Process::start(
            host,
            world.scratch(),
            "netguard",
            env!("CARGO_BIN_EXE_netguard"),
            &[
                "run",
                "--enforce",
                "--interface",
                INTERFACE,
                "--otlp-endpoint",
                "http://127.0.0.1:4317",
                "--data-dir",
            ]
            .map(str::to_owned)
            .into_iter()
            .chain([data_dir.display().to_string()])
            .collect::<Vec<_>>(),
        )?;
        let blocked = format!("block {} in the kernel", attacker.address());
        for text in ["enforces its decisions", &blocked] {
            if text == blocked {
                let target = host.address().to_string();
                attacker.run("nmap", &["-sT", "-Pn", "-n", "--max-retries", "0", "-p", "1-100", &target])?;
            }
            let wait = Wait::at_most(DEADLINE);
            while !netguard.output().contains(text) {
                anyhow::ensure!(wait.pause().await, "was not printed: {text}\n{}", netguard.output());
            }
        }
        // Some spans are only sent when the process ends. The collector keeps running until then.
        let wait = Wait::at_most(DEADLINE);
        loop {
            let spans = collector.spans();
            if has_complete_trace(&spans) {
                break;
            }
            anyhow::ensure!(wait.pause().await, "no trace is complete: {:?}", names(&spans));
        }
        netguard.stop();
        Ok(())
    }))
}

/// Returns whether one trace has all these spans, below the batch of evidence that began it.
fn has_complete_trace(spans: &[Span]) -> bool {
    let traces: BTreeSet<_> = spans.iter().map(|span| &span.trace_id).collect();
    traces.into_iter().any(|trace| {
        let ours: BTreeMap<_, _> =
            spans.iter().filter(|span| span.trace_id == *trace).map(|span| (&span.span_id, span)).collect();
        let root = |span: &Span| {
            let mut at = span.clone();
            while let Some(parent) = ours.get(&at.parent_span_id) {
                at = (*parent).clone();
            }
            at.name
        };
        SPANS.iter().all(|(name, kind)| {
            ours.values().any(|span| span.name == *name && span.kind() == *kind && root(span) == SPANS[0].0)
        })
    })
}

fn names(spans: &[Span]) -> BTreeSet<(String, String)> {
    let hex = |id: &[u8]| id.iter().take(4).map(|byte| format!("{byte:02x}")).collect::<String>();
    spans.iter().map(|span| (hex(&span.trace_id), span.name.clone())).collect()
}
