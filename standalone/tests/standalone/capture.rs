//! Pausing the capture of one host, and saving its packets.

use crate::unprotected::Host;
use netguard_testkit::{
    requirements::{has_programs, has_root},
    waiting::eventually,
};
use netguard_world::{World, in_world};
use std::{net::UdpSocket, process::Command, thread, time::Duration};

/// Runs `capture save` while datagrams go to the ports 4001 and 4002. Returns what it prints.
fn save(world: &World, host: &Host<'_>, filter: &str) -> anyhow::Result<String> {
    let file = host.scratch.join("saved.pcapng").display().to_string();
    let socket = world.attackers[0].within(|| UdpSocket::bind("0.0.0.0:0"))??;
    thread::scope(|scope| {
        let saving = scope.spawn(|| {
            host.admin(&["capture", "save", "local", "--filter", filter, "--max-size", "2KiB", &file])
        });
        while !saving.is_finished() {
            for port in [4001, 4002] {
                socket.send_to(&[7; 100], (host.namespace.address(), port))?;
            }
            #[expect(clippy::disallowed_methods, reason = "it limits the rate of datagrams")]
            thread::sleep(Duration::from_millis(10));
        }
        saving.join().map_err(|_| anyhow::anyhow!("saving has panicked"))?
    })
}

#[tokio::test]
async fn packets_are_saved_only_if_the_host_allows_it_and_wireshark_opens_them() -> anyhow::Result<()> {
    if !has_root() || !has_programs(&["tshark"]) {
        return Ok(());
    }
    in_world(async |world| {
        let mut host = Host::start(world, "{}").await?;
        let (refused, file) = (save(world, &host, "udp")?, host.scratch.join("saved.pcapng"));
        assert!(refused.contains("save_packets: on") && !file.exists(), "{refused}");

        host.netguard.stop();
        let host = Host::start(world, "save_packets: on").await?;
        let refused = save(world, &host, "port and")?;
        assert!(refused.contains("filter") && !file.exists(), "{refused}");
        let saved = save(world, &host, "udp and dst port 4001")?;
        let read =
            Command::new("tshark").args(["-T", "fields", "-e", "udp.dstport", "-r"]).arg(&file).output()?;
        let ports = String::from_utf8_lossy(&read.stdout);
        assert!(read.status.success() && ports.lines().count() > 5, "{saved}\n{read:?}");
        assert!(ports.lines().all(|port| port == "4001") && file.metadata()?.len() <= 2_048, "{ports}");
        assert_eq!(host.admin(&["audit"])?.matches("capture.save").count(), 3);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_paused_sensor_is_a_problem_sees_no_scan_and_resumes_by_itself() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        world.route_to("203.0.113.0/24", &world.attackers[0])?;
        let host = Host::start(world, "{}").await?;
        let scan = |source: &str| {
            let ports = format!("http://{}:[1000-1100]/", host.namespace.address());
            let arguments = ["-sZ", "--noproxy", "*", "--max-time", "1", "--interface", source, &ports];
            world.attackers[0].command("curl").args(arguments).output()
        };
        host.admin(&["capture", "stop", "--reason", "a test of the network"])?;
        host.wait_for(&["status"], "has paused the sensor", true).await?;
        scan("203.0.113.1")?;

        host.admin(&["capture", "stop", "local", "--for", "1s"])?;
        host.wait_for(&["status"], "has paused the sensor", false).await?;
        eventually("the next scan is found", || {
            scan("203.0.113.2").is_ok()
                && host.admin(&["blocklist"]).is_ok_and(|list| list.contains("203.0.113.2"))
        })
        .await;
        assert!(!host.admin(&["blocklist"])?.contains("203.0.113.1"));
        assert!(host.admin(&["audit"])?.contains("a test of the network"));
        Ok(())
    })
    .await
}
