//! `netguard-lab responder-part`: runs one measurement of one firewall, in a separate process inside the
//! host's namespace. Prints the result as one JSON object.

use super::entries::{self, Entries};
use crate::{
    figures::{Percentiles, round},
    firewalls::Firewall,
    memory::memory_mib,
};
use anyhow::{Context, bail, ensure};
use clap::{Args, ValueEnum};
use netguard_core::plan::Element;
use netguard_ledger::Change;
use netguard_proto::convert::Delta;
use netguard_responder::{
    backend::{self, Backend as _},
    conformance,
    enforcer::{Enforcer, MirrorChange},
    metrics::ResponderMetrics,
};
use serde::{Deserialize, Serialize};
use std::{io::BufRead, net::IpAddr, path::PathBuf, time::Instant};

#[derive(Debug, Clone, Args)]
pub struct MeasurementArgs {
    pub kind: MeasurementKind,
    /// Name of the firewall.
    #[arg(long)]
    pub backend: String,
    /// Directory in which the backend may store files.
    #[arg(long)]
    pub state_dir: PathBuf,
    /// Number of entries.
    #[arg(long, default_value_t = 100_000)]
    pub entries: u32,
    /// Number of additions and deletions to measure.
    #[arg(long, default_value_t = 200)]
    pub rounds: u32,
    /// An address that is blocked during the whole measurement.
    #[arg(long = "always")]
    pub always: Option<IpAddr>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum MeasurementKind {
    /// Runs the test suite that every backend must pass. A failure is a panic.
    Conformance,
    /// Measures how long it takes to apply many entries at once, and then to add and delete single ones.
    #[value(name = "pace")]
    Speed,
    /// Measures how long it takes to apply the same number of prefixes.
    Prefixes,
    /// Measures how long it takes to apply very many entries, and how much memory they need.
    #[value(name = "hold")]
    Load,
    /// Removes the rules that another measurement left behind.
    #[value(name = "release")]
    RemoveRules,
}

/// The result of [`MeasurementKind::Speed`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct SpeedFigures {
    pub(super) sync_s: f64,
    /// With half of the entries replaced by others.
    pub(super) resync_s: f64,
    pub(super) add: Percentiles,
    pub(super) delete: Percentiles,
}

/// The result of [`MeasurementKind::Prefixes`] and [`MeasurementKind::Load`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct LoadFigures {
    pub(super) sync_s: f64,
    /// Memory with all entries in force, after a full verification; and the peak until then.
    pub(super) resident_mib: f64,
    pub(super) peak_mib: f64,
}

/// Printed once the address that is always blocked is in force. The reader must answer with a line.
pub(super) const PROTECTED: &str = "protected";
/// Printed before this address is released. The reader must answer with a line.
pub(super) const RELEASING: &str = "releasing";

/// Runs the measurement and prints its result.
pub async fn run(args: &MeasurementArgs) -> anyhow::Result<()> {
    let firewall = Firewall::named(std::slice::from_ref(&args.backend))?;
    let mut backend = (firewall.first().context("no backend")?.create)(&args.state_dir);
    match args.kind {
        MeasurementKind::Conformance => {
            conformance::suite(&mut backend).await;
            Ok(())
        }
        MeasurementKind::RemoveRules => Ok(backend.flush().await?),
        MeasurementKind::Speed => measure_speed(TestResponder::open(backend).await?, args).await,
        MeasurementKind::Prefixes => {
            measure_load(TestResponder::open(backend).await?, Entries::prefixes(args.entries)).await
        }
        MeasurementKind::Load => {
            measure_load(TestResponder::open(backend).await?, Entries::addresses(args.entries, args.always))
                .await
        }
    }
}

/// The enforcer of a responder. It receives entries in the same form as from a cluster.
struct TestResponder {
    enforcer: Enforcer<backend::Firewall>,
    revision: u64,
}

impl TestResponder {
    async fn open(backend: backend::Firewall) -> anyhow::Result<Self> {
        let mut enforcer = Enforcer::new(backend, ResponderMetrics::default());
        enforcer.survey(conformance::now()).await.context("cannot read the firewall")?;
        Ok(Self { enforcer, revision: 0 })
    }

    /// Applies a snapshot, in parts as they arrive. Returns the seconds from the last part until the rules
    /// were read back.
    async fn sync(&mut self, entries: Entries) -> anyhow::Result<f64> {
        self.revision += 1;
        let mut parts = entries.snapshot_parts(self.revision).peekable();
        let mut start = Instant::now();
        while let Some(mut part) = parts.next() {
            part.last = parts.peek().is_none();
            start = Instant::now();
            if self.enforcer.mirror.add_snapshot_part(part)? == MirrorChange::All {
                self.enforcer.mark_all_changed();
            }
        }
        self.enforce().await?;
        Ok(start.elapsed().as_secs_f64())
    }

    /// Applies one change. Returns the milliseconds until it was read back.
    async fn change(&mut self, change: Change) -> anyhow::Result<f64> {
        let delta = Delta {
            previous: self.revision,
            revision: self.revision + 1,
            changes: vec![change],
            ..entries::empty_delta()
        };
        self.revision += 1;
        let start = Instant::now();
        if let MirrorChange::Elements(elements) = self.enforcer.mirror.add_delta(delta)? {
            self.enforcer.mark_changed(elements);
        }
        self.enforce().await?;
        Ok(start.elapsed().as_secs_f64() * 1e3)
    }

    async fn enforce(&mut self) -> anyhow::Result<()> {
        let done = self.enforcer.enforce(conformance::now).await;
        if let Some(missing) = self.enforcer.not_effective().next() {
            bail!("{} is not in force: {}", missing.element, missing.why);
        }
        ensure!(done, "the firewall rejected a transaction");
        Ok(())
    }

    async fn release(mut self) -> anyhow::Result<()> {
        Ok(self.enforcer.backend_mut().flush().await?)
    }
}

async fn measure_speed(mut responder: TestResponder, args: &MeasurementArgs) -> anyhow::Result<()> {
    let first = Entries::addresses(args.entries, args.always);
    let half_replaced = first.clone().half_replaced();
    let sync_s = responder.sync(first).await?;
    if args.always.is_some() {
        report_progress(PROTECTED)?;
    }
    let resync_s = responder.sync(half_replaced).await?;
    let (mut adds, mut deletes) = (Vec::new(), Vec::new());
    for round in 0..args.rounds {
        let entry = entries::extra_entry(round);
        let element = Element { verb: entry.verb, target: entry.target };
        adds.push(responder.change(Change::Put(entry)).await?);
        deletes.push(responder.change(Change::Remove { verb: element.verb, target: element.target }).await?);
    }
    if args.always.is_some() {
        report_progress(RELEASING)?;
    }
    responder.release().await?;
    print(&SpeedFigures {
        sync_s,
        resync_s,
        add: Percentiles::of(&adds).context("no rounds")?,
        delete: Percentiles::of(&deletes).context("no rounds")?,
    })
}

async fn measure_load(mut responder: TestResponder, entries: Entries) -> anyhow::Result<()> {
    let sync_s = responder.sync(entries).await?;
    // During normal operation the memory is what remains after a full verification.
    let drift = responder.enforcer.verify(true, conformance::now).await.drift;
    ensure!(
        drift.is_empty(),
        "the firewall differs from the plan right after the change: {}",
        drift.join("; ")
    );
    let process_id = std::process::id();
    let measured = LoadFigures {
        sync_s,
        resident_mib: round(memory_mib(process_id, "VmRSS")?),
        peak_mib: round(memory_mib(process_id, "VmHWM")?),
    };
    responder.release().await?;
    print(&measured)
}

/// Prints the progress and waits until the reader has answered.
fn report_progress(progress: &str) -> anyhow::Result<()> {
    println!("{progress}");
    let mut answer = String::new();
    std::io::stdin().lock().read_line(&mut answer).context("the reader of the progress has ended")?;
    Ok(())
}

fn print(measured: &impl Serialize) -> anyhow::Result<()> {
    println!("{}", serde_json::to_string(measured)?);
    Ok(())
}
