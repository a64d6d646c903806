//! Tests the recovery from a disaster: two of three coordinators lose their disks permanently, and later all
//! three do.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::lab;
use anyhow::Context as _;
use netguard_lab::{
    fleet::{Fleet, admin_client::AdminClient},
    world::{World, in_world},
};
use netguard_proto::v1::{BlockRequest, Status};
use netguard_testkit::{requirements::has_root, waiting::Wait};
use std::{
    collections::BTreeSet, os::unix::fs::PermissionsExt as _, path::Path, process::Command, time::Duration,
};

/// Much longer than a recovery takes on a loaded machine.
const TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::test]
async fn a_fleet_recovers_from_one_disk_and_from_a_backup() {
    if !has_root() {
        return;
    }
    in_world(test_recovery).await.unwrap();
}

async fn test_recovery(world: &World) -> anyhow::Result<()> {
    let binaries = lab::binaries()?;
    let mut fleet = Fleet::start(world, &binaries, "info,openraft=error").await?;
    let before = fleet.admin.status().await?;
    let mut acknowledged = BTreeSet::new();
    block_addresses(&fleet, 1..=40, &mut acknowledged).await?;

    // `recover` is refused while the other two coordinators can decide. It is meant for a cluster that has
    // lost its majority.
    let survivor = before.coordinators.iter().find(|one| fleet.coordinators.index_of(one.id) == Some(2));
    wait_until_stored(world, &survivor.context("no third coordinator")?.agent_address, "198.51.100.40")
        .await?;
    fleet.coordinators.kill(2)?;
    let disk = fleet.coordinators.data_dir(2);
    let recover = ["recover", "--from", disk.to_str().context("not UTF-8")?];
    let error = fleet.coordinators.run_command(2, &recover).unwrap_err();
    assert!(format!("{error:#}").contains("which is a majority"), "{error:#}");
    for index in [0, 1] {
        fleet.coordinators.kill(index)?;
        fleet.coordinators.delete_data(index)?;
    }
    eprintln!("{}", fleet.coordinators.run_command(2, &recover)?);
    fleet.coordinators.restart_at(2)?;
    let recovered = wait_until_recovered(&mut fleet, 1).await?;
    assert_eq!(
        (recovered.sensors, recovered.responders),
        (before.sensors, before.responders),
        "every agent must keep its identity"
    );
    check_decisions(&fleet, &acknowledged).await?;

    for index in [0, 1] {
        fleet.coordinators.join_as_new_member(index).await?;
    }
    wait_until_recovered(&mut fleet, 3).await?;
    block_addresses(&fleet, 41..=50, &mut acknowledged).await?;

    let file = world.scratch().join("netguard.backup");
    let servers: Vec<String> =
        recovered.coordinators.iter().map(|coordinator| coordinator.agent_address.clone()).collect();
    let mut admin = Command::new(binaries.path("netguard-admin")?);
    admin.args(["--server", &servers.join(",")]).arg("--identity").arg(world.scratch().join("owner"));
    let output = admin.args(["snapshot", "save"]).arg(&file).output()?;
    assert!(output.status.success(), "{output:?}");
    assert_eq!(std::fs::metadata(&file)?.permissions().mode() & 0o777, 0o600);

    check_audit_trail(Path::new(&binaries.path("netguard-admin")?), &servers.join(","), world.scratch())?;

    for index in 0..3 {
        fleet.coordinators.kill(index)?;
        fleet.coordinators.delete_data(index)?;
    }
    eprintln!(
        "{}",
        fleet.coordinators.run_command(0, &["recover", "--from", file.to_str().context("not UTF-8")?])?
    );
    fleet.coordinators.restart_at(0)?;
    let recovered = wait_until_recovered(&mut fleet, 1).await?;
    assert_eq!(
        (recovered.sensors, recovered.responders),
        (before.sensors, before.responders),
        "every agent must keep its identity"
    );
    check_decisions(&fleet, &acknowledged).await?;

    // This option is for environments in which no command can run while a coordinator is stopped. The disk that is
    // left is elsewhere, where a running coordinator has no right to write.
    fleet.coordinators.kill(0)?;
    let disk = world.scratch().join("mounted-disk");
    let copied = Command::new("cp").arg("-a").arg(fleet.coordinators.data_dir(0)).arg(&disk).status()?;
    assert!(copied.success());
    std::fs::set_permissions(&disk, std::fs::Permissions::from_mode(0o500))?;
    let from = disk.to_str().context("not UTF-8")?;
    fleet.coordinators.run_command(0, &["recover", "--at-next-start", "--force", "--from", from])?;
    fleet.coordinators.restart_at(0)?;
    let restarted = wait_until_recovered(&mut fleet, 1).await?;
    assert_ne!(restarted.leader, recovered.leader, "a recovered coordinator must have a new id");
    check_decisions(&fleet, &acknowledged).await
}

/// Compares the audit trail, which two recoveries have continued, with the heads in the event stream.
fn check_audit_trail(admin: &Path, servers: &str, scratch: &Path) -> anyhow::Result<()> {
    let run = |arguments: &[&str]| {
        let mut command = Command::new(admin);
        command.args(["--server", servers]).arg("--identity").arg(scratch.join("owner"));
        command.args(arguments).output()
    };
    let heads = scratch.join("heads");
    let events = run(&["-o", "json", "events", "--type", "audit_head"])?;
    std::fs::write(&heads, &events.stdout)?;
    let checked = run(&["audit", "verify", "--heads", heads.to_str().context("not UTF-8")?])?;
    assert!(checked.status.success(), "{checked:?}");
    let text = String::from_utf8_lossy(&checked.stdout).into_owned();
    assert!(text.contains("are unchanged") && !text.contains("\n0 signed heads match"), "{text}");
    Ok(())
}

/// Blocks 198.51.100.`n` for each number, and adds the acknowledged prefixes to `acknowledged`.
async fn block_addresses(
    fleet: &Fleet,
    numbers: std::ops::RangeInclusive<u8>,
    acknowledged: &mut BTreeSet<String>,
) -> anyhow::Result<()> {
    for number in numbers {
        let prefix = format!("198.51.100.{number}");
        fleet.admin.block(&BlockRequest { prefix: prefix.clone(), ..BlockRequest::default() }).await?;
        acknowledged.insert(prefix);
    }
    Ok(())
}

/// Waits until the coordinator at this address has a block itself. For an acknowledgement, two of three are enough.
async fn wait_until_stored(world: &World, address: &str, prefix: &str) -> anyhow::Result<()> {
    let client = AdminClient::new(&world.scratch().join("owner"), &[address.to_owned()])?;
    let wait = Wait::at_most(TIMEOUT);
    while !client.explain(prefix).await?.decisions.iter().any(|decision| decision.active) {
        anyhow::ensure!(wait.pause().await, "{address} has no block of {prefix}");
    }
    Ok(())
}

async fn check_decisions(fleet: &Fleet, acknowledged: &BTreeSet<String>) -> anyhow::Result<()> {
    for prefix in acknowledged {
        let explanation = fleet.admin.explain(prefix).await?;
        assert!(
            explanation.decisions.iter().any(|decision| decision.active),
            "{prefix} is not blocked, although the block was acknowledged"
        );
    }
    Ok(())
}

/// Waits until this number of coordinators is live, and every agent is connected and effective.
async fn wait_until_recovered(fleet: &mut Fleet, coordinators: usize) -> anyhow::Result<Status> {
    let hosts = u32::try_from(fleet.hosts.len())?;
    let wait = Wait::at_most(TIMEOUT);
    loop {
        fleet.check()?;
        let status = fleet.admin.status().await;
        if let Ok(status) = &status
            && status.coordinators.iter().filter(|coordinator| coordinator.live).count() == coordinators
            && [status.sensors_connected, status.responders_connected, status.responders_effective]
                .iter()
                .all(|count| *count >= hosts)
        {
            return Ok(status.clone());
        }
        anyhow::ensure!(wait.pause().await, "not all coordinators and agents are back: {status:?}");
    }
}
