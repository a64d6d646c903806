//! Tests the output with servers on loopback that stop and start.

use super::*;
use crate::{
    engine::send,
    testing::{events, server_tls},
};
use netguard_client::testing::Ca;
use std::sync::Arc;
use tokio::{
    io::AsyncReadExt as _,
    net::{TcpListener, TcpSocket, TcpStream},
    time::timeout,
};
use tokio_rustls::TlsAcceptor;

/// Time limit for each step, far more than it needs on a busy machine.
const DEADLINE: Duration = Duration::from_secs(180);

async fn listen() -> (TcpListener, SyslogConfig) {
    let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("tcp://{}", server.local_addr().unwrap());
    (server, SyslogConfig { url, ..SyslogConfig::default() })
}

async fn message(stream: &mut TcpStream) -> String {
    let read = timeout(DEADLINE, async {
        let mut length = String::new();
        loop {
            match stream.read_u8().await.unwrap() {
                b' ' => break,
                digit => length.push(digit.into()),
            }
        }
        let mut message = vec![0; length.parse().unwrap()];
        stream.read_exact(&mut message).await.unwrap();
        String::from_utf8(message).unwrap()
    });
    read.await.unwrap()
}

/// Returns the number of the test event in a message.
async fn number(stream: &mut TcpStream) -> u64 {
    let message = message(stream).await;
    let (_, rest) = message.split_once("event_id=\"test.test.").unwrap();
    rest.split_once('"').unwrap().0.parse().unwrap()
}

async fn send_events(
    sink: &mut dyn Sink,
    config: &SyslogConfig,
    numbers: std::ops::Range<usize>,
) -> Vec<Outcome> {
    let events = events(10).drain(numbers).collect::<Vec<_>>();
    timeout(DEADLINE, send(sink, config.format().as_ref(), &events)).await.unwrap()
}

#[tokio::test]
async fn messages_that_a_restarted_server_has_not_read_are_not_delivered() {
    let (server, config) = listen().await;
    let mut sink = config.connect().unwrap();
    assert_eq!(send_events(sink.as_mut(), &config, 0..2).await, vec![Outcome::Held; 2]);
    let (mut stream, _) = server.accept().await.unwrap();
    assert_eq!(number(&mut stream).await, 1);
    // The second message is in the buffer of the server's host when the server ends.
    drop(stream);
    let next = send_events(sink.as_mut(), &config, 2..3).await;
    assert!(matches!(&next[0], Outcome::Retry { .. }), "the earlier ones come first: {next:?}");
    assert!(sink.flush_at().unwrap() <= Instant::now());
    assert!(matches!(sink.flush().await, Err(Outcome::Retry { .. })));
}

#[tokio::test]
async fn a_server_that_closes_the_connection_after_the_relay_has_all_messages() {
    let (server, config) = listen().await;
    let mut sink = config.connect().unwrap();
    assert_eq!(send_events(sink.as_mut(), &config, 0..2).await, vec![Outcome::Held; 2]);
    let reading = tokio::spawn(async move {
        let (mut stream, _) = server.accept().await.unwrap();
        let mut received = String::new();
        stream.read_to_string(&mut received).await.unwrap();
        (received, server)
    });
    assert_eq!(timeout(DEADLINE, sink.flush()).await.unwrap(), Ok(2));
    assert_eq!(sink.flush_at(), None);
    let (received, server) = reading.await.unwrap();
    assert_eq!(received.matches("event_id=").count(), 2);
    // Further messages have a connection of their own.
    assert_eq!(send_events(sink.as_mut(), &config, 2..3).await, [Outcome::Held]);
    assert_eq!(number(&mut server.accept().await.unwrap().0).await, 3);
}

#[tokio::test]
async fn messages_are_certain_when_their_connection_has_survived_them() {
    let (_server, config) = listen().await;
    let mut sink = config.connect().unwrap();
    assert_eq!(send_events(sink.as_mut(), &config, 0..2).await, vec![Outcome::Held; 2]);
    tokio::time::pause();
    tokio::time::advance(CERTAIN_AFTER).await;
    assert!(sink.flush_at().unwrap() <= Instant::now());
    assert_eq!((sink.flush().await, sink.flush_at()), (Ok(2), None));
}

#[tokio::test]
async fn messages_that_the_servers_host_does_not_confirm_are_not_delivered() {
    let socket = TcpSocket::new_v4().unwrap();
    // With a small buffer at the server, most of the messages wait in the buffer of the relay's host.
    socket.set_recv_buffer_size(1).unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let server = socket.listen(1).unwrap();
    let url = format!("tcp://{}", server.local_addr().unwrap());
    let config = SyslogConfig { url, ..SyslogConfig::default() };
    let mut sink = config.connect().unwrap();
    assert_eq!(send_events(sink.as_mut(), &config, 0..10).await, vec![Outcome::Held; 10]);
    let flushed = timeout(DEADLINE, sink.flush()).await.unwrap();
    assert!(matches!(&flushed, Err(Outcome::Retry { .. })), "{flushed:?}");
}

#[tokio::test]
async fn events_wait_for_a_server_that_closes_every_connection() {
    let (server, config) = listen().await;
    let closing = tokio::spawn(async move { while server.accept().await.is_ok() {} });
    let mut sink = config.connect().unwrap();
    // On a busy machine, the server may close the first connection late.
    while !matches!(&send_events(sink.as_mut(), &config, 0..1).await[0], Outcome::Retry { .. }) {}
    closing.abort();
}

#[tokio::test]
async fn a_server_that_is_away_is_tried_again() {
    let (server, config) = listen().await;
    drop(server);
    let mut sink = config.connect().unwrap();
    assert!(matches!(
        &send_events(sink.as_mut(), &config, 0..1).await[0],
        Outcome::Retry { after: Some(_), .. }
    ));
    assert!(sink.check().await.unwrap_err().contains("connection failed"));
}

#[tokio::test]
async fn messages_are_encrypted_for_the_right_server_only() {
    let (directory, ca) = (tempfile::tempdir().unwrap(), Ca::new());
    let ca_file = directory.path().join("ca.pem");
    std::fs::write(&ca_file, &ca.pem).unwrap();
    for (name, is_right) in [("localhost", true), ("other.example", false)] {
        let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("tls://localhost:{}", server.local_addr().unwrap().port());
        let tls = TlsConfig { ca_file: Some(ca_file.clone()), ..TlsConfig::default() };
        let config = SyslogConfig { url, tls, ..SyslogConfig::default() };
        let acceptor = TlsAcceptor::from(Arc::new(server_tls(&ca, name)));
        let received = tokio::spawn(async move {
            let mut stream = acceptor.accept(server.accept().await.unwrap().0).await.ok()?;
            let mut begin = [0; 8];
            stream.read_exact(&mut begin).await.ok()?;
            Some(begin)
        });
        let outcomes = send_events(config.connect().unwrap().as_mut(), &config, 0..1).await;
        if is_right {
            assert_eq!(outcomes, [Outcome::Held]);
            assert!(received.await.unwrap().unwrap().contains(&b'<'));
        } else {
            assert!(
                matches!(&outcomes[0], Outcome::Pause(why) if why.contains("certificate")),
                "{outcomes:?}"
            );
        }
    }
}

#[tokio::test]
async fn cef_is_a_setting() {
    let (server, config) = listen().await;
    let config = SyslogConfig { format: SyslogFormat::Cef, ..config };
    let mut sink = config.connect().unwrap();
    assert_eq!(send_events(sink.as_mut(), &config, 0..1).await, [Outcome::Held]);
    let (mut stream, _) = server.accept().await.unwrap();
    assert!(message(&mut stream).await.contains("CEF:0|NetGuard|"));
}

#[tokio::test]
async fn a_server_that_splits_at_line_feeds_gets_each_event_as_one_line() {
    for format in [SyslogFormat::Rfc5424, SyslogFormat::Cef] {
        let (server, config) = listen().await;
        let config = SyslogConfig { format, framing: SyslogFraming::Line, ..config };
        let hostile = crate::format::samples::with_text("a\n<30>1 - forged - - - - b\r\n");
        let events: Vec<_> = hostile.into_iter().map(Arc::new).collect();
        let reading = tokio::spawn(async move {
            let (mut stream, _) = server.accept().await.unwrap();
            let mut text = String::new();
            stream.read_to_string(&mut text).await.unwrap();
            text
        });
        let mut sink = config.connect().unwrap();
        send(sink.as_mut(), config.format().as_ref(), &events).await;
        drop(sink);
        let text = timeout(DEADLINE, reading).await.unwrap().unwrap();
        assert_eq!(text.matches('\n').count(), events.len());
        assert!(text.lines().all(|line| line.starts_with('<') && line.contains(" netguard ")), "{text}");
    }
}
