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
async fn a_restore_gives_back_no_access_that_was_taken_away() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let first = Machine::new(world, &world.coordinators[0], "c1");
        let web = Machine::new(world, &world.hosts[0], "web-1");
        let join = format!("join {}", first.set_up("init")?["host_token"]);
        web.set_up(&join)?;
        first.run("people add bob --role viewer")?;
        first.run("people add dana --role owner")?;
        let token = |name: &str| first.run(&format!("api-tokens create {name} --person dana"));
        let (kept, revoked) = (token("kept")?, token("revoked")?);
        let works = |token: &str| {
            let header = format!("Authorization: Bearer {}", token.trim());
            first
                .network
                .run("curl", &["--fail", "--header", &header, "http://127.0.0.1:7445/api/v1/status"])
                .is_ok()
        };
        let backup = world.scratch().join("fleet.backup");
        first.run(&format!("snapshot save {backup:?}"))?;
        let join_id = join.split('.').nth(1).unwrap_or_default();
        for later in [
            "hosts remove web-1",
            "people disable bob",
            "people add eve --role viewer",
            "api-tokens revoke revoked --person dana",
            &format!("token revoke {join_id}"),
        ] {
            first.run(later)?;
        }

        let summary = first.run(&format!("restore {backup:?} --dry-run"))?;
        assert!(
            summary.contains("gone since     the host web-1, bob (viewer)\n  forgotten      eve (viewer)\n"),
            "{summary}"
        );
        first.refuses(&format!("restore {backup:?} --address 198.51.100.77"), "no address of this machine");
        first.set_up(&format!("restore {backup:?} --yes"))?;
        first.wait_until("the API token", || works(&kept)).await?;
        assert!(!works(&revoked));
        let people: serde_json::Value = serde_json::from_str(&first.run("people list -o json")?)?;
        let bob = people["people"].as_array().into_iter().flatten().find(|person| person["name"] == "bob");
        assert!(bob.is_some_and(|bob| bob["disabled"] == true), "{people}");
        web.shows("status", "no longer knows this host").await?;
        web.refuses(&join, "token");

        first.run("stop")?;
        std::fs::remove_dir_all(&first.directory)?;
        first.set_up(&format!("restore {backup:?}"))?;
        let new = token("new")?;
        first.wait_until("the new API token", || works(&new)).await?;
        assert!(!works(&kept) && !works(&revoked));
        Ok(())
    })
    .await
}
