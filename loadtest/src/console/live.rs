//! Measures how long an open page takes to show a decision, and checks that an update does not replace selected text.

use super::{browser::Browser, decisions, figures::ConsoleFigures, stage::Stage};
use crate::figures::Percentiles;
use anyhow::ensure;
use serde_json::Value;
use std::{
    net::Ipv4Addr,
    time::{Duration, Instant},
};

/// Records when each of these addresses first appears in the page, in milliseconds since 1970.
const WATCH: &str = r#"
const seen = window.seen = {};
const addresses = arguments[0], main = document.querySelector("main");
const note = () => {
  const text = main.textContent, now = Date.now();
  for (const address of addresses) if (!(address in seen) && text.includes(address)) seen[address] = now;
};
new MutationObserver(note).observe(main, { childList: true, subtree: true });
"#;
/// Selects the heading of the part that lists decisions.
const SELECT: &str = r##"
window.part = document.querySelector("#latest");
getSelection().selectAllChildren(part.querySelector("h2"));
"##;
const IS_KEPT: &str = "return part.isConnected && getSelection().toString() !== '';";
const OFFERS_CHANGES: &str = "return !document.getElementById('changes').hidden;";
const SHOWS: &str = "return document.querySelector('main').textContent.includes(arguments[0]);";

/// Time limit for a page to show something, on a busy machine.
const DEADLINE: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Longest pause between two decisions, and the factor that makes pauses differ, in milliseconds.
const PAUSE: u64 = 1_700;
const STEP: u64 = 619;

pub(super) async fn measure(
    stage: &Stage<'_>,
    count: u16,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    let browser = stage.open_browser("watching", "viewer", true).await?;
    let addresses: Vec<Ipv4Addr> = (0..u32::from(count)).map(decisions::address).collect();
    let texts: Vec<Value> = addresses.iter().map(|address| address.to_string().into()).collect();
    browser.run(WATCH, vec![texts.into()]).await?;
    let mut delays = Vec::new();
    for (address, number) in addresses.into_iter().zip(0_u64..) {
        let made_at = decisions::block(&stage.fleet.admin, address, "seen in an open page").await?;
        let script = "return window.seen[arguments[0]] ?? 0;";
        let seen_at =
            wait(&browser, script, &address.to_string(), |seen| seen.as_f64().filter(|at| *at > 0.0)).await?;
        // `Date.now()` returns whole milliseconds.
        let made_at_ms = made_at / 1_000;
        delays.push((seen_at - made_at_ms as f64).max(0.0));
        tokio::time::sleep(Duration::from_millis(number * STEP % PAUSE)).await;
    }
    figures.decision_to_seen_ms = Percentiles::of(&delays);

    if let Err(error) = check_selection(stage, &browser, decisions::address(u32::from(count))).await {
        figures.problems.push(format!("a change while text is selected: {error:#}"));
    }
    browser.close().await
}

/// Selects text, makes a decision, and checks that the selection stays until the person loads the change.
async fn check_selection(stage: &Stage<'_>, browser: &Browser, address: Ipv4Addr) -> anyhow::Result<()> {
    let is_true = |value: &Value| value.as_bool().filter(|value| *value);
    browser.run(SELECT, Vec::new()).await?;
    decisions::block(&stage.fleet.admin, address, "changed while text is selected").await?;
    wait(browser, OFFERS_CHANGES, "", is_true).await?;
    let is_kept = browser.run(IS_KEPT, Vec::new()).await? == Value::Bool(true);
    ensure!(is_kept, "the text was replaced, and the selection is lost");
    browser.find("//button[@id='changes']").await?.click().await?;
    wait(browser, SHOWS, &address.to_string(), is_true).await?;
    Ok(())
}

/// Runs a script until `read` finds something in its result.
pub(super) async fn wait<T>(
    browser: &Browser,
    script: &str,
    argument: &str,
    read: impl Fn(&Value) -> Option<T>,
) -> anyhow::Result<T> {
    let deadline = Instant::now() + DEADLINE;
    loop {
        let result = browser.run(script, vec![argument.into()]).await?;
        if let Some(found) = read(&result) {
            return Ok(found);
        }
        ensure!(Instant::now() < deadline, "not within {DEADLINE:?}: {script} {argument}");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
