//! Implements `netguard run --test`.
//!
//! Invariant: a fault is what ends `netguard run`. What stops only one component is a warning, so that the service starts.

use crate::{app::Options, console};
use netguard_console::self_test::{check_assistant, check_start};
use netguard_daemon::{ownership, self_test::SelfTestReport};
use netguard_sensor::{capture::InterfaceSelection, config::SensorConfig};
use std::{ffi::OsStr, io, net::SocketAddr, path::Path, time::Duration};
use tokio::time::timeout;

/// Time limit for the answer of a `netguard run` that runs already.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// Checks whether the roles would run. There are no identities to check, since this process creates them itself.
pub(crate) async fn run(options: &Options) -> SelfTestReport {
    let mut report = SelfTestReport::default();
    crate::host_name::check(&options.host_name, &options.alerts, &mut report);
    let sensor = SensorConfig { interfaces: options.interfaces.clone(), ..SensorConfig::default() };
    let selection = InterfaceSelection::new(&options.interfaces).map(|_| options.interfaces.join(", "));
    report.add("interfaces", selection.map_err(Into::into));
    netguard_sensor::self_test::check_interfaces(&sensor, &mut report);
    report.add("data directory", check_data_dir(&options.data_dir));
    netguard_responder::self_test::firewall(options.backend, &mut report).await;
    check_listeners(options, &mut report).await;
    netguard_sensor::logs::check_files(&options.logs, &mut report);
    netguard_coordinator::self_test::check_geoip(&options.geoip, &mut report);
    options.feeds.mistakes().for_each(|mistake| report.warn("feeds", &mistake));
    netguard_relay::self_test::targets(&options.outputs, &options.alerts, &mut report).await;
    netguard_relay::self_test::heartbeat(options.heartbeat.as_ref(), &mut report);
    report
}

fn check_data_dir(data_dir: &Path) -> anyhow::Result<String> {
    ownership::check_writing(data_dir)?;
    if data_dir.exists() {
        ownership::check_access(data_dir)?;
    }
    Ok(data_dir.display().to_string())
}

/// Checks the ports of the coordinator, those for metrics, the decoys, and the console.
async fn check_listeners(options: &Options, report: &mut SelfTestReport) {
    let is_taken = console::check_port(options.listen_agents).is_err_and(|error| is_in_use(&error));
    let is_running = is_taken && answers(options).await;
    let check = |address: SocketAddr| match console::check_port(address) {
        Err(error) if is_running && is_in_use(&error) => Ok(()),
        checked => checked,
    };
    let text = if is_running { "netguard is running, and has them" } else { "they are free" };
    let required = check(options.listen_agents).and_then(|()| check(options.listen_peers));
    let required = required
        .and_then(|()| options.forward_auth.as_ref().map_or(Ok(()), |settings| check(settings.listen)));
    report.add("ports", required.map(|()| text.to_owned()));
    if !options.decoys.is_empty() {
        netguard_decoy::self_test::check_decoys(&options.decoys, is_running, report).await;
    }
    let relay = options.needs_relay().then_some(options.relay_metrics);
    let metrics =
        [options.listen_health, options.sensor_metrics, options.responder_metrics, options.console_metrics];
    for error in metrics.into_iter().chain(relay).filter_map(|address| check(address).err()) {
        report.warn("metrics", &format!("{error:#}"));
    }
    let config = options.console_config(options.listen_agents);
    match check(config.listen).and_then(|()| check_start(&config)) {
        Ok(()) => {
            report.add("console", Ok(format!("listens on {}", config.listen)));
            if let Err(error) = check_assistant(&config) {
                report.warn("assistant", &format!("{error:#}"));
            }
        }
        Err(error) => report.warn("console", &console::describe(&error)),
    }
}

fn is_in_use(error: &anyhow::Error) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::AddrInUse)
}

/// Returns whether the coordinator of this data directory answers at its port. No other one accepts its owner.
async fn answers(options: &Options) -> bool {
    let (server, identity) = (options.listen_agents.to_string(), options.data_dir.join("admin"));
    let before = ["netguard-admin", "--server", &server, "--identity"].map(OsStr::new);
    let arguments = before.into_iter().chain([identity.as_os_str(), OsStr::new("status")]);
    let (mut printed, mut remarks) = (Vec::new(), Vec::new());
    timeout(ANSWER_TIMEOUT, netguard_admin::run(arguments, &mut printed, &mut remarks))
        .await
        .is_ok_and(|code| code == 0)
}
