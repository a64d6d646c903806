//! Blocks an address and undoes it: with the mouse in a browser without JavaScript, and by keyboard. Frees a customer on a phone.

use super::{
    accessibility::PHONE, browser::Browser, figures::ConsoleFigures, keyboard::move_to, stage::Stage,
};
use crate::fleet::admin_client::request_id;
use anyhow::ensure;
use fantoccini::key::Key;
use netguard_proto::v1::{BlockRequest, Verb};
use serde_json::json;

/// The device with which a person uses a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Hand {
    Mouse,
    Keyboard,
}

/// What pages say, as XPath expressions.
const NOT_BLOCKED: &str = "//main[contains(., 'is not blocked')]";
const PREVIEW: &str = "//main[contains(., 'Nothing has been changed yet')]";
const DONE: &str = "//h1[starts-with(normalize-space(.), 'Done')]";
/// Returns the page below the dialog, and whether one of them scrolls sideways.
const READ_DIALOG: &str = r#"
const scrolls = [document.documentElement, document.querySelector("dialog")].some((it) => it.scrollWidth > it.clientWidth);
return { path: location.pathname, scrolls };
"#;

pub(super) async fn check(stage: &Stage<'_>, figures: &mut ConsoleFigures) -> anyhow::Result<()> {
    for (name, hand, has_scripts, address) in [
        ("without-scripts", Hand::Mouse, false, "198.51.100.77"),
        ("by-keyboard", Hand::Keyboard, true, "198.51.100.78"),
    ] {
        let browser = stage.open_browser(name, "operator", has_scripts).await?;
        if let Err(error) = block_and_undo(stage, &browser, hand, address).await {
            figures.problems.push(format!("a block and its undo, {name}: {error:#}"));
        }
        browser.close().await?;
    }
    let browser = stage.open_browser("on-a-phone", "operator", true).await?;
    if let Err(error) = unblock_and_undo(stage, &browser, "198.51.100.79").await {
        figures.problems.push(format!("an unblock and its undo on a phone: {error:#}"));
    }
    browser.close().await
}

/// Frees an address that is both throttled and blocked from its one row, and takes that back, without leaving the list.
async fn unblock_and_undo(stage: &Stage<'_>, browser: &Browser, address: &str) -> anyhow::Result<()> {
    for verb in [Verb::Throttle, Verb::Block] {
        let request = BlockRequest {
            prefix: address.to_owned(),
            ttl_seconds: 3_600,
            verb: verb.into(),
            request_id: request_id(),
            ..BlockRequest::default()
        };
        stage.fleet.admin.block(&request).await?;
    }
    browser.set_size(Some(PHONE)).await?;
    browser.open(&stage.address(&format!("/ui/decisions?q={address}"))).await?;
    browser.find("//caption[starts-with(., '1 attacker now')]").await?;
    browser.click("//tbody//a[starts-with(., 'Unblock')]").await?;
    browser.click("//dialog//button[starts-with(., 'Unblock')]").await?;
    browser.find(DONE).await?;
    ensure!(!is_blocked(stage, address).await?, "a decision about the address is left");

    browser.click("//dialog//a[. = 'Undo …']").await?;
    browser.find(PREVIEW).await?;
    let shown = browser.run(READ_DIALOG, Vec::new()).await?;
    ensure!(shown == json!({ "path": "/ui/decisions", "scrolls": false }), "the dialog has {shown}");
    browser.click("//dialog//button[contains(@class, 'primary')]").await?;
    browser.find(DONE).await?;
    let explained = stage.fleet.admin.explain(address).await?;
    let restored = explained.decisions.iter().filter(|decision| decision.active).count();
    ensure!(restored == 2, "the undo has brought back {restored} of 2 decisions");
    Ok(())
}

async fn block_and_undo(
    stage: &Stage<'_>,
    browser: &Browser,
    hand: Hand,
    address: &str,
) -> anyhow::Result<()> {
    browser.open(&stage.address("/ui/")).await?;
    if hand == Hand::Keyboard {
        move_to(browser, "element.id === text", "what").await?;
    }
    let field = browser.find("//input[@id='what']").await?;
    field.send_keys(address).await?;
    match hand {
        Hand::Mouse => browser.find("//form[@role='search']//button").await?.click().await?,
        Hand::Keyboard => browser.press(Key::Enter).await?,
    }
    browser.find(NOT_BLOCKED).await?;

    choose(browser, hand, "Block …").await?;
    browser.find(PREVIEW).await?;
    ensure!(!is_blocked(stage, address).await?, "the preview alone has blocked the address");
    choose(browser, hand, &format!("Block {address}")).await?;
    browser.find(DONE).await?;
    ensure!(is_blocked(stage, address).await?, "the page reports a block, but the address is not blocked");

    choose(browser, hand, "Undo …").await?;
    browser.find(PREVIEW).await?;
    choose(browser, hand, "Undo the block").await?;
    browser.find(DONE).await?;
    ensure!(!is_blocked(stage, address).await?, "the address is still blocked after the undo");
    Ok(())
}

/// Uses the first link or button of the page whose text begins with `text`.
async fn choose(browser: &Browser, hand: Hand, text: &str) -> anyhow::Result<()> {
    match hand {
        Hand::Mouse => {
            let path = format!("//main//*[self::a or self::button][starts-with(., '{text}')]");
            browser.click(&path).await?;
        }
        Hand::Keyboard => {
            // The skip link and the menu precede the main part of the page.
            let condition = "element.closest('main') !== null && element.textContent.startsWith(text)";
            move_to(browser, condition, text).await?;
            browser.press(Key::Enter).await?;
        }
    }
    Ok(())
}

async fn is_blocked(stage: &Stage<'_>, address: &str) -> anyhow::Result<bool> {
    let explained = stage.fleet.admin.explain(address).await?;
    Ok(explained.decisions.iter().any(|decision| decision.active))
}
