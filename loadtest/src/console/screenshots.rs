//! Takes screenshots of all pages with the made-up week, and keeps that fleet running for people to look at.

use super::{
    ConsoleArgs,
    accessibility::PHONE,
    browser::{Browser, Driver, Theme},
    pages::{self, Page},
};
use crate::{
    fleet::{Binaries, consoles::Console, coordinators::agents_address},
    made_up::{Week, site::Site},
    world::World,
};
use anyhow::Context;
use serde_json::json;
use std::{fs, net::TcpListener, path::Path, time::Duration};

/// The size of a laptop's screen, and of the picture in the README, in pixels.
const LAPTOP: (u32, u32) = (1_380, 860);
const README: (u32, u32) = (1_380, 1_150);
/// The greatest height of a picture that Chromium can draw.
const MAX_HEIGHT: u32 = 16_000;
const FOCUS_HIGHEST_BAR: &str = r#"
const total = (bar) => [...bar.querySelectorAll(".tip b")].reduce((sum, value) => sum + Number(value.textContent.replaceAll(",", "")), 0);
[...document.querySelectorAll("a.bar")].sort((one, other) => total(other) - total(one))[0]?.focus();
"#;

/// Writes `PAGE-light.png`, `PAGE-dark.png`, `PAGE-phone.png` and `PAGE.html` for each page, as an owner sees it. `now-light.png` is
/// the top of the overview, for the README.
pub(super) async fn take(world: &World, site: &Site, directory: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(directory).with_context(|| format!("cannot create {}", directory.display()))?;
    let driver = Driver::start(world).await?;
    let browser =
        driver.sign_in(&site.console.add_owner(&site.coordinators.admin, "alice").await?, true).await?;
    browser.devtools("Emulation.setScrollbarsHidden", json!({ "hidden": true })).await?;
    browser.devtools("Emulation.setFocusEmulationEnabled", json!({ "enabled": true })).await?;
    browser.set_theme(Theme::Light).await?;
    browser.set_size(Some(README)).await?;
    browser.open(&site.address("/ui/")).await?;
    write(directory, "now-light.png", &browser.picture().await?)?;

    let focused = Page { name: "overview-focused", path: "/ui/".to_owned() };
    take_page(&browser, site, &focused, FOCUS_HIGHEST_BAR, directory).await?;
    for page in pages::of_the_week() {
        take_page(&browser, site, &page, "", directory).await?;
    }
    for page in pages::find_linked(&browser, site).await? {
        take_page(&browser, site, &page, "", directory).await?;
    }
    browser.close().await
}

/// Takes the pictures of a page with its whole height, after running a script in it.
async fn take_page(
    browser: &Browser,
    site: &Site,
    page: &Page,
    script: &str,
    directory: &Path,
) -> anyhow::Result<()> {
    let forms: [(_, &[_]); 2] =
        [(PHONE, &[("phone", Theme::Light)]), (LAPTOP, &[("dark", Theme::Dark), ("light", Theme::Light)])];
    for ((width, height), pictures) in forms {
        browser.set_size(Some((width, height))).await?;
        browser.open(&site.address(&page.path)).await?;
        let whole = browser.run("return document.documentElement.scrollHeight;", Vec::new()).await?;
        let whole = u32::try_from(whole.as_u64().context("the page has no height")?)?;
        browser.set_size(Some((width, whole.clamp(height, MAX_HEIGHT)))).await?;
        browser.run(script, Vec::new()).await?;
        for (name, theme) in pictures {
            browser.set_theme(*theme).await?;
            write(directory, &format!("{}-{name}.png", page.name), &browser.picture().await?)?;
        }
    }
    let html =
        browser.run("return '<!doctype html>' + document.documentElement.outerHTML;", Vec::new()).await?;
    write(directory, &format!("{}.html", page.name), html.as_str().unwrap_or_default().as_bytes())
}

fn write(directory: &Path, name: &str, content: &[u8]) -> anyhow::Result<()> {
    let path = directory.join(name);
    fs::write(&path, content).with_context(|| format!("cannot write {}", path.display()))?;
    println!("{}", path.display());
    Ok(())
}

/// Starts a console that answers on `port`, outside the world, says how to reach everything, and lets the attacks go on.
pub(super) async fn stay(
    world: &World,
    binaries: &Binaries,
    args: &ConsoleArgs,
    week: &mut Week,
    (port, seconds): (TcpListener, u64),
) -> anyhow::Result<()> {
    let admin = &week.site.coordinators.admin;
    let outside =
        Console::start_with(world, binaries, admin, port, &args.common.log, "console-2", json!({})).await?;
    let server = agents_address(world.coordinators.first().context("the world has no coordinators")?);
    let (enter, identity) =
        (format!("ip netns exec {}", world.control.name()), world.scratch().join("owner"));
    println!("\nThe made-up fleet stays for {seconds} s, or until Ctrl-C.");
    println!("console:       {}", outside.url);
    println!("sign in once:  {}", outside.add_owner(admin, "you").await?);
    println!("admin:         {}", identity.display());
    println!("namespace:     {enter} bash (there the console is at {})", week.site.console.url);
    let program = binaries.path("netguard-admin")?;
    println!(
        "for example:   {enter} {program} --server {server} --identity {} report --since 7d",
        identity.display()
    );
    match tokio::time::timeout(Duration::from_secs(seconds), week.go_on()).await {
        Ok(Err(error)) => Err(error),
        _ => Ok(()),
    }
}
