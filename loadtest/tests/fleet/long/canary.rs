//! Tests canary rollouts end to end, with three coordinators, four hosts with real kernel firewalls, and
//! peers that communicate with each host through an overlay network. A harmless block reaches all hosts. A
//! block of known peers, and one that cuts them off indirectly, are reverted after one host has tried them.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]
#![allow(clippy::print_stdout, reason = "figures are worth reading")]

use crate::lab::{self, wait_until};
use anyhow::Context as _;
use netguard_lab::{
    fleet::{Binaries, Fleet, admin_client::AdminClient},
    world::{World, in_world, namespace::Namespace, process::Process},
};
use netguard_proto::v1;
use netguard_testkit::requirements::has_root;
use std::{
    io::{Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

/// Clients of each host. At least five must fall silent before the responder regards it as more than chance.
const PEERS_PER_HOST: u8 = 6;
const PORT: u16 = 7070;
/// The time after which peers are known, and the time for which canaries must be healthy.
const KNOWN_AFTER: &str = "10s";
const CANARY_SECONDS: u32 = 10;

/// Returns the overlay address of a host, or of the namespace with the peers.
fn overlay_address(namespace: &Namespace) -> Ipv4Addr {
    Ipv4Addr::new(10, 88, 0, namespace.address().octets()[3])
}

fn peer_address(number: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 88, 0, 50 + number)
}

/// Creates a VXLAN like that of a container network: its packets are sent between the outer addresses.
fn create_overlay(world: &World) -> anyhow::Result<()> {
    let peers = &world.innocent;
    let create_interface = |namespace: &Namespace| -> anyhow::Result<()> {
        let local = namespace.address().to_string();
        let link = ["link", "add", "overlay0", "type", "vxlan", "id", "7", "dstport", "4789", "nolearning"];
        namespace.run("ip", &[&link[..], &["local", &local]].concat())?;
        namespace
            .run("ip", &["addr", "add", &format!("{}/24", overlay_address(namespace)), "dev", "overlay0"])?;
        namespace.run("ip", &["link", "set", "overlay0", "up"])?;
        Ok(())
    };
    create_interface(peers)?;
    for number in 1..PEERS_PER_HOST {
        peers.run("ip", &["addr", "add", &format!("{}/24", peer_address(number)), "dev", "overlay0"])?;
    }
    let default_entry = "00:00:00:00:00:00";
    for host in &world.hosts {
        create_interface(host)?;
        host.run(
            "bridge",
            &["fdb", "append", default_entry, "dev", "overlay0", "dst", &peers.address().to_string()],
        )?;
        peers.run(
            "bridge",
            &["fdb", "append", default_entry, "dev", "overlay0", "dst", &host.address().to_string()],
        )?;
        // The neighbours are permanent, as in overlay networks, so that no requests are needed.
        host.add_permanent_neighbour(peers)?;
        peers.add_permanent_neighbour(host)?;
    }
    Ok(())
}

/// Peers that exchange data with every host until this value is dropped.
struct PeerTraffic {
    stop: Arc<AtomicBool>,
    /// Number of exchanges with each host.
    exchange_counts: Vec<Arc<AtomicU64>>,
    threads: Vec<JoinHandle<()>>,
}

impl PeerTraffic {
    fn start(world: &World) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let mut threads = Vec::new();
        let mut exchange_counts = Vec::new();
        for host in &world.hosts {
            let to = SocketAddr::from((overlay_address(host), PORT));
            let (namespace, stop_flag) = (host.clone(), stop.clone());
            let (ready, is_ready) = std::sync::mpsc::channel();
            threads.push(std::thread::spawn(move || {
                namespace.enter().unwrap();
                let listener = TcpListener::bind(to).unwrap();
                ready.send(()).unwrap();
                for stream in listener.incoming().take(usize::from(PEERS_PER_HOST)) {
                    let (stream, stop_flag) = (stream.unwrap(), stop_flag.clone());
                    std::thread::spawn(move || echo(stream, &stop_flag));
                }
            }));
            is_ready.recv().unwrap();
            let count = Arc::new(AtomicU64::new(0));
            exchange_counts.push(count.clone());
            for number in 0..PEERS_PER_HOST {
                let (namespace, stop_flag, count) = (world.innocent.clone(), stop.clone(), count.clone());
                threads.push(std::thread::spawn(move || {
                    namespace.enter().unwrap();
                    let stream = connect(peer_address(number), to);
                    exchange_repeatedly(stream, &stop_flag, &count);
                }));
            }
        }
        Self { stop, exchange_counts, threads }
    }

    fn counts(&self) -> Vec<u64> {
        self.exchange_counts.iter().map(|count| count.load(Ordering::Relaxed)).collect()
    }
}

impl Drop for PeerTraffic {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

fn connect(from: Ipv4Addr, to: SocketAddr) -> TcpStream {
    use rustix::net::{AddressFamily, SocketType};
    let socket = rustix::net::socket(AddressFamily::INET, SocketType::STREAM, None).unwrap();
    rustix::net::bind(&socket, &SocketAddr::from((from, 0))).unwrap();
    rustix::net::connect(&socket, &to).unwrap();
    TcpStream::from(socket)
}

fn echo(mut stream: TcpStream, stop: &AtomicBool) {
    stream.set_read_timeout(Some(Duration::from_millis(500))).unwrap();
    let mut buffer = [0; 64];
    while !stop.load(Ordering::Relaxed) {
        match stream.read(&mut buffer) {
            Ok(0) => return,
            Ok(length) => drop(stream.write_all(&buffer[..length])),
            Err(_) => {}
        }
    }
}

/// Sends requests one after the other, and waits for each answer.
fn exchange_repeatedly(mut stream: TcpStream, stop: &AtomicBool, count: &AtomicU64) {
    stream.set_read_timeout(Some(Duration::from_millis(500))).unwrap();
    let mut buffer = [0; 64];
    let mut is_waiting = false;
    while !stop.load(Ordering::Relaxed) {
        if !is_waiting {
            stream.write_all(b"ping").unwrap();
            is_waiting = true;
        }
        if stream.read(&mut buffer).is_ok_and(|length| length > 0) {
            count.fetch_add(1, Ordering::Relaxed);
            is_waiting = false;
            std::thread::park_timeout(Duration::from_millis(200));
        }
    }
}

async fn responders(admin: &AdminClient) -> anyhow::Result<Vec<v1::Agent>> {
    let response = admin
        .call("responders", |mut client| async move {
            client.list_agents(v1::ListAgentsRequest { role: "responder".into(), hosts: None }).await
        })
        .await?;
    Ok(response.agents)
}

async fn rollout(admin: &AdminClient, id: u64) -> anyhow::Result<Option<v1::Rollout>> {
    let response = admin
        .call("rollouts", |mut client| async move { client.list_rollouts(v1::ListRolloutsRequest {}).await })
        .await?;
    Ok(response.rollouts.into_iter().find(|rollout| rollout.id == id))
}

/// Returns the names of the hosts whose kernel has a block of this prefix.
fn hosts_enforcing(world: &World, set: &str, element: &str) -> Vec<String> {
    let contains_element = |host: &&Namespace| {
        host.run("nft", &["get", "element", "inet", "netguard", set, &format!("{{ {element} }}")]).is_ok()
    };
    let numbered = (1..).zip(&world.hosts).filter(|(_, host)| contains_element(host));
    numbered.map(|(number, _): (usize, _)| format!("host-{number}")).collect()
}

/// Blocks `prefix` with canaries first and follows the rollout. Returns the hosts that enforced the block
/// while the canaries tried it, the rollout at its end, and its duration.
async fn follow_rollout(
    world: &World,
    admin: &AdminClient,
    id: u64,
    prefix: &str,
    set: &str,
) -> anyhow::Result<(Vec<String>, v1::Rollout, Duration)> {
    let start = Instant::now();
    let request = v1::BlockRequest {
        prefix: prefix.into(),
        ttl_seconds: 600,
        reason: "canary test".into(),
        canary: true,
        ..v1::BlockRequest::default()
    };
    admin.block(&request).await?;
    let element = prefix.split('/').next().unwrap();
    let mut enforced_by: Vec<String> = Vec::new();
    let mut last_seen = Vec::new();
    let finished = wait_until("the rollout is over", async || {
        let Some(rollout) = rollout(admin, id).await? else { return Ok(None) };
        if rollout.state != "canary" {
            return Ok(Some(rollout));
        }
        // Reading the firewalls takes a while, so a result only counts if the rollout was still in progress
        // afterwards.
        enforced_by.append(&mut last_seen);
        last_seen = hosts_enforcing(world, set, element);
        Ok(None)
    })
    .await?;
    let duration = start.elapsed();
    enforced_by.sort();
    enforced_by.dedup();
    Ok((enforced_by, finished, duration))
}

async fn wait_for_hosts(world: &World, set: &str, element: &str, hosts: usize) -> anyhow::Result<()> {
    wait_until("all hosts agree", async || {
        Ok((hosts_enforcing(world, set, element).len() == hosts).then_some(()))
    })
    .await
}

/// Restarts the responders with a shorter time until peers are known.
fn shorten_learning_time(world: &World, fleet: &mut Fleet, binaries: &Binaries) -> anyhow::Result<()> {
    for host in &mut fleet.hosts {
        let name = format!("host-{}-responder", host.number);
        let file = world.scratch().join(format!("{name}.yaml"));
        let mut config = std::fs::read_to_string(&file)?;
        config.push_str(&format!("known_peer_after: {KNOWN_AFTER}\n"));
        std::fs::write(&file, config)?;
        host.responder.stop();
        host.responder = Process::start(
            &host.namespace,
            world.scratch(),
            &format!("{name}-again"),
            &binaries.path("netguard-responder")?,
            &["run", "--config", file.to_str().context("not UTF-8")?],
        )?;
    }
    Ok(())
}

#[tokio::test]
async fn a_large_block_is_tried_by_canaries_and_reverted_if_known_peers_fall_silent() {
    if !has_root() {
        return;
    }
    in_world(async |world| {
        let binaries = lab::binaries()?;
        let mut fleet = lab::steady_fleet(world, &binaries, "info,openraft=error").await?;
        create_overlay(world)?;
        shorten_learning_time(world, &mut fleet, &binaries)?;
        fleet.wait_until_ready().await?;
        let admin = fleet.admin.clone();
        admin
            .change_policy(|policy| {
                policy.canary.hold_seconds = CANARY_SECONDS;
                policy.canary.percent = 25;
            })
            .await?;
        let traffic = PeerTraffic::start(world);
        wait_until("every host knows its peers", async || {
            let agents = responders(&admin).await?;
            let hosts_with_known_peers = agents.iter().filter(|agent| {
                agent.good_peers.as_ref().is_some_and(|good| good.known >= u64::from(PEERS_PER_HOST))
            });
            Ok((hosts_with_known_peers.count() == world.hosts.len()).then_some(()))
        })
        .await?;

        // A prefix that no peer uses.
        let (enforced_by, finished, duration) =
            follow_rollout(world, &admin, 1, "203.0.113.0/24", "block4_24").await?;
        assert_eq!((finished.state.as_str(), finished.canaries.len()), ("all", 1), "{finished:?}");
        assert_eq!(enforced_by, finished.canaries, "only the canary may enforce it during the trial");
        wait_for_hosts(world, "block4_24", "203.0.113.0", world.hosts.len()).await?;
        println!("promoted after {:.1} s: {}", duration.as_secs_f64(), finished.why);

        // A prefix that contains the peers.
        let before = traffic.counts();
        let (enforced_by, finished, duration) =
            follow_rollout(world, &admin, 2, "10.88.0.48/28", "block4_28").await?;
        assert_eq!(finished.state, "reverted", "{finished:?}");
        assert!(finished.why.contains("would block 6 of "), "{}", finished.why);
        assert_eq!(enforced_by, [""; 0], "the canary must not enforce it either");
        println!("refused after {:.1} s: {}", duration.as_secs_f64(), finished.why);
        wait_until("all peers continue", async || {
            Ok(traffic.counts().iter().zip(&before).all(|(now, before)| now > before).then_some(()))
        })
        .await?;

        // The other end of the tunnel. Only the missing traffic shows that the peers are affected.
        let tunnel = world.innocent.address().to_string();
        let (enforced_by, finished, duration) = follow_rollout(world, &admin, 3, &tunnel, "block4").await?;
        assert_eq!(finished.state, "reverted", "{finished:?}");
        assert!(finished.why.contains("known peers were active in the "), "{}", finished.why);
        assert_eq!(enforced_by, finished.canaries, "only the canary may enforce it");
        let reverted_at = Instant::now();
        wait_for_hosts(world, "block4", &tunnel, 0).await?;
        println!(
            "reverted after {:.1} s, removed from the canary's kernel {:.3} s later: {}",
            duration.as_secs_f64(),
            reverted_at.elapsed().as_secs_f64(),
            finished.why
        );
        let before = traffic.counts();
        wait_until("all peers are served again", async || {
            Ok(traffic.counts().iter().zip(&before).all(|(now, before)| now > before).then_some(()))
        })
        .await?;
        println!("served again {:.1} s after the revert", reverted_at.elapsed().as_secs_f64());
        fleet.check()
    })
    .await
    .unwrap();
}
