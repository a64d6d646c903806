//! One real coordinator that has a given past, and its console.

use super::{DAY, past::NODE};
use crate::{
    fleet::{
        Binaries, Telemetry,
        consoles::{self, Console},
        coordinators::Coordinators,
        path_to_string,
    },
    world::World,
};
use anyhow::{Context, ensure};
use netguard_coordinator::history::write_history;
use netguard_core::event::EventRecord;
use netguard_proto::v1;
use serde_json::json;
use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

/// Time limit for a condition, with unoptimised programs on a busy machine.
pub(crate) const DEADLINE: Duration = Duration::from_secs(300);
/// Interval between two checks of a condition, each of which makes the coordinator work.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The running programs. Dropping it ends them, and then the world can have another site.
#[derive(Debug)]
pub(crate) struct Site {
    pub(crate) console: Console,
    pub(crate) coordinators: Coordinators,
}

impl Site {
    /// Starts both. `database` is the content of the location database. Only the control namespace reaches the console.
    pub(crate) async fn start(
        world: &World,
        binaries: &Binaries,
        log: &str,
        database: &[u8],
        events: impl Iterator<Item = EventRecord>,
    ) -> anyhow::Result<Self> {
        for earlier in ["coordinator-1", "owner", "console"] {
            let _ = fs::remove_dir_all(world.scratch().join(earlier));
        }
        let path = world.scratch().join("locations.db");
        fs::write(&path, database).with_context(|| format!("cannot write {}", path.display()))?;
        let (telemetry, settings) =
            (Telemetry::with_log_filter(log), json!({ "geoip": [path_to_string(&path)?] }));
        let prepare = |data_dir: &Path| {
            write_history(data_dir, NODE, events)?;
            anyhow::Ok(())
        };
        let coordinators =
            Coordinators::start_prepared(world, binaries, &telemetry, 1, &settings, prepare).await?;
        let port = consoles::open_port().context("the console has no port")?;
        let console = Console::start(world, binaries, &coordinators.admin, port, log).await?;
        Ok(Self { console, coordinators })
    }

    /// Waits until the report of 30 days has at least this number of decisions, and returns its totals.
    pub(crate) async fn wait_for_report(&self, decisions: u64) -> anyhow::Result<v1::Tally> {
        let period = v1::Period { seconds: (DAY * 30).as_secs(), ..v1::Period::default() };
        let request = v1::GetReportRequest { period: Some(period), ..v1::GetReportRequest::default() };
        let deadline = Instant::now() + DEADLINE;
        loop {
            let report = self.coordinators.admin.call("report", |mut client| {
                let request = request.clone();
                async move { client.get_report(request).await }
            });
            match report.await.map(|report| report.total.unwrap_or_default()) {
                Ok(total) if total.decisions >= decisions => return Ok(total),
                other => ensure!(
                    Instant::now() < deadline,
                    "{decisions} decisions were made, but the report is {other:?}"
                ),
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the URL of a page.
    pub(crate) fn address(&self, path: &str) -> String {
        format!("{}{path}", self.console.url)
    }

    /// Fails if a program has ended.
    pub(crate) fn check(&mut self) -> anyhow::Result<()> {
        self.coordinators.check()?;
        self.console.check()
    }
}
