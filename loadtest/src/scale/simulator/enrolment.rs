//! Enrols the agents of a simulator, or takes their files from an earlier run.

use super::{Simulator, directory};
use crate::scale::records::host_address;
use anyhow::{Context, ensure};
use netguard_client::{
    backoff::Backoff,
    enrolment::enrol_client,
    identity::{EnrolmentCredential, Identity},
};
use netguard_core::identity::Role;
use std::{path::Path, process::Command, rc::Rc};
use tokio::task::JoinSet;

/// The number of hosts of one simulator that enrol at the same time.
const AT_ONCE: usize = 16;
/// A busy cluster refuses some attempts.
const ATTEMPTS: u32 = 30;

pub(super) async fn enrol_all(simulator: Rc<Simulator>, token: String) -> anyhow::Result<()> {
    let archive = format!("simulators/{}.tar", simulator.args.index);
    let tar = |action: &str| {
        ensure!(
            Command::new("tar").args([action, &archive, "disks"]).status()?.success(),
            "tar failed on {archive}"
        );
        Ok(())
    };
    let is_cached = Path::new(&archive).exists();
    if is_cached {
        tar("-xf")?;
    }
    let mut lanes = JoinSet::new();
    for lane in 0..AT_ONCE {
        let (simulator, token) = (simulator.clone(), token.clone());
        lanes.spawn_local(async move {
            let servers = simulator.args.coordinators.iter().cycle().skip(lane);
            for (&host, server) in simulator.hosts.iter().skip(lane).step_by(AT_ONCE).zip(servers) {
                for role in [Role::Sensor, Role::Responder] {
                    let identity = if is_cached {
                        Identity::load(&directory(host, role))?
                    } else {
                        enrol(server, &token, host, role).await?
                    };
                    simulator.enrolled.borrow_mut().push((host, role, identity));
                    simulator.progress.borrow_mut().enrolled += 1;
                }
            }
            anyhow::Ok(())
        });
    }
    while let Some(ended) = lanes.join_next().await {
        ended??;
    }
    // The lab creates this directory if it keeps a cache.
    if !is_cached && Path::new("simulators").exists() {
        tar("-cf")?;
    }
    Ok(())
}

async fn enrol(server: &str, token: &str, host: u32, role: Role) -> anyhow::Result<Identity> {
    let (name, mut backoff, mut attempts) = (format!("node-{host:05}"), Backoff::new(), 0);
    loop {
        let credential = token.parse::<EnrolmentCredential>()?.with_source(host_address(host, 0));
        attempts += 1;
        match enrol_client(server, credential, role, Some(&name), &directory(host, role)).await {
            Err(_) if attempts < ATTEMPTS => backoff.wait().await,
            result => return result.with_context(|| format!("the {role} of {name} cannot enrol")),
        }
    }
}
