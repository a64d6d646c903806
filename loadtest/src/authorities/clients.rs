//! Follows one block through all kinds of clients: an admin makes it, responders enforce it, and a bouncer reads it.

use super::{
    pauses::{Client, Pauses},
    trusted_certificates,
};
use crate::{
    fleet::{
        POLL_INTERVAL, admin_client::AdminClient, admin_program::AdminProgram, coordinators::agents_address,
        path_to_string,
    },
    world::World,
};
use anyhow::{Context, ensure};
use netguard_proto::COORDINATOR_SERVER_NAME;
use serde_json::Value;
use std::{
    fs,
    net::Ipv4Addr,
    time::{Duration, Instant},
};

pub(super) const BOUNCER_PORT: u16 = 8080;
/// Time limit for a client's attempts.
const DEADLINE: Duration = Duration::from_secs(60);
/// The network for benchmarks (RFC 2544), whose addresses are blocked one after the other.
const BLOCKED_NETWORK: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 0);

#[derive(Debug)]
pub(super) struct Clients<'a> {
    world: &'a World,
    admin: &'a AdminProgram,
    bouncer_key: String,
    /// The file with the certificates that the bouncer trusts.
    bouncer_ca: String,
    blocks: u32,
}

impl<'a> Clients<'a> {
    pub(super) fn new(world: &'a World, admin: &'a AdminProgram) -> anyhow::Result<Self> {
        let added = admin.run(&["bouncers", "add", "lab"])?;
        let key = added.get("key").and_then(Value::as_str).context("`bouncers add` printed no key")?;
        let bouncer_ca = path_to_string(&world.scratch().join("bouncer-ca.pem"))?;
        let clients = Self { world, admin, bouncer_key: key.to_owned(), bouncer_ca, blocks: 0 };
        clients.let_bouncer_trust(trusted_certificates(&admin.run(&["ca", "status"])?)?)?;
        Ok(clients)
    }

    pub(super) fn let_bouncer_trust(&self, certificates: &str) -> anyhow::Result<()> {
        fs::write(&self.bouncer_ca, certificates).with_context(|| format!("cannot write {}", self.bouncer_ca))
    }

    /// Blocks another address, waits for each kind of client in turn, and records when it answered.
    pub(super) async fn follow_block(&mut self, pauses: &mut Pauses) -> anyhow::Result<()> {
        self.blocks += 1;
        let address = Ipv4Addr::from_bits(BLOCKED_NETWORK.to_bits() + self.blocks).to_string();
        let hosts = self.world.hosts.len();
        let block = async || self.admin.run(&["block", &address, "--ttl", "2m"]).map(drop);
        wait_for(Client::Admin, pauses, block).await?;

        // The program may just have renewed the owner's certificate.
        let addresses: Vec<_> = self.world.coordinators.iter().map(agents_address).collect();
        let cluster = AdminClient::new(&self.world.scratch().join("owner"), &addresses)?;
        let enforced = async || cluster.wait_until_effective(&address, hosts, DEADLINE).await.map(drop);
        wait_for(Client::Responders, pauses, enforced).await?;
        let connected = async || {
            let sensors = cluster.status().await?.sensors_connected;
            ensure!(usize::try_from(sensors)? == hosts, "{sensors} of {hosts} sensors are connected");
            Ok(())
        };
        wait_for(Client::Sensors, pauses, connected).await?;
        wait_for(Client::Bouncer, pauses, async || self.read_as_bouncer(&address)).await
    }

    /// Fails unless a bouncer finds the address. Each block is read from the next coordinator, over a new connection.
    fn read_as_bouncer(&self, address: &str) -> anyhow::Result<()> {
        let coordinator = self.world.coordinators.iter().cycle().nth(usize::try_from(self.blocks)?);
        let coordinator = coordinator.context("the world has no coordinators")?.address();
        let resolved = format!("{COORDINATOR_SERVER_NAME}:{BOUNCER_PORT}:{coordinator}");
        let url = format!("https://{COORDINATOR_SERVER_NAME}:{BOUNCER_PORT}/v1/decisions?ip={address}");
        let key = format!("X-Api-Key: {}", self.bouncer_key);
        let options = ["--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "5"];
        let request = ["--resolve", &resolved, "--cacert", &self.bouncer_ca, "--header", &key, &url];
        let answer = self.world.control.run("curl", &[&options[..], &request].concat())?;
        ensure!(answer.contains(&format!("\"{address}\"")), "the answer lacks {address}: {answer}");
        Ok(())
    }
}

/// Repeats an attempt until it succeeds, and records that as an answer of the client.
async fn wait_for(
    client: Client,
    pauses: &mut Pauses,
    attempt: impl AsyncFn() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let began = Instant::now();
    while let Err(error) = attempt().await {
        if began.elapsed() >= DEADLINE {
            return Err(error.context(format!("{client:?}: no answer for {DEADLINE:?}")));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    pauses.record(client, began, Instant::now());
    Ok(())
}
