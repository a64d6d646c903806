//! Requests each page of the console as an owner.

use super::timings::{Job, Timings};
use crate::{
    bench::single_host::{Cost, SingleHost},
    console::{pages, visitor::PASSWORD},
};
use anyhow::{Context as _, bail, ensure};
use std::net::Ipv4Addr;

const CONSOLE: &str = "http://127.0.0.1:7445";
const PRINTED: &str = "%{http_code} %{time_total} %{url_effective}";
const BLOCKED: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 9);
/// The pages that count or search the past or all decisions. The others show a part of fixed length.
const LINEAR: [&str; 13] = [
    "overview-24h",
    "overview-7d",
    "top",
    "search",
    "explain",
    "explain-unknown",
    "decisions",
    "decisions-past",
    "decisions-none",
    "allowlist",
    "policy",
    "intel",
    "events",
];

pub(super) async fn time_all(host: &mut SingleHost, timings: &mut Timings) -> anyhow::Result<()> {
    let printed = host.run("netguard sign-in bob").await?;
    let link = printed.lines().find(|line| line.starts_with(CONSOLE)).context("there is no link")?;
    let (password, repeated) = (format!("password={PASSWORD}"), format!("repeated={PASSWORD}"));
    let form = ["--data-urlencode", &password, "--data-urlencode", &repeated, "--dump-header", "-", link];
    let headers = curl(host, &form)?;
    let cookies = headers.lines().filter_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next());
    let cookie = format!("Cookie: {}", cookies.collect::<Vec<_>>().join("; "));
    let hosts = host.run("netguard hosts").await?;
    let name = hosts.lines().nth(1).and_then(|row| row.split(' ').next()).context("there is no host")?;
    for page in pages::all(BLOCKED, name).iter().flat_map(|page| [page; 3]) {
        let job = if LINEAR.contains(&page.name) { Job::Linear } else { Job::Constant };
        timings.add(&format!("page {}", page.name), job, time(host, &page.path, &cookie));
    }
    Ok(())
}

fn time(host: &SingleHost, path: &str, cookie: &str) -> anyhow::Result<Cost> {
    let (before, url) = (host.cpu(), format!("{CONSOLE}{path}"));
    let printed = curl(host, &["--header", cookie, "--location", "--write-out", PRINTED, &url])?;
    ensure!(!printed.contains("/sign-in"), "the session has ended");
    let [status, seconds, _] = printed.split(' ').collect::<Vec<_>>()[..] else {
        bail!("curl has printed {printed}")
    };
    // Some pages are about a refusal, or about something that is missing.
    ensure!(["200", "400", "404", "409", "422"].contains(&status), "the status is {status}");
    Ok(Cost::of(std::time::Duration::from_secs_f64(seconds.parse()?), host.cpu().saturating_sub(before)))
}

fn curl(host: &SingleHost, arguments: &[&str]) -> anyhow::Result<String> {
    let common =
        ["--silent", "--noproxy", "*", "--output", "/dev/null", "--header", "Sec-Fetch-Site: same-origin"];
    host.files.namespace().run("curl", &[&common, arguments].concat())
}
