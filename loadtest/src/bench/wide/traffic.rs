//! Times what a running host does by itself: its answers to a web server, and the lines of an access log.

use super::timings::{Job, Timings};
use crate::{
    bench::single_host::{Cost, DEADLINE, SingleHost},
    logs::ordinary_lines,
    web::{nginx::ACCESS_LOG, page},
};
use anyhow::{Context as _, ensure};
use std::{
    fs::File,
    io::Write as _,
    net::Ipv4Addr,
    path::PathBuf,
    time::{Duration, Instant},
};

const QUERIES: usize = 1_000;
const SENSOR_METRICS_PORT: u16 = 9444;
const POLL_EVERY: Duration = Duration::from_millis(50);

pub(super) async fn at_the_hook(host: &mut SingleHost, timings: &mut Timings) -> anyhow::Result<()> {
    for (what, target, status) in [("ordinary requests", "/shop?page=2", "200"), ("probes", "/.env", "403")] {
        let headers = format!(
            "-H X-Forwarded-For:45.1.2.4 -H X-Forwarded-Host:shop.example -H 'X-Forwarded-Uri:{target}'"
        );
        let line = format!(
            "curl -s --noproxy '*' {headers} -H X-Forwarded-Method:GET -w '\\n%{{http_code}}\\n' 'http://127.0.0.1:9446/?[1-{QUERIES}]'"
        );
        let result = host.time(&line, &[0]).await.and_then(|(cost, printed)| {
            let expected = printed.lines().filter(|line| *line == status).count();
            ensure!(expected == QUERIES, "only {expected} answers have the status {status}");
            Ok(cost)
        });
        timings.add(&format!("{QUERIES} {what} at the hook"), Job::Constant, result);
    }
    Ok(())
}

/// Times ten lines for each unit of the size, without a pack and with each of these.
pub(super) async fn in_the_log(
    host: &mut SingleHost,
    size: u32,
    packs: &[PathBuf],
    timings: &mut Timings,
) -> anyhow::Result<()> {
    timings.add("live web lines", Job::Linear, write_and_wait(host, size * 10).await);
    for pack in packs {
        let path = pack.canonicalize().with_context(|| format!("cannot find {}", pack.display()))?;
        let link = host.path("pack");
        std::os::unix::fs::symlink(path, &link)?;
        let added = host.time("netguard packs add pack/ --name timed", &[0]).await.map(|(cost, _)| cost);
        timings.add(&format!("netguard packs add {}", pack.display()), Job::Constant, added);
        let (began, content) = (Instant::now(), host.data_dir().join("sensor/content.json"));
        while !std::fs::read_to_string(&content)?.contains("timed") {
            ensure!(began.elapsed() < DEADLINE, "the sensor does not get {}", pack.display());
            host.settle().await;
        }
        // The first lines compile patterns.
        write_and_wait(host, 1_000).await?;
        let task = format!("live web lines with {}", pack.display());
        timings.add(&task, Job::Linear, write_and_wait(host, size * 10).await);
        host.run("netguard packs remove timed").await?;
        std::fs::remove_file(link)?;
        host.settle().await;
    }
    Ok(())
}

async fn write_and_wait(host: &SingleHost, lines: u32) -> anyhow::Result<Cost> {
    let read = || {
        let metrics =
            page::get(host.files.namespace(), (Ipv4Addr::LOCALHOST, SENSOR_METRICS_PORT).into(), "/metrics");
        anyhow::Ok(page::metric(
            &metrics.context("the sensor does not answer")?,
            "netguard_sensor_log_lines_total",
        ))
    };
    let (mut text, now) =
        (String::new(), host.files.namespace().run("env", &["LC_ALL=C", "date", "+%d/%b/%Y:%T %z"])?);
    ordinary_lines::write(&mut text, 0..lines, now.trim());
    host.settle().await;
    let (expected, began, before) = (read()? + f64::from(lines), Instant::now(), host.cpu());
    File::options().append(true).open(host.files.path(ACCESS_LOG))?.write_all(text.as_bytes())?;
    while read()? < expected {
        ensure!(began.elapsed() < DEADLINE, "the sensor does not read its log");
        tokio::time::sleep(POLL_EVERY).await;
    }
    let time = began.elapsed();
    host.settle().await;
    Ok(Cost::of(time, host.cpu().saturating_sub(before)))
}
