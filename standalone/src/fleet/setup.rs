//! The steps that `init` and `join` share: settings, identities, and the start of each role.

mod coordinator;
mod membership;
mod moving;
mod options;

pub(super) use membership::member;
pub(super) use options::SetupOptions;

use super::{
    host::Host,
    service::{POLL_EVERY, Service},
    settings_file, single,
    status::Format,
};
use crate::console::check_port;
use anyhow::Context as _;
use netguard_core::identity::Role;
use netguard_daemon::{drain::Drain, ownership, remark, say};
use netguard_sensor::{capture::InterfaceSelection, config::SensorConfig, interfaces::default_selection};
use serde_json::{Value, json};
use std::{
    fs::{self, File},
    os::unix::fs::DirBuilderExt as _,
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
    time::Duration,
};
use tokio::time::{Instant, sleep};

/// Interval of the messages during a wait, and of the checks with `--foreground`.
const REPORT_EVERY: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct Setup<'a> {
    pub(super) host: Host,
    pub(super) name: String,
    pub(super) has_changed: bool,
    options: &'a SetupOptions,
    /// Failures of what the host is protected without.
    warnings: Vec<String>,
    lock: File,
}

impl<'a> Setup<'a> {
    /// Checks the options, and waits for any other `init` or `join` on this host.
    pub(super) fn begin(mut host: Host, options: &'a SetupOptions) -> anyhow::Result<Self> {
        options.mail.check().context("the options for mail")?;
        let name = options.name_of(&host)?;
        let locked = match &host.single {
            Some(single) => single.options.data_dir.clone(),
            None => {
                ownership::check_writing(&host.data_dir)?;
                for directory in [&mut host.data_dir, &mut host.settings_dir] {
                    fs::DirBuilder::new()
                        .recursive(true)
                        .mode(0o755)
                        .create(&directory)
                        .with_context(|| format!("cannot create {}", directory.display()))?;
                    // Another user may have made it first, for instance in /tmp.
                    ownership::check_only_root_writes(directory)?;
                    // Processes are found by the paths in their arguments.
                    *directory = directory.canonicalize()?;
                }
                host.data_dir.clone()
            }
        };
        let lock = File::options().append(true).create(true).mode(0o600).open(locked.join("setup.lock"))?;
        lock.lock()?;
        Ok(Self { host, name, has_changed: false, options, warnings: Vec::new(), lock })
    }

    /// Changes a setting, and returns whether it had another value. The role is stopped first, so that it cannot go on with the old one
    /// after an interruption.
    pub(super) async fn set(&mut self, role: Role, key: &str, value: Value) -> anyhow::Result<bool> {
        let (file, service) = (self.host.settings_file(role), self.host.service(role));
        if settings_file::get(&file, key)? == value {
            return Ok(false);
        }
        let was_running = service.pid().is_some();
        service.stop().await?;
        let written = settings_file::set(&file, key, &value);
        if was_running {
            service.start().await?;
        }
        written?;
        if let Some(single) = &mut self.host.single {
            single.options = single::options_of(&single.invocation)?;
        }
        self.has_changed = true;
        Ok(true)
    }

    /// Gives a role its directory and its configuration file, and checks what would keep it from starting before a token is used.
    pub(super) async fn prepare(&mut self, role: Role) -> anyhow::Result<()> {
        if role == Role::Sensor && !self.options.interfaces.is_empty() {
            let present: Vec<_> = pnet_datalink::interfaces().into_iter().map(|found| found.name).collect();
            for name in InterfaceSelection::new(&self.options.interfaces).context("--interface")?.names() {
                anyhow::ensure!(
                    present.iter().any(|found| found == name),
                    "--interface: there is no interface {name}; there are: {}",
                    present.join(", ")
                );
            }
            self.set(role, "interfaces", json!(self.options.interfaces)).await?;
        }
        if self.host.single.is_some() {
            return Ok(());
        }
        let (file, directory) = (self.host.settings_file(role), self.host.directory(role)?);
        ownership::create_private_dir(&directory)
            .with_context(|| format!("cannot create {}", directory.display()))?;
        if role == Role::Coordinator && !file.exists() {
            self.set(role, "listen", json!({ "health": "127.0.0.1:9443" })).await?;
        }
        if !file.exists() || directory.parent() != Some(Path::new("/var/lib/netguard")) {
            self.set(role, "data_dir", serde_json::to_value(&directory)?).await?;
        }
        if role == Role::Sensor && self.options.interfaces.is_empty() && self.host.identity(role)?.is_none() {
            self.select_interfaces(&file).await?;
        }
        if self.host.service(role).pid().is_none() {
            check_port(self.host.health_listener(role)?).with_context(|| {
                format!(
                    "another program has a port of the {role}: stop it, or choose another port in {}",
                    file.display()
                )
            })?;
        }
        Ok(())
    }

    /// Selects the interfaces with an address, unless the settings select one that is up.
    async fn select_interfaces(&mut self, file: &Path) -> anyhow::Result<()> {
        let selection = InterfaceSelection::new(&settings_file::load::<SensorConfig>(file)?.interfaces)?
            .among(&pnet_datalink::interfaces());
        let mut present = pnet_datalink::interfaces().into_iter().filter(|found| found.is_running());
        if !present.any(|found| selection.selects(&found.name, found.is_loopback())) {
            let found = default_selection();
            anyhow::ensure!(
                !found.is_empty(),
                "no interface to watch, since none has an address: use --interface NAME"
            );
            self.set(Role::Sensor, "interfaces", json!(found)).await?;
        }
        Ok(())
    }

    /// Starts a role unless it runs, and waits until it works.
    pub(super) async fn start(&mut self, role: Role) -> anyhow::Result<()> {
        let service = self.host.service(role);
        if service.pid().is_none() {
            remark!("Starting the {role}.");
            self.has_changed = true;
        }
        if let Err(error) = service.start().await {
            anyhow::bail!("the {role} does not start: {error:#}\n{}", service.end_of_log());
        }
        // It waits for `resume`, as `finish` reports.
        if role == Role::Responder && self.host.emergency_stop()?.is_stopped() {
            return Ok(());
        }
        self.wait_for(role, async || self.host.check(role).await).await
    }

    /// Repeats a check until it succeeds, the role ends, or `--wait` has passed.
    async fn wait_for<T>(&self, role: Role, check: impl AsyncFn() -> anyhow::Result<T>) -> anyhow::Result<T> {
        let (service, started) = (self.host.service(role), Instant::now());
        let hint = match role {
            Role::Coordinator => {
                " (most coordinators have to run, and reach each other at TCP 7443 and 7444 in both directions)"
            }
            _ => "",
        };
        let mut reported = started;
        loop {
            let why = match check().await {
                Ok(found) => return Ok(found),
                Err(why) => why,
            };
            anyhow::ensure!(service.pid().is_some(), "the {role} has stopped. {}", service.end_of_log());
            anyhow::ensure!(
                started.elapsed() < self.options.wait,
                "the {role} does not work yet: {why:#}{hint}. Correct that, and repeat this command. {}",
                service.end_of_log()
            );
            if reported.elapsed() >= REPORT_EVERY {
                remark!("The {role} does not work yet: {why:#}{hint}");
                reported = Instant::now();
            }
            sleep(POLL_EVERY).await;
        }
    }

    /// Prints the result: `text` for people, or `report` for programs. With `--foreground`, returns when the roles have stopped.
    pub(super) async fn finish(self, text: &str, mut report: Value) -> anyhow::Result<()> {
        let Self { host, name, has_changed, options, warnings, lock } = self;
        drop(lock);
        host.check_enforcement()?;
        let drain = Drain::on_signals()?;
        let cluster = host.identity(Role::Sensor)?.context("the sensor has no identity")?.spiffe.cluster;
        if let Service::Process { log, .. } = host.service(Role::Sensor)
            && !options.foreground
        {
            let directory = log.parent().unwrap_or(&log).display();
            remark!(
                "NetGuard runs in the background without systemd, with logs in {directory}. Repeat this command after a boot or a crash; `netguard stop` ends it."
            );
            if options.place.data_dir.is_some() {
                remark!("Other commands find it with --data-dir, or with NETGUARD_DATA_DIR={directory}");
            }
        }
        if options.output == Format::Json {
            report["name"] = json!(name);
            report["cluster"] = json!(cluster);
            report["changed"] = json!(has_changed);
            report["warnings"] = json!(warnings);
            say!("{report:#}");
        } else {
            let already = if has_changed { "" } else { "already " };
            say!(
                "This host is {already}protected as {name}, in the fleet {cluster}.{}",
                netguard_daemon::terminal::for_reader(text)
            );
        }
        warnings.iter().for_each(|warning| remark!("\nWarning: {warning}"));
        if options.foreground {
            return supervise(&host, &drain).await;
        }
        Ok(())
    }
}

/// Starts the roles again that have ended, and stops all at a signal.
async fn supervise(host: &Host, drain: &Drain) -> anyhow::Result<()> {
    let roles = host.roles()?;
    while tokio::time::timeout(REPORT_EVERY, drain.started()).await.is_err() {
        // Ended children stay in the process table until they are collected.
        while let Ok(Some(_)) = rustix::process::wait(rustix::process::WaitOptions::NOHANG) {}
        for &role in &roles {
            let service = host.service(role);
            if service.pid().is_none() {
                remark!("The {role} has stopped, and is started again. {}", service.end_of_log());
                service.start().await.unwrap_or_else(|error| remark!("{error:#}"));
            }
        }
    }
    host.stop().await
}
