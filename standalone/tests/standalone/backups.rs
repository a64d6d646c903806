//! A single host goes back to one of its own backups.

use crate::{
    machine::{ATTACKER, Machine, NETGUARD},
    one_host::wait_for_output,
};
use netguard_testkit::requirements::has_root;
use netguard_world::{in_world, process::Process};

#[tokio::test]
async fn the_advice_of_restore_deletes_no_backup() -> anyhow::Result<()> {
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

        host.refuses(&format!("restore {backup:?}"), "netguard leave --force");
        let left = host.output("leave --force");
        assert!(backup.exists() && left.contains("are kept") && !host.has_rule(), "{left}");

        host.run(&format!("restore {backup:?} --wait 10m"))?;
        host.blocks().await
    })
    .await
}
