//! Checks the chart of the overview: its values on hover and by keyboard, dragging a period, and its times across a change of daylight saving time.

use super::{browser::Browser, figures::ConsoleFigures, keyboard::move_to, live::wait};
use crate::made_up::site::Site;
use anyhow::{Context, ensure};
use fantoccini::key::Key;
use serde_json::{Value, json};

/// Returns the middle of the tenth bar.
const FIND_BAR: &str = r#"
const bar = document.querySelectorAll("a.bar")[9];
bar.scrollIntoView({ block: "center" });
const box = bar.getBoundingClientRect();
return { type: "mouseMoved", x: box.left + box.width / 2, y: box.top + box.height / 2 };
"#;
/// Returns the place of the bar whose values are visible, if exactly one shows them, and the number of bars.
const FIND_VALUES: &str = r#"
const bars = [...document.querySelectorAll("a.bar")];
const shows = (bar) => bar.querySelector(".tip").offsetWidth > 50 && /\d decisions?/.test(bar.querySelector(".tip").innerText);
return bars.filter(shows).length === 1 ? [bars.findIndex(shows), bars.length] : null;
"#;
/// Returns the zone that the page names, and each label of the time axis with its time in UTC.
const READ_TICKS: &str = r#"
const ticks = [...document.querySelectorAll(".tick:not([hidden]) time")];
return [document.getElementById("zone").textContent, ...ticks.map((time) => time.dateTime.slice(11, 16) + " " + time.textContent)];
"#;

/// The night in which the clocks of Berlin went back from 03:00 to 02:00, at 01:00 UTC.
const NIGHT: &str = "/ui/?from=2025-10-25T18:00Z&to=2025-10-26T12:00Z";
const LOCAL_TICKS: [&str; 7] = [
    "Europe/Berlin",
    "19:00 21:00",
    "22:00 00:00",
    "02:00 03:00",
    "05:00 06:00",
    "08:00 09:00",
    "11:00 12:00",
];
const UTC_TICKS: [&str; 6] =
    ["UTC", "21:00 21:00", "00:00 00:00", "03:00 03:00", "06:00 06:00", "09:00 09:00"];

pub(super) async fn check(site: &Site, browser: &Browser, figures: &mut ConsoleFigures) {
    for (what, checked) in [
        ("the values of bars", values(site, browser).await),
        ("dragging a period", drag(site, browser).await),
        ("daylight saving time", zones(site, browser).await),
    ] {
        if let Err(error) = checked {
            figures.problems.push(format!("{what}: {error:#}"));
        }
    }
}

async fn values(site: &Site, browser: &Browser) -> anyhow::Result<()> {
    let shown = async || {
        wait(browser, FIND_VALUES, "", |found| found.get(0)?.as_u64().zip(found.get(1)?.as_u64())).await
    };
    let away = json!({ "type": "mouseMoved", "x": 0, "y": 0 });
    browser.open(&site.address("/ui/")).await?;
    browser.devtools("Input.dispatchMouseEvent", browser.run(FIND_BAR, Vec::new()).await?).await?;
    let (hovered, _) = shown().await.context("on hover")?;
    ensure!(hovered == 9, "the pointer is on bar 9, and bar {hovered} shows its values");
    browser.devtools("Input.dispatchMouseEvent", away).await?;

    move_to(browser, "element.classList.contains(text)", "bar").await?;
    let (newest, bars) = shown().await.context("by keyboard")?;
    ensure!(newest + 1 == bars, "Tab leads to bar {newest} of {bars}");
    for (key, expected) in [(Key::Left, newest - 1), (Key::Home, 0), (Key::Right, 1), (Key::End, newest)] {
        browser.press(key).await?;
        let (focused, _) = shown().await.context("by keyboard")?;
        ensure!(focused == expected, "an arrow key leads to bar {focused} instead of {expected}");
    }
    Ok(())
}

async fn drag(site: &Site, browser: &Browser) -> anyhow::Result<()> {
    browser.open(&site.address("/ui/")).await?;
    let start = browser.run(FIND_BAR, Vec::new()).await?;
    let left = start["x"].as_f64().context("the bar has no place")?;
    for (event, x) in [("mousePressed", left), ("mouseMoved", left + 100.0), ("mouseReleased", left + 100.0)]
    {
        let event = json!({ "type": event, "x": x, "y": start["y"], "button": "left", "buttons": 1, "clickCount": 1 });
        browser.devtools("Input.dispatchMouseEvent", event).await?;
    }
    let is_period = |address: &str| address.contains("/ui/?from=") && address.contains("&to=");
    wait(browser, "return location.href;", "", |address| {
        address.as_str().is_some_and(is_period).then_some(())
    })
    .await
}

async fn zones(site: &Site, browser: &Browser) -> anyhow::Result<()> {
    browser.devtools("Emulation.setTimezoneOverride", json!({ "timezoneId": "Europe/Berlin" })).await?;
    for (has_scripts, expected) in [(true, &LOCAL_TICKS[..]), (false, &UTC_TICKS[..])] {
        browser.devtools("Emulation.setScriptExecutionDisabled", json!({ "value": !has_scripts })).await?;
        let opened = browser.open(&site.address(NIGHT)).await;
        // The page's own script is not run afterwards.
        browser.devtools("Emulation.setScriptExecutionDisabled", json!({ "value": false })).await?;
        opened?;
        let ticks = browser.run(READ_TICKS, Vec::new()).await?;
        ensure!(
            ticks == Value::from(expected),
            "the zone and the labels are {ticks} instead of {expected:?}"
        );
    }
    Ok(())
}
