//! Thirty days of synthetic attacks, and what a real coordinator and its console report about them.

use super::{DAY, HOUR, attacks::Schedule, counts::Counts, past::Past, places, site::Site};
use crate::{bench::sensor::now, console::visitor::Visitor, fleet::Binaries, world::World};
use netguard_core::event::EventRecord;

const LOG_FILTER: &str = "warn,openraft=error";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Totals {
    pub decisions: u64,
    pub attackers: u64,
    pub packets: u64,
}

/// The results for one history.
#[derive(Debug)]
pub struct Month {
    /// The totals of the events, counted one by one.
    pub counted: Totals,
    /// The totals in the coordinator's report.
    pub reported: Totals,
    /// The console's overview, in HTML.
    pub overview: String,
}

/// Iterates over this number of events, which span thirty days and end now.
pub(crate) fn history(events: u32) -> anyhow::Result<impl Iterator<Item = EventRecord>> {
    // The first hours are left out, so that no event leaves the period before the report is read.
    let (until, length) = (now(), DAY * 30 - HOUR * 3);
    let since = until.saturating_sub(length);
    let (mut schedule, mut past, mut played) = (Schedule::ending_at(until), Past::begin(since)?, 0_u32);
    // The time passes with the events, so that the last one is from now.
    let attacks = std::iter::repeat_with(move || {
        past.play(&schedule.ordinary(since.saturating_add(length / events * played)));
        let new = past.take_events();
        played = played.saturating_add(u32::try_from(new.len()).unwrap_or(u32::MAX));
        new
    });
    Ok(attacks.flatten().take(events as usize))
}

impl Month {
    /// Starts a coordinator whose history has this number of events, and reads its report.
    pub async fn report(world: &World, binaries: &Binaries, events: u32) -> anyhow::Result<Self> {
        let mut counts = Counts::default();
        let history = history(events)?.inspect(|record| counts.add(record));
        let mut site = Site::start(world, binaries, LOG_FILTER, &places::database(), history).await?;

        let tally = site.wait_for_report(counts.decisions).await?;
        let visitor = Visitor::sign_in(&site.console, &site.coordinators.admin, "reader", "viewer").await?;
        let overview = visitor.get("/ui/?range=30d").await?.text();
        site.check()?;
        Ok(Self {
            counted: Totals {
                decisions: counts.decisions,
                attackers: counts.attackers(),
                packets: counts.packets,
            },
            reported: Totals {
                decisions: tally.decisions,
                attackers: tally.attackers,
                packets: tally.packets,
            },
            overview,
        })
    }
}
