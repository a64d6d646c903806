//! NetGuard changes no right of a log that it reads, and keeps no line about an address that was forgotten.

use crate::{
    outcomes::{PROBES, repeat_until, request},
    unprotected::{Host, website},
};
use netguard_testkit::requirements::{has_programs, has_root};
use netguard_world::in_world;
use std::fs;

/// Starts the opener as its units do, and then runs `netguard` without root's rights to files, as its unit does.
const AS_PACKAGED: &str = "mount -t tmpfs none /run &&
    { setpriv --pdeathsig KILL systemd-socket-activate --inetd -l /run/netguard-log-access.socket \"$0\" sensor logs serve & } &&
    until [ -S /run/netguard-log-access.socket ]; do :; done &&
    exec setpriv --bounding-set=-dac_override,-dac_read_search,-fowner";

#[tokio::test]
async fn a_closed_log_is_read_through_a_rotation_and_keeps_its_rights() -> anyhow::Result<()> {
    if !has_root() || !has_programs(&["setpriv", "systemd-socket-activate"]) {
        return Ok(());
    }
    in_world(async |world| {
        let host = Host::start_with(world, "{}", AS_PACKAGED).await?;
        let in_logs = |commands: &str| host.shell(&format!("cd {}/log; {commands}", host.scratch.display()));
        let create = |mode| format!("install -o nobody -g mail -m {mode} /dev/null nginx/shop/access.log");
        in_logs(&format!("install -d -o nobody -m 700 nginx nginx/shop; {}", create(660)))?;
        let nginx = website(&host, "").await?;
        let is_blocked = async |attacker: usize| {
            let attacker = &world.attackers[attacker];
            request(attacker, host.namespace.address(), PROBES, &[]);
            host.wait_for(&["blocklist"], &attacker.address().to_string(), true).await
        };
        is_blocked(0).await?;

        let rotate = "mv nginx/shop/access.log nginx/shop/access.log.1";
        in_logs(&format!("{rotate}; {}; kill -USR1 {}", create(600), nginx.pid()))?;
        repeat_until(&host, || {
            request(&world.innocent, host.namespace.address(), "/", &[]);
            in_logs("test -s nginx/shop/access.log").is_ok()
        })
        .await?;
        is_blocked(1).await?;
        assert_eq!(request(&world.innocent, host.namespace.address(), "/", &[]), "200");
        // `ls` would mark an ACL with a plus sign.
        let modes = in_logs("ls -ld nginx nginx/shop nginx/shop/* | cut -d ' ' -f 1 | tr -d .")?;
        assert_eq!(Vec::from_iter(modes.lines()), ["drwx------", "drwx------", "-rw-------", "-rw-rw----"]);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn forget_erases_the_kept_lines_of_one_address() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let host = Host::start(world, "{}").await?;
        let _nginx = website(&host, "").await?;
        let file = host.scratch.join("data/sensor/log-evidence.jsonl");
        let is_kept =
            |source: &str| fs::read_to_string(&file).is_ok_and(|it| it.contains(&format!("{source:?}")));
        let [person, attacker] = [&world.innocent, &world.attackers[0]].map(|client| {
            request(client, host.namespace.address(), PROBES, &[]);
            client.address().to_string()
        });
        repeat_until(&host, || is_kept(&person) && is_kept(&attacker)).await?;

        assert!(host.admin(&["forget", &person])?.contains("kept log lines"));
        repeat_until(&host, || !is_kept(&person)).await?;
        assert!(is_kept(&attacker));
        Ok(())
    })
    .await
}
