//! Spare ports, and ports that other programs hold.

use super::*;
use crate::supervisor::{held_ports::HeldPorts, listeners::Listeners};
use netguard_testkit::{
    network::{self, Network},
    requirements::has_root,
};

async fn changes(
    listeners: &mut Listeners,
    attacked: &[(u32, u32)],
    requested: &[(&str, u32, bool)],
) -> Vec<String> {
    let fleet = v1::DecoyInstruction {
        attacked: attacked.iter().map(|&(port, sources)| v1::AttackedPort { port, sources }).collect(),
        requested: requested
            .iter()
            .map(|&(protocol, port, open)| v1::RequestedPort { protocol: protocol.to_owned(), port, open })
            .collect(),
        ..Default::default()
    };
    let changes = listeners.adapt(&fleet).await;
    changes
        .iter()
        .map(|change| format!("{}{}:{}", if change.open { '+' } else { '-' }, change.protocol, change.port))
        .collect()
}

#[tokio::test(start_paused = true)]
async fn only_free_spare_ports_follow_attacks_and_they_close_again() {
    if !has_root() {
        return;
    }
    let mut hosts = Network::default();
    network::enter(&hosts.add_host("decoy")).unwrap();
    let _real = TcpListener::bind("0.0.0.0:2222").unwrap();
    let listeners = &mut Listeners::new(
        Vec::new(),
        [2222, 2323].into_iter().chain(8000..8020).collect(),
        mpsc::channel(1).0,
    );
    assert_eq!(
        changes(listeners, &[(22, 900), (2222, 50), (2323, 10), (8000, 4)], &[("ftp", 21, true)]).await,
        ["+telnet:2323"]
    );
    assert!(TcpListener::bind("0.0.0.0:2323").is_err());

    let hours = |hours: u64| advance(Duration::from_secs(hours * 3_600));
    hours(23).await;
    listeners.count_contact("telnet:2323".parse().unwrap());
    hours(23).await;
    assert_eq!(changes(listeners, &[], &[]).await, [""; 0]);
    hours(1).await;
    assert_eq!(changes(listeners, &[], &[]).await, ["-telnet:2323"]);
    assert!(TcpListener::bind("0.0.0.0:2323").is_ok());

    assert_eq!(changes(listeners, &[], &[("ssh", 2323, true)]).await, ["+ssh:2323"]);
    assert_eq!(changes(listeners, &[], &[("ftp", 2323, true)]).await, ["-ssh:2323", "+ftp:2323"]);
    assert_eq!(changes(listeners, &[(2323, 10)], &[("ftp", 2323, false)]).await, ["-ftp:2323"]);
    assert_eq!(
        changes(listeners, &(8000..8020).map(|port| (port, 10)).collect::<Vec<_>>(), &[]).await.len(),
        8
    );
}

#[test]
fn the_port_of_a_real_service_is_not_taken_by_starting_first_after_a_boot() {
    let (directory, real) = (tempfile::tempdir().unwrap(), TcpListener::bind("127.0.0.77:0").unwrap());
    let listener: Listener = format!("mysql:{}", real.local_addr().unwrap()).parse().unwrap();
    let start = || {
        let mut held = HeldPorts::read(directory.path());
        let bound = held.bind(&listener).map(drop).map_err(|error| error.to_string());
        held.save();
        bound
    };
    assert!(start().unwrap_err().contains("in use by another program"));
    drop(real);
    let file = directory.path().join("held-ports");
    std::fs::write(&file, format!("earlier-{}", std::fs::read_to_string(&file).unwrap())).unwrap();
    assert!(start().unwrap_err().contains("before this host started"));
    netguard_testkit::waiting::wait_until("a restart takes the port", || start().is_ok());
}
