//! Allows port 22 for one country, and closes a website to a certificate authority.

use super::scene::{ABROAD, FRONT, HOME, Scene, until, write_database};
use crate::{web::swarm::connect, world::process::Process};
use anyhow::ensure;
use netguard_testkit::waiting::TIMEOUT;
use serde_json::{Value, json};

const REPLACEMENTS: u32 = 100;

pub(super) async fn run(scene: &mut Scene<'_>) -> anyhow::Result<Value> {
    let (world, hosts) = (scene.world, scene.world.hosts.len());
    scene.shell(&format!(
        "curl -sf -o /dev/null --interface {ABROAD} http://{}:22/large",
        world.hosts[0].address()
    ))?;
    // Two hosts cannot recognise logins, and would take the lab's own connections for them.
    scene.set("access.ssh={ports: [22], only: [country:DE], accept: [known-clients]}")?;
    until("the rule counts", async || {
        scene.reached(ABROAD, 22).await == hosts
            && scene.admin.run(&["access"]).is_ok_and(|it| it["rules"][0]["matched"].as_u64() > Some(0))
    })
    .await?;
    scene.set("access.ssh.mode=enforce")?;
    let canary = until("a canary enforces it", async || scene.reached(ABROAD, 22).await == hosts - 1).await?;
    let fleet = until("all hosts enforce it", async || scene.reached(ABROAD, 22).await == 0).await?;

    scene.set("canary.enabled=false")?;
    for number in 0..REPLACEMENTS {
        scene.set(&format!("access.ssh.ports=[22, {}]", 1_000 + number))?;
        let allowed = async {
            for _ in 0..20 {
                ensure!(scene.reached(HOME, 22).await == hosts, "an allowed connection was lost");
            }
            Ok(())
        };
        let (allowed, refused) = tokio::join!(allowed, scene.reached(ABROAD, 22));
        allowed?;
        ensure!(refused == 0, "a refused client connected during a replacement");
    }
    scene.shows(&["policy", "test", "--since", "24h"], &format!("{ABROAD} (US, port 22)")).await?;
    bad_databases(scene).await?;
    lock_out(scene).await?;
    renewal(scene).await?;
    Ok(
        json!({ "seconds_to_canary": canary, "further_seconds_to_all_hosts": fleet, "changes_without_a_lost_connection": REPLACEMENTS }),
    )
}

async fn bad_databases(scene: &Scene<'_>) -> anyhow::Result<()> {
    let is_unchanged = async || {
        scene.reached(HOME, 22).await == scene.world.hosts.len() && scene.reached(ABROAD, 22).await == 0
    };
    std::fs::write(write_database(scene.world, "192.0.2.0/24")?, "<html>")?;
    scene.shows(&["status"], "access rules keep their last addresses").await?;
    ensure!(is_unchanged().await, "a damaged database has changed the rule");
    write_database(scene.world, "198.51.100.0/24")?;
    scene.shows(&["status"], "access accept country:DE").await?;
    ensure!(is_unchanged().await, "a very different database has changed the rule");
    scene.admin.run(&["access", "accept", "country:DE"])?;
    until("the accepted database is used", async || {
        scene.reached(ABROAD, 22).await == scene.world.hosts.len()
    })
    .await
    .map(drop)
}

/// An admin who is logged in enforces a rule against their own address, logs out, and the host restarts.
async fn lock_out(scene: &mut Scene<'_>) -> anyhow::Result<()> {
    let login =
        connect(scene.socket()?, ABROAD, (scene.world.hosts[0].address(), 22).into(), TIMEOUT).await?;
    let (scratch, managed) = (scene.world.scratch(), json!({ "management": { "networks": [ABROAD] } }));
    scene.fleet.hosts[0].restart_responder_with(scratch, scene.binaries, managed).await?;
    scene.set("access.ssh={ports: [22, 23], only: [country:US], mode: enforce}")?;
    scene.shows(&["status"], &format!("it would lock out {ABROAD}")).await?;
    drop(login);
    scene.fleet.hosts[0].restart_responder_with(scratch, scene.binaries, json!({ "management": {} })).await?;
    scene.set("access.ssh.ports=[22]")?;
    scene
        .admin
        .wait_for(&["access"], |it| {
            (it["rules"][0]["applied"] == 3 && it["rules"][0]["hosts"] == 4).then_some(())
        })
        .await?;
    scene.shows(&["status"], "it would lock out").await?;
    ensure!(scene.reached(ABROAD, 22).await == 1, "the admin is locked out");
    scene.set("access.ssh.accept=[known-clients]")?;
    until("the accepted rule is enforced", async || scene.reached(ABROAD, 22).await == 0).await?;
    scene.set("access.ssh=null").map(drop)
}

/// Pebble, the test authority of Let's Encrypt, checks the name of a website that refuses it.
async fn renewal(scene: &Scene<'_>) -> anyhow::Result<()> {
    let (authority, scratch) = (&scene.world.innocent, scene.world.scratch());
    scene.set(&format!("access.web={{sites: ['*.example'], only: [{HOME}], mode: enforce}}"))?;
    scene.shell("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=pebble -keyout ca.key -out ca.pem")?;
    let settings = json!({ "pebble": { "listenAddress": "127.0.0.1:14000", "certificate": "ca.pem", "privateKey": "ca.key", "httpPort": 8080 } });
    std::fs::write(scratch.join("pebble.json"), settings.to_string())?;
    let start = |name, line: &str| {
        Process::start(authority, scratch, name, "env", &line.split(' ').collect::<Vec<_>>())
    };
    let _pebble = start(
        "pebble",
        "PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 pebble -config pebble.json -dnsserver 127.0.0.1:8053",
    )?;
    let (mut records, mut names) = (String::new(), String::new());
    for (number, host) in scene.world.hosts.iter().enumerate() {
        until("the website refuses the authority", async || {
            scene.get(authority.address(), host, "/", "").await.contains("access rule web")
        })
        .await?;
        ensure!(
            scene.get(FRONT, host, "/", &format!("X-Forwarded-For: {HOME}\r\n")).await.contains("Welcome"),
            "a client behind the front is refused"
        );
        records += &format!(" --host-record=www{number}.example,{}", host.address());
        names += &format!(" -d www{number}.example");
    }
    let _dns =
        start("dnsmasq", &format!("dnsmasq -d -C /dev/null --no-resolv --local=/example/ -p 8053{records}"))?;
    until("the authority listens", async || authority.listens(14_000) && authority.listens(8_053)).await?;
    scene.shell(&format!("certbot certonly -n --agree-tos --register-unsafely-without-email --no-verify-ssl --server https://127.0.0.1:14000/dir \
         --config-dir certbot --work-dir certbot --logs-dir certbot --webroot -w www{names}"))?;
    scene.set("access.web=null")?;
    for host in &scene.world.hosts {
        until("the website is open", async || scene.get(ABROAD, host, "/", "").await.contains("Welcome"))
            .await?;
    }
    Ok(())
}
