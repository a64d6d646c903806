//! The ways to block that are compared. Each stays in the kernel without a process.

use super::link::{INTERFACE, INTERFACE_INDEX};
use crate::world::{process::Process, tap};
use netguard_core::{
    net::Prefix,
    plan::{Action, Element},
};
use netguard_ebpf::{Blocked, Filter, Rate, Rates, Verb};
use netguard_responder::backend::{Backend as _, Nftables};
use netguard_testkit::network::run;
use rustix::thread::{CapabilitySet, CapabilitySets, set_capabilities};
use serde::Serialize;
use serde_json::json;
use std::{
    fs, io,
    net::{IpAddr, Ipv4Addr},
    process::Command,
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpListener,
};

const BLOCK_DURATION: Duration = Duration::from_secs(24 * 3600);
const BOUNCER_DEADLINE: Duration = Duration::from_secs(60);
/// Debian's bouncer takes more than four minutes for 100,000 decisions. `nft` adds those beyond this number to its set.
const BOUNCER_DECISIONS: usize = 1_000;

#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Method {
    NoFilter,
    AcceptAll,
    DropAll,
    Nftables,
    Ebpf,
    Crowdsec,
}

impl Method {
    pub(super) const ALL: [Self; 6] =
        [Self::NoFilter, Self::AcceptAll, Self::DropAll, Self::Nftables, Self::Ebpf, Self::Crowdsec];

    pub(super) const fn title(self) -> &'static str {
        match self {
            Self::NoFilter => "no filter",
            Self::AcceptAll => "a `tc` program that accepts everything",
            Self::DropAll => "a `tc` program that drops everything",
            Self::Nftables => "NetGuard, nftables",
            Self::Ebpf => "NetGuard, eBPF ahead of nftables",
            Self::Crowdsec => "CrowdSec's firewall bouncer, nftables",
        }
    }

    /// Blocks addresses in the namespace of this thread, which may lose capabilities.
    pub(super) fn install(self, blocked: &[Ipv4Addr]) -> anyhow::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        match self {
            Self::NoFilter => Ok(()),
            Self::AcceptAll => attach("classifier/accept_all"),
            Self::DropAll => attach("classifier/drop_all"),
            Self::Nftables => runtime.block_on(nftables(blocked)),
            Self::Ebpf => runtime.block_on(nftables(blocked)).and_then(|()| ebpf(blocked)),
            Self::Crowdsec => runtime.block_on(bouncer(blocked)),
        }
    }
}

fn attach(section: &str) -> anyhow::Result<()> {
    let object = tempfile::NamedTempFile::new()?;
    fs::write(&object, include_bytes!("../../../../lib/ebpf/bpf/stand_ins.o"))?;
    let path = object.path().to_string_lossy();
    run(&["tc", "qdisc", "add", "dev", INTERFACE, "clsact"]);
    // With a mount namespace, since `tc` may mount the BPF file system.
    let add = ["unshare", "--mount", "tc", "filter", "add", "dev", INTERFACE, "ingress"];
    run(&[&add[..], &["bpf", "da", "obj", &path, "sec", section]].concat());
    Ok(())
}

async fn nftables(blocked: &[Ipv4Addr]) -> anyhow::Result<()> {
    let (mut firewall, now) = (Nftables::default(), tap::now());
    let add = |address: &Ipv4Addr| Action::Add {
        element: Element::block(Prefix::host((*address).into())),
        expires_at: now.saturating_add(BLOCK_DURATION),
    };
    firewall.survey(now).await?;
    firewall.apply(&blocked.iter().map(add).collect::<Vec<_>>(), now).await?;
    // A responder surveys every 30 seconds, and then removes the rules of empty sets.
    firewall.survey(now).await?;
    Ok(())
}

fn ebpf(blocked: &[Ipv4Addr]) -> anyhow::Result<()> {
    // With the rights of a responder, the kernel adds speculation barriers to the program.
    let kept = CapabilitySet::BPF | CapabilitySet::NET_ADMIN;
    set_capabilities(
        None,
        CapabilitySets { effective: kept, permitted: kept, inheritable: CapabilitySet::empty() },
    )?;
    let unused = Rate { per_minute: 1, burst: 1 };
    let mut filter = Filter::load(Rates { first: unused, retry: unused, served: unused }, Blocked::Drop)?;
    for address in blocked {
        filter.insert(Verb::Block, IpAddr::from(*address).into(), BLOCK_DURATION)?;
    }
    Ok(filter.attach(INTERFACE_INDEX)?)
}

async fn bouncer(blocked: &[Ipv4Addr]) -> anyhow::Result<()> {
    let (first, rest) = blocked.split_at(blocked.len().min(BOUNCER_DECISIONS));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let directory = tempfile::tempdir()?;
    let config = directory.path().join("bouncer.yaml");
    let settings = json!({
        "mode": "nftables", "update_frequency": "1h", "log_mode": "stdout", "log_level": "info", "deny_action": "DROP",
        "api_url": format!("http://{}/", listener.local_addr()?), "api_key": "unused",
    });
    fs::write(&config, serde_norway::to_string(&settings)?)?;
    let ban = |address| json!({"type": "ban", "scope": "Ip", "value": address, "duration": "24h", "scenario": "lab"});
    let decisions = json!({"new": first.iter().map(ban).collect::<Vec<_>>(), "deleted": []});
    tokio::spawn(answer_once(listener, decisions.to_string()));

    let mut command = Command::new("crowdsec-firewall-bouncer");
    command.arg("-c").arg(config);
    let mut bouncer = Process::spawn(command, directory.path(), "bouncer")?;
    let log = directory.path().join("bouncer.log");
    let has_added = || fs::read_to_string(&log).is_ok_and(|log| log.contains(" added"));
    bouncer.wait_until(BOUNCER_DEADLINE, "the bouncer has added its decisions", has_added).await?;
    // It would remove its table if it were allowed to end by itself.
    bouncer.kill();
    for addresses in rest.chunks(4_000) {
        let elements: Vec<_> = addresses.iter().map(|address| format!("{address} timeout 24h")).collect();
        run(&["nft", &format!("add element ip crowdsec crowdsec-blacklists {{ {} }}", elements.join(","))]);
    }
    Ok(())
}

/// Stands in for CrowdSec's API.
async fn answer_once(listener: TcpListener, body: String) -> io::Result<()> {
    let mut request = BufReader::new(listener.accept().await?.0).lines();
    while request.next_line().await?.is_some_and(|line| !line.is_empty()) {}
    let answer = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    request.get_mut().write_all(answer.as_bytes()).await
}
