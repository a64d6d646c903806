//! A decoy on the first host, which is enrolled with a token as an operator does.

use super::{
    Binaries, Fleet, READY_DEADLINE,
    admin_program::AdminProgram,
    coordinators::{agents_address, write_config},
    path_to_string,
    relays::token,
};
use crate::world::{World, namespace::Namespace, process::Process};
use anyhow::{Context as _, ensure};
use netguard_proto::v1;
use netguard_testkit::waiting::Wait;
use serde_json::{Value, json};
use socket2::{Domain, Socket, Type};
use std::{
    io,
    net::{Ipv4Addr, SocketAddr, TcpStream},
};

pub const NAME: &str = "decoy-1";

/// Returns one of 65,536 public addresses, which only the world routes. A private one would count as a colleague's.
#[must_use]
pub const fn stranger(number: u32) -> Ipv4Addr {
    Ipv4Addr::from_bits((21 << 24) + number % (1 << 16))
}

/// Gives the addresses of all strangers to the first attacker, and returns it with the decoy's host.
pub fn route_strangers(world: &World) -> anyhow::Result<(&Namespace, &Namespace)> {
    let (attacker, host) =
        world.attackers.first().zip(world.hosts.first()).context("the world is too small")?;
    world.route_to(&format!("{}/16", stranger(0)), attacker)?;
    Ok((attacker, host))
}

/// Connects from an address of the calling thread's namespace. A `source` with port 0 gets any port.
pub fn connect(source: impl Into<SocketAddr>, target: impl Into<SocketAddr>) -> io::Result<TcpStream> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.set_reuse_address(true)?;
    socket.set_read_timeout(Some(READY_DEADLINE))?;
    socket.bind(&source.into().into())?;
    socket.connect(&target.into().into())?;
    Ok(socket.into())
}

impl Fleet {
    /// Starts a decoy with this value of `decoys:`, and waits until the cluster knows its listeners.
    pub async fn start_decoy(
        &self,
        world: &World,
        binaries: &Binaries,
        decoys: Value,
    ) -> anyhow::Result<Process> {
        let (program, data_dir) =
            (binaries.path("netguard-decoy")?, path_to_string(&world.scratch().join(NAME))?);
        let coordinators: Vec<String> = world.coordinators.iter().map(agents_address).collect();
        let (server, host) =
            coordinators.first().zip(world.hosts.first()).context("the world is too small")?;
        let token = token(&self.admin, "decoy", NAME).await?;
        host.run(&program, &["enroll", "--server", server, "--token", &token, "--data-dir", &data_dir])?;
        let config = write_config(
            world.scratch(),
            NAME,
            &json!({ "coordinators": coordinators, "data_dir": data_dir, "decoys": decoys }),
        )?;
        let decoy = Process::start(host, world.scratch(), NAME, &program, &["run", "--config", &config])?;
        AdminProgram::new(world, binaries)?
            .wait_for(&["decoys"], |shown| listeners(shown).first().map(drop))
            .await?;
        Ok(decoy)
    }

    /// Waits until a source has a block that is simulated, or in force on every host.
    pub async fn wait_for_block(
        &self,
        source: Ipv4Addr,
    ) -> anyhow::Result<(v1::Decision, Vec<v1::HostEffect>)> {
        let wait = Wait::at_most(READY_DEADLINE);
        loop {
            let explained = self.admin.explain(&source.to_string()).await?;
            for v1::ExplainedDecision { decision, hosts, .. } in &explained.decisions {
                let effective: Vec<v1::HostEffect> =
                    hosts.iter().filter(|host| host.effective).cloned().collect();
                if let Some(decision) = decision
                    && decision.verb() == v1::Verb::Block
                    && (decision.simulated || effective.len() >= self.hosts.len())
                {
                    return Ok((decision.clone(), effective));
                }
            }
            ensure!(wait.pause().await, "{source} is not blocked: {explained:?}");
        }
    }
}

/// Returns the listeners of the first decoy in what `netguard-admin decoys` prints.
pub fn listeners(shown: &Value) -> &[Value] {
    shown["decoys"][0]["listeners"].as_array().map_or(&[], Vec::as_slice)
}
