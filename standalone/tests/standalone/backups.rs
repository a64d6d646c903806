//! A single host and a fleet go back to their own backups.

use crate::{
    machine::{ATTACKER, Machine, NETGUARD},
    one_host::wait_for_output,
};
use netguard_testkit::requirements::has_root;
use netguard_world::{in_world, process::Process};

#[tokio::test]
async fn a_single_host_is_restored_in_place_and_after_leaving() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let host = Machine::new(world, &world.hosts[0], "web-1");
        let run = ["run", "--data-dir", &host.directory.display().to_string()];
        let running = Process::start(host.network, world.scratch(), "netguard", NETGUARD, &run)?;
        wait_for_output(&running, "NetGuard watches").await?;
        host.run(&format!("block {ATTACKER}"))?;
        let backups = host.directory.join("coordinator/backups");
        std::fs::create_dir_all(&backups)?;
        let backup = backups.join("yesterday");
        host.run(&format!("snapshot save {backup:?}"))?;

        host.run(&format!("unblock {ATTACKER}"))?;
        host.wait_until("no rule", || !host.has_rule()).await?;
        host.refuses(&format!("restore {backup:?}"), "--yes");
        host.run(&format!("restore {backup:?} --yes --wait 10m"))?;
        host.blocks().await?;
        assert!(host.directory.join("coordinator/before-101/raft").exists());
        host.run("block 198.51.100.9")?;
        host.shows("events", "198.51.100.9").await?;

        let left = host.output("leave --force");
        assert!(backup.exists() && left.contains("are kept") && !host.has_rule(), "{left}");

        host.run(&format!("restore {backup:?} --wait 10m"))?;
        host.blocks().await
    })
    .await
}

#[tokio::test]
async fn a_restore_of_a_fleet_names_whom_it_trusts_again() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let first = Machine::new(world, &world.coordinators[0], "c1");
        let web = Machine::new(world, &world.hosts[0], "web-1");
        web.set_up(&format!("join {}", first.set_up("init")?["host_token"]))?;
        first.run("people add bob --role viewer")?;
        let backup = world.scratch().join("fleet.backup");
        first.run(&format!("snapshot save {backup:?}"))?;
        for later in ["hosts remove web-1", "people disable bob", "people add eve --role viewer"] {
            first.run(later)?;
        }

        let summary = first.run(&format!("restore {backup:?} --dry-run"))?;
        assert!(
            summary.contains("trusted again  the host web-1, bob (viewer)\n  forgotten      eve (viewer)\n"),
            "{summary}"
        );
        first.refuses(&format!("restore {backup:?} --address 198.51.100.77"), "no address of this machine");
        first.set_up(&format!("restore {backup:?} --yes"))?;
        first.run(&format!("block {ATTACKER}"))?;
        first.blocks().await
    })
    .await
}
