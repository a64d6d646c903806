//! Debian's fail2ban with its jail for bots in an access log of nginx.

use crate::{
    fleet::path_to_string,
    web::nginx::ACCESS_LOG,
    world::{host_files::HostFiles, process::Process},
};
use std::{fs, time::Duration};

const JAIL: &str = "nginx-botsearch";
const DEADLINE: Duration = Duration::from_secs(120);
const BANS_AT_ONCE: usize = 1_000;

/// Starts fail2ban, and bans addresses.
pub(super) async fn start(host: &HostFiles, blocked: &[String]) -> anyhow::Result<Process> {
    let (namespace, directory) = (host.namespace(), host.directory().join("fail2ban"));
    let config = path_to_string(&directory)?;
    // The machine's own jails and actions are left out.
    fs::create_dir(&directory)?;
    for name in ["fail2ban.conf", "filter.d", "action.d"] {
        std::os::unix::fs::symlink(format!("/etc/fail2ban/{name}"), directory.join(name))?;
    }
    fs::create_dir(host.path("/run/fail2ban"))?;
    fs::write(directory.join("fail2ban.local"), format!("[Definition]\ndbfile = {config}/bans.sqlite3\n"))?;
    // One `nft` for each ban would take minutes, so one call fills the set below.
    let jail = format!(
        "[{JAIL}]\nenabled = true\nfilter = {JAIL}\nbackend = auto\nlogpath = {ACCESS_LOG}\nbantime = 1d\n\
         action = nftables[name=web, port=\"80,443\", actionban=true, actionstart_on_demand=false]\n"
    );
    fs::write(directory.join("jail.conf"), jail)?;
    let mut server = Process::start(
        namespace,
        &directory,
        "fail2ban",
        "fail2ban-server",
        &["-f", "-c", &config, "start"],
    )?;
    let client =
        |arguments: &[&str]| namespace.run("fail2ban-client", &[&["-c", &config], arguments].concat());
    let is_ready = || {
        client(&["status", JAIL]).is_ok_and(|status| status.contains(ACCESS_LOG))
            && namespace.run("nft", &["list set inet f2b-table addr-set-web"]).is_ok()
    };
    server.wait_until(DEADLINE, "fail2ban follows its log", is_ready).await?;
    for addresses in blocked.chunks(BANS_AT_ONCE) {
        let arguments: Vec<_> =
            ["set", JAIL, "banip"].into_iter().chain(addresses.iter().map(String::as_str)).collect();
        client(&arguments)?;
        namespace.run(
            "nft",
            &[&format!("add element inet f2b-table addr-set-web {{ {} }}", addresses.join(","))],
        )?;
    }
    Ok(server)
}
