//! Assembles the decoy. This is the only file that depends on all its components.

use crate::{
    config::{DecoyConfig, Decoys, Listener},
    learning::keep_training,
    supervisor::{
        self, host,
        setup::{DecoyMetrics, Setup, problem},
    },
};
use anyhow::{Context as _, ensure};
use netguard_daemon::{
    BoxFuture,
    drain::Drain,
    identity::Identity,
    metrics::{self, CertificateTimeLeft, DataDirectory, DropCounters, Metrics},
    readiness::Readiness,
};
use netguard_evidence::{DecoyLink, EvidenceQueue, Producer, UplinkMetrics, UplinkSettings};
use netguard_proto::v1;
use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

/// Evidence that is kept while no coordinator can be reached: five minutes of a hundred records a second.
const RETAINED_BYTES: usize = 8 << 20;
/// Disk space for evidence while no coordinator can be reached: an hour of ten records a second.
const SPOOL_BYTES: u64 = 16 << 20;

/// A running decoy.
#[derive(Debug)]
pub struct Running {
    /// The configured listeners that are open.
    pub listeners: Vec<Listener>,
    /// Address of the listener for metrics and health checks.
    pub metrics: SocketAddr,
    pub ready: Readiness,
}

/// Starts the decoy. What keeps it from serving is reported to the cluster, and is no error.
///
/// Errors: it is not enrolled, or has no valid coordinators.
pub fn run(config: DecoyConfig, drain: Drain) -> BoxFuture<'static, anyhow::Result<Running>> {
    Box::pin(async move {
        let identity = identity(&config.data_dir)?;
        let mut shown = Metrics::new("netguard-decoy", env!("CARGO_PKG_VERSION"));
        let (queue, updates) = EvidenceQueue::new(shown.dropped());
        let setup = Setup {
            name: Some(identity.spiffe.id.clone()),
            metrics: DecoyMetrics::registered(&mut shown),
            ..Setup::new(config.decoys, config.data_dir.clone(), queue)
        };
        setup.watched.send_replace(host::interfaces());
        let uplink = UplinkSettings {
            retained_bytes: RETAINED_BYTES,
            metrics: UplinkMetrics::default(),
            dropped: shown.dropped(),
            content: None,
            logs: None,
            honeytokens: Some(setup.honeytokens.clone()),
            sensor: None,
            decoy: Some(DecoyLink {
                instruction: setup.instruction.clone(),
                report: setup.report.subscribe(),
            }),
        };
        uplink.metrics.register("decoy", &mut shown.registry);
        let producer = Producer::new(identity, &config.data_dir.join("identity"), config.coordinators)?
            .with_spool(config.data_dir.join("spool"), SPOOL_BYTES);
        let producer = producer.start(updates, setup.watched.subscribe(), uplink, &drain);
        shown.registry.register_collector(CertificateTimeLeft::of([producer.identity]));
        shown.registry.register_collector(DataDirectory::at(&config.data_dir));

        let (ready, report, mut instruction) =
            (Readiness::new(), setup.report.clone(), setup.instruction.subscribe());
        let starting = ready.block("coordinator");
        drain.spawn_until_drain(async move {
            let _ = instruction.wait_for(Option::is_some).await;
            drop(starting);
        });
        let metrics =
            metrics::serve_until(config.metrics, shown.into_shared(), ready.clone(), drain.signal())
                .await
                .with_context(|| format!("metrics on {}", config.metrics))?;
        let listeners = supervisor::start(setup, keep_training(config.data_dir, &drain), &drain)
            .unwrap_or_else(|error| {
                tracing::error!(why = format!("{error:#}"), "the decoy serves nobody until it is restarted");
                report.send_modify(|report| {
                    report.worker_problem = problem(&format!("{error:#}; then restart it"))
                });
                Vec::new()
            });
        tracing::info!(listeners = names(&listeners), %metrics, "the decoy is running");
        Ok(Running { listeners, metrics, ready })
    })
}

/// Starts a decoy without a cluster, which prints its records. Returns its listeners.
pub(crate) fn run_alone(
    decoys: Decoys,
    directory: PathBuf,
    is_static: bool,
    drain: &Drain,
) -> anyhow::Result<Vec<Listener>> {
    decoys.check()?;
    let (queue, _) = EvidenceQueue::new(DropCounters::unregistered());
    let setup = Setup {
        static_tenths: if is_static { 10 } else { 0 },
        ..Setup::new(decoys, directory.clone(), queue)
    };
    setup.instruction.send_replace(Some(v1::DecoyInstruction::default()));
    let listeners = supervisor::start(setup, keep_training(directory, drain), drain)?;
    ensure!(!listeners.is_empty(), "no port could be opened");
    Ok(listeners)
}

pub(crate) fn identity(data_dir: &Path) -> anyhow::Result<Identity> {
    Identity::load(&data_dir.join("identity"))
        .context("this host is not enrolled: run `netguard decoy enroll --server HOST:7443`")
}

/// Returns listeners as the settings name them.
#[must_use]
pub fn names(listeners: &[Listener]) -> String {
    listeners.iter().map(Listener::to_string).collect::<Vec<String>>().join(", ")
}
