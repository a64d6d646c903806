//! Answers the first four questions of anybody who opens the console, by at most one click each, and compares the answers with what
//! `netguard-admin` lists.

use super::{browser::Browser, figures::ConsoleFigures, live::wait};
use crate::{
    bench::sensor::now,
    fleet::{Binaries, admin_program::AdminProgram},
    made_up::{DAY, HOUR, Week, counts::Counts, places::host_at, site::Site},
    world::World,
};
use anyhow::{Context, bail, ensure};
use netguard_core::{
    event::EventRecord,
    time::{Timestamp, parse_iso_time},
};
use serde::Deserialize;
use serde_json::Value;
use std::{collections::HashMap, sync::Arc};

/// Number of times that the overview is opened until no decision left its periods meanwhile.
const ATTEMPTS: usize = 10;
/// Number of a host's conversations that its page has to show.
const LARGEST_FLOWS: &str = "3";

const READ_OVERVIEW: &str = r##"
const number = (element) => Number(element.textContent.replaceAll(",", ""));
const all = (selector, within = document) => [...within.querySelectorAll(selector)];
const ranking = (id) => all(id + " li").map((row) => [row.querySelector(".name").textContent, number(row.querySelector(".number"))]);
const total = (bar) => all(".tip b", bar).reduce((sum, value) => sum + number(value), 0);
const bar = all("#attackers a.bar").sort((one, other) => total(other) - total(one))[0];
const period = new URL(bar.href).searchParams;
const [attackers] = all("a.tile strong").map(number);
return {
  attackers, change: document.querySelector("a.tile .hint").textContent,
  sources: ranking("#sources"), hosts: ranking("#hosts"),
  bar: { href: bar.getAttribute("href"), from: period.get("from"), to: period.get("to"), summary: bar.querySelector(".hint").textContent },
};
"##;
/// Returns the words of the page and of each of its rows, without the commas in numbers, once it has this path.
const READ_PAGE: &str = r#"
if (location.pathname !== arguments[0] || document.readyState !== "complete") return null;
const words = (element) => element.innerText.replace(/(\d),(?=\d{3})/g, "$1").split(/[\s,()]+/).map((word) => word.replace(/[.:]$/, ""));
return { words: words(document.querySelector("main")), table: [...document.querySelectorAll("main tbody tr")].map(words) };
"#;

/// What the overview of 24 hours shows.
#[derive(Debug, Deserialize)]
struct Overview {
    attackers: u64,
    change: String,
    sources: Vec<(String, u64)>,
    hosts: Vec<(String, u64)>,
    /// The highest one.
    bar: Bar,
}

#[derive(Debug, Deserialize)]
struct Bar {
    href: String,
    from: String,
    to: String,
    summary: String,
}

/// The words of the page to which a click has led.
#[derive(Debug, Deserialize)]
struct Opened {
    words: Vec<String>,
    table: Vec<Vec<String>>,
}

/// A person in front of the overview, and the events with which its numbers are compared.
struct Person<'a> {
    browser: &'a Browser,
    site: &'a Site,
    admin: Arc<AdminProgram>,
    events: Vec<EventRecord>,
}

pub(super) async fn check(
    world: &World,
    binaries: &Binaries,
    week: &Week,
    browser: &Browser,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    let admin = Arc::new(AdminProgram::at(world.coordinators.get(..1).unwrap_or_default(), world, binaries)?);
    let lines = run(&admin, |admin| {
        admin.run_lines(&["events", "--type", "decision", "--since", "49h", "--last", "1000000"])
    });
    let events = lines
        .await?
        .iter()
        .map(|line| EventRecord::from_json(&line.to_string()))
        .collect::<Result<_, _>>()?;
    let person = Person { browser, site: &week.site, admin, events };
    let answers = [
        ("What happened last night?", person.last_night(week.schedule.wave).await),
        ("Is it getting worse?", person.trend().await),
        ("Who attacks me most?", person.most_frequent().await),
        ("What does this host talk to?", person.peers().await),
    ];
    for (question, answer) in answers {
        match answer {
            Ok(()) => figures.questions_answered += 1,
            Err(error) => figures.problems.push(format!("{question} {error:#}")),
        }
    }
    Ok(())
}

/// Runs `netguard-admin` on another thread, since this one keeps the agents connected.
async fn run<T: Send + 'static>(
    admin: &Arc<AdminProgram>,
    command: impl FnOnce(&AdminProgram) -> anyhow::Result<T> + Send + 'static,
) -> anyhow::Result<T> {
    let admin = Arc::clone(admin);
    tokio::task::spawn_blocking(move || command(&admin)).await?
}

impl Person<'_> {
    fn count(&self, since: Timestamp, until: Timestamp) -> Counts {
        let mut counts = Counts::default();
        self.events
            .iter()
            .filter(|event| (since..until).contains(&event.at))
            .for_each(|event| counts.add(event));
        counts
    }

    /// Opens the overview. Returns it with the counts of its day, and of the day before.
    async fn overview(&self) -> anyhow::Result<(Overview, Counts, Counts)> {
        for _ in 0..ATTEMPTS {
            let before = now();
            self.browser.open(&self.site.address("/ui/")).await?;
            let overview = serde_json::from_value(self.browser.run(READ_OVERVIEW, Vec::new()).await?)?;
            let after = now();
            let has_moved =
                |days| self.count(before.saturating_sub(days), after.saturating_sub(days)).decisions > 0;
            if !has_moved(DAY) && !has_moved(DAY * 2) {
                let begins = after.saturating_sub(DAY);
                return Ok((
                    overview,
                    self.count(begins, after),
                    self.count(begins.saturating_sub(DAY), begins),
                ));
            }
        }
        bail!("decisions left the period each time that the overview was opened")
    }

    /// Clicks a link, and reads the page that has to follow.
    async fn click(&self, link: &str, path: &str) -> anyhow::Result<Opened> {
        self.browser.click(link).await?;
        wait(self.browser, READ_PAGE, path, |page| Opened::deserialize(page).ok()).await
    }

    async fn last_night(&self, wave: Timestamp) -> anyhow::Result<()> {
        let (Overview { bar, .. }, ..) = self.overview().await?;
        let time = |text: &str| {
            parse_iso_time(text.as_bytes()).with_context(|| format!("a bar links to {}", bar.href))
        };
        let (since, until) = (time(&bar.from)?, time(&bar.to)?);
        ensure!(
            since.since(wave).max(wave.since(until)) < HOUR,
            "the highest bar is not in the wave: {bar:?}"
        );
        let counts = self.count(since, until);
        let (summary, decisions) = (bar.summary.replace(',', ""), counts.decisions);
        let is_right = summary.starts_with(&format!("{} attackers ", counts.attackers()))
            && summary.ends_with(&format!(" {decisions} decisions"));
        ensure!(
            is_right,
            "the bar says `{summary}`, the events {} attackers and {decisions} decisions",
            counts.attackers()
        );

        let list =
            self.click(&format!("//div[@class='bars']//a[@href='{}']", bar.href), "/ui/decisions").await?;
        let expected = counts.attackers();
        ensure!(
            list.words.contains(&expected.to_string()),
            "the list does not say that it has {expected} attackers"
        );
        let is_attack = |row: &&Vec<String>| row.iter().any(|word| counts.by_source.contains_key(word));
        let listed = list.table.iter().filter(is_attack).count() as u64;
        // A page lists at least 25.
        ensure!(
            (expected.min(25)..=expected).contains(&listed),
            "the list has {listed} of the bar's {expected} sources"
        );
        Ok(())
    }

    async fn trend(&self) -> anyhow::Result<()> {
        let (overview, today, before) = self.overview().await?;
        let (shown, counted) = (overview.attackers, today.attackers());
        ensure!(shown == counted, "the tile has {shown} attackers, the events {counted}");
        let (today, before) = (today.attackers(), before.attackers());
        let expected = match (today.abs_diff(before) * 100 + before / 2).checked_div(before) {
            None => bail!("the events have no attacker on the day before"),
            Some(0) => "the same as the day before".to_owned(),
            Some(percent) => {
                format!("{} {percent} % against the day before", if today > before { "up" } else { "down" })
            }
        };
        ensure!(
            overview.change.ends_with(&expected),
            "the tile says `{}` instead of `{expected}`",
            overview.change
        );
        Ok(())
    }

    async fn most_frequent(&self) -> anyhow::Result<()> {
        let (overview, today, _) = self.overview().await?;
        let source = compare(&overview.sources, &today.by_source)?;
        let page = self.click("//section[@id='sources']//li//a", "/ui/explain").await?;
        ensure!(page.words.contains(source), "the first source leads to a page that is not about {source}");
        Ok(())
    }

    async fn peers(&self) -> anyhow::Result<()> {
        let (overview, today, _) = self.overview().await?;
        let host = compare(&overview.hosts, &today.by_host)?.clone();
        let page = self.click("//section[@id='hosts']//li//a", "/ui/hosts").await?;
        let flows =
            run(&self.admin, move |admin| admin.run(&["flows", "--sensor", &host, "--top", LARGEST_FLOWS]))
                .await?;
        let flows = flows["conversations"]
            .as_array()
            .filter(|flows| !flows.is_empty())
            .context("the host has no flows")?;
        // The host itself is the end that all its conversations have.
        let ends = |flow: &Value| {
            ["source", "destination"].map(|end| flow[end].as_str().unwrap_or_default().to_owned())
        };
        for flow in flows {
            let peer =
                ends(flow).into_iter().find(|end| !flows.iter().all(|other| ends(other).contains(end)));
            let (peer, count) = (peer.context("a conversation has no peer")?, flow["flows"].to_string());
            // Hosts of the fleet are shown by their names.
            let (peer, mut rows) = (host_at(&peer).unwrap_or(peer), page.table.iter());
            ensure!(
                rows.any(|row| row.contains(&peer) && row.contains(&count)),
                "no row has {peer} with {count} flows"
            );
        }
        Ok(())
    }
}

/// Checks that a ranking has the largest counts in their order, each with its name. Returns the first name.
fn compare<'a>(ranking: &'a [(String, u64)], counted: &HashMap<String, u64>) -> anyhow::Result<&'a String> {
    let mut largest: Vec<_> = counted.values().copied().collect();
    largest.sort_unstable();
    for ((name, shown), expected) in ranking.iter().zip(largest.into_iter().rev()) {
        let own = counted.get(name).copied().unwrap_or_default();
        ensure!(
            (*shown, own) == (expected, expected),
            "{name} has {shown} decisions, {own} in the events, where {expected} belong"
        );
    }
    ranking.first().map(|(name, _)| name).context("the ranking is empty")
}
