//! Builds each state with real programs, runs its remedy as `status -o json` has it, and checks the fleet afterwards.

use super::{fleet::Fleet, with_root};
use crate::machine::{ATTACKER, Machine};
use netguard::StateName;
use std::fs;

/// Names the test that builds each state. A state without one does not compile.
const _: fn(StateName) -> fn() -> anyhow::Result<()> = |state| match state {
    StateName::New | StateName::Alone => a_single_host_starts_and_outlasts_damaged_files,
    StateName::Member | StateName::Coordinator | StateName::Stopped | StateName::Joining => {
        a_stopped_host_and_one_that_is_not_admitted_go_on
    }
    StateName::Moved => the_only_coordinator_keeps_its_fleet_with_a_new_id,
    StateName::CutOff => all_coordinators_move_at_once,
    StateName::Copied => the_copy_of_a_member_leaves_its_original_in_the_fleet,
    StateName::Reverted => a_reverted_coordinator_joins_anew,
    StateName::Damaged => a_damaged_file_stops_only_its_role,
    StateName::Removed => a_removed_host_and_a_removed_coordinator_return,
    StateName::Replaced => replaced_coordinators_confirm_nothing,
};

#[tokio::test]
async fn a_single_host_starts_and_outlasts_damaged_files() -> anyhow::Result<()> {
    with_root(async |world| {
        let host = Machine::with_own_disk(world, &world.hosts[0], "web-1")?;
        host.apply_remedy(&host.is_in(&["new"]).await?, &host, "")?;
        host.wait_until("a block", || host.run(&format!("block {ATTACKER}")).is_ok()).await?;
        host.blocks().await?;
        host.shell_in_place(
            "cd $NETGUARD_DATA_DIR/coordinator; mkdir -p backups; netguard backup backups/a.backup",
        )?;

        host.shell_in_place("cd $NETGUARD_DATA_DIR/coordinator/backups; head -c 100 a.backup >newer.backup")?;
        for file in ["coordinator/node.json", "coordinator/raft/log.redb"] {
            host.run("stop")?;
            host.power_off().await?;
            host.empty(file)?;
            host.boot().await?;
            host.blocks().await?;
            let status = host.is_in(&["damaged"]).await?;
            assert!(status["message"].to_string().contains(file), "{status}");
            host.apply_remedy(&status, &host, "")?;
            host.is_in(&["alone"]).await?;
            host.shows("blocklist", ATTACKER).await?;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_stopped_host_and_one_that_is_not_admitted_go_on() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 1, 1).await?;
        fleet.members[0].run("stop")?;
        let backup = fleet.scratch.join("fleet.backup");
        fleet.first().run(&format!("backup {backup:?}"))?;
        fleet.members[0].refuses(&format!("restore {backup:?} --yes"), "still runs");
        fleet.members[0]
            .refuses(&format!("join {}", fleet.first().run("hosts replace a")?.trim()), "but this host is b");
        fleet.mend(&fleet.members[0], &["stopped"]).await?;

        let new = fleet.take_spare()?;
        new.shell(
            "nft 'add table inet own; add chain inet own out { type filter hook output priority 0; }'",
        )?;
        new.shell("nft add rule inet own out tcp dport 7444 drop")?;
        assert!(new.run(&format!("{} --wait 1s", fleet.join_command(true)?)).is_err());
        let status = new.is_in(&["joining"]).await?;
        new.shell("nft delete table inet own")?;
        new.apply_remedy(&status, fleet.first(), "")?;
        fleet.coordinators.push(new);
        fleet.check().await
    })
    .await
}

#[tokio::test]
async fn the_only_coordinator_keeps_its_fleet_with_a_new_id() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 1, 1).await?;
        let first = fleet.first();
        first.power_off().await?;
        first.give_new_id()?;
        first.boot().await?;
        first.shows("status", "other ids than when it joined").await?;
        first.refuses("join", "--same-host");
        first.refuses(&format!("{} --name other", fleet.join_command(false)?), "the only coordinator");
        assert!(first.output("leave").contains("the only coordinator"));
        fleet.mend(first, &["moved"]).await?;
        fleet.check().await?;

        let first = fleet.first();
        first.give_new_id()?;
        first.set_up(&format!("join {}", first.run("hosts replace a")?.trim()))?;
        fleet.check().await
    })
    .await
}

#[tokio::test]
async fn a_replacement_keeps_a_needed_coordinator_and_goes_on_after_an_interruption() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 2, 1).await?;
        let [of_coordinator, of_member] =
            ["b", "c"].map(|name| fleet.first().run(&format!("hosts replace {name}")));
        fleet.coordinators[1].power_off().await?;
        fleet.coordinators[1].set_up(&format!("join {}", of_coordinator?.trim()))?;

        let (member, join) = (&fleet.members[0], format!("join {}", of_member?.trim()));
        member.shell_in_place("cd $NETGUARD_DATA_DIR; cp -a responder/identity former")?;
        member.set_up(&join)?;
        member.power_off().await?;
        // The token is spent, and the responder's new identity is not in its place yet.
        member.shell_in_place(
            "cd $NETGUARD_DATA_DIR/responder; mv identity identity.new; mv ../former identity",
        )?;
        member.set_up(&join)?;
        fleet.check().await
    })
    .await
}

#[tokio::test]
async fn all_coordinators_move_at_once() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 3, 1).await?;
        for (number, coordinator) in (201..).zip(&fleet.coordinators) {
            coordinator.power_off().await?;
            coordinator.give_new_address(&format!("10.77.0.{number}"))?;
        }
        for coordinator in &fleet.coordinators {
            coordinator.boot().await?;
            fleet.mend(coordinator, &["moved"]).await?;
        }
        for machine in fleet.all().skip(1) {
            fleet.mend(machine, &["cut_off"]).await?;
        }
        fleet.check().await
    })
    .await
}

#[tokio::test]
async fn the_copy_of_a_member_leaves_its_original_in_the_fleet() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 1, 1).await?;
        let copy = fleet.clone_of(&fleet.members[0], true)?;
        assert!(copy.output("leave").contains("--new-host"), "the fleet has never seen this copy");
        let same_id = fs::read(copy.id_file())?;
        copy.give_new_id()?;
        copy.refuses("join --same-host", "another machine runs");
        fs::write(copy.id_file(), same_id)?;
        copy.boot().await?;
        fleet.members[0].is_in(&["copied"]).await?;
        assert!(copy.output("leave").contains("--new-host"));
        fleet.mend(copy, &["copied"]).await?;
        let copy = fleet.take_spare()?;
        fleet.members.push(copy);
        fleet.check().await
    })
    .await
}

#[tokio::test]
async fn the_copy_of_a_coordinator_does_not_vote() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 2, 0).await?;
        let copy = fleet.clone_of(&fleet.coordinators[1], true)?;
        copy.boot().await?;
        assert_eq!(copy.is_in(&["copied"]).await?["roles"]["coordinator"], "not running");
        copy.refuses("join --same-host", "another machine runs");
        copy.refuses("recover", "is a copy");
        let left = copy.output("leave");
        let aside = left
            .lines()
            .find_map(|line| line.strip_prefix("The former files of the coordinator are kept in "));
        copy.shell(&format!(
            "test -s {}/ca/agents.key.pem",
            aside.unwrap_or_default().trim_end_matches('.')
        ))?;

        let copy = fleet.clone_of(&fleet.coordinators[1], true)?;
        fleet.coordinators[1].run("stop")?;
        assert!(copy.output("leave").contains("--new-host"), "its original may only be switched off");
        fleet.coordinators[1].set_up("join")?;
        fleet.mend(copy, &["copied"]).await?;
        let copy = fleet.take_spare()?;
        fleet.members.push(copy);
        fleet.check().await
    })
    .await
}

#[tokio::test]
async fn a_reverted_coordinator_joins_anew() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 3, 0).await?;
        let snapshot = fleet.scratch.join("snapshot");
        fleet.coordinators[2].power_off().await?;
        fleet.coordinators[2].copy_disk(&snapshot)?;
        fleet.coordinators[2].boot().await?;
        fleet.check().await?;

        let third = &fleet.coordinators[2];
        third.power_off().await?;
        third.reset_disk(&snapshot)?;
        assert!(third.output("join").contains("`netguard hosts replace c`"));
        fleet.mend(third, &["reverted"]).await?;
        fleet.check().await
    })
    .await
}

#[tokio::test]
async fn the_loss_of_revisions_on_all_coordinators_is_reported() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 1, 1).await?;
        let snapshot = fleet.scratch.join("snapshot");
        fleet.first().power_off().await?;
        fleet.first().copy_disk(&snapshot)?;
        fleet.first().boot().await?;
        fleet.check().await?;
        fleet.check().await?;
        assert!(!fleet.first().output("status").contains("gone"), "a restart loses nothing");

        fleet.first().power_off().await?;
        fleet.first().reset_disk(&snapshot)?;
        fleet.first().boot().await?;
        fleet.first().shows("alerts --wide", "2 revisions are gone").await
    })
    .await
}

#[tokio::test]
async fn a_damaged_file_stops_only_its_role() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 1, 1).await?;
        let cases = [
            (false, &["sensor/identity/key.pem"][..]),
            (false, &["responder/identity/cert.pem"]),
            (false, &["host.json", "applied/host.json"]),
            (true, &["console/identity/ca.pem"]),
            (true, &["coordinator/node.json"]),
        ];
        for (is_coordinator, files) in cases {
            let machine = if is_coordinator { fleet.first() } else { &fleet.members[0] };
            machine.run("stop")?;
            machine.power_off().await?;
            files.iter().try_for_each(|file| machine.empty(file))?;
            machine.boot().await?;
            fleet.enforces_all(machine).await?;
            let status = machine.is_in(&["damaged"]).await?;
            assert!(status["message"].to_string().contains(files[0]), "{status}");
            fleet.mend(machine, &["damaged"]).await?;
            fleet.check().await?;
        }

        let member = &fleet.members[0];
        member.run("stop")?;
        member.power_off().await?;
        member
            .shell_in_place("mount -o remount,bind,ro $NETGUARD_DATA_DIR; netguard join --wait 5s || true")?;
        fleet.enforces_all(member).await
    })
    .await
}

#[tokio::test]
async fn most_coordinators_are_damaged() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 3, 0).await?;
        let others = &fleet.coordinators[1..];
        for other in others {
            other.power_off().await?;
            let log =
                fs::File::options().write(true).open(other.directory.join("coordinator/raft/log.redb"))?;
            log.set_len(log.metadata()?.len() / 3)?;
        }
        for other in others {
            other.boot().await?;
            fleet.mend(other, &["damaged", "replaced"]).await?;
        }
        fleet.check().await
    })
    .await
}

#[tokio::test]
async fn a_removed_host_and_a_removed_coordinator_return() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 3, 1).await?;
        for (machine, name) in [(&fleet.members[0], "d"), (&fleet.coordinators[2], "c")] {
            fleet.first().run(&format!("hosts remove {name}"))?;
            machine.is_in(&["removed"]).await?;
            assert!(!machine.output("status").contains("recover"));
            machine.refuses("recover", if name == "c" { "no longer has" } else { "no coordinator" });
            fleet.mend(machine, &["removed"]).await?;
        }
        fleet.check().await?;

        let successor = fleet.take_spare()?;
        successor.set_up(&format!("join {}", fleet.first().run("hosts replace d")?.trim()))?;
        fleet.members[0].give_new_id()?;
        fleet.mend(&fleet.members[0], &["replaced"]).await?;
        fleet.members.push(successor);
        fleet.check().await
    })
    .await
}

#[tokio::test]
async fn replaced_coordinators_confirm_nothing() -> anyhow::Result<()> {
    with_root(async |world| {
        let mut fleet = Fleet::start(world, 3, 0).await?;
        let (backup, others) = (fleet.scratch.join("fleet.backup"), &fleet.coordinators[1..]);
        fleet.first().run(&format!("backup {backup:?}"))?;
        for other in others {
            other.power_off().await?;
        }
        fleet.first().set_up(&format!("restore {backup:?} --yes"))?;
        for other in others {
            other.boot().await?;
            other.is_in(&["replaced"]).await?;
        }

        // They are a majority of the former cluster, and their successor is down.
        fleet.first().power_off().await?;
        for other in others {
            other.power_off().await?;
            other.boot().await?;
        }
        let refusal = others[0].shell_in_place("! netguard block 198.51.100.9 2>&1")?;
        assert!(refusal.contains("by coordinator 101 at 10.77.0.11:7443"), "{refusal}");

        fleet.first().boot().await?;
        for other in others {
            fleet.mend(other, &["replaced"]).await?;
        }
        fleet.check().await
    })
    .await
}
