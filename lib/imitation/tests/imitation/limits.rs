//! Garbage, floods, and slow and silent clients.

use crate::decoy::{Decoy, NO_ACTS, assert_contains, exchange};
use netguard_imitation::Protocol;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use std::io::Cursor;
use tokio::io::{AsyncWriteExt as _, empty, join, sink};

#[tokio::test(start_paused = true)]
async fn a_login_of_a_megabyte_ends_the_session() {
    let decoy = Decoy::new();
    for (protocol, start) in [
        (Protocol::Ssh, &b"SSH-2.0-"[..]),
        (Protocol::Ssh, b"SSH-2.0-x\r\n\0\x10\0\x04"),
        (Protocol::Telnet, b"root\r\n"),
        (Protocol::Ftp, b"USER root\r\nPASS "),
        (Protocol::Http, b"GET / HTTP/1.0\r\nAuthorization: Basic "),
        (Protocol::Https, b"\x16\x03\x01\x40\0\x01\x10\0\0"),
        (Protocol::Mysql, b"\0\0\x10\x01"),
        (Protocol::Smb, b"\0\x10\0\0"),
        (Protocol::Modbus, b"\0\0\0\0\xff\xff"),
    ] {
        let (_, took_all) = exchange(decoy.connect(protocol), [start, &vec![b'A'; 1 << 20]].concat()).await;
        assert!(!took_all, "{protocol:?}");
    }
    assert_eq!(decoy.acts(), NO_ACTS);
}

#[tokio::test(start_paused = true)]
async fn garbage_causes_no_panic_and_its_session_ends_with_it() {
    let (decoy, mut random) = (Decoy::new(), StdRng::seed_from_u64(1));
    for protocol in Protocol::ALL.repeat(100) {
        let mask = [0xff, 0x7f, 0x01][random.random_range(0..3)];
        let garbage: Vec<_> =
            (0..random.random_range(0..600)).map(|_| random.random::<u8>() & mask).collect();
        decoy.servers.serve(protocol, join(Cursor::new(garbage), sink()), decoy.visit()).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_storm_of_telnet_options_gets_no_answer() {
    let decoy = Decoy::new();
    let storm = b"\xff\xfd\x01\xff\xfc\x0a\xff\xfa\x18a\nb\n\xff\xff\xff\xf0".repeat(50_000);
    let (greeting, _) = exchange(decoy.connect(Protocol::Telnet), "").await;
    let answer = exchange(decoy.connect(Protocol::Telnet), [&storm[..], b"a\r\n"].concat()).await;
    assert_eq!(answer, (greeting + "a\r\nPassword: ", true));
}

#[tokio::test(start_paused = true)]
async fn single_bytes_have_the_effect_of_whole_messages() {
    let http = "PUT /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\nPUT /b HTTP/1.0\r\n\r\n";
    for (protocol, input, acts) in [
        (
            Protocol::Telnet,
            "rooä\x7ft\r\nhoney\r\nno\x03x\x15ix\x08\x1b[1;5Dd ab\x17-u\r\0",
            ["login root:honey", "id -u"],
        ),
        (
            Protocol::Ftp,
            "USER a\r\nPASS honey\r\nPORT 192,0,2,9,0,9\r\n",
            ["login a:honey", "PORT 192,0,2,9,0,9"],
        ),
        (Protocol::Http, http, ["PUT /a", "PUT /b"]),
    ] {
        for bytes in [1, 4096] {
            let decoy = Decoy::new();
            exchange(decoy.connect_with_buffer(protocol, bytes), input).await;
            assert_eq!(decoy.acts(), acts);
        }
    }
}

#[test]
fn a_silent_session_has_no_room_for_the_state_of_ssh_or_tls() {
    let decoy = Decoy::new();
    let bytes = size_of_val(&*decoy.servers.serve(Protocol::Ssh, empty(), decoy.visit()));
    assert!(bytes < 2048, "{bytes}");
}

#[tokio::test(start_paused = true)]
async fn a_client_that_floods_does_not_hold_up_another() {
    let decoy = Decoy::new();
    let flood = join(Cursor::new("NOOP\r\n".repeat(10_000)), sink());
    tokio::spawn(decoy.servers.serve(Protocol::Ftp, flood, decoy.visit()));

    assert_contains(&exchange(decoy.connect(Protocol::Ftp), "QUIT\r\n").await.0, "221");
    assert!(decoy.observed().len() < 100);
}

#[tokio::test(start_paused = true)]
async fn a_client_that_does_not_read_is_not_read() {
    let decoy = Decoy::new();
    let (mut client, flood) = (decoy.connect(Protocol::Ftp), "FEAT\r\n".repeat(10_000));
    // The paused clock advances only when neither side can continue.
    let sent =
        tokio::time::timeout(std::time::Duration::from_secs(1), client.write_all(flood.as_bytes())).await;
    assert!(sent.is_err() && decoy.observed().len() < 100);
}
