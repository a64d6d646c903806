//! Visits every page for each role, light and dark: checks its accessibility with axe-core, and that it is no wider than a phone.

use super::{
    ConsoleArgs,
    browser::{Browser, Theme},
    figures::ConsoleFigures,
    keyboard, pages,
    stage::Stage,
};
use crate::made_up::site::Site;
use anyhow::Context;
use serde_json::Value;
use std::path::Path;

/// The size of a small phone, in pixels.
pub(super) const PHONE: (u32, u32) = (360, 740);
const ROLES: [&str; 3] = ["viewer", "operator", "owner"];

/// Runs axe-core with the rules of WCAG 2.2 A and AA, and returns a line for each violation. The source of axe-core has to precede it.
const FIND_VIOLATIONS: &str = r#"
const done = arguments[arguments.length - 1];
const tags = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];
const describe = (rule) => rule.id + ": " + rule.help + ": " + rule.nodes.slice(0, 3).map((node) => node.target.join(" ")).join(", ");
axe.run(document, { runOnly: { type: "tag", values: tags }, resultTypes: ["violations"] })
  .then((result) => done(result.violations.map(describe)), (error) => done(["axe-core failed: " + error]));
"#;

/// Returns the elements that are wider than the window, if the page scrolls horizontally.
const FIND_WIDE: &str = r#"
const width = document.documentElement.clientWidth;
if (document.documentElement.scrollWidth <= width) return [];
const wide = [...document.querySelectorAll("body *")].filter((element) => element.getBoundingClientRect().right > width + 1);
return wide.slice(0, 3).map((element) => element.outerHTML.slice(0, 100));
"#;

pub(super) async fn check(
    stage: &Stage<'_>,
    args: &ConsoleArgs,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    let script = read_axe(&stage.tools)?;
    for role in ROLES {
        // The short form has each theme once, and the roles with the fewest and the most buttons.
        let themes: &[Theme] = match (args.short, role) {
            (false, _) => &Theme::ALL,
            (true, "viewer") => &[Theme::Dark],
            (true, "owner") => &[Theme::Light],
            (true, _) => continue,
        };
        let browser = stage.open_browser(&format!("visiting-{role}"), role, true).await?;
        // The pages of an owner contain those of a viewer, so the short form only samples the latter.
        let step = if args.short && role == "viewer" { 4 } else { 1 };
        for theme in themes {
            browser.set_theme(*theme).await?;
            for page in pages::all(stage.attacker, pages::HOST).into_iter().step_by(step) {
                let place = format!("{} as {role}, {}", page.name, theme.name());
                visit(&browser, &script, &stage.address(&page.path), &place, figures).await?;
            }
        }
        if role == "owner" {
            keyboard::check(stage, &browser, args.short, figures).await?;
        }
        browser.close().await?;
    }
    check_sign_in(stage, &script, figures).await
}

/// Visits every page with the made-up week. The short form has each page in one of the themes.
pub(super) async fn check_week(
    site: &Site,
    browser: &Browser,
    args: &ConsoleArgs,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    let script = read_axe(&args.tools)?;
    let mut all = pages::of_the_week();
    match pages::find_linked(browser, site).await {
        Ok(linked) => all.extend(linked),
        Err(error) => figures.problems.push(format!("{error:#}")),
    }
    for (turn, theme) in Theme::ALL.into_iter().enumerate() {
        browser.set_theme(theme).await?;
        let (first, step) = if args.short { (turn, Theme::ALL.len()) } else { (0, 1) };
        for page in all.iter().skip(first).step_by(step) {
            let place = format!("{} of the made-up week, {}", page.name, theme.name());
            visit(browser, &script, &site.address(&page.path), &place, figures).await?;
        }
    }
    Ok(())
}

/// Returns the script that finds violations.
fn read_axe(tools: &Path) -> anyhow::Result<String> {
    let path = tools.join("axe.js");
    let axe = std::fs::read_to_string(&path)
        .with_context(|| format!("{}: run scripts/peers/browser.sh", path.display()))?;
    Ok(format!("{axe}\n{FIND_VIOLATIONS}"))
}

async fn visit(
    browser: &Browser,
    axe: &str,
    url: &str,
    place: &str,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    browser.open(url).await?;
    figures.pages_visited += 1;
    // axe-core itself violates the content security policy, so it runs after the errors were read.
    for error in browser.errors().await? {
        figures.problems.push(format!("{place}: {error}"));
    }
    for violation in texts(&browser.run_until_done(axe).await?) {
        figures.violations.push(format!("{place}: {violation}"));
    }
    browser.errors().await?;
    browser.set_size(Some(PHONE)).await?;
    for wide in texts(&browser.run(FIND_WIDE, Vec::new()).await?) {
        figures.problems.push(format!("{place}: wider than a phone: {wide}"));
    }
    browser.set_size(None).await
}

/// Visits the pages for people who are not signed in.
async fn check_sign_in(stage: &Stage<'_>, axe: &str, figures: &mut ConsoleFigures) -> anyhow::Result<()> {
    let browser = stage.driver.open(true).await?;
    let link = stage.console.add_person(&stage.fleet.admin, "invited", "viewer").await?;
    let link = link.strip_prefix(&stage.console.url).context("the sign-in link leads elsewhere")?.to_owned();
    for theme in Theme::ALL {
        browser.set_theme(theme).await?;
        let pages: [(&'static str, &str); 3] =
            [("sign-in", "/ui/sign-in"), ("link", &link), ("link-unknown", "/ui/link/none")];
        for (name, path) in pages {
            visit(&browser, axe, &stage.address(path), &format!("{name}, {}", theme.name()), figures).await?;
        }
    }
    browser.close().await
}

fn texts(values: &Value) -> Vec<String> {
    let values = values.as_array().map(Vec::as_slice).unwrap_or_default();
    values.iter().filter_map(|value| value.as_str().map(str::to_owned)).collect()
}
