//! Builds a running sensor from its parts. No other file knows all of them.

use crate::{
    capture::{
        Alternative, Capture, CaptureMetrics, CaptureOptions, PacketSaver, PacketSockets, Pause,
        RecordingOptions, monitored_addresses,
    },
    conditions,
    config::{SensorConfig, Switch},
    content::{LoadedContent, SensorContent},
    host_kernel,
    learning::{LearningMetrics, LearningTask, max_initiators},
    logs::{KeptLines, LogMetrics, LogReading, LogsConfig, Surroundings, Witness},
    pods::{PodTraffic, PodWatch},
    records::{RecordOutputs, RecordType, RecordWriter, RecordsMetrics},
    standing::{self, BlockedSources},
};
use anyhow::Context as _;
use netguard_client::endpoints::Endpoints;
use netguard_core::{evidence::MonitoredAddresses, exposed::ExposedServices};
use netguard_daemon::{
    BoxFuture,
    drain::Drain,
    identity::Identity,
    metrics::{self, CertificateTimeLeft, DataDirectory},
    readiness::Readiness,
};
use netguard_detect::{evidence::MonitoredNetworks, fragments::MalformedFragment};
use netguard_evidence::{
    EvidenceQueue, Producer, SensorLink, UplinkMetrics, UplinkSettings, UplinkUpdate, now,
};
use std::{
    collections::BTreeSet,
    net::SocketAddr,
    sync::{Arc, atomic::Ordering},
    time::{Duration, SystemTime},
};
use tokio::{
    net::lookup_host,
    signal::unix::{SignalKind, signal},
    sync::{mpsc, watch},
    task::JoinSet,
    time::timeout,
};

/// Updates that may wait between the capture threads and the uplink: several seconds of them, at one every 100 ms and
/// thread.
const MAX_WAITING_UPDATES: usize = 64;

/// Samples and chunks of packets that may wait for the uplink: a quarter of an hour of the former, 1 MiB of the latter.
const MAX_WAITING_MESSAGES: usize = 16;

/// How often the names of the coordinators are resolved again.
const RESOLVE_EVERY: Duration = Duration::from_secs(30);
/// How long one DNS lookup may take.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(2);

/// Resolves the addresses of the coordinators, sorted. Leaves out names that cannot be resolved.
async fn resolve(endpoints: &Endpoints) -> Vec<SocketAddr> {
    let mut lookups = JoinSet::new();
    for address in endpoints.addresses() {
        lookups.spawn(async move {
            let found = timeout(RESOLVE_TIMEOUT, lookup_host(address)).await;
            found.into_iter().flatten().flatten().collect::<Vec<_>>()
        });
    }
    let addresses: BTreeSet<_> = lookups.join_all().await.into_iter().flatten().collect();
    addresses.into_iter().collect()
}

/// Tests how this host's kernel treats malformed IPv6 fragments. Where the test fails, assumes what current kernels do.
async fn malformed_fragment_treatment() -> MalformedFragment {
    match tokio::task::spawn_blocking(host_kernel::probe_malformed_ipv6_fragment).await {
        Ok(Ok(treatment)) => treatment,
        Ok(Err(error)) => {
            tracing::debug!(%error, "cannot test how the kernel treats malformed IPv6 fragments; assuming the treatment of current kernels");
            MalformedFragment::default()
        }
        Err(_) => MalformedFragment::default(),
    }
}

/// A running sensor.
#[derive(Debug)]
pub struct Running {
    /// Address of the listener for metrics and health.
    pub metrics: SocketAddr,
    pub ready: Readiness,
    capture: Capture,
    sockets: PacketSockets,
    logs: Option<LogReading>,
    writer: Option<RecordWriter>,
    drain: Drain,
}

impl Running {
    /// Waits until the drain begins, then stops the threads that read logs and packets, and the record writer.
    pub async fn finished(self) {
        self.drain.started().await;
        let (capture, sockets, logs, writer) = (self.capture, self.sockets, self.logs, self.writer);
        // The writer stops last: the capture threads still send it records.
        let stop = move || {
            sockets.close();
            logs.into_iter().for_each(LogReading::stop);
            capture.stop();
            if let Some(writer) = writer {
                writer.stop();
            }
        };
        let _ = tokio::task::spawn_blocking(stop).await;
    }
}

/// Starts the sensor: capture threads, uplink, renewal, metrics.
///
/// Errors: what is missing (identity, interface, privilege, a free address), with what the operator can do about it.
pub fn run(mut config: SensorConfig, drain: Drain) -> BoxFuture<'static, anyhow::Result<Running>> {
    Box::pin(async move {
        config.check()?;
        let directory = config.data_dir.join("identity");
        let identity = Identity::load(&directory)
            .context("this host is not enrolled: run `netguard sensor enroll --server HOST:7443`")?;
        let host = identity.spiffe.id.clone();
        let producer = Producer::new(identity, &directory, config.coordinators.clone())?
            .with_spool(config.data_dir.join("spool"), config.spool_size.0);
        let endpoints = producer.endpoints().clone();
        let (content, content_link) = SensorContent::open(&config.data_dir).await;

        let mut all_metrics = metrics::Metrics::new("netguard-sensor", env!("CARGO_PKG_VERSION"));
        let dropped = all_metrics.dropped();
        let (capture_metrics, uplink_metrics) =
            (CaptureMetrics::new(dropped.clone()), UplinkMetrics::default());
        let records_metrics = RecordsMetrics::new(dropped.clone());
        let log_metrics = LogMetrics::new(dropped.clone());
        capture_metrics.register(&mut all_metrics.registry);
        records_metrics.register(&mut all_metrics.registry);
        log_metrics.register(&mut all_metrics.registry);
        uplink_metrics.register("sensor", &mut all_metrics.registry);

        let (updates, received_updates) = mpsc::channel::<UplinkUpdate>(MAX_WAITING_UPDATES);
        let (messages, received_messages) = mpsc::channel(MAX_WAITING_MESSAGES);
        let (requested_packets, packet_requests) = mpsc::channel(MAX_WAITING_MESSAGES);
        let link = SensorLink {
            is_node: watch::Sender::default(),
            standing: watch::Sender::default(),
            learning: watch::Sender::default(),
            paused_until: watch::Sender::default(),
            packet_requests: requested_packets,
            messages: received_messages,
            settings: Default::default(),
            services: watch::Sender::default(),
        };
        let own = config.application == Switch::On;
        let fleet_settings = link.settings.subscribe();
        // The records of this host may need the parsers.
        let of_groups = (!own || config.records.is_empty()).then(|| link.settings.subscribe());
        let payloads = crate::payloads::Payloads { own, of_groups };
        let pause = Pause(link.paused_until.subscribe());
        let writer = start_records(&config, &updates, &records_metrics, &drain)?;
        let (resolved, coordinators) = watch::channel(resolve(&endpoints).await);
        let content_for_capture = content.for_capture();
        let witness = (config.logs != LogsConfig::off())
            .then(|| Arc::new(Witness::with_sockets(config.prepared.sockets.clone())));
        config.logs.payloads = payloads.clone();
        if let Some(witness) = witness.clone() {
            drain.spawn_until_drain(async move { witness.proxies().follow(fleet_settings).await });
        }
        let blocked = witness.as_ref().map(|it| it.blocked.clone()).unwrap_or_default();
        let kept = KeptLines::in_directory(&config.data_dir);
        drain.spawn_until_drain(standing::expire_lines(kept.clone()));
        let standing = standing::follow(
            link.standing.subscribe(),
            blocked.clone(),
            witness.as_ref().map(|it| it.logins.clone()),
            kept.clone(),
        );
        let pods = Arc::<PodTraffic>::default();
        let (capture, options) = start_capture(
            &config,
            (coordinators, pause.clone(), link.services.subscribe()),
            content_for_capture,
            writer.as_ref(),
            &updates,
            &capture_metrics,
            (witness.clone(), blocked, pods.clone()),
        )
        .await?;
        drain.spawn_until_drain(capture.follow(pause.clone()));
        let pod_watch = PodWatch {
            traffic: pods,
            sockets: config.prepared.sockets.clone(),
            root: "/".into(),
            watched: capture.watched(),
            updates: updates.clone(),
            dropped: dropped.clone(),
        };
        drain.spawn_until_drain(pod_watch.run(link.is_node.subscribe()));
        let saver = PacketSaver {
            is_allowed: config.save_packets == Switch::On,
            options: CaptureOptions { recording: None, ..options },
            watched: capture.watched(),
            messages: messages.clone(),
        };
        drain.spawn_until_drain(saver.run(packet_requests));
        drain.spawn_until_drain(conditions::report(
            capture.watched(),
            (!config.interfaces.is_empty()).then_some(pause),
            config.logs.geoip.clone(),
            (payloads, content.for_capture()),
            updates.clone(),
        ));
        let learning = LearningTask {
            instruction: link.learning.subscribe(),
            content: content.for_learning(),
            watched: capture.watched(),
            evidence: EvidenceQueue::beside(updates.clone(), dropped.clone()),
            messages: messages.clone(),
            threads: config.capture.workers(),
            max_initiators: max_initiators(config.memory()),
            clocks: || (now(), SystemTime::now().into()),
            metrics: LearningMetrics::registered(&mut all_metrics.registry),
            dropped: dropped.clone(),
        };
        drain.spawn_until_drain(learning.run());
        let surroundings = witness.map(|witness| Surroundings {
            queue: EvidenceQueue::beside(updates, dropped.clone()),
            witness,
            kept,
            watched: capture.watched(),
            content: content.for_capture(),
            host,
            zeek: config.zeek(),
        });

        let start_logs =
            |surroundings| LogReading::start(&config.logs, &config.data_dir, surroundings, &log_metrics);
        let logs = surroundings.map(start_logs).transpose().context("cannot start to read logs")?;
        if let Some(logs) = &logs {
            logs.listen(&config.logs, &drain);
            logs.screen_requests(&config.data_dir, &drain);
        }
        drain.spawn_until_drain(standing);
        drain.spawn_until_drain(follow_coordinators(endpoints.clone(), resolved));

        let (honeytokens, pass_on) = content.honeytokens();
        drain.spawn_until_drain(pass_on);
        let settings = UplinkSettings {
            retained_bytes: config.memory().retained(),
            metrics: uplink_metrics,
            dropped,
            content: Some(content_link),
            logs: logs.as_ref().map(LogReading::statuses),
            honeytokens: Some(honeytokens),
            decoy: None,
            sensor: Some(link),
        };
        let uplink = producer.start(received_updates, capture.watched(), settings, &drain);
        drain.spawn_until_drain(content.follow(endpoints, uplink.identity.clone()));
        all_metrics.registry.register_collector(CertificateTimeLeft::of([uplink.identity]));
        let ready = Readiness::new();
        let mut connected = uplink.connected;
        let blocker = ready.block("coordinator");
        drain.spawn_until_drain(async move {
            if connected.wait_for(|connected| *connected).await.is_ok() {
                drop(blocker);
            }
        });
        all_metrics.registry.register_collector(DataDirectory::at(&config.data_dir));
        let metrics =
            metrics::serve_until(config.metrics, all_metrics.into_shared(), ready.clone(), drain.signal())
                .await
                .with_context(|| format!("cannot serve metrics on {}", config.metrics))?;
        tracing::info!(interfaces = %config.interfaces.join(","), %metrics, "the sensor runs");
        let sockets = config.prepared.sockets;
        Ok(Running { metrics, ready, capture, sockets, logs, writer, drain })
    })
}

/// Starts the capture threads. They send their results to `updates`, and records to `writer` if there is one, and
/// note connections for logs in `witness`.
///
/// Errors: an interface cannot be captured.
async fn start_capture(
    config: &SensorConfig,
    (coordinators, pause, exposed): (
        watch::Receiver<Vec<SocketAddr>>,
        Pause,
        watch::Receiver<ExposedServices>,
    ),
    content: watch::Receiver<LoadedContent>,
    writer: Option<&RecordWriter>,
    updates: &mpsc::Sender<UplinkUpdate>,
    metrics: &CaptureMetrics,
    (witness, blocked, pods): (Option<Arc<Witness>>, BlockedSources, Arc<PodTraffic>),
) -> anyhow::Result<(Capture, CaptureOptions)> {
    let recording = writer.map(|writer| RecordingOptions {
        queue: writer.queue(),
        flows: writer.types().contains(&RecordType::Flow),
        evidence: writer.types().contains(&RecordType::Evidence),
    });
    let summaries = config.flow_summaries == Switch::On;
    let mut settings =
        config.pipeline(MonitoredNetworks::Known(MonitoredAddresses::default()), rand::random());
    settings.fragments.malformed_ipv6 = match config.prepared.malformed_fragments {
        Some(treatment) => treatment,
        None => malformed_fragment_treatment().await,
    };
    settings.transactions = recording.is_some();
    (settings.witness, settings.blocked, settings.pods) = (witness, blocked, pods);
    settings.flow_events = summaries || recording.as_ref().is_some_and(|recording| recording.flows);
    let opposite = SensorConfig {
        application: if config.application == Switch::On { Switch::Off } else { Switch::On },
        ..config.clone()
    };
    let alternative = Alternative {
        payloads: config.logs.payloads.clone(),
        snap_length: opposite.live().ring.snap_length,
        application: (opposite.application == Switch::On).then(|| config.memory().application()),
    };
    let options = CaptureOptions {
        alternative: Some(alternative),
        interfaces: config.interfaces.clone(),
        live: config.live(),
        workers: config.capture.workers(),
        ring_total: config.ring_total(),
        networks: config.capture.networks.clone(),
        logged_networks: config.logs.zeek_networks.clone(),
        exposed,
        pause,
        coordinators,
        recording,
        summaries,
        baseline_directory: Some(config.data_dir.clone()),
        content,
    };
    Ok((Capture::start(&options, &settings, updates, metrics)?, options))
}

/// Resolves the names of the coordinators regularly, and sends their addresses to `resolved` when they change.
async fn follow_coordinators(endpoints: Endpoints, resolved: watch::Sender<Vec<SocketAddr>>) {
    loop {
        tokio::time::sleep(RESOLVE_EVERY).await;
        let addresses = resolve(&endpoints).await;
        // While no name can be resolved, the last known addresses stay.
        resolved.send_if_modified(|known| {
            let moved = !addresses.is_empty() && *known != addresses;
            if moved {
                *known = addresses;
            }
            moved
        });
    }
}

/// Opens the configured record outputs and starts the thread that writes to them. Returns `None` if none is configured.
fn start_records(
    config: &SensorConfig,
    updates: &mpsc::Sender<UplinkUpdate>,
    metrics: &RecordsMetrics,
    drain: &Drain,
) -> anyhow::Result<Option<RecordWriter>> {
    if config.records.is_empty() {
        return Ok(None);
    }
    let outputs = RecordOutputs::open(&config.records);
    let interfaces = config.interfaces.clone();
    let read_networks = move || {
        let names: Vec<_> = interfaces.iter().map(String::as_str).collect();
        monitored_addresses(&names).ok().map(|monitored| monitored.networks)
    };
    let writer = RecordWriter::start(
        outputs,
        Box::new(read_networks),
        config.memory().queued_records(),
        rand::random(),
        updates.clone(),
        metrics.clone(),
    )
    .context("cannot start the thread that writes records")?;
    // logrotate sends SIGHUP from its `postrotate` script.
    let mut hangups = signal(SignalKind::hangup()).context("cannot listen for SIGHUP")?;
    let reopen = writer.reopen();
    drain.spawn_until_drain(async move {
        while hangups.recv().await.is_some() {
            reopen.store(true, Ordering::Relaxed);
        }
    });
    Ok(Some(writer))
}
