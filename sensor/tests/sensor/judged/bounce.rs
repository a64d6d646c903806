//! Port scans by way of an FTP server (FTP bounce).

use crate::judged::{
    messages::converse,
    scene::{Scene, only},
};
use netguard_core::{decision::Verb, kind::Kind};

/// Logs in to an FTP server, and sends it these commands for data connections.
fn session(commands: impl IntoIterator<Item = String>) -> Vec<(Verb, Kind, String)> {
    let mut messages = vec![
        (false, b"220 hello\r\n".to_vec()),
        (true, b"USER anonymous\r\n".to_vec()),
        (false, b"331 password\r\n".to_vec()),
        (true, b"PASS -wwwuser@\r\n".to_vec()),
        (false, b"230 in\r\n".to_vec()),
    ];
    for command in commands {
        messages.push((true, format!("{command}\r\n").into_bytes()));
        messages.push((false, b"200 PORT command successful.\r\n".to_vec()));
        messages.push((true, b"LIST\r\n".to_vec()));
        messages.push((false, b"425 Can't build data connection: Connection refused.\r\n".to_vec()));
    }
    let mut scene = Scene::new();
    converse(&mut scene, 50_000, 21, &messages);
    scene.decisions()
}

#[test]
fn the_client_behind_a_bounce_scan_is_blocked_by_its_commands() {
    let blocked = only(Verb::Block, Kind::PortScan, "198.51.100.7");
    assert_eq!(session((20..30).map(|port| format!("PORT 192,0,2,9,0,{port}"))), blocked, "nmap -b");
    assert_eq!(session((20..30).map(|port| format!("EPRT |2|2001:db8::9|{port}|"))), blocked, "over IPv6");
    let hosts = (1..9).map(|host| format!("PORT 203,0,113,{host},31,144"));
    assert_eq!(session(hosts), blocked, "the same high port of many hosts");
}

#[test]
fn ordinary_active_ftp_is_left_alone_also_through_nat() {
    let files = |address: &str| {
        let address = address.to_owned();
        session((0..60).map(move |file| format!("PORT {address},{},{file}", 195 + file % 50)))
    };
    assert_eq!(files("198,51,100,7"), []);
    assert_eq!(files("192,168,1,5"), [], "behind NAT");
    assert_eq!(files("203,0,113,7"), [], "a former address of the client, or another server");
}
