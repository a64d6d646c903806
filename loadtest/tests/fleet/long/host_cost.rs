//! What a host pays, with small sizes. Only counts and memory are checked, since times depend on the machine.

use crate::lab;
use netguard_lab::{memory::memory_mib, world::in_world_with_hosts};
use netguard_testkit::requirements::has_root;

#[test]
fn a_busy_web_server_serves_its_client_and_no_blocked_address_with_each_protection() {
    if !has_root() {
        return;
    }
    let lab::Finished { status, figures, .. } =
        lab::run(&["bench", "host", "--blocks", "20", "--rounds", "1", "--rest-seconds", "1"]);
    assert!(status.success() && figures["ok"] == true, "{figures}");
    let netguard = &figures["costs"][0];
    assert_eq!(netguard["programs_for_first_decisions"], 0.0, "{figures}");
    assert!(netguard["unread_lines"].as_u64().unwrap() < netguard["lines"].as_u64().unwrap(), "{figures}");
}

#[test]
fn the_engine_allocates_nothing_for_most_packets() {
    for mix in ["adversarial", "ordinary"] {
        let figures =
            lab::run(&["bench", "engine", "--mix", mix, "--packets", "300000", "--rounds", "1"]).figures;
        assert!(figures["allocations_per_packet"].as_f64().unwrap() < 0.01, "{figures}");
    }
}

/// Only anonymous memory counts, since the pages of a program's file depend on the profile of its build.
#[tokio::test]
async fn an_idle_sensor_stays_below_15_mib_and_a_coordinator_below_60() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world_with_hosts(1, async |world| {
        let fleet = lab::steady_fleet(world, &lab::binaries()?, "warn,openraft=error").await?;
        let sensor_mib = memory_mib(fleet.hosts[0].sensor.pid(), "RssAnon")?;
        assert!(sensor_mib < 15.0, "the sensor has {sensor_mib} MiB");
        for pid in fleet.coordinators.pids() {
            let coordinator_mib = memory_mib(pid, "RssAnon")?;
            assert!(coordinator_mib < 60.0, "a coordinator has {coordinator_mib} MiB");
        }
        Ok(())
    })
    .await
}

#[test]
fn every_task_and_page_is_timed_at_two_sizes() {
    if !has_root() {
        return;
    }
    let lab::Finished { status, figures, .. } = lab::run(&["bench", "wide", "--size", "1000"]);
    assert!(status.success() && figures["rows"].as_array().unwrap().len() > 100, "{figures}");
}

#[test]
fn repeated_imports_are_measured_until_their_blocks_have_expired() {
    if !has_root() {
        return;
    }
    let lab::Finished { status, figures, .. } =
        lab::run(&["bench", "past", "--addresses", "2000", "--imports", "1,3", "--rest", "0s"]);
    assert!(status.success() && figures["samples"][1]["imports"] == 3, "{figures}");
}
