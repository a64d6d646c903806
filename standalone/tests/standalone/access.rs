//! Access rules, lists and allowed names from a fleet's file, on a fleet of one host.

use crate::machine::{ATTACKER, Machine};
use netguard_testkit::requirements::has_root;
use netguard_world::{in_world, mounts::Mounts};
use std::fs;

const FILE: &str = "policy:
  trusted: { monitoring: [probes] }
  access:
    denylist: { deny: [unwanted], mode: enforce }
allowlist:
  - { prefix: Home.Example.org }
feeds:
  - { name: probes, file: probes.txt, action: list }
  - { name: unwanted, file: unwanted.txt, action: list, allow_reserved: true }
";

#[tokio::test]
async fn a_denylist_holds_until_an_allowed_name_moves_to_its_address() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let write = |name: &str, text: &str| {
            let path = world.scratch().join(name);
            fs::write(&path, text).map(|()| path)
        };
        let point_to = |address: &str| {
            write(
                "hosts",
                &format!("127.0.0.1 localhost c1\n{address} home.example.org\n104.16.0.1 cdn.example.org\n"),
            )
        };
        let mounts = Mounts::create(
            &world.hosts[0],
            world.scratch(),
            &format!("mount --bind {:?} /etc/hosts", point_to("192.0.2.1")?),
        )
        .await?;
        let host = Machine::new(world, mounts.namespace(), "c1");
        host.set_up("init")?;
        write("probes.txt", "104.16.0.0/24\n")?;
        write("unwanted.txt", ATTACKER)?;
        let file = write("fleet.yaml", FILE)?;
        host.run(&format!("admin config apply {file:?}"))?;
        host.blocks().await?;
        for (command, expected) in [
            (format!("config diff --prune {file:?}").as_str(), "nothing changes"),
            (&format!("explain {ATTACKER}"), "The access rule denylist refuses"),
            ("policy set --dry-run 'trusted.monitoring=[0.0.0.0/0]'", "a large part of the Internet"),
            ("feeds remove unwanted", "the policy names the list"),
            ("policy set 'trusted.crawlers=[gogglebot]'", "there is no list gogglebot"),
            (
                "policy set 'access.web={ports: [80], only: [probes], mode: enforce}'",
                "accept: [certificates]",
            ),
            ("policy set 'access.ssh={ports: [22], only: [country:UK]}'", "is GB"),
            ("allowlist add cdn.example.org", "points to a CDN"),
            (
                &format!("feeds add probes {:?}", write("wide.txt", "104.16.0.0/16\n")?),
                "65536 addresses in place of 256",
            ),
        ] {
            let printed = host.output(&format!("admin {command}"));
            assert!(printed.contains(expected), "{command}: {printed}");
        }

        host.run("admin policy set 'trusted.fronts=[akamai]'")?;
        host.shows("admin status", "feeds add akamai FILE --action list").await?;
        assert!(!host.run("admin proxy-config nginx")?.contains("set_real_ip_from "));
        assert!(host.output("proxy-config caddy").contains("No host answers proxies yet"));
        host.run(&format!(
            "admin feeds add akamai {:?} --action list",
            write("edges.txt", "2.16.0.0/24\n")?
        ))?;
        host.shows("admin proxy-config nginx", "set_real_ip_from 2.16.0.0/24").await?;

        host.run("admin policy set 'access.ssh={ports: [22], only: [home.example.org]}'")?;
        host.shows(&format!("admin explain {ATTACKER}"), "(only home.example.org at port 22) only counts")
            .await?;

        point_to(ATTACKER)?;
        host.wait_until("the name's new address is free", || !host.has_rule()).await?;
        host.run("admin allowlist remove home.example.org")?;
        host.shows("admin explain 192.0.2.1", "(only home.example.org at port 22) only counts").await?;
        host.blocks().await?;
        host.run(&format!(
            "admin config apply --prune {:?}",
            write("fleet.yaml", "policy: { mode: simulate }\nfeeds:\n")?
        ))?;
        host.wait_until("nothing is left", || {
            host.network.run("nft", &["list", "tables"]).is_ok_and(|it| !it.contains("netguard_access"))
        })
        .await
    })
    .await
}
