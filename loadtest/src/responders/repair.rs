//! Measures how long a firewall stays open after another program changed it, while the real responder is
//! running: from the change to the last packet of a blocked address that got through.

use super::RespondersArgs;
use crate::{
    firewalls::{Firewall, contains_address},
    fleet::{Binaries, POLL_INTERVAL, admin_client::request_id},
    schedules::{Cluster, host::ScheduleHost, probe::Probes},
    world::{World, namespace::Namespace},
};
use anyhow::{Context, bail};
use netguard_proto::v1;
use std::{net::IpAddr, time::Duration};

/// If no packet gets through for this long, the firewall is closed again.
const CLOSED_AFTER: Duration = Duration::from_millis(300);
/// Time limit for one repair.
const DEADLINE: Duration = Duration::from_secs(120);

/// Damages the firewall this number of times. Returns the milliseconds until each repair.
pub(super) async fn measure(
    world: &World,
    cluster: &mut Cluster,
    namespace: &Namespace,
    firewall: Firewall,
    binaries: &Binaries,
    args: &RespondersArgs,
) -> anyhow::Result<Vec<f64>> {
    let admin = cluster.0.admin.clone();
    let attacker = world.attackers.first().context("no attacker")?;
    let source = IpAddr::from(attacker.address());
    let mut host =
        ScheduleHost::prepare(world, namespace, firewall, binaries, &admin, &args.common.log).await?;
    host.start().await?;
    host.wait_until_ready().await?;
    let request = v1::BlockRequest {
        ports: String::new(),
        prefix: source.to_string(),
        ttl_seconds: 3600,
        reason: "repair".into(),
        verb: v1::Verb::Block.into(),
        traceparent: String::new(),
        request_id: request_id(),
        canary: false,
    };
    admin.block(&request).await?;
    let address = source.to_string();
    host.wait_until("enforces the block", |host| Ok(contains_address(&host.list_rules()?, &address))).await?;
    let probes = Probes::start(namespace, &[attacker], &world.control, &[])?;
    let mut repairs = Vec::new();
    for round in 0..args.repairs {
        let number = usize::try_from(round)?;
        let change = host.tamper(number).await?;
        let changed = probes.now();
        let is_open_at =
            |now: Duration| probes.last_arrival(source).unwrap_or(changed).max(changed) + CLOSED_AFTER > now;
        while is_open_at(probes.now()) {
            host.check()?;
            if probes.now() > changed + DEADLINE {
                bail!(
                    "another program changed the firewall, and the responder did not repair it within {DEADLINE:?}"
                );
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let last = probes.last_arrival(source).unwrap_or(changed);
        let open_ms = last.saturating_sub(changed).as_secs_f64() * 1e3;
        println!("  after `{change}`: open for {open_ms:.0} ms");
        repairs.push(open_ms);
    }
    host.terminate();
    host.run_command("uninstall")?;
    admin.unblock(&address).await?;
    Ok(repairs)
}
