//! What a dialog does about wrong input, a colleague's change, a connection that is lost, and a server that hangs.

use super::desk::Desk;
use anyhow::ensure;
use fantoccini::key::Key;
use netguard_core::policy::Strictness;
use serde_json::json;
use std::net::{Ipv4Addr, TcpListener};

pub(super) async fn check(desk: &Desk<'_>) -> anyhow::Result<()> {
    desk.visit("/ui/decisions").await?;
    desk.open("block", &[("what", "192.0.2.300"), ("ttl", "4h"), ("reason", "typed")]).await?;
    desk.press().await?;
    desk.picture("wrong-input").await?;
    let values = "[...document.querySelectorAll('dialog .field > [name]')].map((it) => it.value)";
    let kept = desk
        .read(&format!("[document.activeElement.name, document.activeElement.ariaInvalid, ...{values}]"))
        .await?;
    ensure!(
        kept == json!(["what", "true", "192.0.2.300", "4h", "", "typed"]),
        "after wrong input, the form has {kept}"
    );

    desk.fill(&[("what", "192.0.2.30")]).await?;
    let offline = |is_offline: bool| json!({ "offline": is_offline, "latency": 0, "downloadThroughput": -1, "uploadThroughput": -1 });
    desk.browser.devtools("Network.enable", json!({})).await?;
    desk.browser.devtools("Network.emulateNetworkConditions", offline(true)).await?;
    desk.browser.press(Key::Enter).await?;
    let said = desk.wait_for("document.querySelector('dialog').textContent.includes('not known yet')").await;
    desk.picture("lost-connection").await?;
    desk.browser.devtools("Network.emulateNetworkConditions", offline(false)).await?;
    said?;
    desk.wait_for("document.querySelector('dialog [data-result]')").await?;
    desk.wait_for_activity("blocked 192.0.2.30 for 4h: typed").await?;
    desk.picture("done").await?;

    desk.open("edit-policy", &[]).await?;
    desk.read("document.getElementById('field-yaml').value = document.getElementById('field-yaml').value.replace(/^max_ttl_seconds: .*/m, 'max_ttl_seconds: 2000000')").await?;
    desk.press().await?;
    desk.admin.change_policy(|policy| policy.strictness = Strictness::Gentle).await?;
    let said = desk.press().await?;
    desk.picture("colleague").await?;
    ensure!(
        said.contains("nothing was done") && said.contains("That change stays"),
        "after a colleague's edit: {said}"
    );
    desk.confirm().await?;
    desk.visit("/ui/policy").await?;
    let policy = desk.text("#policy pre").await?;
    ensure!(policy.contains("strictness: gentle") && policy.contains("2000000"), "an edit is lost: {policy}");
    Ok(())
}

/// Adds a feed whose server accepts connections at this address, and never answers.
pub(super) async fn check_hanging_feed(desk: &Desk<'_>, server: Ipv4Addr) -> anyhow::Result<()> {
    let listener = TcpListener::bind((server, 0))?;
    let url = format!("https://{}/list", listener.local_addr()?);
    desk.open("add-feed", &[("what", "slow"), ("url", &url), ("inside", "yes")]).await?;
    desk.browser.press(Key::Enter).await?;
    desk.wait_for(
        "document.querySelector('dialog [data-state=running]')?.textContent.includes('Working on it')",
    )
    .await?;
    desk.picture("running").await?;
    for _ in 0..2 {
        desk.browser.press(Key::Escape).await?;
    }
    desk.wait_for("document.querySelector('dialog[open] [data-result]')").await?;
    desk.picture("still-fetching").await?;
    let said = desk.text("dialog").await?;
    ensure!(
        said.contains("Done: Add the feed slow") && said.contains("is being fetched"),
        "it ends with: {said}"
    );
    desk.wait_for_activity("set the feed slow").await?;
    desk.make("remove-feed&what=slow", &[], ("Remove the feed slow", "removed the feed slow")).await
}
