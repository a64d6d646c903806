//! Gives a coordinator other addresses, or leaves it as it was.

use super::{Setup, member};
use crate::{
    console::check_port,
    fleet::address::{self, listener_for},
};
use anyhow::Context as _;
use netguard_cluster::{
    admission,
    node::{HostPort, Node},
};
use netguard_core::identity::Role;
use netguard_daemon::{remark, say};
use serde_json::json;
use std::net::SocketAddr;

const ROLE: Role = Role::Coordinator;

impl Setup<'_> {
    /// Errors: the cluster has not accepted the addresses. The former ones are in use again, unless this machine has lost them.
    pub(super) async fn move_coordinator(
        &mut self,
        from: &[HostPort; 2],
        to: &[HostPort; 2],
    ) -> anyhow::Result<()> {
        self.check_reachable(&to[0]).await?;
        let can_return = self.host.lost_address().is_none();
        let moved = self.try_move(to).await;
        if moved.is_err() && can_return {
            self.use_addresses(from, true).await?;
            self.host.service(ROLE).start().await?;
            if address::is_own(&from[0]) {
                self.start(ROLE).await.unwrap_or_else(|why| remark!("{why:#}"));
            }
            return moved.with_context(|| format!("this coordinator keeps the address {}", from[0]));
        }
        moved?;
        self.point_to(&self.host.admin().await?.server).await?;
        remark!(
            "This coordinator is now at {0}. Hosts that reach any coordinator follow; on others, run `netguard join --server {0}`.",
            to[0]
        );
        if !address::is_own(&to[0]) {
            self.warnings
                .push(format!("{} is no address of this machine: check that it leads here", to[0].host()));
        }
        Ok(())
    }

    /// Starts the first of several coordinators that have moved at once, and says how the others find it.
    pub(in crate::fleet) async fn move_first(mut self) -> anyhow::Result<()> {
        let to = self.next_addresses(None)?;
        self.check_reachable(&to[0]).await?;
        self.use_addresses(&to, true).await?;
        self.launch_all().await?;
        say!(
            "This coordinator is now at {0}, and waits for the others, which do not answer at their former addresses. If one of them has moved before this one, run `netguard join --server ITS-ADDRESS` here. Otherwise run this on each of them:\n  sudo netguard join --address ITS-ADDRESS --server {0}\nThen run this on all other hosts:\n  sudo netguard join --server {0}",
            to[0]
        );
        Ok(())
    }

    /// Restarts the coordinator with the address of another one, for the case that most have moved.
    pub(in crate::fleet) async fn seed(&mut self, other: &HostPort) -> anyhow::Result<()> {
        let [_, peer] = address::pair(other, [7443, 7444])?;
        self.host.service(ROLE).stop().await?;
        Ok(admission::store_seed(&self.host.directory(ROLE)?, &peer)?)
    }

    /// Errors: other hosts would learn an address that does not lead here, and forget the one that does.
    async fn check_reachable(&self, to: &HostPort) -> anyhow::Result<()> {
        let is_loopback = to.host() == "localhost" || to.address().is_some_and(|ip| ip.is_loopback());
        if !is_loopback && (address::is_own(to) || address::reach(&[to.to_string()]).await.is_ok()) {
            return Ok(());
        }
        let listed = self.host.admin().await?.json(&["hosts"]).await;
        anyhow::ensure!(
            listed.is_ok_and(|it| it["hosts"][1].is_null()),
            "other hosts would not reach {to}, so nothing was changed. If they do, through NAT, set `advertise` in netguard.yaml"
        );
        Ok(())
    }

    async fn try_move(&mut self, to: &[HostPort; 2]) -> anyhow::Result<()> {
        self.use_addresses(to, true).await?;
        self.launch_all().await?;
        let (id, admin) = (Node::load(&self.host.directory(ROLE)?)?.node_id, self.host.admin().await?);
        self.wait_for(ROLE, async || {
            let status = admin.json(&["status"]).await?;
            anyhow::ensure!(
                member(&status, id).is_some_and(|own| own["agent_address"] == json!(to[0])),
                "the others do not reach it at {}",
                to[1]
            );
            Ok(())
        })
        .await
    }

    /// Stops the coordinator, and stores the addresses. A node that does not exist yet needs only the listeners.
    pub(super) async fn use_addresses(
        &mut self,
        addresses: &[HostPort; 2],
        exists: bool,
    ) -> anyhow::Result<()> {
        let ([agents, peers], present) = (addresses.clone(), self.host.coordinator()?.listen);
        self.host.service(ROLE).stop().await?;
        self.has_changed = true;
        let listen = [(present.agents, &agents), (present.peers, &peers)].map(|(listener, advertised)| {
            let is_chosen = !listener.ip().is_unspecified() && !listener.ip().is_loopback();
            let ip = if exists && address::is_own(advertised) {
                advertised.address().unwrap_or(listener.ip())
            } else {
                listener.ip()
            };
            SocketAddr::new(if is_chosen { ip } else { listener_for(advertised) }, advertised.port())
        });
        listen
            .into_iter()
            .try_for_each(check_port)
            .context("stop the program that has this port, or choose another one with --address HOST:PORT")?;
        if listen != [present.agents, present.peers] {
            self.host.record.set_address(ROLE, "listen", json!({ "agents": listen[0], "peers": listen[1] }));
        }
        if exists || self.host.coordinator()?.advertise.agents.is_some() {
            self.host.record.set_address(ROLE, "advertise", json!({ "agents": agents, "peers": peers }));
        }
        self.host.apply().await.map(drop)
    }
}
