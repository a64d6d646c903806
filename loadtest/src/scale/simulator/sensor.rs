//! A sensor without capture: the real uplink and spool, with records from a schedule.

use super::{Simulator, directory};
use crate::{
    scale::records::{Sighting, host_address, noise},
    world::namespace::INTERFACE,
};
use anyhow::{Context, ensure};
use netguard_client::{backoff::Backoff, endpoints::Endpoints, identity::Identity};
use netguard_core::{
    content::{ContentDigest, UsedContent},
    evidence::MonitoredAddresses,
    identity::Role,
    net::Prefix,
};
use netguard_daemon::{drain::Drain, metrics::DropCounters};
use netguard_evidence::{
    ContentLink, ContentUse, Producer, SensorLink, UplinkSettings, UplinkUpdate, WatchedInterfaces, now,
};
use netguard_proto::{
    convert::WantedContents,
    v1::{ReadContentRequest, content_service_client::ContentServiceClient},
};
use netguard_testkit::random::SeededRandom;
use std::{rc::Rc, sync::Arc, time::Duration};
use tokio::{
    sync::{mpsc, oneshot, watch},
    task::JoinSet,
    time::Instant,
};

/// The memory for retained batches of all sensors together, and the same again for their spools.
const RETAINED_BYTES: usize = 512 << 20;
/// The number of sources of noise. Each stays with one host and port, since it would be a sweep otherwise.
const SOURCES: u32 = 200_000;
/// One in this number of records of noise has proof.
const PROOF_EVERY: usize = 100;
/// Up to this number of records a second, a sensor sends them singly. Above, it sends batches of at least [`BATCH`].
const SINGLY_UP_TO: f64 = 2.0;
const BATCH: u32 = 20;
/// Noise goes to the uplinks in steps of this time, or of this number of updates.
const STEP: Duration = Duration::from_millis(10);
const MAX_DUE: usize = 256;

#[derive(Clone)]
pub(super) struct Sensor {
    host: u32,
    updates: mpsc::Sender<UplinkUpdate>,
    pub(super) connected: watch::Receiver<bool>,
}

/// Starts a sensor. Its task in `agents` ends if content has a wrong digest.
pub(super) fn start(
    simulator: &Rc<Simulator>,
    host: u32,
    identity: Identity,
    agents: &mut JoinSet<anyhow::Result<()>>,
) -> anyhow::Result<Sensor> {
    let (directory, address) = (directory(host, Role::Sensor), host_address(host, 0));
    let retained_bytes = (RETAINED_BYTES / simulator.args.hosts as usize).min(8 << 20);
    let producer = Producer::new(identity, &directory, simulator.args.coordinators.clone())?
        .with_source(address)
        .with_spool(directory.join("spool"), retained_bytes as u64);
    let monitored =
        MonitoredAddresses { addresses: [address].into(), networks: vec![Prefix::containing(address, 24)] };
    let (_, watched) =
        watch::channel(WatchedInterfaces { interfaces: vec![INTERFACE.to_owned()], monitored });
    let (wanted, instructions) = watch::channel(None);
    let (reports, used) = watch::channel((Instant::now(), Vec::new()));
    let settings = UplinkSettings {
        retained_bytes,
        metrics: simulator.metrics.clone(),
        dropped: DropCounters::unregistered(),
        content: Some(ContentLink { wanted, used }),
        logs: None,
        honeytokens: Some(watch::Sender::default()),
        decoy: None,
        sensor: Some(SensorLink {
            is_node: watch::Sender::default(),
            standing: watch::Sender::default(),
            learning: watch::Sender::default(),
            paused_until: watch::Sender::default(),
            packet_requests: mpsc::channel(1).0,
            messages: mpsc::channel(1).1,
            settings: Default::default(),
            services: watch::Sender::default(),
        }),
    };
    let (endpoints, (updates, received)) = (producer.endpoints().for_short_calls(), mpsc::channel(16));
    let running = {
        let _runtime = simulator.uplinks.enter();
        producer.start(received, watched, settings, &Drain::new())
    };
    agents.spawn_local(follow_content(simulator.clone(), endpoints, running.identity, instructions, reports));
    Ok(Sensor { host, updates, connected: running.connected })
}

impl Sensor {
    pub(super) async fn report(&self, simulator: &Simulator, sighting: Sighting) -> anyhow::Result<()> {
        let at = now().saturating_sub(Duration::from_secs(sighting.age_seconds.into()));
        // With a receipt, a record that is dated back is not shed for its age.
        let receipt = (sighting.age_seconds > 0).then(|| oneshot::channel().0);
        let records = vec![sighting.record(simulator.args.hosts, at)];
        self.send(simulator, UplinkUpdate { at, records, receipt, ..UplinkUpdate::default() }).await
    }

    async fn send(&self, simulator: &Simulator, update: UplinkUpdate) -> anyhow::Result<()> {
        simulator.progress.borrow_mut().sent += update.records.len() as u64;
        self.updates.send(update).await.ok().context("an uplink has ended")
    }
}

/// Sends this simulator's share of `rate` records a second. If it falls behind, it stops after twice the time.
pub(super) async fn send_noise(
    simulator: Rc<Simulator>,
    sensors: Vec<Sensor>,
    rate: f64,
    seconds: u32,
    seed: u64,
) -> anyhow::Result<()> {
    let of_host = rate / f64::from(simulator.args.hosts);
    // A real sensor sends at most ten batches a second.
    let large = (BATCH..1_000).find(|size| f64::from(size * 10) >= of_host).unwrap_or(1_000);
    let size = if of_host <= SINGLY_UP_TO { 1 } else { large };
    let sources = (SOURCES / simulator.args.hosts).max(size);
    let batch_rate = of_host * sensors.len() as f64 / f64::from(size);
    let mut random = SeededRandom::new(seed.wrapping_add(simulator.args.index.into()));
    let (began, length) = (Instant::now(), Duration::from_secs(seconds.into()));
    let mut due = Vec::new();
    for planned in crate::scale::decisions::schedule(batch_rate, seconds) {
        if began.elapsed() < planned || due.len() >= MAX_DUE {
            send_all(&simulator, std::mem::take(&mut due)).await?;
        }
        if began.elapsed() < planned {
            tokio::time::sleep_until(began + planned + STEP).await;
        } else if began.elapsed() > length * 2 {
            break;
        }
        let lag = began.elapsed().saturating_sub(planned).max(simulator.progress.borrow().lag);
        simulator.progress.borrow_mut().lag = lag;
        let sensor = sensors.get(random.below(sensors.len())).context("there is no sensor")?;
        let first = u32::try_from(random.below(sources as usize))?;
        let sources = (first..first + size)
            .map(|number| (sensor.host * sources + number % sources, random.below(PROOF_EVERY) == 0));
        due.push(Noise { host: sensor.host, updates: sensor.updates.clone(), sources: sources.collect() });
    }
    send_all(&simulator, due).await
}

/// The plan of an update.
struct Noise {
    host: u32,
    updates: mpsc::Sender<UplinkUpdate>,
    /// The number of each source, and whether its record has proof.
    sources: Vec<(u32, bool)>,
}

/// Makes and sends updates on the thread of the uplinks. From this one, each would take a system call and delay the responders.
async fn send_all(simulator: &Simulator, due: Vec<Noise>) -> anyhow::Result<()> {
    simulator.progress.borrow_mut().sent += due.iter().map(|it| it.sources.len() as u64).sum::<u64>();
    let sending = async {
        for Noise { host, updates, sources } in due {
            let at = now();
            let records = sources.into_iter().map(|(source, has_proof)| noise(source, host, has_proof, at));
            let update = UplinkUpdate { at, records: records.collect(), ..UplinkUpdate::default() };
            updates.send(update).await.ok().context("an uplink has ended")?;
        }
        Ok(())
    };
    simulator.uplinks.spawn(sending).await?
}

/// Fetches each new version of content, checks its digest, and reports it as used.
async fn follow_content(
    simulator: Rc<Simulator>,
    endpoints: Endpoints,
    identity: watch::Receiver<Arc<Identity>>,
    mut instructions: watch::Receiver<Option<WantedContents>>,
    reports: watch::Sender<ContentUse>,
) -> anyhow::Result<()> {
    loop {
        instructions.changed().await?;
        let contents = instructions.borrow_and_update().clone().map(|wanted| wanted.contents);
        let mut used = Vec::new();
        for wanted in contents.unwrap_or_default() {
            let (name, version) = (wanted.name, wanted.version);
            if !reports.borrow().1.iter().any(|used| used.name == name && used.version == version) {
                simulator.progress.borrow_mut().fetching += 1;
                let (identity, mut backoff) = (identity.borrow().clone(), Backoff::new());
                let digest = loop {
                    match Box::pin(fetch(&endpoints, &identity, wanted.digest)).await {
                        Ok(digest) => break digest,
                        Err(_) => backoff.wait().await,
                    }
                };
                ensure!(digest == wanted.digest, "{name} has arrived with a wrong digest");
                let mut progress = simulator.progress.borrow_mut();
                progress.fetching -= 1;
                progress.fetched += 1;
                progress.content_bytes = wanted.size;
            }
            used.push(UsedContent {
                name,
                version,
                used_for: Duration::ZERO,
                wanted: version,
                problem: String::new(),
            });
        }
        if reports.borrow().1 != used {
            reports.send_replace((Instant::now(), used));
        }
    }
}

/// Returns the digest of the bytes that a coordinator sends.
async fn fetch(
    endpoints: &Endpoints,
    identity: &Identity,
    digest: ContentDigest,
) -> anyhow::Result<ContentDigest> {
    let (_, channel) = endpoints.connect(identity).await?;
    let request = ReadContentRequest { sha256: digest.0.to_vec(), ..Default::default() };
    let mut parts = ContentServiceClient::new(channel).read_content(request).await?.into_inner();
    let mut bytes = Vec::new();
    while let Some(part) = parts.message().await? {
        bytes.extend_from_slice(&part.data);
    }
    Ok(ContentDigest::of(&bytes))
}
