//! Measures the time until the first page appears in a browser with an empty cache, and the number of bytes that it loads.

use super::{browser::Browser, stage::Stage};
use crate::figures::Spread;
use anyhow::Context;
use netguard_testkit::servers::web::{self, Response};
use serde::Serialize;
use serde_json::{Value, json};
use std::net::Ipv4Addr;

/// Maximum number of visits of each page. The figures are their medians.
const MAX_VISITS: u16 = 15;
/// A slow phone: its processor takes four times as long as this one, and its connection has 1.6 Mbit/s and 150 ms.
const SLOWER: u32 = 4;
const BYTES_PER_SECOND: u32 = 200_000;
const LATENCY_MS: u32 = 150;

/// Returns the time of the first paint in milliseconds, and the bytes that were loaded for it. What the script loads later does not count.
const READ: &str = r#"
const done = arguments[arguments.length - 1];
const isPart = (entry) => ["navigation", "link", "script", "css", "img"].includes(entry.initiatorType);
const read = () => {
  const paint = performance.getEntriesByName("first-contentful-paint")[0];
  if (!paint) return setTimeout(read, 5);
  const loaded = [...performance.getEntriesByType("navigation"), ...performance.getEntriesByType("resource")];
  done([paint.startTime, loaded.filter(isPart).reduce((sum, entry) => sum + entry.transferSize, 0)]);
};
read();
"#;

/// Medians in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub(super) struct Paint {
    pub(super) first_ms: f64,
    /// On a slow phone.
    pub(super) slow_ms: f64,
    /// An empty page on the same machine.
    pub(super) empty_ms: f64,
    /// Bytes at the first visit, compressed and with headers.
    pub(super) bytes: f64,
}

pub(super) async fn measure(stage: &Stage<'_>, visits: u16) -> anyhow::Result<Paint> {
    let visits = visits.min(MAX_VISITS);
    let empty = web::start((Ipv4Addr::LOCALHOST, 0), |_| {
        let headers = "content-type: text/html\r\n";
        Response { headers, ..Response::new(200, "<!doctype html><title>empty</title><p>empty") }
    })
    .await?;
    let browser = stage.open_browser("painting", "viewer", true).await?;
    let first_page = stage.address("/ui/");
    let (empty_ms, _) = visit(&browser, &empty.url(), visits).await?;
    let (first_ms, bytes) = visit(&browser, &first_page, visits).await?;
    browser.devtools("Emulation.setCPUThrottlingRate", json!({ "rate": SLOWER })).await?;
    let connection = json!({
        "offline": false, "latency": LATENCY_MS, "downloadThroughput": BYTES_PER_SECOND, "uploadThroughput": BYTES_PER_SECOND,
    });
    browser.devtools("Network.emulateNetworkConditions", connection).await?;
    let (slow_ms, _) = visit(&browser, &first_page, visits).await?;
    browser.close().await?;
    Ok(Paint { first_ms, slow_ms, empty_ms, bytes })
}

/// Visits a page several times with an empty cache. Returns the medians of milliseconds and bytes.
async fn visit(browser: &Browser, url: &str, visits: u16) -> anyhow::Result<(f64, f64)> {
    let (mut times, mut bytes) = (Vec::new(), Vec::new());
    browser.devtools("Network.enable", json!({})).await?;
    for _ in 0..visits {
        browser.devtools("Network.clearBrowserCache", json!({})).await?;
        // The browser keeps what the last page used in memory, too, until the cache is disabled.
        for is_disabled in [true, false] {
            browser.devtools("Network.setCacheDisabled", json!({ "cacheDisabled": is_disabled })).await?;
        }
        browser.open(url).await?;
        let read = browser.run_until_done(READ).await?;
        let number = |at: usize| read.get(at).and_then(Value::as_f64).context("the browser measured nothing");
        times.push(number(0)?);
        bytes.push(number(1)?);
    }
    let median = |values: &[f64]| Spread::of(values).map(|spread| spread.p50).context("there were no visits");
    Ok((median(&times)?, median(&bytes)?))
}
