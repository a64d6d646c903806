//! `netguard migrate fail2ban`: shows what it can take over from fail2ban, and carries that out.

use super::{
    format::Format,
    host::{Host, Place},
    question::is_agreed,
    service::POLL_EVERY,
    settings_file,
};
use crate::admin::Admin;
use anyhow::Context as _;
use clap::{Args, Subcommand};
use netguard_core::identity::Role;
use netguard_daemon::say;
use netguard_fail2ban::{Cluster, Plan, ThisHost};
use netguard_sensor::logs::LogsConfig;
use serde::Serialize;
use std::{
    fs, io,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// Time in which a restarted sensor has to work again.
const START_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Subcommand)]
pub(crate) enum Migrate {
    /// Take over jails, ignoreip, bans, ban times and logs; shows its plan first, and does not change fail2ban
    #[command(name = "fail2ban")]
    Fail2ban(Migration),
}

#[derive(Debug, Args)]
pub(crate) struct Migration {
    /// Directory with the settings of fail2ban
    #[arg(long, value_name = "DIR", default_value = "/etc/fail2ban")]
    from: PathBuf,
    /// Carry the plan out without a question
    #[arg(short, long)]
    yes: bool,
    /// Only write the rule packs to this directory; needs no root
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    #[command(flatten)]
    place: Place,
    /// Output format
    #[arg(short, long, value_enum, default_value = "table")]
    output: Format,
}

#[derive(Debug, Default, Serialize)]
struct Report {
    #[serde(flatten)]
    plan: Plan,
    carried_out: bool,
    /// Where the packs were written.
    directory: Option<PathBuf>,
    /// The commands that are left for a coordinator.
    commands: Vec<String>,
    results: Vec<String>,
    failures: Vec<String>,
}

impl Migrate {
    /// Errors: the settings cannot be read, or a step failed. The other steps are carried out then.
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let Self::Fail2ban(migration) = self;
        let report = migration.run().await?;
        match migration.output {
            Format::Table => {
                say!("{}", [report.results.as_slice(), report.commands.as_slice()].concat().join("\n"))
            }
            Format::Json => say!("{:#}", serde_json::to_value(&report)?),
        }
        anyhow::ensure!(report.failures.is_empty(), "these steps failed:\n{}", report.failures.join("\n"));
        Ok(())
    }
}

impl Migration {
    async fn run(&self) -> anyhow::Result<Report> {
        if let Some(out) = &self.out {
            let plan = self.show_plan(&Cluster::default())?;
            anyhow::ensure!(
                !plan.packs.iter().any(|pack| out.join(&pack.name).join("scenarios").exists()),
                "{} has these packs in the form of 0.4.0, and both would count: name a new directory",
                out.display()
            );
            write(out, plan.pack_files())?;
            let results = vec![format!(
                "Packs written to {}: {}. Nothing else was changed.",
                out.display(),
                plan.packs.len()
            )];
            return Ok(Report { plan, directory: Some(out.clone()), results, ..Report::default() });
        }
        let found = self.find_host().await;
        let unknown = Cluster::default();
        let plan = self.show_plan(found.as_ref().map_or(&unknown, |(_, _, cluster)| cluster))?;
        let mut report = Report { plan, ..Report::default() };
        match found {
            Err(why) if self.yes => return Err(why),
            Err(why) => report
                .results
                .push(format!("Nothing was changed, and the plan cannot be carried out yet: {why:#}")),
            Ok((mut host, admin, _)) if self.is_confirmed()? => {
                report.carry_out(&mut host, admin.as_ref()).await?
            }
            Ok(_) => report.results.push("Nothing was changed. Add --yes to carry this plan out.".to_owned()),
        }
        Ok(report)
    }

    /// Returns this host, and on a coordinator its owner and the state of the cluster.
    async fn find_host(&self) -> anyhow::Result<(Host, Option<Admin>, Cluster)> {
        let host = Host::find(&self.place, None)?;
        if !host.require_roles()?.contains(&Role::Coordinator) {
            return Ok((host, None, Cluster::default()));
        }
        let admin = host.admin().await?;
        let cluster = Cluster {
            policy: admin.json(&["policy", "show"]).await?,
            allowlist: admin.json(&["allowlist", "list"]).await?,
            blocklist: admin.json(&["blocklist", "--limit", "0"]).await?,
        };
        Ok((host, Some(admin), cluster))
    }

    fn show_plan(&self, cluster: &Cluster) -> anyhow::Result<Plan> {
        let plan = netguard_fail2ban::plan(&ThisHost(self.from.clone()), cluster).with_context(|| {
            format!("cannot read the settings of fail2ban in {} (--from)", self.from.display())
        })?;
        if self.output == Format::Table {
            say!("{plan}");
        }
        Ok(plan)
    }

    fn is_confirmed(&self) -> io::Result<bool> {
        Ok(self.yes
            || self.output == Format::Table
                && is_agreed("Carry this plan out? New logs restart the sensor.")?)
    }
}

impl Report {
    async fn carry_out(&mut self, host: &mut Host, admin: Option<&Admin>) -> anyhow::Result<()> {
        let directory = host.home.join("fail2ban");
        for earlier in
            self.plan.packs.iter().map(|pack| directory.join(&pack.name)).filter(|pack| pack.exists())
        {
            fs::remove_dir_all(&earlier).with_context(|| format!("cannot replace {}", earlier.display()))?;
        }
        write(&directory, self.plan.files())?;
        if let Some(admin) = admin {
            for command in self.plan.commands(&directory) {
                let words: Vec<&str> = command.iter().map(String::as_str).collect();
                self.record(&words.join(" "), admin.run(&words).await);
            }
        } else {
            self.commands = self.plan.shell_commands();
        }
        let added = add_logs(host, &self.plan).await;
        self.record("logs", added);
        if !self.commands.is_empty() {
            self.results.push(format!(
                "This host is no coordinator. Copy {} to one, and run in the copy:",
                directory.display()
            ));
        }
        (self.carried_out, self.directory) = (true, Some(directory));
        Ok(())
    }

    fn record(&mut self, step: &str, result: anyhow::Result<String>) {
        match result {
            Ok(printed) => self.results.push(format!("{step}: {printed}")),
            Err(why) => self.failures.push(format!("{step}: {why:#}")),
        }
    }
}

/// Lists the logs of the plan in the sensor's settings, and restarts a running sensor if any is new.
async fn add_logs(host: &mut Host, plan: &Plan) -> anyhow::Result<String> {
    let file = host.file_with(Role::Sensor, "logs");
    let Some(logs) = plan.added_to(&settings_file::get(&file, "logs")?) else {
        return Ok("nothing changes".to_owned());
    };
    anyhow::ensure!(
        host.roles()?.contains(&Role::Sensor),
        "this host has no sensor: `netguard join` adds one"
    );
    serde_json::from_value::<LogsConfig>(logs.clone())?.check()?;
    settings_file::set(&file, "logs", &logs)?;
    let service = host.service(Role::Sensor);
    if service.pid().is_none_or(|pid| pid.is_init()) {
        return Ok(format!("added to {}; they are read from the next start", file.display()));
    }
    host.reload(Role::Sensor).await?;
    service.remark_background();
    let started = Instant::now();
    while let Err(why) = host.check(Role::Sensor).await {
        anyhow::ensure!(
            started.elapsed() < START_TIMEOUT,
            "the sensor does not work: {why:#}. {}",
            service.end_of_log()
        );
        tokio::time::sleep(POLL_EVERY).await;
    }
    Ok(format!("added to {}, and the sensor was restarted", file.display()))
}

fn write(directory: &Path, files: Vec<(PathBuf, String)>) -> anyhow::Result<()> {
    for (path, text) in files {
        let file = directory.join(path);
        let written =
            fs::create_dir_all(file.parent().unwrap_or(directory)).and_then(|()| fs::write(&file, text));
        written.with_context(|| format!("cannot write {}", file.display()))?;
    }
    Ok(())
}
