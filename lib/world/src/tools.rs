//! Finds the tools that the lab needs, and installs missing ones or names the command that does.

use anyhow::{Context, bail};
use std::{
    path::{Path, PathBuf},
    process::Command,
};

pub use netguard_testkit::programs::PATH;

/// A program and the Debian package that contains it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tool {
    pub program: &'static str,
    pub package: &'static str,
}

const fn tool(program: &'static str, package: &'static str) -> Tool {
    Tool { program, package }
}

/// Needed by every world.
pub const WORLD: &[Tool] = &[tool("ip", "iproute2"), tool("setpriv", "util-linux"), tool("nft", "nftables")];
/// Also needed by a host with iptables.
pub const IPTABLES: &[Tool] = &[tool("iptables-nft", "iptables"), tool("ipset", "ipset")];
/// Also needed by a host that firewalld manages.
pub const FIREWALLD: &[Tool] =
    &[tool("firewalld", "firewalld"), tool("dbus-daemon", "dbus-daemon"), tool("nsenter", "util-linux")];
/// Also needed by a host that ufw manages.
pub const UFW: &[Tool] = &[tool("ufw", "ufw"), tool("iptables", "iptables"), tool("ipset", "ipset")];
/// Also needed to set a host's clock.
pub const CLOCK: &[Tool] = &[tool("faketime", "faketime")];
/// Also needed by a website and its visitors.
pub const WEBSITE: &[Tool] = &[tool("nginx", "nginx-light"), tool("curl", "curl")];
/// Also needed to read decisions as a bouncer does.
pub const CURL: &[Tool] = &[tool("curl", "curl")];
/// Also needed to rotate logs.
pub const LOGROTATE: &[Tool] = &[tool("logrotate", "logrotate")];
/// Also needed to compare with CrowdSec's bouncer.
pub const BOUNCER: &[Tool] = &[tool("crowdsec-firewall-bouncer", "crowdsec-firewall-bouncer")];
/// Also needed to measure what a host pays.
pub const HOST_COST: &[Tool] = &[
    tool("wrk", "wrk"),
    tool("iperf3", "iperf3"),
    tool("strace", "strace"),
    tool("fail2ban-server", "fail2ban"),
];

/// Also needed by a host with a journal.
pub const JOURNAL: &[Tool] = &[tool("journalctl", "systemd")];
/// Also needed by the web shop and its attackers. PostgreSQL and Valkey are looked for where they are started.
pub const SHOP: &[Tool] = &[
    tool("gunicorn", "gunicorn"),
    tool("hydra", "hydra"),
    tool("sshd", "openssh-server"),
    tool("ssh-keygen", "openssh-client"),
];
/// Also needed by the demonstration.
pub const DEMO: &[Tool] = &[
    tool("nmap", "nmap"),
    tool("hping3", "hping3"),
    tool("sshpass", "sshpass"),
    tool("hydra", "hydra"),
    tool("sshd", "openssh-server"),
    tool("ssh-keygen", "openssh-client"),
];

/// Also needed to use the web console as people do.
pub const BROWSER: &[Tool] = &[tool("chromium", "chromium"), tool("chromedriver", "chromium-driver")];

/// Returns the path of a program, if it is installed.
#[must_use]
pub fn find(program: &str) -> Option<PathBuf> {
    PATH.split(':').map(|directory| Path::new(directory).join(program)).find(|path| path.is_file())
}

/// Checks that the tools are installed. Missing ones are installed if `install` is set; otherwise the error
/// names the command for it.
pub fn require(tools: &[Tool], install: bool) -> anyhow::Result<()> {
    let missing: Vec<_> = tools.iter().filter(|tool| find(tool.program).is_none()).copied().collect();
    if missing.is_empty() {
        return Ok(());
    }
    let programs: Vec<_> = missing.iter().map(|tool| tool.program).collect();
    let packages: Vec<_> = missing.iter().map(|tool| tool.package).collect();
    let install_command = format!("apt-get install --no-install-recommends {}", packages.join(" "));
    if !install {
        bail!(
            "missing: {}. Install them with `{install_command}`, or run again with --install",
            programs.join(", ")
        );
    }
    let Some(apt) = find("apt-get") else {
        bail!(
            "missing: {}. There is no apt-get here: install the packages that contain them",
            programs.join(", ")
        );
    };
    eprintln!("installing {} (Debian packages {})", programs.join(", "), packages.join(", "));
    let services = ServiceStartGuard::activate()?;
    apt_get(&apt, &["update", "-qq"])?;
    let mut arguments = vec!["install", "-y", "-qq", "--no-install-recommends"];
    arguments.extend(&packages);
    apt_get(&apt, &arguments).with_context(|| format!("try `{install_command}` by hand"))?;
    drop(services);
    if packages.contains(&"openssh-server") {
        disable_ssh_service();
    }
    let still_missing: Vec<_> = missing.iter().filter(|tool| find(tool.program).is_none()).collect();
    if let Some(tool) = still_missing.first() {
        bail!("{} is still missing after installing {}", tool.program, tool.package);
    }
    Ok(())
}

fn apt_get(apt: &Path, arguments: &[&str]) -> anyhow::Result<()> {
    let status = Command::new(apt)
        .args(arguments)
        .env("DEBIAN_FRONTEND", "noninteractive")
        .env("PATH", PATH)
        // Standard output is reserved for the lab's results: its last line may be JSON.
        .stdout(std::io::stderr())
        .status()
        .with_context(|| format!("cannot start {}", apt.display()))?;
    if !status.success() {
        bail!("`apt-get {}` failed ({status})", arguments.join(" "));
    }
    Ok(())
}

/// Prevents packages from starting their services while they are installed: the lab needs the programs, not
/// an sshd on the machine's own network. Debian consults `/usr/sbin/policy-rc.d` for this (invoke-rc.d(8)).
#[derive(Debug)]
struct ServiceStartGuard {
    is_created: bool,
}

const POLICY_FILE: &str = "/usr/sbin/policy-rc.d";

impl ServiceStartGuard {
    fn activate() -> anyhow::Result<Self> {
        use std::os::unix::fs::PermissionsExt;
        if Path::new(POLICY_FILE).exists() {
            return Ok(Self { is_created: false });
        }
        std::fs::write(POLICY_FILE, "#!/bin/sh\nexit 101\n")
            .with_context(|| format!("cannot write {POLICY_FILE}"))?;
        std::fs::set_permissions(POLICY_FILE, std::fs::Permissions::from_mode(0o755))?;
        Ok(Self { is_created: true })
    }
}

impl Drop for ServiceStartGuard {
    fn drop(&mut self) {
        if self.is_created {
            let _ = std::fs::remove_file(POLICY_FILE);
        }
    }
}

/// Disables a newly installed ssh server, which would otherwise start at the next boot.
fn disable_ssh_service() {
    if let Some(systemctl) = find("systemctl") {
        let _ = Command::new(systemctl)
            .args(["disable", "--quiet", "ssh.service", "ssh.socket"])
            .stdout(std::io::stderr())
            .status();
        eprintln!(
            "openssh-server is installed for the lab only: its service was neither started nor enabled"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_tools_are_reported_with_the_command_that_installs_them() {
        let error = require(&[tool("ng-no-such-tool", "ng-package")], false).unwrap_err().to_string();
        assert_eq!(
            error,
            "missing: ng-no-such-tool. Install them with `apt-get install --no-install-recommends ng-package`, \
             or run again with --install"
        );
    }
}
