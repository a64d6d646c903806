//! `netguard leave`: removes this host from its fleet first. Then it removes its rules, and moves its data aside.

use super::{
    claim::{Claim, ClaimOptions},
    diagnosis::{Diagnosis, Scope},
    entering::Caller,
    host::{Host, Place, ROLES},
    service::{Service, UNIT},
    state::{Replaced, State},
};
use anyhow::Context as _;
use clap::Args;
use netguard_client::{endpoints::Endpoints, leaving};
use netguard_cluster::node::Node;
use netguard_core::identity::Role;
use netguard_daemon::{remark, say};
use std::path::Path;

#[derive(Debug, Args)]
pub(crate) struct Leave {
    /// Leave also if the fleet cannot be reached, or ends with this host
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    claim: ClaimOptions,
    #[command(flatten)]
    place: Place,
}

impl Leave {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let host = Host::settled(&self.place, None, Caller::Command).await?;
        let diagnosis = host.diagnose(Scope::Fleet(&[])).await?;
        if diagnosis.state == State::New {
            say!("This host is in no fleet.");
            return Ok(());
        }
        remark!(
            "Leaving ends all protection of this host: its blocks, access rules and decoys, and the answers to its proxies."
        );
        if host.relay().is_ok_and(|relay| {
            !relay.outputs.is_empty() || relay.heartbeat.is_some() || relay.private_channels
        }) {
            remark!(
                "Its outputs, its heartbeat and its private channels end too, unless another coordinator has the same settings."
            );
        }
        if host.coordinator().is_ok_and(|config| {
            config.bouncer_listen.is_some()
                || config.sign_in.oidc.is_some()
                || config.events != Default::default()
        }) {
            remark!("The other coordinators do not take over its `bouncer_listen`, `sign_in` and `events`.");
        }
        let was_running = host.service(Role::Responder).pid().is_some();
        if let Err(error) = self.leave_fleet(&host, &diagnosis).await {
            if was_running && !self.force {
                host.service(Role::Responder).launch().await?;
            }
            anyhow::ensure!(self.force, "{error:#}. Nothing was changed; --force leaves all the same");
            remark!(
                "Warning: {error:#}. If a fleet still lists this host, run `netguard hosts remove` there."
            );
        }
        host.stop().await?;
        if host.has_units {
            Service::Unit(UNIT.to_owned()).disable().await?;
        }
        let removed = host.emergency_stop()?.uninstall(Path::new("/")).await;
        anyhow::ensure!(
            removed.failures.is_empty(),
            "some rules could not be removed: {}",
            removed.failures.join("; ")
        );
        removed.remaining_sets.iter().for_each(|left| remark!("Warning: {left}"));
        for role in ROLES.into_iter().rev() {
            host.remove(role).await?;
        }
        host.forget_fleet()?;
        let start = if host.has_units { "systemctl enable --now netguard" } else { "netguard run" };
        say!(
            "This host has left its fleet. Its programs are stopped, its rules are removed, and its data has moved aside; its settings stay. `{start}` starts NetGuard for this host alone, which at first only simulates its decisions."
        );
        Ok(())
    }

    /// Removes this host from its fleet, unless its name belongs to another machine.
    ///
    /// Errors: the fleet has not confirmed that, would end with this host, or it is unknown whose name it is.
    async fn leave_fleet(&self, host: &Host, diagnosis: &Diagnosis) -> anyhow::Result<()> {
        let state = &diagnosis.state;
        if matches!(state, State::Copied { is_the_copy: true } | State::Replaced(Replaced::ByMachine)) {
            return Ok(());
        }
        anyhow::ensure!(
            !host.has(Role::Coordinator)? || !host.other_coordinators().is_empty(),
            "this is the only coordinator, and has all decisions and keys of the fleet"
        );
        // The original of a copy may be switched off, and then looks like a former address.
        let is_unsure = state.may_be_copy() || host.lost_address().is_some();
        let claim = match self.claim.given() {
            None if is_unsure || host.is_used_elsewhere(&diagnosis.answers).await? => host.ask_for_claim()?,
            given => given.or(Some(Claim::SameHost)),
        };
        match claim.context(
            "another machine may have the identity of this one, and would be removed too: --new-host leaves that in the fleet, and --same-host removes it",
        )? {
            Claim::SameHost => deregister(host).await,
            Claim::NewHost => Ok(()),
        }
    }
}

async fn deregister(host: &Host) -> anyhow::Result<()> {
    let identity =
        host.identity(Role::Responder)?.context("only a host with a responder can remove itself")?;
    if !host.has(Role::Coordinator)? || host.is_joining() {
        return leaving::remove_host(identity, Endpoints::new(host.coordinators())?).await;
    }
    let mut admin = host.admin().await?;
    let node = Node::load(&host.directory(Role::Coordinator)?)?;
    let others = host.other_coordinators();
    admin.server = others.join(",");
    let status = admin.json(&["status"]).await?;
    // Another machine may have the name of a coordinator that was replaced.
    if super::diagnosis::member(&status, node.node_id).is_some() {
        let (name, id) = (identity.spiffe.id.as_str(), node.node_id.to_string());
        admin.run(&["hosts", "label", name, "--coordinator", &id]).await?;
        // It is refused if no majority would be left.
        admin.run(&["hosts", "remove", name, "--preview"]).await?;
        for prefix in host.coordinator()?.never_block.iter().map(|entry| entry.0.to_string()) {
            // This setting has protected the address on all hosts.
            let reason = format!("never_block of the former coordinator {name}");
            match admin.run(&["allowlist", "add", &prefix, "--reason", &reason]).await {
                Ok(_) => remark!("{prefix} of `never_block` is now on the allowlist of the fleet."),
                Err(error) => remark!("Warning: the fleet can now block {prefix}: {error:#}"),
            }
        }
        admin.run(&["coordinators", "remove", &id]).await?;
    }
    // The responder makes the request, so that people are notified as for any other host.
    leaving::remove_host(identity, Endpoints::new(others)?).await
}
