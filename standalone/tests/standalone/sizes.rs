//! The smallest server, and the largest list.

use crate::{outcomes::repeat_until, unprotected::Host};
use anyhow::ensure;
use netguard_testkit::requirements::has_root;
use netguard_world::{World, in_world, memory_limit::MemoryLimit, process::Process};
use std::{fs, net::Ipv4Addr};

const PROGRAM: &str = env!("CARGO_BIN_EXE_netguard");

fn list(world: &World, entries: u32) -> anyhow::Result<String> {
    let file = world.scratch().join(format!("{entries}.txt"));
    let lines: Vec<String> =
        (0..entries).map(|number| Ipv4Addr::from(0x2d00_0001 + 2 * number).to_string()).collect();
    fs::write(&file, lines.join("\n"))?;
    Ok(file.display().to_string())
}

#[tokio::test]
async fn a_small_server_refuses_a_long_list_and_survives_a_flood_of_sources() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let memory = MemoryLimit::create("small", 512 << 20)?;
        let namespace = &world.hosts[0];
        // `ip netns exec` mounts a /sys without control groups, so the script begins with the mounts of this test.
        let mounts = format!("--mount=/proc/{}/ns/mnt", std::process::id());
        let script = "echo $$ >\"$1\" && mount -t tmpfs -o size=2g small /var/lib && mount -t tmpfs logs /var/log &&
            mkdir /var/lib/groups && mount --rbind /sys/fs/cgroup /var/lib/groups && mount -t sysfs sys /sys &&
            mount --rbind /var/lib/groups /sys/fs/cgroup &&
            echo {} >/var/lib/defaults.yaml && exec \"$0\" run --enforce --config /var/lib/defaults.yaml --data-dir /var/lib/data";
        let members = memory.members_file().display().to_string();
        let arguments = [&mounts, "unshare", "--mount", "sh", "-c", script, PROGRAM, &members];
        let netguard = Process::start(namespace, world.scratch(), "netguard", "nsenter", &arguments)?;
        crate::one_host::wait_for_output(&netguard, "enforces its decisions").await?;
        let inside = namespace.with_mount_namespace_of(netguard.pid());
        let host = Host { namespace: &inside, scratch: "/var/lib".into(), netguard };
        host.wait_for(&["status"], "128 MiB of memory, 204 MiB of disk space", true).await?;

        let refused = host.admin(&["import", &list(world, 200_000)?])?;
        ensure!(refused.contains("hold 43000 decisions") && refused.contains("`budget.memory`"), "{refused}");
        ensure!(host.admin(&["status"])?.contains(" 0 enforced"));
        let refused = host.admin(&["feeds", "add", "long", &list(world, 2_000_000)?])?;
        ensure!(refused.contains("16 MiB") && refused.contains("`budget.memory`"), "{refused}");
        host.admin(&["import", &list(world, 43_000)?])?;
        host.wait_for(&["status"], "43000 enforced", true).await?;

        // Datagrams that the kernel refuses are no flood, and a busy machine sends no more than it can refuse.
        namespace.run("nft", &["add table ip own { chain input { type filter hook input priority 0; udp dport 443 drop; }; }"])?;
        for protocol in ["--syn", "--udp"] {
            let flood = ["20", "hping3", "--flood", "--rand-source", protocol, "-p", "443", &namespace.address().to_string()];
            world.attackers[0].command("timeout").args(flood).output()?;
        }
        host.wait_for(&["blocklist", "--verb", "shield"], &namespace.address().to_string(), true).await?;
        let peak = memory.peak_bytes()? >> 20;
        println!("peak of {peak} MiB\n{}", host.admin(&["status"])?);
        ensure!(peak < 384, "{peak} MiB leave too little for the server");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn each_of_200_000_addresses_has_an_event_when_it_is_imported_and_when_that_is_reverted()
-> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let host = Host::start(world, "budget: {memory: 1GiB, disk: 1GiB}\nbackend: memory").await?;
        let policy = world.scratch().join("policy.yaml");
        fs::write(&policy, "mode: enforce\ncanary: {hold_seconds: 600, deadline_seconds: 3600}")?;
        let applied = host.admin(&["policy", "apply", &policy.display().to_string()])?;
        let imported = host.admin(&["import", &list(world, 200_000)?])?;
        ensure!(host.admin(&["status"])?.contains("200000 enforced"), "{applied}{imported}");

        // An import that takes minutes has a rollout for each.
        for id in 1..=10 {
            host.admin(&["rollouts", "revert", &id.to_string()])?;
        }
        host.admin(&["block", "203.0.113.9"])?;
        host.wait_for(&["status"], " 1 enforced", true).await?;
        let mut events = String::new();
        repeat_until(&host, || {
            events = host.admin(&["watch", "--since", "1h", "--no-follow", "-o", "json"]).unwrap_or_default();
            events.matches("was reverted").count() >= 200_000
        })
        .await?;
        let count = |event_type: &str| events.matches(&format!(r#""event_type":"{event_type}""#)).count();
        assert_eq!(["decision", "unblock", "lost"].map(count), [200_001, 200_000, 0]);
        ensure!(
            events.find("203.0.113.9") < events.rfind("was reverted"),
            "the block has waited for the whole revert"
        );
        Ok(())
    })
    .await
}
