//! The steps that `init` and `join` share: settings, identities, and the start of each role.

mod coordinator;
mod further_roles;
mod membership;
mod moving;
mod options;

pub(super) use membership::Intent;
pub(super) use options::SetupOptions;

use super::{
    diagnosis::{Scope, member},
    entering::Caller,
    format::Format,
    host::Host,
    record::Record,
    service::{POLL_EVERY, Service, UNIT, systemctl},
    settings_file,
    state::State,
};
use crate::console::check_port;
use anyhow::Context as _;
use netguard_core::identity::Role;
use netguard_daemon::{
    config::layers::{Written, applied_file},
    drain::Drain,
    ownership, remark, say,
};
use netguard_sensor::{capture::InterfaceSelection, interfaces::default_selection};
use serde_json::{Value, json};
use std::{
    fs::{self, File},
    os::unix::fs::DirBuilderExt as _,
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
    pub(super) intent: Intent,
    pub(super) has_changed: bool,
    options: &'a SetupOptions,
    /// Failures of what the host is protected without.
    warnings: Vec<String>,
    /// The shares that the roles had at the beginning.
    former: Vec<(Role, Written)>,
    lock: File,
}

impl<'a> Setup<'a> {
    /// Checks the options, and waits for any other `init` or `join` on this host.
    pub(super) fn begin(mut host: Host, options: &'a SetupOptions) -> anyhow::Result<Self> {
        options.mail.check().context("the options for mail")?;
        if !host.home.join("setup.lock").exists() {
            ownership::check_writing(&host.home)?;
        }
        let settings_dir = (!host.is_alone()).then_some(&mut host.settings_dir);
        for directory in settings_dir.into_iter().chain([&mut host.home]) {
            let created = fs::DirBuilder::new().recursive(true).mode(0o755).create(&directory);
            created.with_context(|| format!("cannot create {}", directory.display()))?;
            // Another user may have made it first, for instance in /tmp.
            ownership::check_only_root_writes(directory)?;
            // Processes are found by the paths in their arguments.
            if !host.has_units {
                *directory = directory.canonicalize()?;
            }
        }
        let lock = host.lock()?;
        host.load_record();
        let name = options.name_of(&host)?;
        let mut roles = host.roles()?;
        roles.retain(|role| !host.is_alone() && applied_file(&host.role_file(*role)).exists());
        let former = roles.into_iter().filter_map(|role| Some((role, host.applied(role)?))).collect();
        Ok(Self {
            former,
            host,
            name,
            intent: Intent::Keep,
            has_changed: false,
            options,
            warnings: Vec::new(),
            lock,
        })
    }

    /// Makes this a host of a fleet, and applies its settings.
    pub(super) async fn enter(&mut self) -> anyhow::Result<()> {
        self.host.forget_refusal();
        if std::mem::take(&mut self.host.has_lost_record) {
            remark!(
                "host.json is written anew, with the settings in {}.",
                self.host.record.sources.file.display()
            );
        }
        if self.host.has_units {
            super::rights::inherit()?;
        }
        let entered = self.host.enter(Caller::Command).await;
        if entered.is_err() && !self.former.is_empty() {
            self.launch_all().await?;
        }
        self.has_changed |= entered?;
        Ok(())
    }

    /// Returns the share with which a role ran before it got another one.
    fn former_share(&self, role: Role) -> Option<Written> {
        let (_, former) = self.former.iter().find(|(known, _)| *known == role)?;
        Some(former.clone()).filter(|former| self.host.applied(role).as_ref() != Some(former))
    }

    /// Lets all roles that have stopped with new settings run with their former ones, and returns the error to report.
    async fn after_failure(&self, error: anyhow::Error) -> anyhow::Error {
        let mut messages = Vec::new();
        for (role, _) in &self.former {
            let service = self.host.service(*role);
            if let Some(former) = self.former_share(*role)
                && service.has_failed().await
            {
                messages
                    .push(self.host.fall_back(*role, former).await.unwrap_or_else(|why| format!("{why:#}")));
            }
        }
        if messages.is_empty() { error } else { anyhow::anyhow!(messages.join("\n")) }
    }

    /// Changes a setting of a role in the host's file, and returns whether it had another value.
    pub(super) async fn set(&mut self, role: Role, key: &str, value: Value) -> anyhow::Result<bool> {
        self.host.record.sources.options.remove(key);
        self.set_in(&self.host.record.sources.file.clone(), role, key, value).await
    }

    pub(super) async fn set_in(
        &mut self,
        file: &Path,
        role: Role,
        key: &str,
        value: Value,
    ) -> anyhow::Result<bool> {
        if settings_file::get(file, key)? == value {
            return Ok(false);
        }
        settings_file::set(file, key, &value)?;
        self.host.reload(role).await?;
        self.has_changed = true;
        Ok(true)
    }

    /// Lets NetGuard start at each boot.
    pub(super) fn enable(&mut self) {
        if self.host.has_units
            && let Err(error) = systemctl(&["enable", "--quiet", UNIT])
        {
            self.warnings.push(format!("NetGuard does not start at boot: {error:#}"));
        }
    }

    /// Gives a role its directory, and checks what would keep it from starting before a token is used.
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
        if self.host.is_alone() || self.host.has(role)? {
            return Ok(());
        }
        let directory = self.host.directory(role)?;
        ownership::create_private_dir(&directory)
            .with_context(|| format!("cannot create {}", directory.display()))?;
        if role == Role::Coordinator && self.host.has_units {
            super::rights::extend_for_coordinator(&self.host)?;
        }
        if role == Role::Sensor && self.options.interfaces.is_empty() {
            self.select_interfaces().await?;
        }
        if self.host.service(role).pid().is_none() {
            check_port(self.host.health_listener(role)?).with_context(|| {
                format!(
                    "another program has a port of the {role}: stop it, or choose another port under `listen` in {}",
 self.host.record.sources.file.display()
                )
            })?;
        }
        Ok(())
    }

    /// Selects the interfaces with an address, unless the settings select one that is up.
    async fn select_interfaces(&mut self) -> anyhow::Result<()> {
        let selection =
            InterfaceSelection::new(&self.host.sensor()?.interfaces)?.among(&pnet_datalink::interfaces());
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

    /// Starts all roles that may run before any is awaited. The responder comes first, since its stored decisions need no other role.
    pub(super) async fn launch_all(&mut self) -> anyhow::Result<State> {
        let mut roles = self.host.roles()?;
        roles.retain(|role| self.host.service(*role).pid().is_none());
        self.has_changed |= !roles.is_empty();
        if roles.contains(&Role::Responder) {
            self.host.service(Role::Responder).launch().await?;
        }
        let state = self.host.diagnose(Scope::Local).await?.state;
        for role in roles.into_iter().filter(|role| *role != Role::Responder && state.lets_run(*role)) {
            self.host.service(role).launch().await?;
        }
        self.host.note_address();
        Ok(state)
    }

    /// Starts a role unless it runs, and waits until it works.
    pub(super) async fn start(&mut self, role: Role) -> anyhow::Result<()> {
        match self.try_start(role).await {
            Ok(()) => Ok(()),
            Err(error) => Err(self.after_failure(error).await),
        }
    }

    async fn try_start(&mut self, role: Role) -> anyhow::Result<()> {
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
            anyhow::ensure!(service.is_up(), "the {role} has stopped. {}", service.end_of_log());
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
        let Self { host, name, has_changed, options, mut warnings, lock, .. } = self;
        drop(lock);
        if host.has_units
            && let Err(error) = Service::Unit(UNIT.to_owned()).start().await
        {
            warnings.push(format!("{error:#}"));
        }
        host.check_enforcement()?;
        let drain = Drain::on_signals()?;
        let cluster = host.identity(Role::Sensor)?.context("the sensor has no identity")?.spiffe.cluster;
        if let Service::Process { log, .. } = host.service(Role::Sensor)
            && !options.foreground
        {
            let directory = log.parent().unwrap_or(&log).display();
            remark!(
                "NetGuard runs in the background without systemd, with logs in {directory}. `netguard join` starts it after a boot or a crash, and `netguard stop` ends it."
            );
            if host.home == host.settings_dir {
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
            say!("This host is {already}protected as {name}, in the fleet {cluster}.{text}");
        }
        warnings.iter().for_each(|warning| remark!("\nWarning: {warning}"));
        if options.foreground {
            return supervise(&host, &drain).await;
        }
        Ok(())
    }
}

/// Starts the roles again that have ended, and stops all at a signal.
pub(super) async fn supervise(host: &Host, drain: &Drain) -> anyhow::Result<()> {
    while tokio::time::timeout(REPORT_EVERY, drain.started()).await.is_err() {
        // Ended children stay in the process table until they are collected.
        while let Ok(Some(_)) = rustix::process::wait(rustix::process::WaitOptions::NOHANG) {}
        // A command that changes the host stops roles on purpose.
        let lock = File::open(host.home.join("setup.lock"))?;
        let Some(record) = lock.try_lock().ok().and(Record::load(&host.home)) else {
            continue;
        };
        let current = Host { record, ..host.clone() };
        let Ok(diagnosis) = current.diagnose(Scope::Local).await else { continue };
        for role in current.roles().unwrap_or_default() {
            let service = host.service(role);
            if service.pid().is_none() && diagnosis.state.lets_run(role) {
                remark!("The {role} has stopped, and is started again. {}", service.end_of_log());
                service.start().await.unwrap_or_else(|error| remark!("{error:#}"));
            }
        }
    }
    host.stop_roles().await
}
