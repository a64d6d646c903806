//! Tests hosts with wrong clocks in a cluster with correct ones: decisions end at the same time everywhere.

use crate::lab;
use anyhow::Context as _;
use netguard_lab::{
    fleet::{
        Binaries, Fleet,
        hosts::{Host, Role},
    },
    world::{World, clock::FakeClock, in_world},
};
use netguard_proto::v1::{BlockRequest, HostCondition};
use netguard_testkit::{requirements::has_root, waiting::Wait};
use serde_json::Value;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Offsets in seconds.
const HOUR: i32 = 3_600;
const DAY: i32 = 24 * HOUR;
const YEAR: i32 = 365 * DAY;
/// Far more than is needed on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(120);
/// Permitted difference in seconds between the end of a block in a firewall and the end of the decision. The
/// firewall reports whole seconds, and reading it takes a while.
const MAX_DIFFERENCE: u64 = 5;

#[tokio::test]
async fn a_host_with_a_wrong_clock_keeps_each_block_until_its_end_and_reports_the_clock() {
    if !has_root() {
        return;
    }
    in_world(wrong_clocks).await.unwrap();
}

async fn wrong_clocks(world: &World) -> anyhow::Result<()> {
    let binaries = lab::binaries()?;
    let mut fleet = lab::steady_fleet(world, &binaries, "info,openraft=error").await?;
    let before = block_address(&fleet, "198.51.100.1", 600).await?;
    wait_until_blocked(&mut fleet, "198.51.100.1", before).await?;

    let clock = restart(&mut fleet, world, &binaries, 0, HOUR).await?;
    restart(&mut fleet, world, &binaries, 1, -HOUR).await?;
    restart(&mut fleet, world, &binaries, 2, -YEAR).await?;
    let behind = [("1h behind", "host-2"), ("365d behind", "host-3")];
    wait_for_conditions(&mut fleet, &[("1h ahead", "host-1"), behind[0], behind[1]]).await?;
    wait_until_blocked(&mut fleet, "198.51.100.1", before).await?;
    let after = block_address(&fleet, "198.51.100.2", 600).await?;
    wait_until_blocked(&mut fleet, "198.51.100.2", after).await?;

    // Setting the clock while the responder runs only changes the reported condition.
    clock.set(DAY)?;
    wait_for_conditions(&mut fleet, &[("1d ahead", "host-1"), behind[0], behind[1]]).await?;
    for (address, end) in [("198.51.100.1", before), ("198.51.100.2", after)] {
        wait_until_blocked(&mut fleet, address, end).await?;
    }

    // With this clock, all certificates have expired. The responder keeps its blocks and logs that the clock
    // may be wrong.
    restart(&mut fleet, world, &binaries, 3, YEAR).await?;
    let host = fleet.hosts.get(3).context("no such host")?;
    let wait = Wait::at_most(TIMEOUT);
    while !host.responder.output().contains("by this host's clock, which may be wrong") {
        anyhow::ensure!(wait.pause().await, "{}", host.responder.output());
    }
    wait_until_blocked(&mut fleet, "198.51.100.1", before).await
}

/// Restarts the responder of a host with a clock that is this number of seconds ahead.
async fn restart(
    fleet: &mut Fleet,
    world: &World,
    binaries: &Binaries,
    host: usize,
    ahead: i32,
) -> anyhow::Result<FakeClock> {
    let clock = FakeClock::new(world.scratch().join(format!("clock-{host}")))?;
    clock.set(ahead)?;
    let host = fleet.hosts.get_mut(host).context("no such host")?;
    host.restart_with_clock(&clock, Role::Responder, world.scratch(), binaries).await?;
    Ok(clock)
}

/// Blocks an address. Returns the end of the block in seconds since 1970.
async fn block_address(fleet: &Fleet, address: &str, ttl_seconds: u64) -> anyhow::Result<u64> {
    let request = BlockRequest { prefix: address.into(), ttl_seconds, ..BlockRequest::default() };
    let written = fleet.admin.block(&request).await?;
    Ok(written.decisions.first().context("no decision")?.expires_at / 1_000_000)
}

/// Waits until every host's firewall blocks the address until this time.
async fn wait_until_blocked(fleet: &mut Fleet, address: &str, end: u64) -> anyhow::Result<()> {
    let wait = Wait::at_most(TIMEOUT);
    loop {
        let ends_at_hosts =
            fleet.hosts.iter().map(|host| end_of_block(host, address)).collect::<anyhow::Result<Vec<_>>>()?;
        if ends_at_hosts
            .iter()
            .all(|actual| actual.is_some_and(|actual| actual.abs_diff(end) <= MAX_DIFFERENCE))
        {
            return Ok(());
        }
        fleet.check()?;
        anyhow::ensure!(
            wait.pause().await,
            "{address} must be blocked until {end}, but the hosts block it until {ends_at_hosts:?}"
        );
    }
}

/// Returns the end of a block in the host's firewall, by the machine's clock.
fn end_of_block(host: &Host, address: &str) -> anyhow::Result<Option<u64>> {
    let listed = host.namespace.run("nft", &["--json", "list", "table", "inet", "netguard"])?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
    Ok(remaining_seconds(&serde_json::from_str(&listed)?, address).map(|remaining| now + remaining))
}

/// Returns the remaining timeout of an element, wherever it is in the listing.
fn remaining_seconds(listed: &Value, address: &str) -> Option<u64> {
    match listed {
        Value::Object(element) if element.get("val").is_some_and(|val| val == address) => {
            element.get("expires")?.as_u64()
        }
        Value::Object(fields) => fields.values().find_map(|value| remaining_seconds(value, address)),
        Value::Array(values) => values.iter().find_map(|value| remaining_seconds(value, address)),
        _ => None,
    }
}

/// Waits until `status` reports exactly these clock conditions.
async fn wait_for_conditions(fleet: &mut Fleet, expected: &[(&str, &str)]) -> anyhow::Result<()> {
    let wait = Wait::at_most(TIMEOUT);
    loop {
        let mut conditions = fleet.admin.status().await?.conditions;
        conditions
            .retain(|shown| shown.condition.as_ref().is_some_and(|condition| condition.name == "clock.off"));
        let is_reported =
            |(text, host): &(&str, &str)| conditions.iter().any(|shown| matches(shown, text, host));
        if expected.iter().all(is_reported)
            && conditions.iter().map(|shown| shown.hosts as usize).sum::<usize>() == expected.len()
        {
            return Ok(());
        }
        fleet.check()?;
        anyhow::ensure!(wait.pause().await, "expected {expected:?}, but the status has {conditions:?}");
    }
}

fn matches(shown: &HostCondition, text: &str, host: &str) -> bool {
    shown.named.iter().any(|named| named == host)
        && shown.condition.as_ref().is_some_and(|condition| condition.what.contains(text))
}
