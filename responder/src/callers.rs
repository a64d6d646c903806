//! Finds the local programs behind this host's signs, and reports them.
//!
//! Invariant: without watches, the kernel has no program or rule for this, and the task does not wake.

mod packet_log;
mod processes;
mod source;
mod tally;
pub mod trace;

use crate::config::{BackendKind, EbpfMode, ResponderConfig};
use netguard_core::sign::Watch;
use netguard_daemon::{drain::Drain, host::owner_of};
use netguard_ebpf::Call;
use netguard_proto::v1::{self, responder_service_client::ResponderServiceClient};
use source::{MAX_CALLS, Source};
use std::{collections::BTreeSet, time::Duration};
use tally::Tally;
use tokio::{
    io::{Interest, unix::AsyncFd},
    sync::watch,
    time::{Instant, sleep, timeout},
};

/// The pause after a reading. A flood then costs at most 8,000 calls a second.
const PAUSE: Duration = Duration::from_millis(250);
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
struct Wanted {
    watches: BTreeSet<Watch>,
    coordinator: Option<ResponderServiceClient>,
}

/// Passes the watches of a subscription on to the task that finds their callers.
#[derive(Debug)]
pub struct Link(watch::Sender<Wanted>);

impl Link {
    pub(crate) fn start(config: &ResponderConfig, drain: &Drain) -> Self {
        let (sender, wanted) = watch::channel(Wanted::default());
        drain.spawn_until_drain(run(wanted, config.ebpf, config.backend));
        Self(sender)
    }

    pub(crate) fn watch(&self, texts: &[String], coordinator: &ResponderServiceClient) {
        let watches: BTreeSet<_> =
            texts.iter().take(Watch::MAX).filter_map(|text| Watch::parse(text)).collect();
        self.0.send_if_modified(|wanted| {
            let has_changed = wanted.watches != watches;
            *wanted = Wanted { coordinator: (!watches.is_empty()).then(|| coordinator.clone()), watches };
            has_changed
        });
    }
}

async fn run(mut wanted: watch::Receiver<Wanted>, mode: EbpfMode, backend: BackendKind) {
    while wanted.changed().await.is_ok() {
        if wanted.borrow().watches.is_empty() {
            continue;
        }
        if let Err(error) = follow(&mut wanted, mode, backend).await {
            let problem = format!("{error:#}");
            tracing::info!(problem, "cannot find the owners of short connections");
            report(&wanted, v1::CallerReport { callers: Vec::new(), problem }).await;
        }
    }
}

/// Reports callers until nothing is watched any more.
async fn follow(
    wanted: &mut watch::Receiver<Wanted>,
    mode: EbpfMode,
    backend: BackendKind,
) -> anyhow::Result<()> {
    let source = tokio::task::spawn_blocking(move || Source::open(mode, backend)).await??;
    #[allow(
        deprecated,
        reason = "the successor is unsafe code, and `Source` owns its descriptor until it is dropped"
    )]
    let mut kernel = AsyncFd::with_interest(source, Interest::READABLE)?;
    let mut tally = Tally::default();
    wanted.mark_changed();
    loop {
        let mut found = Vec::new();
        tokio::select! {
            changed = wanted.changed() => {
                tally.set_watches(wanted.borrow_and_update().watches.clone());
                if changed.is_err() || tally.is_idle() {
                    return Ok(());
                }
                kernel.get_mut().watch(&tally.watched()).await?;
                continue;
            }
            ready = kernel.readable_mut() => {
                let mut ready = ready?;
                let calls = ready.get_inner_mut().take();
                if calls.len() < MAX_CALLS {
                    ready.clear_ready();
                }
                for call in calls {
                    found.extend(tally.add(&call, Instant::now()).iter().map(|watch| describe(watch, &call)));
                }
            }
        }
        for callers in found.chunks(Watch::MAX) {
            if !report(wanted, v1::CallerReport { callers: callers.to_vec(), problem: String::new() }).await {
                tally.forget();
            }
        }
        sleep(PAUSE).await;
    }
}

fn describe(watch: &Watch, call: &Call) -> v1::LocalCaller {
    let program = processes::program_of(call);
    let owner = owner_of(call.user, call.group);
    v1::LocalCaller { watch: watch.to_string(), user: owner.user, unit: owner.unit, program }
}

/// Returns whether a coordinator has accepted the report.
async fn report(wanted: &watch::Receiver<Wanted>, report: v1::CallerReport) -> bool {
    let Some(mut coordinator) = wanted.borrow().coordinator.clone() else { return false };
    matches!(timeout(REPORT_TIMEOUT, coordinator.report_callers(report)).await, Ok(Ok(_)))
}
