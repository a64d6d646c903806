//! Implements `netguard-decoy run --test`, which also tries to escape from the worker's confinement.

use crate::{
    app,
    config::{DecoyConfig, Decoys},
    supervisor::usable_certificate,
    worker::{self, escape::Attempt},
};
use anyhow::ensure;
use netguard_daemon::{ownership, self_test::SelfTestReport};
use netguard_persona::Persona;
use std::{net::TcpListener, time::SystemTime};

pub(crate) async fn run(config: &DecoyConfig) -> SelfTestReport {
    let mut report = SelfTestReport::default();
    report.add("configuration", Ok(app::names(&config.decoys.listen)));
    report.add_identity("identity", app::identity(&config.data_dir), SystemTime::now());
    report.add(
        "data directory",
        ownership::check_access(&config.data_dir).map(|()| config.data_dir.display().to_string()),
    );
    check_decoys(&config.decoys, TcpListener::bind(config.metrics).is_err(), &mut report).await;
    report
}

/// Checks the ports, the certificate and the confinement. Their problems are warnings, since a running decoy reports them too.
pub async fn check_decoys(decoys: &Decoys, may_be_running: bool, report: &mut SelfTestReport) {
    for listener in &decoys.listen {
        let part = format!("decoy {listener}");
        match listener.bind() {
            Ok(_) => report.add(&part, Ok("the port is free".to_owned())),
            Err(_) if may_be_running => report
                .warn(&part, "the port is not free: `netguard decoys` shows whether a running decoy has it"),
            Err(error) => report.warn(&part, &format!("{error:#}")),
        }
    }
    if let Err(error) =
        usable_certificate(decoys, &Persona::new(rand::random(), netguard_evidence::now().as_secs(), None))
    {
        report.warn("decoy https", &format!("{error:#}"));
    }
    match check_confinement().await {
        Ok(refused) => report.add("decoy's worker", Ok(refused)),
        Err(error) => report.warn("decoy's worker", &format!("{error:#}")),
    }
}

async fn check_confinement() -> anyhow::Result<String> {
    let output = worker::command("escape").output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    let mut refused = Vec::new();
    for attempt in serde_json::from_slice::<Vec<Attempt>>(&output.stdout)? {
        ensure!(attempt.refused, "`{}` is not refused: run no decoy on this host", attempt.name);
        refused.push(attempt.name);
    }
    Ok(format!("refused from inside: {}", refused.join(", ")))
}
