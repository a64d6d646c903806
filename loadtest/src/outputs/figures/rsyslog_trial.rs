//! Measures Debian's rsyslog with `omelasticsearch` in the same way. It stores waiting events in memory, and on the
//! disk if memory is not enough. It has its default pause of 30 s between attempts.

use super::{BulkTarget, Trial, peak_mib, processor_time, wait_until_arrived};
use crate::{
    outputs::{
        OutputsArgs,
        counterpart::{Place, rsyslog},
    },
    world::{World, process::Process},
};
use anyhow::{Context as _, ensure};
use serde_json::Value;
use std::{fmt::Write as _, time::Duration};
use tokio::{io::AsyncWriteExt as _, net::TcpStream};

const PORT: u16 = 5140;
/// Lines that are written at a time.
const CHUNK: u64 = 1_000;
/// Time limit for rsyslog to read the received events into memory.
const SETTLING_TIME: Duration = Duration::from_secs(3);

/// What rsyslog does with an event.
#[derive(Debug, Clone, Copy)]
enum Job {
    /// Forwards the line without parsing it.
    Forward,
    /// Parses the JSON and writes the ECS document that a relay writes, with the event's id as `_id`.
    WriteEcs,
}

/// Returns the trial of rsyslog forwarding lines, and its events for each second of processor time when it writes ECS.
pub(super) async fn measure(world: &World, args: &OutputsArgs) -> anyhow::Result<(Trial, f64)> {
    let mut target = BulkTarget::start().await?;
    let place = Place::create(world, &args.tools, "rsyslog")?;
    let events_per_cpu_second = measure_speed(&place, &target, args.events, Job::Forward).await?;
    let ecs_events_per_cpu_second = measure_speed(&place, &target, args.events, Job::WriteEcs).await?;
    let document: Value = serde_json::from_slice(&target.last_document()).context("rsyslog wrote no JSON")?;
    let host = document.pointer("/host/name").and_then(Value::as_str);
    ensure!(
        host.is_some_and(|name| name.starts_with("web-")),
        "rsyslog has not parsed the event: {document}"
    );

    let before = target.events();
    target.stop();
    let mut process = start(&place, target.port(), args.events, Job::Forward).await?;
    send(args.events).await?;
    tokio::time::sleep(SETTLING_TIME).await;
    target.listen().await?;
    let took = wait_until_arrived(&target, before + args.events).await?;
    process.check()?;
    let trial = Trial {
        events_per_cpu_second,
        waiting_seconds: took.as_secs_f64(),
        waiting_mib: peak_mib(process.pid())?,
    };
    println!("{} events waited: {:.1} s, {:.1} MiB", args.events, trial.waiting_seconds, trial.waiting_mib);
    Ok((trial, ecs_events_per_cpu_second))
}

/// Returns the number of events for each second of processor time.
async fn measure_speed(place: &Place, target: &BulkTarget, events: u64, job: Job) -> anyhow::Result<f64> {
    let mut process = start(place, target.port(), events, job).await?;
    let (before, used) = (target.events(), processor_time(process.pid())?);
    send(events).await?;
    wait_until_arrived(target, before + events).await?;
    let used = processor_time(process.pid())?.saturating_sub(used);
    process.stop();
    Ok(events as f64 / used.as_secs_f64().max(f64::MIN_POSITIVE))
}

/// Starts rsyslog with the largest batches that its documentation recommends, and without limits for senders.
async fn start(place: &Place, target: u16, events: u64, job: Job) -> anyhow::Result<Process> {
    let (templates, parser, document) = match job {
        Job::Forward => (r#"template(name="raw" type="string" string="%rawmsg%")"#, "", r#"template="raw""#),
        Job::WriteEcs => (
            include_str!("rsyslog_ecs.conf"),
            r#"action(type="mmjsonparse" cookie="" useRawMsg="on")"#,
            r#"template="ecs" writeoperation="create" dynBulkId="on" bulkId="id""#,
        ),
    };
    let settings = format!(
        r#"global(workDirectory="{own}" maxMessageSize="64k")
module(load="imptcp")
module(load="omelasticsearch")
{templates}
input(type="imptcp" address="127.0.0.1" port="{PORT}" ruleset="send")
ruleset(name="send" queue.type="LinkedList" queue.filename="waiting" queue.size="{size}" queue.lightDelayMark="0"
  queue.fullDelayMark="0" queue.dequeueBatchSize="3000" queue.maxDiskSpace="4g") {{
  {parser}
  action(type="omelasticsearch" server="127.0.0.1" serverport="{target}" {document} searchIndex="netguard" searchType=""
    bulkmode="on" maxbytes="5m" action.resumeRetryCount="-1")
}}
"#,
        own = place.file("")?,
        size = events + events / 4,
    );
    rsyslog::start(place, &settings, PORT).await
}

/// Sends events as lines of JSON, each about as long as those in NetGuard's event stream.
async fn send(events: u64) -> anyhow::Result<()> {
    let mut stream = TcpStream::connect(("127.0.0.1", PORT)).await?;
    let (detail, mut next) = ("x".repeat(230), 0);
    while next < events {
        let mut lines = String::new();
        for number in next..events.min(next + CHUNK) {
            writeln!(
                lines,
                r#"{{"timestamp":"2026-01-01T12:00:00.{micros:06}+0000","event_type":"loss","event_id":"1.1.{number}","netguard":{{"coordinator":1,"sensor":"web-{sensor}","losses":{{"capture.kernel":{number}}},"detail":"{detail}"}}}}"#,
                micros = number % 1_000_000,
                sensor = number % 1_000,
            )?;
        }
        stream.write_all(lines.as_bytes()).await?;
        next = events.min(next + CHUNK);
    }
    stream.shutdown().await?;
    Ok(())
}
