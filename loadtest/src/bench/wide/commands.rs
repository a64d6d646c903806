//! The tasks of `netguard --help`, each with the growth that its job has.

use super::timings::{
    Job::{self, Constant, Linear},
    Timings,
};
use crate::{bench::single_host::SingleHost, world::tools};
use anyhow::Context as _;
use std::fs;

/// `login` needs Kubernetes and only fetches a certificate. `start` lets systemd do what `run` does. `recover` needs a
/// fleet that has lost most coordinators, and then does what `restore` does.
const NOT_TIMED: [&str; 3] = ["login", "start", "recover"];

/// Changes, which are made once and in this order. They give the host its size.
const CHANGES: &[(&str, Job)] = &[
    ("netguard allowlist add --from allowed", Linear),
    ("netguard import list --strict --duration 1d", Linear),
    ("netguard import list --strict --duration 2d", Linear),
    ("netguard feeds add partners feed", Linear),
    ("netguard block 203.0.113.9 --duration 1d", Constant),
    ("netguard block 203.0.113.10 --duration 1d", Constant),
    ("netguard unblock 203.0.113.10", Constant),
    ("netguard allowlist add 203.0.113.11", Constant),
    ("netguard policy set warn_score=55", Constant),
    ("netguard enforce", Constant),
    ("netguard honeytoken create --kind login --place web-1:/root/.netrc", Constant),
    ("netguard sign-in ann", Constant),
    ("netguard services --test", Constant),
    ("netguard migrate fail2ban --from fail2ban --out packs", Linear),
    ("netguard replay gitea.log --program gitea", Linear),
    ("netguard support dump --out support.tar.gz", Linear),
    ("netguard backup backup", Linear),
];

/// Of three runs of each, the fastest counts. `grep` searches the same events as `events` does.
const QUERIES: &[(&str, Job)] = &[
    ("netguard status", Constant),
    ("netguard services", Constant),
    ("netguard blocklist --limit 50", Constant),
    ("netguard blocklist --limit 0", Linear),
    ("netguard blocklist --limit 0 -o json", Linear),
    ("netguard blocklist --search nothing", Linear),
    ("netguard blocklist --since 30d", Linear),
    ("netguard export", Linear),
    ("netguard explain 203.0.113.9", Constant),
    ("netguard allowlist", Linear),
    ("netguard alerts", Constant),
    ("netguard hosts", Constant),
    ("netguard report --since 30d", Linear),
    ("netguard top --once", Constant),
    ("netguard policy show", Constant),
    ("netguard proxy-config nginx", Constant),
    ("netguard access", Constant),
    ("netguard feeds", Constant),
    ("netguard packs", Constant),
    ("netguard decoys", Constant),
    ("netguard suspects", Constant),
    ("netguard models", Constant),
    ("netguard coordinators", Constant),
    ("netguard config export", Linear),
    ("netguard people", Constant),
    ("netguard admins", Constant),
    ("netguard api-tokens", Constant),
    ("netguard outputs", Constant),
    ("netguard events", Constant),
    ("netguard events 45.1.2.3", Linear),
    ("grep -cF 45.1.2.3 events.json", Linear),
    ("netguard events nothing", Linear),
    ("netguard events --type breaker", Linear),
    ("netguard audit", Constant),
    ("netguard audit verify", Linear),
    ("netguard rollouts", Constant),
    ("netguard doctor", Constant),
];

/// Times a command. Its output is returned, unless it has failed.
async fn time(host: &mut SingleHost, line: &str, job: Job, timings: &mut Timings) -> String {
    // These report a finding by their exit code.
    let is_check = ["netguard status", "netguard doctor", "grep"].iter().any(|check| line.starts_with(check));
    let result = host.time(line, if is_check { &[0, 1] } else { &[0] }).await;
    let output = result.as_ref().map(|(_, output)| output.clone()).unwrap_or_default();
    timings.add(line, job, result.map(|(cost, _)| cost));
    output
}

pub(super) async fn of_a_running_host(
    host: &mut SingleHost,
    web_logs: &[String],
    timings: &mut Timings,
) -> anyhow::Result<()> {
    for (line, job) in CHANGES {
        host.settle().await;
        time(host, line, *job, timings).await;
    }
    host.settle().await;
    for (line, job) in QUERIES.iter().flat_map(|query| [query; 3]) {
        time(host, line, *job, timings).await;
    }
    for log in web_logs {
        time(host, &format!("netguard replay {log}"), Linear, timings).await;
        if tools::find("goaccess").is_some() {
            let line = format!("goaccess {log} --log-format=COMBINED --no-progress -o goaccess.json");
            time(host, &line, Linear, timings).await;
        }
    }
    Ok(())
}

/// Times the tasks that stop and start the host, and then makes it a fleet with the other one. Reports those that are left.
pub(super) async fn that_restart(
    host: &mut SingleHost,
    other: &mut SingleHost,
    timings: &mut Timings,
) -> anyhow::Result<()> {
    for line in ["netguard panic", "netguard resume"] {
        time(host, line, Linear, timings).await;
    }
    host.settle().await;
    host.stop().await?;
    timings.add("netguard run", Linear, host.start().await);
    host.settle().await;
    for line in ["netguard stop", "netguard restore --yes backup", "netguard init --name first"] {
        time(host, line, Linear, timings).await;
    }
    let printed = time(host, "netguard token create --role host", Constant, timings).await;
    fs::write(other.path("token"), printed.lines().last().unwrap_or_default())?;
    other.run("chmod 600 token").await?;
    time(other, "netguard join --token-file token --name second", Linear, timings).await;
    time(other, "netguard leave", Linear, timings).await;

    let help = host.run("netguard --help").await?;
    let (tasks, _) = help.split_once("\nOptions:").context("the help has no options")?;
    let names = tasks.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let is_timed = |name: &str| timings.names().any(|task| task.split(' ').nth(1) == Some(name));
    let is_missing = |name: &&str| !name.is_empty() && !is_timed(name) && !NOT_TIMED.contains(name);
    let missing: Vec<_> =
        names.filter(is_missing).map(|name| format!("`netguard {name}` is not timed")).collect();
    timings.failures.extend(missing);
    host.run("netguard stop").await.map(drop)
}
