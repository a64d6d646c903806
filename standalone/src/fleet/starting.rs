//! Starts a host that is in a fleet: for `netguard.service`, and for `netguard run`.

use super::{
    address,
    entering::Caller,
    first_host,
    host::{Host, Place},
    old_settings,
    record::Record,
    service::{UNIT, systemctl},
    setup::{Setup, SetupOptions, supervise},
};
use crate::{options::Options, run::Run, sources::HOME};
use clap::Subcommand;
use netguard_daemon::{
    drain::Drain,
    privileges::{Needs, Sandbox, restrict},
    readiness::Readiness,
    remark, say,
    self_test::SelfTestReport,
    service_manager,
};
use std::path::Path;

/// `netguard.service` sets this, since its own steps start and stop the roles.
const IN_UNIT: &str = "NETGUARD_IN_UNIT";
const SYSTEM: Place = Place { data_dir: None };

/// These steps start and stop nothing on a host that is alone.
#[derive(Debug, Subcommand)]
pub(crate) enum UnitStep {
    /// Check and apply the settings, and start the roles
    Start,
    /// Stop the roles, unless a restart would find a mistake in the settings
    Stop,
    /// Convert the settings files of earlier releases
    Convert,
}

impl UnitStep {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        match self {
            Self::Start => {
                old_settings::convert()?;
                let host = Host::settled(&SYSTEM, None, Caller::Service).await?;
                if host.has_units && !host.is_alone() && !host.roles()?.is_empty() {
                    start(host).await?;
                }
            }
            Self::Stop if Record::exists(Path::new(HOME)) => {
                let host = Host::find(&SYSTEM, None)?;
                // There is no job if only the main process has ended.
                let job = systemctl(&["list-jobs", "--no-legend", &format!("{UNIT}.service")])?;
                if job
                    .split_whitespace()
                    .any(|word| word == "stop" || word.ends_with("restart") && host.shares().is_ok())
                {
                    host.stop_roles().await?;
                }
            }
            Self::Stop => {}
            Self::Convert => old_settings::convert()?,
        }
        Ok(())
    }
}

async fn start(host: Host) -> anyhow::Result<Host> {
    let options = SetupOptions::defaults()?;
    Setup::begin(host, &options)?.start_as_service().await
}

/// A host in a fleet, as `netguard run` finds it.
#[derive(Debug)]
pub(crate) struct InFleet(Host);

impl InFleet {
    /// Returns `None` for a host that is alone, and for settings with a mistake, which `netguard run` then reports.
    pub(crate) fn find(run: &Run) -> Option<Self> {
        let sources = run.sources().ok()?;
        let is_plain = run.config.is_none() && run.data_dir.is_none();
        let mut host = if is_plain && Record::exists(Path::new(HOME)) {
            Host::at(None)
        } else {
            Host::with_sources(sources).ok()?
        };
        let is_in_fleet = host.load_record() || host.record.data_dir.join(first_host::FILE).exists();
        // A refused `join` leaves a record, which the unit has deleted by now.
        let was_refused = is_in_fleet
            && !is_in_unit(&host)
            && host.record.pending.is_none()
            && host.roles().is_ok_and(|roles| roles.is_empty());
        if was_refused && (run.self_test.is_requested() || host.forget_fleet().is_ok()) {
            return None;
        }
        is_in_fleet.then_some(Self(host))
    }

    pub(crate) async fn run(self, run: &Run) -> anyhow::Result<()> {
        let Self(mut host) = self;
        if run.self_test.is_requested() {
            take_options(&mut host, run)?;
            let mut report = SelfTestReport::default();
            report.add(
                "settings",
                host.shares().map(|_| format!("{} is valid", host.record.sources.file.display())),
            );
            // In the unit, the roles have tested themselves by now.
            if !is_in_unit(&host)
                && let Ok(options) = Options::new(&host.record.sources)
            {
                netguard_sensor::self_test::check_interfaces(&options.sensor, &mut report);
                if let Some(backend) = host.record.sources.load()?.backend {
                    netguard_responder::self_test::firewall(backend, &mut report).await;
                }
            }
            return run.self_test.print(Ok(report));
        }
        let drain = Drain::on_signals()?;
        if is_in_unit(&host) {
            restrict(Sandbox::On, &Needs::of(Vec::new(), Vec::new()), || true);
            say!(
                "This host is in a fleet, so each role has its own unit: see `netguard status`, and `journalctl -u 'netguard*'`."
            );
            service_manager::report_state(&Readiness::new(), &drain);
            drain.started().await;
            return Ok(());
        }
        host.settle(Caller::Service).await?;
        take_options(&mut host, run)?;
        if !host.has_lost_record {
            host.record.store(&host.home)?;
        }
        let host = start(host).await?;
        service_manager::report_state(&Readiness::new(), &drain);
        say!("NetGuard watches this host as a member of its fleet. `netguard status` shows its roles.");
        if let Some(person) = &run.sign_in {
            match sign_in_link(&host, person).await {
                Ok(link) => say!("This link signs you in once: {link}"),
                Err(error) => remark!("netguard: there is no link to sign in: {error:#}"),
            }
        }
        supervise(&host, &drain).await
    }
}

fn is_in_unit(host: &Host) -> bool {
    host.home == Path::new(HOME) && std::env::var_os(IN_UNIT).is_some()
}

fn take_options(host: &mut Host, run: &Run) -> anyhow::Result<()> {
    let sources = run.sources()?;
    if run.config.is_some() {
        host.record.sources = sources;
    } else {
        host.record.sources.options = sources.options;
    }
    Ok(())
}

async fn sign_in_link(host: &Host, person: &str) -> anyhow::Result<String> {
    let console = address::console_url(&host.console()?, &host.own_address()?)?;
    Ok(host.admin().await?.sign_in_link(&console, Some(person)).await?.unwrap_or_default())
}
