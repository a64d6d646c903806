//! A fleet's first week, from its first samples to an explained alert.
//!
//! Only the windows are made up. The coordinator is real, and so are the sensors' scoring, uplink and content.

mod host;

use crate::{
    fleet::POLL_INTERVAL,
    subjects::{Measured, Options},
};
use anyhow::{Context as _, ensure};
use host::Host;
use netguard_coordinator::testing::{create_cluster, local_config, start};
use netguard_daemon::drain::Drain;
use netguard_evidence::now;
use netguard_learn::made_up::Behaviour;
use serde_json::{Value, json};
use std::{ops::Range, path::Path};
use tokio::time::{sleep, timeout};

const HOSTS: u8 = 12;

pub(super) fn measure(_: &Options) -> anyhow::Result<Measured> {
    run(false)
}

pub(super) fn show(_: &Options) -> anyhow::Result<Measured> {
    run(true)
}

fn run(is_shown: bool) -> anyhow::Result<Measured> {
    netguard_daemon::crypto::install();
    let directory = tempfile::tempdir()?;
    tokio::runtime::Runtime::new()?.block_on(with_fleet(directory.path(), is_shown))
}

async fn with_fleet(directory: &Path, is_shown: bool) -> anyhow::Result<Measured> {
    let (drain, mut hosts) = (Drain::new(), Vec::new());
    create_cluster(directory)?;
    let coordinator = start(&local_config(&directory.join("data")), &drain).await?;
    timeout(host::DEADLINE, coordinator.readiness.ready()).await.context("there is no leader")?;
    for number in 0..HOSTS {
        hosts.push(Host::start(number, &coordinator, directory, &drain).await?);
    }
    let (server, identity) = (coordinator.agents.to_string(), directory.join("owner").display().to_string());
    let first_hour = u32::try_from(now().as_secs() / 3_600)? - 7 * 24 - 1;
    let played = Week { hosts, server, identity, first_hour, is_shown }.play().await;
    drain.start();
    coordinator.finished().await?;
    played
}

struct Week {
    hosts: Vec<Host>,
    server: String,
    identity: String,
    first_hour: u32,
    is_shown: bool,
}

impl Week {
    async fn play(mut self) -> anyhow::Result<Measured> {
        self.admin("policy apply --mode enforce").await?;
        self.pass_days(0..1).await?;
        self.wait_for("models", |models| models["days"].as_f64() >= Some(1.0)).await?;
        self.show(
            &format!("Day 1: {HOSTS} made-up hosts send samples. One makes a backup each night."),
            &["models"],
        )
        .await?;

        self.pass_days(1..3).await?;
        self.wait_for("models", |models| models["state"] == "shadow").await?;
        self.show("Day 3: the coordinator has trained a model. Sensors try it silently.", &["models"])
            .await?;
        for host in &mut self.hosts {
            host.wait_for_models(|models| models.shadow.is_some()).await?;
        }

        self.pass_days(3..6).await?;
        self.wait_for("models", |models| models["versions"][0]["state"] == "ready").await?;
        self.show(
            "Day 6: its threshold keeps the budget, and an operator activates it.",
            &["models show 1", "models activate 1"],
        )
        .await?;
        for host in &mut self.hosts {
            host.wait_for_models(|models| models.active.is_some()).await?;
        }

        let false_alarms = self.pass_days(6..7).await?;
        let intruded = self.hosts.get_mut(4).context("there are too few hosts")?;
        let address = intruded.address.to_string();
        let found = intruded.pass_hour(self.first_hour + 7 * 24, Some(Behaviour::Spreading)).await?;
        ensure!(found == 1, "the planted behaviour led to {found} findings");
        self.wait_for("alerts", |alerts| alerts.to_string().contains(&address)).await?;
        let explain = format!("explain {address} --verbose");
        self.show(
            "Day 7: one host begins to connect to many others. Nothing is blocked.",
            &["alerts", &explain, "blocklist"],
        )
        .await?;

        let is_explained = self.admin(&explain).await?.contains("usually");
        let is_stopped = self.admin("blocklist").await?.contains(&address);
        let result = format!("{false_alarms} on its ordinary seventh day, {found} for the planted behaviour");
        Ok(Measured {
            rows: vec![[
                format!("alarms in the first week of {HOSTS} made-up hosts"),
                result,
                "0, and 1".to_owned(),
            ]],
            figures: json!({ "false_alarms": false_alarms, "found": found, "explained": is_explained, "stopped": is_stopped }),
            ok: false_alarms == 0 && is_explained && !is_stopped,
        })
    }

    /// Returns the number of findings.
    async fn pass_days(&mut self, days: Range<u32>) -> anyhow::Result<usize> {
        let mut findings = 0;
        for hour in days.start * 24..days.end * 24 {
            for host in &mut self.hosts {
                findings += host.pass_hour(self.first_hour + hour, None).await?;
            }
        }
        Ok(findings)
    }

    /// Runs commands, and prints them with their output if the week is shown.
    async fn show(&self, title: &str, commands: &[&str]) -> anyhow::Result<()> {
        let mut text = format!("== {title}\n");
        for command in commands {
            text += &format!("\n$ netguard-admin {command}\n{}", self.admin(command).await?);
        }
        if self.is_shown {
            println!("{text}");
        }
        Ok(())
    }

    async fn wait_for(&self, command: &str, holds: impl Fn(&Value) -> bool) -> anyhow::Result<()> {
        let mut last = Value::Null;
        let waiting = async {
            while !holds(&last) {
                sleep(POLL_INTERVAL).await;
                last = serde_json::from_str(&self.admin(&format!("-o json {command}")).await?)?;
            }
            Ok(())
        };
        timeout(host::DEADLINE, waiting).await.with_context(|| format!("`{command}` still shows {last}"))?
    }

    async fn admin(&self, command: &str) -> anyhow::Result<String> {
        let (mut output, mut errors) = (Vec::new(), Vec::new());
        let arguments = ["netguard-admin", "--server", &self.server, "--identity", &self.identity];
        let code =
            netguard_admin::run(arguments.into_iter().chain(command.split(' ')), &mut output, &mut errors)
                .await;
        ensure!(code == 0, "{command}: {}", String::from_utf8_lossy(&errors));
        Ok(String::from_utf8(output)?)
    }
}
