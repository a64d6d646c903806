//! Real servers for MQTT and SIP, without any setting: guessers are blocked, and a device with an old password is not.

use crate::one_host::{eventually, netguard, run_admin, wait_for_output};
use netguard_testkit::requirements::has_root;
use netguard_world::{World, in_world, namespace::Namespace, process::Process};
use std::fs;

const KAMAILIO: &str = r#"
children=1
tcp_children=1
auto_aliases=no
loadmodule "sl.so"
loadmodule "pv.so"
loadmodule "auth.so"
request_route {
    if (!pv_www_authenticate("pbx", "right", "0")) { www_challenge("pbx", "1"); exit; }
    sl_send_reply("200", "OK");
}
"#;

/// The versions of MQTT, and the transports of SIP.
const VARIANTS: [&str; 5] = ["mqttv31", "mqttv311", "mqttv5", "tcp", "udp"];

fn start_servers(world: &World, host: &Namespace) -> anyhow::Result<[Process; 2]> {
    let [passwords, broker, pbx, scratch] = ["passwords", "mosquitto.conf", "kamailio.cfg", ""]
        .map(|name| world.scratch().join(name).display().to_string());
    host.run("mosquitto_passwd", &["-b", "-c", &passwords, "ann", "right"])?;
    fs::write(&broker, format!("user root\nlistener 1883\npassword_file {passwords}\n"))?;
    fs::write(&pbx, format!("listen={}{KAMAILIO}", host.address()))?;
    Ok([
        Process::start(host, world.scratch(), "mosquitto", "mosquitto", &["-c", &broker])?,
        Process::start(
            host,
            world.scratch(),
            "kamailio",
            "kamailio",
            &["-DD", "-E", "-f", &pbx, "-Y", &scratch],
        )?,
    ])
}

/// Returns whether the login was accepted. A client that is blocked gives up after a second.
fn log_in(client: &Namespace, host: &Namespace, variant: &str, user: &str, password: &str) -> bool {
    let (own, server) = (client.address(), host.address());
    let command = match variant {
        "tcp" | "udp" => {
            format!("1 sipsak -U -i -s sip:{user}@{server} -u {user} -a {password} -H {own} -E {variant}")
        }
        _ => format!("1 mosquitto_pub -h {server} -V {variant} -u {user} -P {password} -t lamp -m on"),
    };
    client.run("timeout", &command.split(' ').collect::<Vec<_>>()).is_ok()
}

async fn retry_and_guess(world: &World) -> anyhow::Result<()> {
    let (host, device) = (&world.hosts[0], &world.innocent);
    let [broker, pbx] = start_servers(world, host)?;
    for (server, variant) in [(&broker, "mqttv5"), (&pbx, "tcp")] {
        eventually("a login", server, || log_in(device, host, variant, "ann", "right").then_some(())).await?;
    }
    let process = netguard(world, host, "devices", &["--enforce"])?;
    wait_for_output(&process, "enforces its decisions").await?;
    for variant in VARIANTS.repeat(8) {
        anyhow::ensure!(!log_in(device, host, variant, "ann", "old"));
    }
    for (guesser, variant) in world.attackers.iter().zip(VARIANTS) {
        let mut number = 0;
        eventually(variant, &process, || {
            number += 1;
            let user = if variant.starts_with("mqtt") { "ann".to_owned() } else { number.to_string() };
            log_in(guesser, host, variant, &user, &format!("guess{number}"));
            let rules = crate::outcomes::blocking_sets(host)?;
            rules.contains(&guesser.address().to_string()).then_some(())
        })
        .await?;
    }
    let listed = run_admin(world, host, &["blocklist", "-o", "json"])?;
    anyhow::ensure!(!listed.contains(&device.address().to_string()), "{listed}");
    Ok(())
}

mod long {
    use super::*;

    #[test]
    fn guessers_at_mosquitto_and_kamailio_are_blocked_and_a_device_with_an_old_password_is_not()
    -> anyhow::Result<()> {
        if !has_root() {
            return Ok(());
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(in_world(async |world| retry_and_guess(world).await))
    }
}
