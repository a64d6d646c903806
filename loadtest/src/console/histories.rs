//! Checks the overview of unusual histories, each with a coordinator of its own, and without a browser.

use super::{figures::ConsoleFigures, visitor::Visitor};
use crate::{
    bench::sensor::now,
    fleet::Binaries,
    made_up::{DAY, HOUR, attacks::Attack, past::Past, places, site::Site},
    world::{World, benchmark_address},
};
use anyhow::ensure;
use netguard_core::{
    event::{Event, EventContext, EventRecord, LostEvent},
    location::Location,
};
use std::net::IpAddr;

/// The beginning of an element that no page has, and the same as text.
const MARKUP: &str = "<blink";
const AS_TEXT: [&str; 4] =
    ["&lt;blink&gt;network", "&lt;blink&gt;kind", "&lt;blink&gt;reason", "&lt;blink&gt;list"];
/// Further pages that show the past.
const PAGES: [&str; 5] = [
    "/ui/top?by=networks",
    "/ui/top?by=kinds",
    "/ui/decisions?range=24h",
    "/ui/history",
    "/ui/explain?what=198.18.0.1",
];
const NOT_RECORDED: &str = "class=\"step incomplete\"";

/// A past, and what the overview has to say about it.
struct History {
    name: &'static str,
    database: Vec<u8>,
    events: Vec<EventRecord>,
    attackers: u64,
    shown: &'static [&'static str],
    not_shown: &'static [&'static str],
}

pub(super) async fn check(
    world: &World,
    binaries: &Binaries,
    log: &str,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    for history in histories()? {
        let name = history.name;
        match show(world, binaries, log, history).await {
            Ok(()) => figures.histories_shown += 1,
            Err(error) => figures.problems.push(format!("{name}: {error:#}")),
        }
    }
    Ok(())
}

async fn show(world: &World, binaries: &Binaries, log: &str, history: History) -> anyhow::Result<()> {
    let mut site = Site::start(world, binaries, log, &history.database, history.events.into_iter()).await?;
    let visitor = Visitor::sign_in(&site.console, &site.coordinators.admin, "reader", "viewer").await?;
    let page = visitor.wait_for_overview("24h", history.attackers).await?;
    for text in history.shown {
        ensure!(page.contains(text), "the overview lacks `{text}`");
    }
    for text in history.not_shown.iter().chain(&[MARKUP]) {
        ensure!(!page.contains(text), "the overview has `{text}`");
    }
    for path in PAGES {
        let answer = visitor.get(path).await?;
        ensure!(answer.status == 200, "{path}: status {}: {}", answer.status, answer.problem());
        ensure!(!answer.text().contains(MARKUP), "{path} has a stranger's markup");
    }
    site.check()
}

fn histories() -> anyhow::Result<[History; 5]> {
    // Two attacks and an import, in a history that is older than the day of the overview.
    let ago = |hours: u32| now().saturating_sub(HOUR * hours);
    let mut past = Past::begin(now().saturating_sub(DAY * 3))?;
    for (number, hours) in [(1, 20), (2, 16)] {
        past.play(&Attack::of_the_most_frequent(ago(hours)).by(benchmark_address(number).into()));
    }
    past.import("<blink>list", [IpAddr::from([192, 0, 2, 1])].into_iter());
    past.advance(ago(1));
    let (events, database) = (past.take_events(), places::database());

    let one =
        events.iter().filter(|record| matches!(record.event, Event::Decision(_))).take(1).cloned().collect();
    let mut with_gap = events.clone();
    let lost = Event::Lost(LostEvent { what: "events".to_owned(), count: Some(17) });
    with_gap.push(EventRecord::new(ago(18), EventContext::default(), lost));
    with_gap.sort_by_key(|record| record.at);
    let (mut without_places, mut with_markup) = (events.clone(), events);
    for (plain, marked) in without_places.iter_mut().zip(&mut with_markup) {
        let (Event::Decision(plain), Event::Decision(marked)) = (&mut plain.event, &mut marked.event) else {
            continue;
        };
        plain.location = Location::default();
        marked.location.as_name = Some("<blink>network".to_owned());
        if let Some(details) = &mut marked.decision.details {
            (details.kinds, details.reason) =
                (vec!["acme/<blink>kind".to_owned()], "<blink>reason".to_owned());
        }
    }
    let marked_database =
        netguard_intel::made_up::database(&[("198.18.0.0/19".parse()?, "NL", 64_496, "<blink>network")]);
    let damaged = database.get(..database.len() / 2).unwrap_or_default().to_vec();
    let history = |name, events, attackers, shown| History {
        name,
        database: database.clone(),
        events,
        attackers,
        shown,
        not_shown: &[],
    };
    Ok([
        history("an empty history", Vec::new(), 0, &["No attack in the last 24 h"][..]),
        history("one event", one, 1, &["1 attacker, 1 decision", "198.18.0.1", "Example Cloud"]),
        history("a gap in the history", with_gap, 2, &[NOT_RECORDED]),
        History {
            database: damaged,
            not_shown: &["Example Cloud", NOT_RECORDED],
            ..history("a damaged location database", without_places, 2, &["198.18.0.2"])
        },
        History { database: marked_database, ..history("markup in every name", with_markup, 2, &AS_TEXT) },
    ])
}
