//! The model of the made-up fleet, and its record of quality. The real coordinator trains it, on made-up windows.

use super::{
    agents::Agents,
    places::{HOSTS, host_address},
    site::{DEADLINE, POLL_INTERVAL, Site},
};
use crate::{bench::sensor::now, console::visitor::Visitor, fleet::admin_client::AdminClient};
use anyhow::{Context as _, ensure};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    subject::Subject,
};
use netguard_learn::{Batch, ScoredHour, made_up::fleet};
use netguard_proto::v1::{self, preview_request::Change};
use std::{ops::Range, time::Instant};

/// Plays three days of learning and three of the shadow phase, activates the model in the console, and lets it find a host.
pub(super) async fn learn(agents: &Agents, site: &Site) -> anyhow::Result<()> {
    let admin = &site.coordinators.admin;
    let hour = u32::try_from(now().as_secs() / 3_600)?;
    sample(agents, hour - 144..hour - 72).await?;
    wait_for("shadow", admin).await?;
    sample(agents, hour - 72..hour).await?;
    for host in 0..HOSTS {
        let scored = |hour| ScoredHour { version: 1, hour, addresses: 1, highest: Vec::new() };
        agents
            .send_batch(host, Batch { hours: (hour - 72..hour).map(scored).collect(), ..Batch::default() })
            .await?;
    }
    wait_for("ready", admin).await?;
    let operator = Visitor::sign_in(&site.console, admin, "carol", "operator").await?;
    operator.confirm("act=activate-model&what=1").await?;
    wait_for("active", admin).await?;

    let mut finding = EvidenceRecord::new(Subject::Source(host_address(2).into()), now(), now());
    finding.counters.add(Fact::UnusualHour, 1);
    finding.add_destination(host_address(2).into());
    "model 1: peers 340, usually 4; flows 362, usually 23; ports 12, usually 2".clone_into(&mut finding.peer);
    agents.report_record(2, finding).await
}

/// Resolves an alert, and imports a run of the lab. The coordinator measures the rest in its history.
pub(super) async fn add_quality(admin: &AdminClient) -> anyhow::Result<()> {
    let all = v1::ListAlertsRequest { limit: 100, ..Default::default() };
    let alerts = admin.call("alerts", async |mut client| client.list_alerts(all.clone()).await).await?.alerts;
    let id = alerts
        .iter()
        .rfind(|alert| alert.sources > 0 && alert.kind != "model")
        .context("no attack has an alert")?
        .id;
    make(
        Change::ResolveAlert(v1::ResolveAlertRequest {
            id,
            verdict: "real".into(),
            technique: "T1110".into(),
        }),
        admin,
    )
    .await?;
    let figures = [("latency_median", 2.4, 61), ("false_alarms", 0.02, 50), ("technique_confirmed", 0.9, 40)];
    let figures = figures.map(|(measure, value, cases)| v1::QualityFigure {
        measure: measure.into(),
        kind: String::new(),
        value,
        cases,
    });
    make(Change::ImportQuality(v1::ImportQualityRequest { figures: figures.into() }), admin).await
}

async fn make(change: Change, admin: &AdminClient) -> anyhow::Result<()> {
    admin.call(change.rules().method, |client| change.clone().send(client, &[])).await.map(drop)
}

async fn sample(agents: &Agents, hours: Range<u32>) -> anyhow::Result<()> {
    for samples in fleet(12, hours, 6).chunks(Batch::MAX_SAMPLES) {
        agents.send_batch(0, Batch { samples: samples.to_vec(), ..Batch::default() }).await?;
    }
    Ok(())
}

async fn wait_for(state: &str, admin: &AdminClient) -> anyhow::Result<()> {
    let deadline = Instant::now() + DEADLINE;
    loop {
        let models = admin
            .call("models", async |mut client| client.list_models(v1::ListModelsRequest {}).await)
            .await?;
        let found = models.versions.last().map(|version| version.state.as_str());
        if found == Some(state) {
            return Ok(());
        }
        ensure!(
            Instant::now() < deadline && found != Some("refused"),
            "no model is in the state {state}: {models:?}"
        );
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
