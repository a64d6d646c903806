//! Implements `netguard run --test`.
//!
//! Invariant: a fault is what ends `netguard run`. What stops only one component is a warning, so that the service starts.

use crate::{admin::Admin, console, options::Options};
use netguard_console::self_test::{check_assistant, check_start};
use netguard_daemon::{ownership, self_test::SelfTestReport};
use std::{io, net::SocketAddr, path::Path, time::Duration};
use tokio::time::timeout;

/// Time limit for the answer of a `netguard run` that runs already.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// Checks whether the roles would run. There are no identities to check, since this process creates them itself.
pub(crate) async fn run(options: &Options) -> SelfTestReport {
    let mut report = SelfTestReport::default();
    crate::host_name::check(&options.host_name, &options.relay.alerts, &mut report);
    report.add("interfaces", Ok(options.sensor.interfaces.join(", ")));
    netguard_sensor::self_test::check_interfaces(&options.sensor, &mut report);
    report.add("data directory", check_data_dir(&options.data_dir));
    netguard_responder::self_test::firewall(options.responder.backend, &mut report).await;
    check_listeners(options, &mut report).await;
    netguard_sensor::logs::check_files(&options.sensor.logs, &mut report);
    netguard_coordinator::self_test::check_files(&options.coordinator, &mut report);
    netguard_relay::self_test::targets(&options.relay.outputs, &options.relay.alerts, &mut report).await;
    netguard_relay::self_test::heartbeat(options.relay.heartbeat.as_ref(), &mut report).await;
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
    let is_taken =
        console::check_port(options.coordinator.listen.agents).is_err_and(|error| is_in_use(&error));
    let is_running = is_taken && answers(options).await;
    let check = |address: SocketAddr| match console::check_port(address) {
        Err(error) if is_running && is_in_use(&error) => Ok(()),
        checked => checked,
    };
    let text = if is_running { "netguard is running, and has them" } else { "they are free" };
    let listen = options.coordinator.listen;
    let forward_auth = options.responder.forward_auth.as_ref().map(|settings| settings.listen);
    let required =
        [Some(listen.agents), Some(listen.peers), options.coordinator.bouncer_listen, forward_auth];
    let required = required.into_iter().flatten().try_for_each(check);
    report.add("ports", required.map(|()| text.to_owned()));
    if !options.decoy.decoys.is_empty() {
        netguard_decoy::self_test::check_decoys(&options.decoy.decoys, is_running, report).await;
    }
    let relay = options.relay.has_targets().then_some(options.relay.metrics);
    let metrics = [listen.health, options.sensor.metrics, options.responder.metrics, options.console.metrics];
    for error in metrics.into_iter().chain(relay).filter_map(|address| check(address).err()) {
        report.warn("metrics", &format!("{error:#}"));
    }
    let config = &options.console;
    match check(config.listen).and_then(|()| check_start(config)) {
        Ok(()) => {
            report.add("console", Ok(format!("listens on {}", config.listen)));
            if let Err(error) = check_assistant(config) {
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
    let admin = Admin::new(options.coordinator.listen.agents, options.data_dir.join("admin"));
    timeout(ANSWER_TIMEOUT, admin.run(&["status"])).await.is_ok_and(|answer| answer.is_ok())
}
