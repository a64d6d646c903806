//! Countries and networks in events and answers, with a database that is damaged at first.

use crate::cluster::{TIMEOUT, connect, eventually};
use netguard_coordinator::{
    config::Config,
    testing::{self, create_cluster, local_config},
};
use netguard_daemon::drain::Drain;
use netguard_intel::{Geoip, made_up};
use netguard_proto::v1::{
    self, BlockRequest, ExplainRequest, GetStatusRequest, ListDecisionsRequest, ListEventsRequest,
    admin_service_client::AdminServiceClient,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_database_is_a_condition_and_once_repaired_it_locates_sources() {
    netguard_daemon::crypto::install();
    let directory = tempfile::tempdir().unwrap();
    let owner = create_cluster(directory.path()).unwrap();
    let file = directory.path().join("location.db");
    std::fs::write(&file, "<html>").unwrap();
    let config =
        Config { geoip: Geoip::Files(vec![file.clone()]), ..local_config(&directory.path().join("data")) };
    let drain = Drain::new();
    let running = testing::start(&config, &drain).await.unwrap();
    tokio::time::timeout(TIMEOUT, running.readiness.ready()).await.expect("there is no leader");
    let mut admin = AdminServiceClient::new(connect(&owner, &running.agents.to_string()).await);
    let is_reported = || {
        let mut admin = admin.clone();
        async move {
            let status = admin.get_status(GetStatusRequest {}).await.unwrap().into_inner();
            let mut conditions = status.conditions.into_iter().filter_map(|found| found.condition);
            conditions.any(|found| found.name == "geoip.unreadable" && found.what.contains("location.db is"))
        }
    };
    eventually("the status names the file", is_reported).await;

    let networks = [("203.0.113.0/24".parse().unwrap(), "NL", 64_500, "Example")];
    std::fs::write(&file, made_up::database(&networks)).unwrap();
    eventually("the condition ends", || async { !is_reported().await }).await;

    let expected = Some(v1::Location { country: "NL".into(), asn: 64_500, as_name: "Example".into() });
    let request = ExplainRequest { what: "203.0.113.7".into(), brief: false };
    let unknown = admin.explain(request.clone()).await.unwrap().into_inner();
    assert_eq!((unknown.decisions.len(), &unknown.location), (0, &expected));
    let source = unknown.locations.unwrap();
    assert!(source.credit.starts_with("made-up") && source.problem.is_empty(), "{source:?}");

    admin.block(BlockRequest { prefix: "203.0.113.7".into(), ..BlockRequest::default() }).await.unwrap();
    let explained = admin.explain(request).await.unwrap().into_inner();
    assert_eq!(explained.decisions[0].decision.as_ref().unwrap().location, expected);
    let listed = admin.list_decisions(ListDecisionsRequest::default()).await.unwrap().into_inner();
    assert_eq!(listed.decisions[0].location, expected);
    eventually("the event has the location", || async {
        let request = ListEventsRequest { types: vec!["decision".into()], ..ListEventsRequest::default() };
        let events = admin.clone().list_events(request).await.unwrap().into_inner().events;
        events.iter().any(|event| event.json.contains(r#""as_name":"Example","asn":64500,"country":"NL""#))
    })
    .await;
    drain.start();
    running.finished().await.unwrap();
}
