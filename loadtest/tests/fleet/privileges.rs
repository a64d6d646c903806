//! Reads in `/proc` which rights running daemons have. All of them are started by root here, with every right.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::lab;
use anyhow::Context as _;
use netguard_lab::{fleet::relays::Relay, world::in_world};
use netguard_testkit::requirements::has_root;
use serde_json::json;
use std::{collections::BTreeSet, fs};

/// Bits of capabilities (linux/capability.h).
const DAC_READ_SEARCH: u64 = 1 << 2;
const NET_ADMIN: u64 = 1 << 12;
const NET_RAW: u64 = 1 << 13;
const BPF: u64 = 1 << 39;

/// The rights of a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rights {
    /// Capabilities that it has, or can get.
    capabilities: u64,
    /// Whether rare system calls are refused.
    has_filter: bool,
}

/// Returns the rights of all threads of a process, each once.
fn rights(process: u32) -> anyhow::Result<BTreeSet<Rights>> {
    let threads = fs::read_dir(format!("/proc/{process}/task"))?;
    // A thread may have ended since it was listed.
    let statuses = threads.filter_map(|thread| fs::read_to_string(thread.ok()?.path().join("status")).ok());
    let rights = statuses.map(|status| {
        let field = |name: &str| {
            let found = status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
            found.map(str::trim).with_context(|| format!("no {name} in {status}"))
        };
        let capabilities = ["CapEff", "CapPrm", "CapInh", "CapAmb"]
            .into_iter()
            .try_fold(0, |all, set| anyhow::Ok(all | u64::from_str_radix(field(set)?, 16)?))?;
        Ok(Rights { capabilities, has_filter: field("Seccomp")? == "2" })
    });
    rights.collect()
}

#[tokio::test]
async fn running_daemons_have_only_the_rights_that_they_need() {
    if !has_root() {
        return;
    }
    in_world(async |world| {
        let binaries = lab::binaries()?;
        let mut fleet = lab::steady_fleet(world, &binaries, "info,openraft=error").await?;
        let only = |capabilities, has_filter| BTreeSet::from([Rights { capabilities, has_filter }]);
        for coordinator in fleet.coordinators.pids() {
            assert_eq!(rights(coordinator)?, only(0, true), "coordinator");
        }
        let control = &world.control;
        let relay = Relay::start(world, control, &binaries, &fleet.admin, "relay", json!({}), "info").await?;
        let relay = relay.pid()?;
        lab::wait_until("the relay has no rights left", async || {
            Ok((rights(relay)? == only(0, true)).then_some(()))
        })
        .await?;

        let host = &mut fleet.hosts[0];
        // It starts `nft`, so no system call is refused, except by the container in which this test may run.
        for rights in rights(host.responder.pid())? {
            assert_eq!(rights.capabilities & !NET_RAW, NET_ADMIN | BPF, "responder");
        }
        // Root may read the logs of all users, and keeps that right for them.
        assert_eq!(rights(host.sensor.pid())?, only(DAC_READ_SEARCH, true), "sensor");
        let without_logs = Some(json!({ "discover": "off" }));
        host.restart_sensor_with_logs(world.scratch(), &binaries, without_logs).await?;
        let sensor = host.sensor.pid();
        lab::wait_until("a sensor that reads no logs has no rights left", async || {
            Ok((rights(sensor)? == only(0, true)).then_some(()))
        })
        .await?;
        // It captures, as its status shows to the coordinators.
        fleet.wait_until_ready().await.map(drop)
    })
    .await
    .unwrap();
}
