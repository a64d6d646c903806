//! The memory of a large set beside that of `ipset`, and the TAXII client with the server medallion.

use super::{Measured, Options};
use crate::world::process::Process;
use anyhow::{Context as _, ensure};
use netguard_client::clock;
use netguard_core::{
    feed::{FeedSettings, Listings as _, Provider},
    net::Prefix,
};
use netguard_feeds::{Fetch, FetchSettings, Fetcher};
use netguard_intel::{Guard, Indicator, IndicatorSet, Label, NamedSet, Sets, read_feed};
use netguard_testkit::network::{Network, enter, run};
use serde_json::{Value, json};
use std::{
    cell::Cell,
    fs,
    net::{IpAddr, Ipv4Addr},
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpListener, TcpStream},
};
use url::Url;

/// They are added in batches, whose objects share a date, and which end within medallion's pages of 100.
const OBJECTS: usize = 240;
const BATCH: usize = 60;
/// Medallion forgets `next` after 30 to 40 seconds.
const PAUSE: Duration = Duration::from_secs(45);
const START_DEADLINE: Duration = Duration::from_secs(120);

pub(super) fn measure(options: &Options) -> anyhow::Result<Measured> {
    let (mut network, scratch) = (Network::default(), tempfile::tempdir()?);
    enter(&network.add_host("sets"))?;
    let mut measured = memory(if options.quick { 100_000 } else { 5_000_000 }, scratch.path())?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(medallion(&mut measured, options.quick, scratch.path()))?;
    Ok(measured)
}

fn memory(count: usize, scratch: &Path) -> anyhow::Result<Measured> {
    // An odd factor gives each address once, spread over all networks.
    let spread = (1..u32::MAX).map(|number| Ipv4Addr::from_bits(number.wrapping_mul(0x9e37_79b1)));
    let list: String = spread.clone().take(count).map(|address| format!("{address}\n")).collect();
    let (now, start) = (clock::now().into(), Instant::now());
    let read = read_feed(list.as_bytes(), &FeedSettings::default(), &Guard::default(), now)?;
    let seconds = start.elapsed().as_secs_f64();
    // The guard has refused the reserved ones, so the set with all of them is made without it.
    let (listed, others) = (spread.clone().take(count), spread.skip(count).take(count));
    let entry = |address: Ipv4Addr| (Indicator::Network(Prefix::host(address.into())), Label::default());
    let set = IndicatorSet::new(read.set.rating().clone(), listed.clone().map(entry));
    let set = IndicatorSet::from_bytes(set.bytes().to_vec())?;
    let bytes = set.bytes().len() + size_of_val(&set);
    let sets = Sets::new(vec![NamedSet { feed: "large".to_owned(), version: 1, set: set.into() }]);
    let is_found = |address: &Ipv4Addr| sets.address(IpAddr::V4(*address), now).is_some();
    let (missed, invented) =
        (count - listed.clone().filter(is_found).count(), others.filter(is_found).count());

    let commands: String = listed.map(|address| format!("add large {address}\n")).collect();
    let file = scratch.join("ipset");
    fs::write(&file, format!("create large hash:ip maxelem {count}\n{commands}"))?;
    run(&["ipset", "restore", "-file", &file.to_string_lossy()]);
    let header = run(&["ipset", "list", "-terse", "large"]);
    let figure = |name| header.lines().find_map(|line| line.strip_prefix(name)?.parse::<usize>().ok());
    ensure!(figure("Number of entries: ") == Some(count), "ipset lacks entries: {header}");
    let ipset = figure("Size in memory: ").context("ipset shows no size")?;

    let [ours, theirs] = [bytes, ipset].map(|bytes| bytes as f64 / count as f64);
    Ok(Measured {
        rows: vec![
            [
                format!("memory for {count} addresses"),
                format!("{ours:.2} bytes each; `ipset hash:ip` {theirs:.1}"),
                "a fifth of ipset's".to_owned(),
            ],
            [
                "reading them, and searching them and as many others".to_owned(),
                format!("read in {seconds:.1} s; {missed} missed, {invented} wrongly found"),
                "none wrong".to_owned(),
            ],
        ],
        figures: json!({ "addresses": count, "bytes": bytes, "ipset_bytes": ipset, "read_seconds": seconds, "missed": missed, "wrongly_found": invented }),
        ok: missed + invented == 0,
    })
}

async fn medallion(measured: &mut Measured, is_quick: bool, scratch: &Path) -> anyhow::Result<()> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut command = Command::new(root.join("target/tools/console/intel/bin/python"));
    command.arg(root.join("scripts/peers/intel/medallion_server.py"));
    let mut server = Process::spawn(command, scratch, "medallion").context("run scripts/peers/intel.sh")?;
    let printed = || {
        let log = fs::read_to_string(scratch.join("medallion.log")).ok()?;
        Url::parse(log.lines().find(|line| line.starts_with("http"))?).ok()
    };
    server.wait_until(START_DEADLINE, "it prints its URL", || printed().is_some()).await?;
    let collection = printed().context("medallion has no URL")?;
    let port = collection.port().context("medallion has no port")?;
    for first in (0..OBJECTS).step_by(BATCH) {
        add(port, collection.path(), (first..first + BATCH).map(indicator).collect()).await?;
    }
    fs::write(scratch.join("login"), "netguard:netguard")?;
    fs::set_permissions(scratch.join("login"), fs::Permissions::from_mode(0o600))?;

    let fetcher = Fetcher::new(FetchSettings { secrets: scratch.to_owned(), ..FetchSettings::default() });
    let (slow, refusals) = (TcpListener::bind("127.0.0.1:0").await?, Cell::new(0));
    let disturbance = if is_quick { ", which does not know `next`" } else { ", with a pause of 45 s" };
    for (name, circumstances, url) in [
        ("medallion", "", collection.join("/taxii2/")?.to_string()),
        (
            "medallion_next_expired",
            disturbance,
            format!("http://{}{}", slow.local_addr()?, collection.path()),
        ),
    ] {
        let (urls, secret) = (vec![url], Some("login".to_owned()));
        let settings = FeedSettings {
            provider: Provider::Taxii,
            urls,
            secret,
            allow_private: true,
            ..FeedSettings::default()
        };
        let fetch = Fetch { settings, guard: Guard::default(), previous: None, now: clock::now().into() };
        let set = tokio::select! {
            fetched = fetcher.fetch(fetch) => fetched?.read.set,
            failed = forward(&slow, port, is_quick, &refusals) => return failed,
        };
        let read = set.entries().count();
        measured.rows.push([
            format!("objects from medallion{circumstances}"),
            read.to_string(),
            OBJECTS.to_string(),
        ]);
        measured.figures[name] = json!(read);
        measured.ok &= read == OBJECTS && set.len() == OBJECTS as u64;
    }
    ensure!(refusals.get() == 1, "medallion refused `next` {} times, and not once", refusals.get());
    Ok(())
}

fn indicator(number: usize) -> Value {
    let time = "2026-01-01T00:00:00.000Z";
    json!({
        "type": "indicator", "spec_version": "2.1", "id": format!("indicator--{}", uuid::Uuid::new_v4()),
        "created": time, "modified": time, "valid_from": time,
        "pattern_type": "stix", "pattern": format!("[domain-name:value = 'n{number}.example']"),
    })
}

async fn add(port: u16, collection: &str, objects: Value) -> anyhow::Result<()> {
    let (body, taxii) = (json!({ "objects": objects }).to_string(), "application/taxii+json;version=2.1");
    let request = format!(
        "POST {collection}objects/ HTTP/1.0\r\nauthorization: Basic bmV0Z3VhcmQ6bmV0Z3VhcmQ=\r\naccept: {taxii}\r\n\
         content-type: {taxii}\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    let answer = exchange(port, &request).await?;
    ensure!(answer.split(' ').nth(1) == Some("202"), "medallion refuses objects: {answer}");
    Ok(())
}

/// Passes requests on until one fails. The first with `next` waits until that has expired, or gets an unknown one.
async fn forward(
    listener: &TcpListener,
    port: u16,
    is_quick: bool,
    refusals: &Cell<u32>,
) -> anyhow::Result<()> {
    loop {
        let (mut client, mut request) = (BufReader::new(listener.accept().await?.0), String::new());
        while client.read_line(&mut request).await? > "\r\n".len() {}
        match request.contains("next=") && refusals.get() == 0 {
            true if is_quick => request = request.replace("next=", "next=0"),
            true => tokio::time::sleep(PAUSE).await,
            false => {}
        }
        let answer = exchange(port, &request).await?;
        refusals.update(|count| count + u32::from(answer.split(' ').nth(1) == Some("400")));
        client.write_all(answer.as_bytes()).await?;
    }
}

/// Sends a request to medallion, which closes the connection after its answer.
async fn exchange(port: u16, request: &str) -> anyhow::Result<String> {
    let (mut server, mut answer) = (TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?, String::new());
    server.write_all(request.as_bytes()).await?;
    server.read_to_string(&mut answer).await?;
    Ok(answer)
}
