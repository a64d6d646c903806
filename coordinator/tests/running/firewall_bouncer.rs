//! Tests Debian's unmodified `crowdsec-firewall-bouncer` in a network namespace: its sets must contain the sources that
//! NetGuard blocks.

use crate::{
    bouncers::get,
    cluster::{BouncerListener, Cluster, TIMEOUT, connect, eventually},
    multiple_coordinators::add_coordinator,
};
use netguard_cluster::setup;
use netguard_coordinator::api::bouncers::Tls;
use netguard_daemon::identity::Identity;
use netguard_proto::{
    COORDINATOR_SERVER_NAME,
    v1::{
        AddBouncerRequest, BlockRequest, ListDecisionsRequest, UnblockRequest,
        admin_service_client::AdminServiceClient,
    },
};
use netguard_testkit::{
    network::{Network, inside},
    requirements::has_root,
};
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use std::{
    fs::{self, File},
    future::Future,
    net::SocketAddr,
    path::Path,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};
use tokio::net::{TcpListener, TcpStream};

const BOUNCER_ADDRESS: &str = "127.0.0.1:8080";
/// Longest wait for a change of the firewall. The bouncer polls every second, but the machine may be slow.
const PATIENCE: Duration = TIMEOUT;

/// The bouncer's process, which is killed when this is dropped.
struct Bouncer(Child);

impl Bouncer {
    /// Starts the bouncer in the mode that docs/reference/crowdsec-fail2ban.md recommends. `access` contains the settings for its
    /// connection to NetGuard.
    fn start(dir: &Path, access: &str) -> Self {
        let documented = include_str!("../../../docs/reference/crowdsec-fail2ban.md");
        let mode = documented.lines().find_map(|line| line.strip_prefix("mode: ")).unwrap();
        Self::start_in_mode(mode, dir, access)
    }

    fn start_in_mode(mode: &str, dir: &Path, access: &str) -> Self {
        let config = dir.join("bouncer.yaml");
        let text = format!(
            "mode: {mode}\nblacklists_ipv4: crowdsec-blacklists\nblacklists_ipv6: crowdsec6-blacklists\nipset_type: nethash\n\
             iptables_chains: [INPUT]\npid_dir: {dir}\nupdate_frequency: 1s\ndaemonize: false\nlog_mode: stdout\nlog_level: debug\n\
             {access}\ndisable_ipv6: false\ndeny_action: DROP\ndeny_log: false\n\
             supported_decisions_types: [ban]\nnftables:\n  ipv4: {{enabled: true, set-only: false, table: crowdsec, chain: crowdsec-chain}}\n  \
             ipv6: {{enabled: true, set-only: false, table: crowdsec6, chain: crowdsec6-chain}}\nprometheus: {{enabled: false}}\n",
            dir = dir.display(),
        );
        fs::write(&config, text).unwrap();
        // NetGuard's certificates contain only the coordinator's name, so it has to resolve.
        let hosts = dir.join("hosts");
        fs::write(&hosts, format!("127.0.0.1 localhost {COORDINATOR_SERVER_NAME}\n")).unwrap();
        let log = File::create(dir.join("bouncer.log")).unwrap();
        let child = Command::new("setpriv")
            .args(["--pdeathsig", "KILL", "unshare", "--mount", "sh", "-c"])
            .arg("mount --bind \"$0\" /etc/hosts && exec /usr/bin/crowdsec-firewall-bouncer -c \"$1\"")
            .args([&hosts, &config])
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap();
        Self(child)
    }
}

impl Drop for Bouncer {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Returns the namespace's rules and sets.
fn firewall() -> String {
    let listed = [&["nft", "list", "ruleset"][..], &["ipset", "save"]].map(|command| {
        let output = Command::new(command[0]).args(&command[1..]).output().unwrap();
        String::from_utf8_lossy(&output.stdout).into_owned()
    });
    listed.concat()
}

/// Waits until the namespace's firewall contains each of these addresses, or does not, as `expected` says.
async fn wait_for_firewall(dir: &Path, expected: &[(&str, bool)]) {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let rules = firewall();
        let held =
            |address: &str| rules.split(|c: char| c.is_whitespace() || c == ',').any(|word| word == address);
        if expected.iter().all(|(address, there)| held(address) == *there) {
            return;
        }
        let log = std::fs::read_to_string(dir.join("bouncer.log")).unwrap_or_default();
        let tail: Vec<&str> = log.lines().rev().take(15).collect();
        assert!(Instant::now() < deadline, "{expected:?} not in\n{rules}\n{}", tail.join("\n"));
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

async fn block(admin: &mut AdminServiceClient, prefix: &str) {
    let request = BlockRequest { prefix: prefix.into(), ..BlockRequest::default() };
    admin.block(request).await.unwrap();
}

async fn unblock(admin: &mut AdminServiceClient, what: &str) {
    let request = UnblockRequest { what: what.into(), ..UnblockRequest::default() };
    admin.unblock(request).await.unwrap();
}

async fn api_key(cluster: &Cluster) -> String {
    let add = AddBouncerRequest { name: "web-1".into(), ports: String::new(), key_sha256: Vec::new() };
    cluster.owner().await.add_bouncer(add).await.unwrap().into_inner().key
}

async fn across_a_restart() {
    let cluster = Cluster::start_with_bouncer_listener(|_| BouncerListener::at(BOUNCER_ADDRESS)).await;
    let key = api_key(&cluster).await;
    let dir = tempfile::tempdir().unwrap();
    let mut admin = cluster.owner().await;
    block(&mut admin, "203.0.113.7").await;
    block(&mut admin, "203.0.113.9").await;
    let bouncer = Bouncer::start(dir.path(), &format!("api_url: http://{BOUNCER_ADDRESS}/\napi_key: {key}"));
    wait_for_firewall(dir.path(), &[("203.0.113.7", true), ("203.0.113.9", true)]).await;

    block(&mut admin, "2001:db8::7").await;
    unblock(&mut admin, "203.0.113.7").await;
    wait_for_firewall(dir.path(), &[("203.0.113.7", false), ("203.0.113.9", true), ("2001:db8::7", true)])
        .await;

    // A block that is lifted just before the coordinator stops must be reported after its restart.
    unblock(&mut admin, "203.0.113.9").await;
    drop(admin);
    let cluster = cluster.restart().await;
    block(&mut cluster.owner().await, "203.0.113.8").await;
    wait_for_firewall(dir.path(), &[("203.0.113.9", false), ("203.0.113.8", true), ("2001:db8::7", true)])
        .await;
    drop(bouncer);
}

/// NetGuard also blocks prefixes: an IPv6 /64, and those from lists and admins.
async fn whole_prefixes() {
    let cluster = Cluster::start_with_bouncer_listener(|_| BouncerListener::at(BOUNCER_ADDRESS)).await;
    let key = api_key(&cluster).await;
    let dir = tempfile::tempdir().unwrap();
    let mut admin = cluster.owner().await;
    block(&mut admin, "198.51.100.0/24").await;
    block(&mut admin, "2001:db8:1:2::/64").await;
    let bouncer = Bouncer::start(dir.path(), &format!("api_url: http://{BOUNCER_ADDRESS}/\napi_key: {key}"));
    wait_for_firewall(dir.path(), &[("198.51.100.0/24", true), ("2001:db8:1:2::/64", true)]).await;
    unblock(&mut admin, "198.51.100.0/24").await;
    wait_for_firewall(dir.path(), &[("198.51.100.0/24", false), ("2001:db8:1:2::/64", true)]).await;
    drop(bouncer);
}

/// In this mode the bouncer keeps the first end time that it received.
async fn past_a_first_end_in_nftables_mode() {
    const SOURCE: &str = "203.0.113.7";
    let cluster = Cluster::start_with_bouncer_listener(|_| BouncerListener::at(BOUNCER_ADDRESS)).await;
    let key = api_key(&cluster).await;
    let dir = tempfile::tempdir().unwrap();
    let mut admin = cluster.owner().await;
    let short = BlockRequest { prefix: SOURCE.into(), ttl_seconds: 10, ..BlockRequest::default() };
    admin.block(short.clone()).await.unwrap();
    let access = format!("api_url: http://{BOUNCER_ADDRESS}/\napi_key: {key}");
    let bouncer = Bouncer::start_in_mode("nftables", dir.path(), &access);
    wait_for_firewall(dir.path(), &[(SOURCE, true)]).await;
    admin.block(BlockRequest { ttl_seconds: 3_600, ..short }).await.unwrap();
    // `203.0.113.7 timeout 59m50s expires …`
    let timeout = || {
        let rules = firewall();
        let (_, after) = rules.split_once(&format!("{SOURCE} timeout "))?;
        after.split(' ').next().map(str::to_owned)
    };
    let deadline = Instant::now() + PATIENCE;
    while !timeout().is_some_and(|timeout| timeout.contains('m')) {
        assert!(Instant::now() < deadline, "{}", firewall());
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    drop(bouncer);
}

/// Creates a certificate for 127.0.0.1 from an operator's own CA, which is in `ca.pem`.
fn own_certificate(dir: &Path) -> Tls {
    let ca_key = KeyPair::generate().unwrap();
    let mut ca = CertificateParams::default();
    ca.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    ca.distinguished_name.push(rcgen::DnType::CommonName, "an operator's CA");
    let (certificate, key) = (dir.join("lapi.pem"), dir.join("lapi.key"));
    fs::write(dir.join("ca.pem"), ca.self_signed(&ca_key).unwrap().pem()).unwrap();
    let leaf_key = KeyPair::generate().unwrap();
    let leaf = CertificateParams::new(vec!["127.0.0.1".to_owned()]).unwrap();
    fs::write(&certificate, leaf.signed_by(&leaf_key, &Issuer::new(ca, ca_key)).unwrap().pem()).unwrap();
    fs::write(&key, leaf_key.serialize_pem()).unwrap();
    Tls { certificate, key }
}

async fn with_a_key_over_https() {
    let cluster = Cluster::start_with_bouncer_listener(|dir| BouncerListener {
        tls: Some(own_certificate(dir)),
        ..BouncerListener::at(BOUNCER_ADDRESS)
    })
    .await;
    let key = api_key(&cluster).await;
    let dir = tempfile::tempdir().unwrap();
    let mut admin = cluster.owner().await;
    block(&mut admin, "203.0.113.7").await;
    let ca = cluster.dir.path().join("ca.pem");
    let access =
        format!("api_url: https://{BOUNCER_ADDRESS}/\napi_key: {key}\nca_cert_path: {}", ca.display());
    let bouncer = Bouncer::start(dir.path(), &access);
    wait_for_firewall(dir.path(), &[("203.0.113.7", true)]).await;
    unblock(&mut admin, "203.0.113.7").await;
    block(&mut admin, "2001:db8::7").await;
    wait_for_firewall(dir.path(), &[("203.0.113.7", false), ("2001:db8::7", true)]).await;
    drop(bouncer);
}

async fn with_a_certificate() {
    // The listener is not limited to loopback, so it uses HTTPS with the coordinator's own certificate.
    let cluster = Cluster::start_with_bouncer_listener(|_| BouncerListener::at("0.0.0.0:8080")).await;
    let out = cluster.dir.path().join("web-1");
    setup::issue_bouncer(&cluster.data_dir(), "web-1", &out).unwrap();
    api_key(&cluster).await;
    let dir = tempfile::tempdir().unwrap();
    let mut admin = cluster.owner().await;
    block(&mut admin, "203.0.113.7").await;
    let access = format!(
        "api_url: https://{COORDINATOR_SERVER_NAME}:8080/\nca_cert_path: {out}/ca.pem\ncert_path: {out}/cert.pem\n\
         key_path: {out}/key.pem",
        out = out.display()
    );
    let bouncer = Bouncer::start(dir.path(), &access);
    wait_for_firewall(dir.path(), &[("203.0.113.7", true)]).await;
    unblock(&mut admin, "203.0.113.7").await;
    block(&mut admin, "2001:db8::7").await;
    wait_for_firewall(dir.path(), &[("203.0.113.7", false), ("2001:db8::7", true)]).await;
    drop(bouncer);
}

/// A minimal load balancer: it forwards each connection to the first backend that accepts it.
async fn balance(listener: TcpListener, backends: Vec<SocketAddr>) {
    loop {
        let (mut client, _) = listener.accept().await.unwrap();
        let backends = backends.clone();
        tokio::spawn(async move {
            for backend in backends {
                if let Ok(mut server) = TcpStream::connect(backend).await {
                    let _ = tokio::io::copy_bidirectional(&mut client, &mut server).await;
                    return;
                }
            }
        });
    }
}

async fn across_coordinators() {
    let cluster = Cluster::start().await;
    let (second, third) =
        (add_coordinator(&cluster, "second").await, add_coordinator(&cluster, "third").await);
    let key = api_key(&cluster).await;
    let backends = [&cluster.running, &second.running, &third.running].map(|node| node.bouncers.unwrap());
    let balancer =
        tokio::spawn(balance(TcpListener::bind(BOUNCER_ADDRESS).await.unwrap(), backends.to_vec()));
    let dir = tempfile::tempdir().unwrap();
    let mut admin = at(&cluster.owner, second.running.agents).await;
    for source in ["203.0.113.7", "203.0.113.8", "203.0.113.9"] {
        block(&mut admin, source).await;
    }
    let bouncer = Bouncer::start(dir.path(), &format!("api_url: http://{BOUNCER_ADDRESS}/\napi_key: {key}"));
    let all = [("203.0.113.7", true), ("203.0.113.8", true), ("203.0.113.9", true)];
    wait_for_firewall(dir.path(), &all).await;

    unblock(&mut admin, "203.0.113.7").await;
    let owner = cluster.owner.clone();
    let _files = cluster.stop().await;
    let all = ListDecisionsRequest { linearizable: true, ..ListDecisionsRequest::default() };
    eventually("the remaining two coordinators have a leader", || {
        let (mut admin, all) = (admin.clone(), all.clone());
        async move { admin.list_decisions(all).await.is_ok() }
    })
    .await;
    unblock(&mut admin, "203.0.113.8").await;
    block(&mut admin, "2001:db8::7").await;
    let held = [("203.0.113.7", false), ("203.0.113.8", false), ("203.0.113.9", true), ("2001:db8::7", true)];
    wait_for_firewall(dir.path(), &held).await;

    // The last coordinator has no majority and cannot know the current decisions. The bouncer gets no changes and keeps
    // its sources.
    let add = AddBouncerRequest { name: "web-2".into(), ports: String::new(), key_sha256: Vec::new() };
    let other = admin.add_bouncer(add).await.unwrap().into_inner().key;
    let alone = third.running.bouncers.unwrap();
    eventually("the new key is known", || async { get(alone, "/v1/decisions", &other).await.0 == 200 }).await;
    drop((admin, owner));
    second.drain.start();
    second.running.finished().await.unwrap();
    let log = || fs::read_to_string(dir.path().join("bouncer.log")).unwrap();
    let requests = || log().matches("req-api: GET").count();
    let before = requests();
    assert!(
        !get(alone, "/v1/decisions/stream", &other).await.1.contains("203.0.113.9"),
        "the coordinator sent changes without a majority"
    );
    eventually("the bouncer has polled twice", || async { requests() > before + 1 }).await;
    wait_for_firewall(dir.path(), &held).await;
    drop(bouncer);
    balancer.abort();
    third.drain.start();
    third.running.finished().await.unwrap();
}

async fn at(owner: &Identity, address: SocketAddr) -> AdminServiceClient {
    AdminServiceClient::new(connect(owner, &address.to_string()).await)
}

/// Runs a test in a new network namespace.
fn run_in_namespace<F: Future<Output = ()>>(test: impl FnOnce() -> F + Send) {
    if !has_root() {
        return;
    }
    let mut network = Network::default();
    inside(&network.add_host("bouncer"), || {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
        runtime.unwrap().block_on(test());
    });
}

#[test]
fn debians_firewall_bouncer_enforces_decisions_across_a_restart() {
    run_in_namespace(across_a_restart);
}

#[test]
fn debians_firewall_bouncer_connects_with_a_key_over_https() {
    run_in_namespace(with_a_key_over_https);
}

#[test]
fn debians_firewall_bouncer_connects_with_a_certificate() {
    run_in_namespace(with_a_certificate);
}

#[test]
fn debians_firewall_bouncer_continues_with_another_coordinator() {
    run_in_namespace(across_coordinators);
}

#[test]
fn debians_firewall_bouncer_blocks_whole_prefixes() {
    run_in_namespace(whole_prefixes);
}

#[test]
fn debians_firewall_bouncer_keeps_a_prolonged_block_after_its_first_end_time() {
    run_in_namespace(past_a_first_end_in_nftables_mode);
}
