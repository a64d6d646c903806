//! A made-up fleet with two weeks of attacks behind it, for pictures and checks of the console and of reports.
//!
//! Only the evidence is made up. The real judge and ledger decide on it, and a real coordinator and console show it.
//!
//! Invariant: all addresses are private, or reserved for documentation or benchmarks.

mod agents;
pub(crate) mod attacks;
pub(crate) mod counts;
pub(crate) mod decoys;
mod models;
pub mod month;
pub(crate) mod past;
pub(crate) mod places;
pub(crate) mod site;

use crate::{
    bench::sensor::now,
    fleet::{Binaries, admin_client::request_id},
    world::World,
};
use agents::Agents;
use attacks::{Attack, Schedule};
use counts::Counts;
use netguard_core::time::Timestamp;
use netguard_proto::v1;
use past::Past;
use site::{DEADLINE, Site};
use std::{convert::Infallible, net::IpAddr, time::Duration};

pub(crate) const HOUR: Duration = Duration::from_secs(3_600);
pub(crate) const DAY: Duration = Duration::from_secs(86_400);
/// Pause between two rounds of attacks while people look at the fleet.
const ROUND: Duration = Duration::from_secs(10);

/// The running fleet. Dropping it ends its processes and connections.
pub(crate) struct Week {
    agents: Agents,
    pub(crate) site: Site,
    pub(crate) schedule: Schedule,
}

impl Week {
    /// Plays this number of days, at least two, and some hours. Returns when the console shows all of it.
    pub(crate) async fn start(
        world: &World,
        binaries: &Binaries,
        log: &str,
        days: u32,
    ) -> anyhow::Result<Self> {
        let until = now();
        let since = until.saturating_sub(DAY * days + HOUR * 6);
        let mut schedule = Schedule::ending_at(until);
        println!("{days} made-up days of {} hosts, through the judge", places::HOSTS);
        let (mut past, latest) = play(&mut schedule, since, until)?;
        let mut counts = Counts::default();
        let mut events = past.take_events();
        for session in decoys::sessions(until) {
            events.insert(events.partition_point(|record| record.at <= session.at), session);
        }
        let events = events.into_iter().inspect(|record| counts.add(record));
        let site = Site::start(world, binaries, log, &places::database(), events).await?;

        println!("their sensors and responders, and the latest attacks");
        site.coordinators.admin.change_policy(past::set_policy).await?;
        change_lists(&site).await?;
        add_feeds(&site).await?;
        let agents = Agents::connect(world, &site.coordinators.admin).await?;
        agents.report_traffic(past::LONGEST_DECISION).await;
        for attack in latest.iter().chain(&[Attack::of_the_most_frequent(until)]) {
            agents.report(attack).await?;
        }
        let (admin, attacker) = (&site.coordinators.admin, attacks::MOST_FREQUENT.to_string());
        admin.wait_until_effective(&attacker, places::HOSTS, DEADLINE).await?;
        agents.wait_for_traffic(admin).await?;
        models::learn(&agents, &site).await?;
        models::add_quality(admin).await?;
        agents.silence_one(admin).await?;
        decoys::add_honeytokens(&site).await?;
        site.wait_for_report(counts.decisions).await?;
        Ok(Self { agents, site, schedule })
    }

    /// Goes on with attacks and traffic until the future is dropped.
    pub(crate) async fn go_on(&mut self) -> anyhow::Result<Infallible> {
        loop {
            let since = now();
            tokio::time::sleep(ROUND).await;
            for attack in self.schedule.between(since, since.saturating_add(ROUND)) {
                self.agents.report(&attack).await?;
            }
            self.agents.report_traffic(ROUND).await;
            self.site.check()?;
        }
    }
}

/// Plays a period. Returns its last attacks unplayed: their decisions have to be in force in the real cluster.
fn play(schedule: &mut Schedule, since: Timestamp, until: Timestamp) -> anyhow::Result<(Past, Vec<Attack>)> {
    let mut past = Past::begin(since)?;
    let mut attacks = schedule.between(since, until).into_iter().peekable();
    let mut play_until = |past: &mut Past, ago| {
        let at = until.saturating_sub(ago);
        while let Some(attack) = attacks.next_if(|attack| attack.at < at) {
            past.play(&attack);
        }
        past.advance(at);
    };
    play_until(&mut past, HOUR * 40);
    past.import("scanners.txt", (100..=240).map(|last| IpAddr::from([192, 0, 2, last])));
    play_until(&mut past, HOUR * 9);
    past.block(IpAddr::from([198, 51, 100, 23]), "sends spam through the contact form");
    play_until(&mut past, past::LONGEST_DECISION);
    past.advance(until);
    Ok((past, attacks.collect()))
}

/// Uploads two feeds. One lists the most frequent attacker, and has entries that are refused.
async fn add_feeds(site: &Site) -> anyhow::Result<()> {
    let scanners: String = (60..=250).map(|last| format!("198.51.100.{last}") + "\n").collect();
    let scanners = format!("{}\n0.0.0.0/0\n192.0.2.17\n{scanners}", attacks::MOST_FREQUENT);
    let servers = (1..=24).map(|last| format!("192.0.2.{}", 40 + last) + "\n").collect();
    for (name, confidence, list) in [("partner-scanners", 60, scanners), ("botnet-servers", 90, servers)] {
        let settings = v1::FeedSettings {
            confidence: Some(confidence),
            allow_reserved: Some(true),
            ..v1::FeedSettings::default()
        };
        let request = v1::SetFeedRequest {
            name: name.to_owned(),
            add: true,
            settings: Some(settings),
            file: Some(list.into_bytes()),
            complete: false,
        };
        let added = site.coordinators.admin.call("feeds add", |mut client| {
            let request = request.clone();
            async move { client.set_feed(request).await }
        });
        added.await?;
    }
    Ok(())
}

/// Makes the changes of an admin that are still in force: an import, a block, and an entry of the allowlist.
async fn change_lists(site: &Site) -> anyhow::Result<()> {
    let (admin, ttl_seconds) = (&site.coordinators.admin, DAY.as_secs());
    let entry = |last| v1::ImportEntry { prefix: format!("203.0.113.{last}"), ..v1::ImportEntry::default() };
    let list = v1::ImportRequest {
        entries: (1..=212_u8).map(entry).collect(),
        ttl_seconds,
        reason: "partner-blocklist.txt".to_owned(),
        request_id: request_id(),
        ..v1::ImportRequest::default()
    };
    admin
        .call("import", |mut client| {
            let request = list.clone();
            async move { client.import(request).await }
        })
        .await?;
    let office = v1::AllowlistEntry {
        prefix: "192.0.2.16/28".to_owned(),
        reason: "the office".to_owned(),
        ..v1::AllowlistEntry::default()
    };
    admin
        .call("allowlist add", |mut client| {
            let request = office.clone();
            async move { client.add_allowlist(request).await }
        })
        .await?;
    let block = v1::BlockRequest {
        prefix: "198.51.100.42".to_owned(),
        ttl_seconds,
        reason: "copies the whole catalogue".to_owned(),
        verb: v1::Verb::Block.into(),
        request_id: request_id(),
        ..v1::BlockRequest::default()
    };
    admin.block(&block).await.map(drop)
}
