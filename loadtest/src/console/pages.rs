//! The pages of the console, as `console/src/pages.rs` has them.

use super::browser::Browser;
use crate::made_up::{attacks::MOST_FREQUENT, decoys::NEWEST_SESSION, site::Site};
use anyhow::Context;
use std::net::Ipv4Addr;

/// A host of the fleet that real tools attack.
pub(super) const HOST: &str = "host-1";

/// Returns the address of the first alert in the list.
const FIND_ALERT: &str =
    r#"return document.querySelector("main a[href*='/ui/alerts?id=']")?.getAttribute("href");"#;
/// Selects three rows of a list, and returns the address to which the first button of their form leads.
const SELECT_SEVERAL: &str = r#"
const boxes = [...document.querySelectorAll("tbody input[type=checkbox]")].slice(0, 3);
boxes.forEach((box) => (box.checked = true));
const form = boxes[0]?.form;
if (!form) return null;
const button = [...form.elements].find((element) => element.type === "submit");
const path = button.getAttribute("formaction") ?? form.getAttribute("action");
return path + "?" + new URLSearchParams(new FormData(form, button));
"#;

/// A page, and its address at the console.
#[derive(Debug, Clone)]
pub(crate) struct Page {
    pub(crate) name: &'static str,
    pub(crate) path: String,
}

/// Returns all pages for people who are signed in. `attacker` is a blocked address.
pub(crate) fn all(attacker: Ipv4Addr, host: &str) -> Vec<Page> {
    let pause = format!("/ui/preview?act=pause-capture&what={host}&ttl=1h");
    let host = format!("/ui/hosts?name={host}");
    let explain = format!("/ui/explain?what={attacker}");
    let unblock = format!("/ui/preview?act=unblock&what={attacker}");
    let pages: [(&'static str, &str); 37] = [
        ("overview-24h", "/ui/"),
        ("overview-7d", "/ui/?range=7d"),
        ("top", "/ui/top?by=networks"),
        ("search", "/ui/search?what=ssh"),
        ("explain", &explain),
        ("explain-unknown", "/ui/explain?what=%3Cscript%3E"),
        ("preview", "/ui/preview?act=block&what=198.51.100.0/24&ttl=4h"),
        ("preview-unblock", &unblock),
        ("preview-refused", "/ui/preview?act=block&what=127.0.0.1"),
        ("preview-person", "/ui/preview?act=add-person"),
        ("decisions", "/ui/decisions"),
        ("decisions-past", "/ui/decisions?range=24h"),
        ("decisions-none", "/ui/decisions?q=nothing-has-this-word"),
        ("allowlist", "/ui/allowlist"),
        ("alerts", "/ui/alerts"),
        ("hosts", "/ui/hosts"),
        ("host", &host),
        ("events", "/ui/history"),
        ("traffic", "/ui/traffic"),
        ("suspects", "/ui/suspects"),
        ("access", "/ui/access"),
        ("intel", "/ui/intel"),
        ("preview-feed", "/ui/preview?act=add-feed&what=feodo"),
        ("decoys", "/ui/decoys"),
        ("decoy-sessions", "/ui/decoys?list=sessions"),
        ("preview-honeytoken", "/ui/preview?act=create-honeytoken&what=web-1:/root/.netrc&as=login"),
        ("models", "/ui/models"),
        ("preview-models-off", "/ui/preview?act=models-off"),
        ("preview-resolve", "/ui/preview?act=resolve&what=1"),
        ("quality", "/ui/quality"),
        ("preview-pause", &pause),
        ("policy", "/ui/policy"),
        ("audit", "/ui/audit"),
        ("people", "/ui/people"),
        ("account", "/ui/account"),
        ("ask", "/ui/ask"),
        ("missing", "/ui/missing"),
    ];
    pages.map(|(name, path)| Page { name, path: path.to_owned() }).into()
}

/// Returns the pages of the made-up week, whose console has no assistant, and the page for signing in.
pub(super) fn of_the_week() -> Vec<Page> {
    let mut pages = all(MOST_FREQUENT, "web-1");
    pages.retain(|page| page.name != "ask");
    pages.push(Page { name: "overview-30d", path: "/ui/?range=30d".to_owned() });
    pages.push(Page { name: "feed", path: "/ui/intel?feed=partner-scanners".to_owned() });
    pages.push(Page { name: "decoy-session", path: format!("/ui/decoys?session={NEWEST_SESSION}") });
    pages.push(Page { name: "sign-in", path: "/ui/sign-in".to_owned() });
    pages
}

/// Returns the pages whose addresses have ids, and so are read from other pages.
pub(super) async fn find_linked(browser: &Browser, site: &Site) -> anyhow::Result<Vec<Page>> {
    let mut pages = Vec::new();
    for (name, list, script) in [
        ("alert", "/ui/alerts", FIND_ALERT),
        ("alert-model", "/ui/alerts?kind=model&state=all", FIND_ALERT),
        ("preview-several", "/ui/decisions", SELECT_SEVERAL),
    ] {
        browser.open(&site.address(list)).await?;
        let found = browser.run(script, Vec::new()).await?;
        let path = found.as_str().with_context(|| format!("{list} does not lead to the page {name}"))?;
        pages.push(Page { name, path: path.to_owned() });
    }
    Ok(pages)
}
