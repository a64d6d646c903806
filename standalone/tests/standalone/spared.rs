//! Sources that may hide the clients of a website are spared and named, and the remedies that `status` prints work.

use crate::{
    outcomes::repeat_until,
    unprotected::{Host, website},
};
use anyhow::Context as _;
use netguard_testkit::requirements::has_root;
use netguard_world::{in_world, namespace::Namespace};

const SECRETS: &str = "/{.env,.git/config,.aws/credentials,wp-config.php.bak,.ssh/id_rsa,.htpasswd}";

/// Sends requests in the name of a client, and returns the statuses of their answers.
fn request(from: &Namespace, server: &str, path: &str) -> anyhow::Result<String> {
    let options =
        ["-s", "--noproxy", "*", "-m", "2", "-H", "X-Forwarded-For: 203.0.113.7", "-w", " %{http_code}"];
    from.run("curl", &[&options[..], &[&format!("http://{server}:8081{path}")]].concat())
}

/// Runs the command in a status that sets this list of the policy.
fn run_remedy(host: &Host<'_>, status: &str, setting: &str) -> anyhow::Result<String> {
    let list =
        status.split(&format!("policy set '{setting}=")).nth(1).and_then(|rest| rest.split('\'').next());
    host.admin(&["policy", "set", &format!("{setting}={}", list.context(status.to_owned())?)])
}

#[tokio::test]
async fn a_served_inside_source_is_blocked_only_after_the_remedy_says_that_it_is_no_proxy()
-> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let host = Host::start(world, "{}").await?;
        let _nginx = website(&host, "").await?;
        let (server, source) = (host.namespace.address().to_string(), world.innocent.address().to_string());
        request(&world.innocent, &server, "/")?;
        request(&world.innocent, &server, SECRETS)?;
        host.wait_for(&["status"], &format!("many clients come from {source}"), true).await?;
        let status = host.wait_for(&["status"], &format!("attacks come from {source}"), true).await?;
        assert_eq!(request(&world.innocent, &server, "/")?.trim(), "200");
        assert!(host.admin(&["explain", &source])?.contains("is an inside address that a host has served"));
        assert_eq!(host.admin(&["alerts"])?.matches("member_attack").count(), 1);

        run_remedy(&host, &status, "block_inside")?;
        // The last of these requests are blocked.
        let _ = request(&world.innocent, &server, "/{.env.bak,.env.old}");
        host.wait_for(&["explain", &source], "effective on 1 of 1", true).await?;
        host.wait_for(&["status"], &format!("come from {source}"), false).await.map(drop)
    })
    .await
}

#[tokio::test]
async fn a_tunnel_on_the_same_host_is_named_and_its_clients_are_judged_after_the_remedy() -> anyhow::Result<()>
{
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let host = Host::start(world, "{}").await?;
        let mut nginx = website(&host, "").await?;
        request(&world.innocent, &host.namespace.address().to_string(), "/")?;
        request(host.namespace, "127.0.0.1", SECRETS)?;
        let status = host.wait_for(&["status"], "many clients come from 127.0.0.1", true).await?;

        run_remedy(&host, &status, "trusted.fronts")?;
        nginx.terminate(std::time::Duration::from_secs(300)).await?;
        let _nginx = website(&host, "set_real_ip_from 127.0.0.1; real_ip_header X-Forwarded-For;").await?;
        let is_blocked = || {
            request(host.namespace, "127.0.0.1", SECRETS).is_ok()
                && host.admin(&["explain", "203.0.113.7"]).is_ok_and(|it| it.contains("is blocked"))
        };
        repeat_until(&host, is_blocked).await?;
        // The policy can reach the sensor after the attacker's last line. The next request then ends the report.
        let is_mended = || {
            request(host.namespace, "127.0.0.1", "/").is_ok()
                && host.admin(&["status"]).is_ok_and(|it| !it.contains("many clients come from"))
        };
        repeat_until(&host, is_mended).await
    })
    .await
}
