//! Hosts that come and go, without systemd. `make package-test` also clones, moves and loses coordinators.

mod long {
    use crate::machine::{ATTACKER, Machine};
    use netguard_testkit::requirements::has_root;
    use netguard_world::in_world;
    use std::fs;

    #[tokio::test]
    async fn a_host_is_renamed_replaced_and_removed_as_one_thing() -> anyhow::Result<()> {
        if !has_root() {
            return Ok(());
        }
        in_world(async |world| {
            let first = Machine::new(world, &world.coordinators[0], "c1");
            let old = Machine::new(world, &world.hosts[0], "web-1");
            let new = Machine::new(world, &world.hosts[1], "shop");
            let join = format!("join {}", first.set_up("init")?["host_token"]);
            assert!(first.set_up("init")?["host_token"].is_null());
            old.set_up(&join)?;
            for wrong in ["127.0.0.1", "192.0.2.99"] {
                first.refuses(&format!("join --address {wrong}"), "nothing was changed");
            }
            first.run("admin hosts label web-1 role=till")?;
            assert!(first.run("admin hosts rename web-1 c1").is_err());
            let rule = "access.redis={group: db, ports: [6379], only: [192.0.2.1], mode: enforce}";
            first.run(&format!("policy set 'groups.db={{names: [web-*]}}' '{rule}'"))?;
            let is_closed =
                || old.network.run("nft", &["list", "ruleset"]).is_ok_and(|rules| rules.contains("6379"));
            old.wait_until("the access rule", is_closed).await?;
            let refusal = first.output("admin hosts rename web-1 shop");
            assert!(refusal.contains("lose the access rule redis"), "{refusal}");
            first.run("policy set 'groups.db.names=[web-1]'")?;
            first.run("admin hosts rename web-1 shop")?;
            let refusal = first.output("policy set 'groups.db.names=[web-1]'");
            assert!(refusal.contains("web-1 has the name shop now"), "{refusal}");
            first.run(&format!("admin block {ATTACKER} --reason test"))?;
            old.blocks().await?;
            first.shows(&format!("admin explain {ATTACKER}"), "effective on 2 of 2").await?;
            assert!(is_closed());

            old.run("stop")?;
            first.shows("admin status", "shop: sensor and responder not connected").await?;
            first.shows(&format!("admin explain {ATTACKER}"), "unknown").await?;
            new.refuses(&join, "hosts replace");
            new.set_up(&format!("join {}", first.run("admin hosts replace shop")?.trim()))?;
            new.blocks().await?;
            first.shows("admin hosts", "role=till").await?;
            assert!(old.run("join --wait 5s").is_err());
            old.run("leave --force")?;
            new.run("status")?;

            assert!(first.output("leave").contains("the only coordinator"));
            new.run("leave")?;
            assert!(!new.has_rule() && !first.run("admin hosts")?.contains("shop"));
            assert_eq!(new.set_up(&join)?["name"], "shop");
            first.run("admin hosts rename c1 gate")?;
            first.shows("admin hosts", "gate").await?;
            Ok(())
        })
        .await
    }

    #[tokio::test]
    async fn the_everyday_commands_need_only_the_program_netguard() -> anyhow::Result<()> {
        if !has_root() {
            return Ok(());
        }
        in_world(async |world| {
            let host = Machine::new(world, &world.coordinators[0], "c1");
            host.set_up("init")?;
            host.run(&format!("block {ATTACKER} --reason spam"))?;
            host.blocks().await?;
            let explained = host.run(&format!("explain {ATTACKER}"))?;
            assert!(explained.contains(&format!("`netguard unblock {ATTACKER}`")), "{explained}");

            assert!(host.output("panic").contains("`netguard resume`"));
            assert!(!host.has_rule());
            host.run("resume")?;
            host.blocks().await?;

            host.run(&format!("unblock {ATTACKER}"))?;
            host.wait_until("no rule", || !host.has_rule()).await?;
            host.run("block 192.0.2.0/24")?;
            host.shows("explain 192.0.2.1 --local", "state     enforced").await?;
            assert!(host.run("unblock 192.0.2.1 --local")?.contains("stays blocked"));
            assert!(host.run("explain 192.0.2.1 --local")?.contains("root has unblocked it"));
            assert!(host.run("explain 192.0.2.2 --local")?.contains("state     enforced"));
            host.shows("explain 192.0.2.1 --verbose", "for single addresses").await?;
            host.run("block 192.0.2.1 --ttl 10m")?;
            host.shows("explain 192.0.2.1 --local", "state     enforced").await?;
            host.run("unblock 192.0.2.1 --local")?;
            assert!(!host.run("explain 192.0.2.1 --local")?.contains("state     enforced"));
            host.run("unblock 192.0.2.1 --undo")?;
            host.shows("explain 192.0.2.1 --local", "state     enforced").await?;
            host.run("allowlist add 192.0.2.3")?;
            host.shows("explain 192.0.2.3 --local", "is not blocked").await?;
            host.run("unblock 192.0.2.3 --local")?;
            assert!(host.run("explain 192.0.2.1 --local")?.contains("state     enforced"));

            host.run(&format!("allowlist add {ATTACKER} --reason customer"))?;
            assert!(host.run(&format!("block {ATTACKER}")).is_err());
            let status = host.output("status");
            assert!(status.contains("netguard enforce") && !status.contains("netguard-admin"), "{status}");
            Ok(())
        })
        .await
    }

    #[tokio::test]
    async fn root_lifts_a_block_without_a_coordinator_and_a_backup_restores_the_fleet() -> anyhow::Result<()>
    {
        if !has_root() {
            return Ok(());
        }
        in_world(async |world| {
            let first = Machine::new(world, &world.coordinators[0], "c1");
            let web = Machine::new(world, &world.hosts[0], "web-1");
            web.set_up(&format!("join {}", first.set_up("init --mail ops@example.org")?["host_token"]))?;
            first.run(&format!("admin block {ATTACKER} --reason guessing"))?;
            web.blocks().await?;
            let backup = world.scratch().join("fleet.backup");
            assert!(first.output("admin doctor").contains("no backup"));
            first.shows("admin events", ATTACKER).await?;
            first.run(&format!("admin snapshot save --with-history {backup:?}"))?;
            first.run("stop")?;
            fs::remove_dir_all(&first.directory)?;

            assert!(web.run(&format!("explain {ATTACKER}"))?.contains("guessing"));
            web.run(&format!("unblock {ATTACKER}"))?;
            assert!(!web.has_rule());

            first.set_up(&format!("restore {backup:?}"))?;
            assert!(fs::read_to_string(first.directory.join("netguard.yaml"))?.contains("ops@example.org"));
            first.shows("admin events", ATTACKER).await?;
            first.shows(&format!("admin explain {ATTACKER}"), "unblocked it").await?;
            assert!(!web.has_rule());
            web.run(&format!("unblock {ATTACKER} --undo"))?;
            web.blocks().await
        })
        .await
    }

    #[tokio::test]
    async fn after_a_restore_a_lost_coordinator_is_replaced_by_a_coordinator() -> anyhow::Result<()> {
        if !has_root() {
            return Ok(());
        }
        in_world(async |world| {
            let first = Machine::new(world, &world.coordinators[0], "c1");
            let second = Machine::new(world, &world.coordinators[1], "c2");
            let web = Machine::new(world, &world.hosts[0], "web-1");
            let tokens = first.set_up("init")?;
            second.set_up(&format!("join {} --coordinator", tokens["coordinator_token"]))?;
            web.set_up(&format!("join {}", tokens["host_token"]))?;
            let backup = world.scratch().join("fleet.backup");
            first.run(&format!("admin snapshot save {backup:?}"))?;
            first.refuses(&format!("restore {backup:?} --yes"), "netguard stop");
            for lost in [&first, &second] {
                lost.run("stop")?;
                fs::remove_dir_all(&lost.directory)?;
            }

            first.set_up(&format!("restore {backup:?}"))?;
            first.shows("admin status", "hosts replace").await?;
            assert!(first.output("hosts replace web-1").contains("for one host"));
            second.set_up(&format!("join {} --coordinator", first.run("hosts replace c2")?.trim()))?;
            first.shows("admin status", "2 of 2 live").await?;
            first.shows("admin status", "with two coordinators").await?;

            second.run("leave")?;
            first.shows("admin alerts list", "host_left").await
        })
        .await
    }
}
