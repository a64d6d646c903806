//! Blocks an address and undoes it: with the mouse in a browser without JavaScript, and by keyboard.

use super::{browser::Browser, figures::ConsoleFigures, keyboard::move_to, stage::Stage};
use anyhow::ensure;
use fantoccini::key::Key;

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
    choose(browser, hand, "Block ").await?;
    browser.find(DONE).await?;
    ensure!(is_blocked(stage, address).await?, "the page reports a block, but the address is not blocked");

    choose(browser, hand, "Undo …").await?;
    browser.find(PREVIEW).await?;
    choose(browser, hand, "Unblock ").await?;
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
