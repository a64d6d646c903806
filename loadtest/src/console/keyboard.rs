//! Checks that the Tab key reaches every link, button and field of a page, and that the focus is visible.

use super::{browser::Browser, figures::ConsoleFigures, pages, stage::Stage};
use anyhow::bail;
use fantoccini::key::Key;
use serde_json::Value;
use std::collections::BTreeSet;

/// Maximum number of key presses to reach an element. Pages list at most 100 rows.
const MAX_KEYS: usize = 1_000;

/// Returns the number of the element with the focus, the number of all elements, and whether a ring shows the focus. Of the bars of a
/// chart only one counts, since arrow keys lead to the others.
const FOCUS: &str = r#"
const usable = "a[href], button, input, select, textarea, summary";
const all = [...document.querySelectorAll(usable)]
  .filter((element) => !element.disabled && element.tabIndex >= 0 && element.type !== "hidden" && element.checkVisibility());
const focused = document.activeElement;
const style = getComputedStyle(focused);
return {
  at: all.indexOf(focused),
  count: all.length,
  ring: style.outlineStyle !== "none" && parseFloat(style.outlineWidth) > 0,
  name: focused.outerHTML.slice(0, 100),
};
"#;

/// Checks each page, or only the first one.
pub(super) async fn check(
    stage: &Stage<'_>,
    browser: &Browser,
    is_short: bool,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    let pages = pages::all(stage.attacker, pages::HOST);
    let count = if is_short { 1 } else { pages.len() };
    for page in pages.iter().take(count) {
        browser.open(&stage.address(&page.path)).await?;
        if let Some(problem) = walk(browser).await? {
            figures.problems.push(format!("{} by keyboard: {problem}", page.name));
        }
    }
    Ok(())
}

/// Presses Tab until every element had the focus. Returns a description of the problem, if there is one.
async fn walk(browser: &Browser) -> anyhow::Result<Option<String>> {
    let mut reached = BTreeSet::new();
    for _ in 0..MAX_KEYS {
        browser.press(Key::Tab).await?;
        let focus = browser.run(FOCUS, Vec::new()).await?;
        let count = focus.get("count").and_then(Value::as_u64).unwrap_or(0);
        // After the last element, the focus leaves the page for a moment.
        let Some(at) = focus.get("at").and_then(Value::as_u64) else { continue };
        if focus.get("ring") != Some(&Value::Bool(true)) {
            return Ok(Some(format!("nothing shows that the focus is on {}", focus["name"])));
        }
        if !reached.insert(at) && at == 0 {
            return Ok(Some(format!("Tab leads to {} of {count} elements", reached.len())));
        }
        if u64::try_from(reached.len())? >= count {
            return Ok(None);
        }
    }
    Ok(Some(format!("Tab leads to {} elements, and not to all", reached.len())))
}

/// Presses Tab until an element has the focus for which a JavaScript expression about `element` and `text` is true.
pub(super) async fn move_to(browser: &Browser, condition: &str, text: &str) -> anyhow::Result<()> {
    let script = format!("const element = document.activeElement, text = arguments[0]; return {condition};");
    for _ in 0..MAX_KEYS {
        browser.press(Key::Tab).await?;
        if browser.run(&script, vec![text.into()]).await? == Value::Bool(true) {
            return Ok(());
        }
    }
    bail!("`{text}` cannot be reached by keyboard")
}
