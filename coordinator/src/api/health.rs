//! gRPC's health service, which follows the readiness of the coordinator.

use netguard_daemon::{drain::Drain, readiness::Readiness};
use tonic_health::{
    ServingStatus,
    pb::health_server::{Health, HealthServer},
    server::{HealthReporter, health_reporter},
};

/// The name under which the protocol reports the server as a whole.
const WHOLE_SERVER: &str = "";

/// Returns a health service that reports the server and each of `services` as serving while the coordinator is ready.
pub(crate) async fn start(
    mut services: Vec<&'static str>,
    readiness: Readiness,
    drain: &Drain,
) -> HealthServer<impl Health + use<>> {
    let (reporter, server) = health_reporter();
    services.push(WHOLE_SERVER);
    let mut changes = readiness.changes();
    let mut is_serving = readiness.is_ready();
    report(&reporter, &services, is_serving).await;
    let stopping = drain.clone();
    drain.spawn(async move {
        while stopping.unless_draining(changes.changed()).await.is_some() {
            // Each report is a message to all watchers.
            if readiness.is_ready() != is_serving {
                is_serving = !is_serving;
                report(&reporter, &services, is_serving).await;
            }
        }
        report(&reporter, &services, false).await;
    });
    server
}

async fn report(reporter: &HealthReporter, services: &[&str], is_serving: bool) {
    let status = if is_serving { ServingStatus::Serving } else { ServingStatus::NotServing };
    for service in services {
        reporter.set_service_status(service, status).await;
    }
}
