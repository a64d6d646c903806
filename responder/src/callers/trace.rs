//! `suspects trace`: waits for the next call to a peer, and describes the program that makes it.

use super::{
    processes::{Process, Processes},
    tally::Tally,
};
use anyhow::Context as _;
use netguard_core::{
    escape::{beginning, one_line},
    sign::{Owner, SignKind, Watch},
    time::format_rounded,
};
use netguard_daemon::{host::owner_of, remark};
use netguard_ebpf::Call;
use std::{
    collections::BTreeSet, fs, iter, net::ToSocketAddrs as _, os::unix::fs::MetadataExt as _, path::Path,
    process::Command, time::Duration,
};
use tokio::time::{Instant, sleep};

/// Shorter than the start of most programs.
const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// The calls after which a process counts as too short to be read.
const MAX_MISSES: usize = 3;
const MAX_PARENTS: usize = 16;
const MAX_LINE: usize = 300;

fn watches_for(peer: &str) -> anyhow::Result<BTreeSet<Watch>> {
    let watch = SignKind::from_name(peer).and_then(Watch::of_kind).or_else(|| Watch::parse(peer));
    let watches: BTreeSet<_> = match watch {
        Some(watch) => [watch].into(),
        None => peer.to_socket_addrs().into_iter().flatten().map(Watch::Endpoint).collect(),
    };
    anyhow::ensure!(
        !watches.is_empty(),
        "cannot find the peer `{}`: name an IP address with or without a port, NAME:PORT, a domain, '*:PORT', scan or mail",
        one_line(peer)
    );
    Ok(watches)
}

/// Returns the description of the next program that calls `peer`.
///
/// Errors: the peer is unknown, the kernel cannot watch it, or no call came within `patience`.
pub async fn next_caller(peer: &str, patience: Duration) -> anyhow::Result<String> {
    anyhow::ensure!(rustix::process::geteuid().is_root(), "this command needs root: run it with sudo");
    let mut tally = Tally::default();
    tally.set_watches(watches_for(peer.trim().trim_end_matches('.'))?);
    let mut kernel = super::source::attach()?;
    kernel.watch(&tally.watched())?;
    remark!(
        "Waiting up to {} for the next call to {} from this host.",
        format_rounded(patience),
        one_line(peer)
    );
    let began = Instant::now();
    let mut processes = Processes::default();
    let mut missed = Vec::new();
    while began.elapsed() < patience && missed.len() < MAX_MISSES {
        processes.read_new();
        let found = iter::from_fn(|| kernel.next_call())
            .take(super::source::MAX_CALLS)
            .find(|call| !tally.add(call, Instant::now()).is_empty());
        let Some(call) = found else {
            sleep(POLL_INTERVAL).await;
            continue;
        };
        // The control group of a short job ends with it.
        let headline = headline(&call);
        if let Some(process) = processes.caller(&call) {
            return Ok(describe(headline, &process, &processes));
        }
        remark!("{headline}, but its process was not found.");
        missed.push(headline);
        tally.forget();
    }
    missed
        .pop()
        .context("no program has called it: check that this is the listed host, or use a longer --wait")
}

fn headline(call: &Call) -> String {
    let owner = Owner { program: call.program.clone(), ..owner_of(call.user, call.group) };
    let deed = match call.peer.port() {
        _ if !call.queried.is_empty() => format!("looked up {}", call.queried),
        0 => format!("pinged {}", call.peer.ip()),
        _ => format!("called {}", call.peer),
    };
    one_line(&format!("{owner} {deed}")).into_owned()
}

fn describe(headline: String, process: &Process, processes: &Processes) -> String {
    let parents = iter::successors(processes.get(process.parent), |child| processes.get(child.parent));
    let parents: Vec<_> =
        parents.take(MAX_PARENTS).map(|it| format!("parent   {} {}", it.id, it.command)).collect();
    let own = [
        format!("program  {}", process.path.display()),
        format!("package  {}", package_of(process)),
        format!("process  {} {}", process.id, process.command),
    ];
    let lines = own.iter().chain(&parents).map(|line| one_line(beginning(line, MAX_LINE)).into_owned());
    iter::once(headline).chain(lines).collect::<Vec<_>>().join("\n")
}

fn package_of(Process { path, file, .. }: &Process) -> String {
    if path.to_string_lossy().ends_with(" (deleted)") {
        return "none: the file was deleted or replaced after the start".to_owned();
    }
    if !fs::metadata(path).is_ok_and(|found| (found.dev(), found.ino()) == *file) {
        return "none of this host: the file is gone, or in a container or a private directory".to_owned();
    }
    // Packages from before the merge of /usr list their files under /bin.
    let former = Path::new("/").join(path.strip_prefix("/usr").unwrap_or(path));
    let mut verdict = "unknown: neither dpkg nor rpm is installed";
    for (program, option, path) in
        [("dpkg-query", "-S", path), ("dpkg-query", "-S", &former), ("rpm", "-qf", path)]
    {
        let Ok(output) = Command::new(program).arg(option).arg(path).env("LC_ALL", "C").output() else {
            continue;
        };
        verdict = "none: no package owns this file";
        let listed = String::from_utf8_lossy(&output.stdout);
        let line = listed.lines().last().unwrap_or_default();
        // dpkg takes the path for a pattern, which can match other files.
        let package =
            if program == "rpm" { Some(line) } else { line.strip_suffix(&format!(": {}", path.display())) };
        if let Some(package) = package.filter(|_| output.status.success()) {
            return package.to_owned();
        }
    }
    verdict.to_owned()
}
