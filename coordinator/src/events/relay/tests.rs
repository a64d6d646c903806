//! Tests the relay with sockets that stand in for journald and syslog servers.

use super::{
    ReceiverMetrics, Relay, Syslog, log_record,
    receiver::{Format, Receiver},
};
use crate::{
    events::WatchedEvent,
    history::{Cursor, EmittedEvent},
};
use netguard_core::{
    decision::{DecisionId, Verb},
    event::{Event, EventContext, EventDecision, EventId, EventRecord, ExpireEvent, LostEvent, UnblockEvent},
    location::Location,
    time::Timestamp,
};
use netguard_daemon::{metrics::DropCounters, syslog::SendError};
use netguard_testkit::waiting::eventually;
use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tokio::{
    io::AsyncReadExt as _,
    net::{TcpListener, TcpStream, UdpSocket, UnixDatagram},
    time::timeout,
};

/// Much longer than needed, for loaded machines.
const PATIENCE: Duration = Duration::from_secs(180);

fn event(event_type: &str, target: &str) -> WatchedEvent {
    let decision = EventDecision {
        ports: None,
        id: Some(DecisionId(0xabc)),
        verb: Verb::Block,
        target: target.to_owned().into(),
        origin: None,
        expires_at: None,
        details: None,
    };
    let event = match event_type {
        "lost" => Event::Lost(LostEvent { what: target.to_owned(), count: None }),
        "expire" => Event::Expire(ExpireEvent::Decision(decision)),
        _ => {
            let lifted_because = Some("two\nlines \"quoted\" ]".to_owned());
            Event::Unblock(UnblockEvent { decision, lifted_because, location: Location::default() })
        }
    };
    assert_eq!(event.event_type(), event_type);
    let at = Timestamp::from_micros(1_700_000_000_123_456);
    let record = EventRecord::new(at, EventContext::default(), event);
    let id = EventId::Replicated { log_index: 41, number: 2 };
    let event = Arc::new(EmittedEvent::new(Some(id), record));
    WatchedEvent { cursor: "1.0".parse().unwrap(), event }
}

fn relay(receiver: Receiver, types: &[&str]) -> Relay {
    Relay {
        receiver,
        types: types.iter().map(|name| (*name).to_owned()).collect(),
        is_emitter: Box::new(|| true),
        metrics: ReceiverMetrics {
            sent: Default::default(),
            unavailable: Default::default(),
            dropped: DropCounters::unregistered(),
        },
        position: Cursor::default(),
        store: None,
    }
}

async fn datagram(socket: &UnixDatagram) -> Vec<u8> {
    let mut bytes = vec![0; 65_536];
    let length = timeout(PATIENCE, socket.recv(&mut bytes)).await.expect("nothing was received").unwrap();
    bytes.truncate(length);
    bytes
}

/// Decodes a datagram as journald does: names and values, in order.
fn fields(mut datagram: &[u8]) -> Vec<(String, String)> {
    let mut fields = Vec::new();
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    while !datagram.is_empty() {
        let end = datagram.iter().position(|byte| *byte == b'\n').unwrap();
        let (line, rest) = (&datagram[..end], &datagram[end + 1..]);
        if let Some(equals) = line.iter().position(|byte| *byte == b'=') {
            fields.push((text(&line[..equals]), text(&line[equals + 1..])));
            datagram = rest;
        } else {
            let length = usize::try_from(u64::from_le_bytes(rest[..8].try_into().unwrap())).unwrap();
            fields.push((text(line), text(&rest[8..8 + length])));
            assert_eq!(rest[8 + length], b'\n');
            datagram = &rest[8 + length + 1..];
        }
    }
    fields
}

#[tokio::test]
async fn journald_gets_fields_to_search_by() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("socket");
    let journal = UnixDatagram::bind(&path).unwrap();
    let events = [event("expire", "x"), event("unblock", "192.0.2.7"), event("lost", "x")];
    let mut only = relay(Receiver::journald_at(&path), &["unblock"]);
    let sent = only.metrics.sent.clone();
    only.send_all(tokio_stream::iter(events)).await;
    assert_eq!(only.position, "1.0".parse().unwrap(), "also behind events that are not selected");
    let expected = [
        ("MESSAGE", "unblock: block 192.0.2.7 (two\\nlines \"quoted\" ])"),
        ("PRIORITY", "6"),
        ("SYSLOG_IDENTIFIER", "netguard"),
        ("SYSLOG_TIMESTAMP", "2023-11-14T22:13:20.123456Z"),
        ("NETGUARD_EVENT", "unblock"),
        ("NETGUARD_SUBJECT", "192.0.2.7"),
        ("NETGUARD_EVENT_ID", "41.2"),
        ("NETGUARD_SRC_IP", "192.0.2.7"),
        ("NETGUARD_DECISION", "00000000000000000000000000000abc"),
        ("NETGUARD_LIFTED_BECAUSE", "two\nlines \"quoted\" ]"),
        ("NETGUARD_TARGET", "192.0.2.7"),
        ("NETGUARD_VERB", "block"),
    ];
    let expected = expected.map(|(name, value)| (name.to_owned(), value.to_owned()));
    assert_eq!(fields(&datagram(&journal).await), expected);
    let lost = fields(&datagram(&journal).await);
    assert!(
        lost.contains(&("NETGUARD_EVENT".into(), "lost".into())),
        "sent whatever the selected types: {lost:?}"
    );
    assert_eq!(sent.get(), 2);
}

#[tokio::test]
async fn syslog_gets_structured_data() {
    let server = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let to = Syslog::Udp(server.local_addr().unwrap().to_string());
    let mut receiver = Receiver { format: Format::Syslog { host: "web 1".into() }, ..Receiver::syslog(to) };
    receiver.send(&log_record(&event("unblock", "192.0.2.7").event)).await.unwrap();
    let mut bytes = vec![0; 65_536];
    let length = timeout(PATIENCE, server.recv(&mut bytes)).await.unwrap().unwrap();
    let process = std::process::id();
    assert_eq!(
        std::str::from_utf8(&bytes[..length]).unwrap(),
        format!(
            "<30>1 2023-11-14T22:13:20.123456Z web1 netguard {process} unblock [netguard@32473 event=\"unblock\" \
             subject=\"192.0.2.7\" event_id=\"41.2\" src_ip=\"192.0.2.7\" \
             decision=\"00000000000000000000000000000abc\" lifted_because=\"two lines \\\"quoted\\\" \\]\" \
             target=\"192.0.2.7\" verb=\"block\"] unblock: block 192.0.2.7 (two\\nlines \"quoted\" ])"
        )
    );
}

/// Reads one message with its length prefix.
async fn framed(stream: &mut TcpStream) -> String {
    let mut length = String::new();
    loop {
        match timeout(PATIENCE, stream.read_u8()).await.expect("nothing was received").unwrap() {
            b' ' => break,
            digit => length.push(digit.into()),
        }
    }
    let mut message = vec![0; length.parse().unwrap()];
    stream.read_exact(&mut message).await.unwrap();
    String::from_utf8(message).unwrap()
}

#[tokio::test]
async fn events_after_a_restart_of_the_syslog_server_arrive() {
    let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut receiver = Receiver::syslog(format!("tcp://{}", server.local_addr().unwrap()).parse().unwrap());
    for target in ["192.0.2.1", "192.0.2.2"] {
        let record = log_record(&event("unblock", target).event);
        receiver.send(&record).await.unwrap();
        let mut stream = server.accept().await.unwrap().0;
        assert!(framed(&mut stream).await.contains(&format!("target=\"{target}\"")));
        drop(stream);
        // Wait until the end of the connection has arrived.
        timeout(PATIENCE, async {
            while receiver.sender.check_connection().is_ok() {
                tokio::task::yield_now().await;
            }
        })
        .await
        .unwrap();
    }
}

#[tokio::test]
async fn the_relay_waits_for_an_unavailable_receiver() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("log");
    let mut relay = relay(Receiver::syslog(Syslog::Unix(path.clone())), &[]);
    let counts = relay.metrics.clone();
    let events = tokio_stream::iter([event("expire", "a"), event("unblock", "b")]);
    let running = tokio::spawn(async move { relay.send_all(events).await });
    eventually("the receiver is reported as unavailable", || counts.unavailable.get() == 1).await;
    let server = UnixDatagram::bind(&path).unwrap();
    for target in ["a", "b"] {
        let message = String::from_utf8(datagram(&server).await).unwrap();
        assert!(message.contains(&format!("target=\"{target}\"")), "{message}");
    }
    running.await.unwrap();
    assert_eq!((counts.unavailable.get(), counts.sent.get()), (0, 2));
}

#[tokio::test]
async fn a_former_leader_leaves_the_events_to_the_new_one() {
    let is_leader = Arc::new(AtomicBool::new(true));
    let is_emitter = is_leader.clone();
    let receiver = Receiver::journald_at(Path::new("/nowhere/socket"));
    let mut relay =
        Relay { is_emitter: Box::new(move || is_emitter.load(Ordering::Relaxed)), ..relay(receiver, &[]) };
    let counts = relay.metrics.clone();
    let running = tokio::spawn(async move {
        relay.send_all(tokio_stream::iter([event("unblock", "a"), event("unblock", "b")])).await;
        relay.position
    });
    eventually("the receiver is reported as unavailable", || counts.unavailable.get() == 1).await;
    is_leader.store(false, Ordering::Relaxed);
    let position = timeout(PATIENCE, running).await.expect("it stops waiting").unwrap();
    assert_eq!((counts.unavailable.get(), counts.sent.get()), (0, 0));
    assert_eq!(position, Cursor::default(), "the next leader begins with the first event");
}

#[tokio::test]
async fn events_too_long_for_a_datagram_are_refused() {
    let server = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let mut receiver = Receiver::syslog(Syslog::Udp(server.local_addr().unwrap().to_string()));
    let long = log_record(&event("unblock", &"x".repeat(70_000)).event);
    assert!(matches!(receiver.send(&long).await, Err(SendError::TooLong)));
}
