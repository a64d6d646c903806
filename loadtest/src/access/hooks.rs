//! What the query of a web server adds to each request, measured with `wrk`.

use super::scene::{Scene, until};
use crate::{figures::round, fleet::path_to_string, world::process::Process};
use anyhow::{Context as _, ensure};
use netguard_testkit::servers::proxies;
use serde_json::{Value, json};
use std::fs;

/// The proxies of the other trials have their usual port.
const PORT: &str = "8090";
/// Rounds with and without the lines alternate, so that both meet the same load.
const ROUNDS: usize = 3;

pub(super) async fn run(scene: &Scene<'_>) -> anyhow::Result<Value> {
    let mut figures = json!({});
    for proxy in ["nginx", "apache"] {
        let lines = scene.admin.proxy_config(proxy)?;
        let mut without = Vec::new();
        let mut with = Vec::new();
        for _ in 0..ROUNDS {
            without.push(microseconds(scene, proxy, &[]).await?);
            with.push(microseconds(scene, proxy, &lines).await?);
        }
        let [without, with] = [without, with].map(|mut times| {
            times.sort_by(f64::total_cmp);
            round(times[ROUNDS / 2])
        });
        figures[format!("{proxy} with lua")] =
            json!({ "us_without": without, "us_with": with, "us_added": round(with - without) });
    }
    Ok(figures)
}

/// Returns the mean time of a request for a small file, on one connection.
async fn microseconds(scene: &Scene<'_>, proxy: &str, lines: &[String]) -> anyhow::Result<f64> {
    let host = &scene.world.hosts[0];
    let directory = tempfile::tempdir()?;
    let mut command = host.command(&path_to_string(&proxies::program(proxy))?);
    command.args(proxies::configure(proxy, lines, None, directory.path())?);
    let file = directory.path().join(proxies::FILE);
    fs::write(&file, fs::read_to_string(&file)?.replace(&proxies::PORT.to_string(), PORT))?;
    let _server = Process::spawn(command, directory.path(), proxy)?;
    let url = format!("http://127.0.0.1:{PORT}/index.html");
    until("the server answers", async || host.run("curl", &["-fs", &url]).is_ok()).await?;
    let printed = host.run("wrk", &["-t1", "-c1", "-d2s", &url])?;
    ensure!(!printed.contains("Non-2xx"), "requests have failed: {printed}");
    let check = host.run("curl", &["-s", &url.replace("index.html", ".well-known/netguard")])?;
    ensure!(check.contains("NetGuard checks") != lines.is_empty(), "{proxy} answers the check with {check}");
    let rate: Option<f64> =
        printed.lines().find_map(|line| line.strip_prefix("Requests/sec:")?.trim().parse().ok());
    Ok(1e6 / rate.with_context(|| format!("wrk printed {printed}"))?)
}
