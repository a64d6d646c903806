//! An allowed DNS name moves to a blocked address, after the leader that first resolved it has died.

use super::scene::{Scene, until};
use crate::{
    fleet::{Binaries, path_to_string},
    world::World,
};
use serde_json::{Value, json};
use std::{net::Ipv4Addr, path::PathBuf};

const NAME: &str = "office.example.org";
const FIRST: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 20);
const SECOND: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 21);

/// Lets the coordinators resolve names from a file of the lab, with Samba's `nss_wrapper`.
pub(super) fn with_own_names(world: &World, binaries: Binaries) -> anyhow::Result<Binaries> {
    Ok(binaries
        .with_coordinator_variable("LD_PRELOAD", "libnss_wrapper.so".to_owned())
        .with_coordinator_variable("NSS_WRAPPER_HOSTS", path_to_string(&point_to(world, FIRST)?)?))
}

fn point_to(world: &World, address: Ipv4Addr) -> anyhow::Result<PathBuf> {
    let path = world.scratch().join("names");
    netguard_client::replace::file(&path, format!("{address} {NAME}\n").as_bytes(), 0o644)?;
    Ok(path)
}

pub(super) async fn run(scene: &mut Scene<'_>) -> anyhow::Result<Value> {
    scene.admin.run(&["allowlist", "add", NAME])?;
    scene.admin.run(&["block", &SECOND.to_string()])?;
    until("the address is blocked", async || scene.reached(SECOND, 22).await == 0).await?;
    let killed = scene.fleet.coordinators.kill_leader().await?;
    // A change is acknowledged only when the next leader works.
    scene.fleet.admin.enforce_without_limits().await?;
    scene.fleet.coordinators.restart(killed.node)?;
    scene.fleet.wait_until_ready().await?;
    point_to(scene.world, SECOND)?;
    let hosts = scene.world.hosts.len();
    let freed = until("the new address is free", async || scene.reached(SECOND, 22).await == hosts).await?;
    scene.shows(&["allowlist", "check", &FIRST.to_string()], NAME).await?;
    Ok(json!({ "seconds_until_the_new_address_is_free": freed }))
}
