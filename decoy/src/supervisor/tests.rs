//! The tests play the worker, honest or taken over. Their clients are real sockets on loopback with made-up addresses.

mod limits;
mod ports;

use super::{child::Handover, listeners::Accepted, records::files_in, sessions::Sessions, setup::Setup};
use crate::{
    config::{Decoys, KeepFiles, Listener},
    secret::Secret,
};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    honeytoken::{Honeytokens, digest},
    net::Prefix,
};
use netguard_daemon::metrics::DropCounters;
use netguard_evidence::{EvidenceQueue, UplinkUpdate};
use netguard_persona::Observation;
use netguard_proto::v1::{self, agent_event::Of};
use std::{
    io::{ErrorKind, Read as _},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::{sync::mpsc, time::advance};

const STRANGER: &str = "203.0.113.5";
const USER: &str = "abcdefgh23456722";
const LINK: &str = "abcdefgh234567abcdefgh234567abcd";

struct Decoy {
    sessions: Sessions,
    directory: tempfile::TempDir,
    listener: TcpListener,
    updates: mpsc::Receiver<UplinkUpdate>,
    handovers: mpsc::Receiver<Handover>,
    /// The decoy's ends of the connections that it has accepted.
    served: Vec<Weak<TcpStream>>,
    dropped: DropCounters,
    records: Vec<EvidenceRecord>,
    events: Vec<Of>,
}

impl Decoy {
    /// It has space for 40 sessions.
    fn new() -> Self {
        let (directory, (queue, updates)) =
            (tempfile::tempdir().unwrap(), EvidenceQueue::new(DropCounters::unregistered()));
        let decoys = Decoys { keep_files: KeepFiles::On, ..Decoys::default() };
        let setup =
            Setup { name: Some("d1".to_owned()), ..Setup::new(decoys, directory.path().to_owned(), queue) };
        let (handing_over, handovers) = mpsc::channel(40);
        let mut sessions = Sessions::new(&setup, Secret::open(directory.path()).unwrap(), handing_over);
        let network = |text: &str| vec![text.parse::<Prefix>().unwrap().into()];
        sessions.sources.learn(&v1::DecoyInstruction {
            own_networks: network("10.0.0.0/8"),
            exempt: network("198.51.100.0/24"),
            ..Default::default()
        });
        sessions.honeytokens =
            Arc::new(Honeytokens::new([digest(USER.as_bytes())], [digest(LINK.as_bytes())]));
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        Self {
            sessions,
            directory,
            listener,
            updates,
            handovers,
            served: Vec::new(),
            dropped: setup.metrics.dropped,
            records: Vec::new(),
            events: Vec::new(),
        }
    }

    /// Returns the client's socket. Connections are numbered from 1.
    fn connect(&mut self, source: &str, protocol: &str) -> TcpStream {
        let client = TcpStream::connect(self.listener.local_addr().unwrap()).unwrap();
        let listener: Listener = format!("{protocol}:192.0.2.1").parse().unwrap();
        let (socket, peer) =
            (self.listener.accept().unwrap().0, SocketAddr::new(source.parse().unwrap(), 40_000));
        self.sessions.accept(Accepted { listener, socket, peer, local: listener.address });
        while let Ok((_, socket)) = self.handovers.try_recv() {
            self.served.push(socket);
        }
        client
    }

    async fn pass(&mut self, seconds: u64) {
        for _ in 0..seconds {
            advance(Duration::from_secs(1)).await;
            self.sessions.end_second();
            self.sessions.end_interval();
        }
    }

    /// Returns the evidence that was sent since the last call, in words.
    fn sent(&mut self) -> Vec<String> {
        self.records.clear();
        while let Ok(update) = self.updates.try_recv() {
            self.records.extend(update.records);
            self.events.extend(update.events.into_iter().filter_map(|event| event.of));
        }
        let words = |record: &EvidenceRecord| {
            record.counters.iter().fold(record.subject.to_string(), |text, (fact, count)| {
                format!("{text} {}={count}", fact.name())
            })
        };
        self.records.iter().map(words).collect()
    }

    fn written(&mut self) -> String {
        self.sessions.end_interval();
        files_in(&self.directory.path().join("records"))
            .iter()
            .map(|(path, _)| std::fs::read_to_string(path).unwrap())
            .collect()
    }
}

fn login(user: &str, password: &str) -> Observation {
    Observation::Login { user: user.to_owned(), password: password.to_owned(), accepted: true }
}

fn command(input: &str) -> Observation {
    Observation::Command { input: input.to_owned() }
}

fn request(line: &str, harmless: bool) -> Observation {
    Observation::Request { line: line.to_owned(), content: String::new(), harmless }
}

fn is_open(mut client: &TcpStream) -> bool {
    client.set_nonblocking(true).unwrap();
    client.read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}

#[track_caller]
fn ends(client: &TcpStream) {
    netguard_testkit::waiting::wait_until("the other side hangs up", || !is_open(client));
}

#[tokio::test(start_paused = true)]
async fn a_password_is_sent_at_once_and_recorded_with_the_names_of_cowrie() {
    let mut decoy = Decoy::new();
    let _client = decoy.connect(STRANGER, "ssh");
    decoy
        .sessions
        .observe(1, Observation::OfferedKey { user: "root".to_owned(), fingerprint: "SHA256:x".to_owned() });
    assert_eq!(decoy.sent(), [""; 0]);
    decoy.sessions.observe(1, login("root", "123456"));
    assert_eq!(decoy.sent(), ["203.0.113.5 decoy_contact=1 decoy_act=1"]);

    decoy.sessions.observe(1, command("id"));
    decoy.sessions.close(1);
    let records: Vec<serde_json::Value> = decoy.written().lines().map(|line| line.parse().unwrap()).collect();
    let names: Vec<_> = records.iter().map(|record| record["eventid"].as_str().unwrap()).collect();
    assert_eq!(
        names,
        ["session.connect", "client.fingerprint", "login.success", "command.input", "session.closed"]
            .map(|name| format!("cowrie.{name}"))
    );
    assert_eq!([&records[2]["src_ip"], &records[2]["password"]], [STRANGER, "123456"]);
    assert_eq!(netguard_persona::Sessions::default().read(decoy.written().as_bytes()).unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_was_taken_over_accuses_only_sources_that_are_connected() {
    let mut decoy = Decoy::new();
    let [_attacker, gone, closed] =
        [STRANGER, "203.0.113.6", "203.0.113.7"].map(|source| decoy.connect(source, "telnet"));
    // It hides the end of one connection, and claims the end of another.
    drop(gone);
    // The paused clock does not wait until the kernel has delivered that end.
    ends(&decoy.served[1].upgrade().unwrap());
    decoy.sessions.close(3);
    ends(&closed);
    decoy.pass(60).await;
    decoy.sent();

    let victim = "192.0.2.99";
    for connection in (0..100).chain([u64::MAX]) {
        decoy.sessions.observe(connection, login(victim, &format!("\"}}\n{{\"src_ip\":\"{victim}\"}}")));
        decoy.sessions.observe(connection, Observation::Forward { host: victim.to_owned(), port: 22 });
    }
    for line in decoy.written().lines() {
        assert_ne!(line.parse::<serde_json::Value>().unwrap()["src_ip"], victim);
    }
    assert_eq!(decoy.sent(), ["203.0.113.5 decoy_act=1"; 2]);
    assert_eq!(decoy.dropped.get("decoy", "unknown_connection"), 200);
}

#[tokio::test(start_paused = true)]
async fn a_browser_touches_one_decoy_and_a_web_login_is_one_act() {
    let mut decoy = Decoy::new();
    let _clients = ["https", "http"].map(|protocol| decoy.connect(STRANGER, protocol));
    decoy.sessions.observe(1, request("GET /", true));
    decoy.sessions.observe(2, request(&format!("GET /?from-a-foreign-page={USER}"), true));
    decoy.pass(3).await;
    assert_eq!(decoy.sent(), ["203.0.113.5 decoy_contact=2"]);
    assert_eq!(decoy.records[0].objects_mut(Fact::DecoyContact).count(), 1);

    decoy.sessions.observe(1, request("GET /admin", false));
    decoy.sessions.observe(1, login("admin", "admin"));
    decoy.pass(1).await;
    assert_eq!(decoy.sent(), ["203.0.113.5 decoy_act=1"]);
}

#[tokio::test(start_paused = true)]
async fn an_opened_link_is_no_evidence_also_after_it_was_revoked() {
    let mut decoy = Decoy::new();
    let _clients = [STRANGER, STRANGER, "203.0.113.6"].map(|source| decoy.connect(source, "http"));
    decoy.sessions.observe(1, request(&format!("GET /s/{LINK}"), false));
    decoy.sessions.observe(2, request("GET /favicon.ico", true));
    decoy.sessions.honeytokens = Arc::default();
    decoy.sessions.observe(3, request(&format!("GET /s/{LINK}"), false));
    decoy.pass(5).await;
    assert_eq!(decoy.sent(), [""; 0]);
    assert_eq!(decoy.events.iter().filter(|event| matches!(event, Of::Honeytoken(_))).count(), 1);
}

#[tokio::test(start_paused = true)]
async fn honeytokens_and_the_passwords_of_colleagues_are_stored_nowhere() {
    let mut decoy = Decoy::new();
    let _clients = [STRANGER, "10.1.2.3"].map(|source| decoy.connect(source, "ssh"));
    decoy.sessions.observe(1, login(&format!("backup_{USER}"), "planted-password"));
    decoy.sessions.observe(2, login("ops", "real-password"));
    assert_eq!(
        decoy.sent(),
        ["203.0.113.5 decoy_contact=1 honeytoken=1", "10.1.2.3 decoy_contact=1 decoy_act=1"]
    );
    decoy.pass(1).await;
    decoy.sent();
    for stored in [decoy.written(), format!("{:?}", decoy.events)] {
        assert!(stored.contains("(honeytoken)") && stored.contains("digest:"), "{stored}");
        assert!(!stored.contains(USER) && !stored.contains("-password"), "{stored}");
    }
}

#[tokio::test(start_paused = true)]
async fn scanners_and_gateways_are_only_recorded() {
    let mut decoy = Decoy::new();
    decoy.sessions.sources.gateways = vec!["192.0.2.254".parse().unwrap()];
    for (connection, source) in (1..).zip(["198.51.100.7"; 12].into_iter().chain(["192.0.2.254"])) {
        let _client = decoy.connect(source, "ftp");
        decoy.sessions.observe(connection, login("root", "root"));
    }
    assert_eq!(decoy.written().matches("cowrie.login").count(), 13);
    assert_eq!(decoy.sent(), [""; 0]);
    let frequent: Vec<_> =
        decoy.sessions.sources.frequent().iter().map(|source| (source.gateway, source.connections)).collect();
    assert_eq!(frequent, [(true, 1), (false, 12)]);
}
