//! `netguard migrate fail2ban` on a single host.

use crate::one_host::{data_dir, eventually, netguard, run_admin, wait_for_output};
use netguard_testkit::requirements::has_root;
use netguard_world::in_world;
use std::fs;

const PROGRAM: &str = env!("CARGO_BIN_EXE_netguard");
const JAIL: &str = "[shop]
enabled = true
ignoreip = 192.0.2.77 office.example
bantime = 2h
port = http,https
failregex = ^ refused <HOST>$
";

#[tokio::test]
async fn a_jail_is_taken_over_once() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let (host, from) = (&world.hosts[0], world.scratch().display().to_string());
        let (settings, log) = (format!("{from}/standalone.yaml"), format!("{from}/shop.log"));
        let data = data_dir(world).display().to_string();
        fs::write(&settings, "logs: { discover: off }\n")?;
        fs::write(&log, "2026-12-24 10:43:17 refused 203.0.113.7\n")?;
        fs::write(format!("{from}/jail.conf"), format!("{JAIL}logpath = {log}\n"))?;
        fs::write(
            format!("{from}/fail2ban.conf"),
            format!("[Definition]\nsocket = {from}/none.sock\npidfile = {from}/none.pid\n"),
        )?;
        let running = netguard(world, host, "running", &["--config", &settings])?;
        wait_for_output(&running, "only shows its decisions").await?;
        let command = ["migrate", "fail2ban", "--from", from.as_str(), "--data-dir", data.as_str(), "--yes"];
        let state = || -> anyhow::Result<String> {
            Ok(fs::read_to_string(&settings)? + &run_admin(world, host, &["policy", "show", "-o", "json"])?)
        };

        let before = state()?;
        let plan = host.run(PROGRAM, &command[..6])?;
        assert!(plan.contains("ignoreip office.example") && plan.contains("current bans"), "{plan}");
        assert_eq!(state()?, before);

        host.run(PROGRAM, &command)?;
        let after = eventually("the coordinator", &running, || state().ok()).await?;
        assert!(after.contains(&log) && after.contains("fail2ban-shop/failures"), "{after}");
        assert!(run_admin(world, host, &["allowlist", "list"])?.contains("192.0.2.77"));
        eventually("the pack", &running, || {
            let explained = host.run(PROGRAM, &["sensor", "logs", "explain", &log, "--data-dir", &data]);
            explained.ok().filter(|text| text.contains("fail2ban-shop/failures by 203.0.113.7"))
        })
        .await?;

        let bans = format!("{from}/bans.txt");
        fs::write(&bans, "198.51.100.7\n")?;
        run_admin(world, host, &["import", &bans, "--ports", "web"])?;
        assert!(run_admin(world, host, &["blocklist"])?.contains("198.51.100.7 (only web)"));

        let again = host.run(PROGRAM, &command)?;
        assert!(again.contains("logs: nothing changes"), "{again}");
        assert_eq!(state()?, after);
        host.run(PROGRAM, &["stop", "--data-dir", &data]).map(drop)
    })
    .await
}
