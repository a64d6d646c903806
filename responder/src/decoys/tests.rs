use super::*;
use crate::{
    config::ResponderConfig,
    host::{Host, Management},
};
use std::{fs, path::Path};

const DECOY_USER: u32 = 990;

fn parse(text: &str) -> Result<DecoyEndpoints, String> {
    let text = format!("coordinators: [\"a:1\"]\ndecoys: {{ {text} }}");
    let config: ResponderConfig =
        netguard_daemon::config::parse(Path::new("responder.yaml"), &text).map_err(|it| it.to_string())?;
    config.check().map_err(|error| error.to_string())?;
    Ok(config.decoys)
}

/// Writes the files of a host with these sockets and their users, and with an SSH login from 10.0.0.7.
fn host_with(root: &Path, sockets: &[(&str, u32)]) -> Files {
    let row = |(ends, user): &(&str, u32)| format!("\n 0: {ends} 0:0 0:0 0 {user} 0 1 2 0 0");
    for (path, text) in [
        ("proc/thread-self/net/tcp", sockets.iter().map(row).collect()),
        ("etc/passwd", format!("root:x:0:0::/:\nnetguard-decoy:x:{DECOY_USER}:7::/:\n")),
        ("run/systemd/sessions/4", "STATE=active\nREMOTE=1\nREMOTE_HOST=10.0.0.7\nSERVICE=sshd\n".into()),
    ] {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), text).unwrap();
    }
    Files::with_root(root)
}

#[test]
fn endpoints_are_ports_with_or_without_an_address_and_closed_by_default() {
    let endpoints = "endpoints: [2222, '0.0.0.0:2222', 192.0.2.1:22, '[2001:db8::1]:23']";
    assert_eq!(parse(endpoints).unwrap().open(), [].into());
    let open = parse(&format!("{endpoints}, open_to_blocked: true")).unwrap().open();
    let open: Vec<_> = open.iter().map(ToString::to_string).collect();
    assert_eq!(open, ["2222", "192.0.2.1:22", "[2001:db8::1]:23"]);
    for bad in ["0", "65536", "-1", "ssh", "192.0.2.1", "'22 accept'", "[22]"] {
        assert!(parse(&format!("endpoints: [{bad}]")).unwrap_err().contains("is no endpoint"), "{bad}");
    }
    assert!(parse("open_to_blocked: true").unwrap_err().contains("without endpoints"));
    assert!(parse(&format!("endpoints: {:?}", [22; 321])).unwrap_err().contains("at most 320"));
}

#[test]
fn a_port_that_a_real_service_holds_is_not_opened() {
    let root = tempfile::tempdir().unwrap();
    let listeners = [
        ("00000000:0015 00000000:0000 0A", 0),
        ("0100000A:0016 00000000:0000 0A", 0),
        ("00000000:0017 00000000:0000 0A", DECOY_USER),
        ("0100007F:0018 00000000:0000 0A", 0),
    ];
    let mut decoys = parse("endpoints: [10.0.0.2:21, 22, 10.0.0.1:22, 10.0.0.2:22, 23, 24, 25]").unwrap();
    decoys.remove_real_services(&host_with(root.path(), &listeners));
    assert_eq!(decoys, parse("endpoints: [10.0.0.2:22, 23, 24, 25]").unwrap());
}

#[tokio::test]
async fn a_connection_to_a_decoy_on_port_22_protects_nobody_and_a_real_login_always_does() {
    let sockets = [
        ("00000000:0016 00000000:0000 0A", 0),
        ("0200000A:0016 0700000A:0002 01", 0),
        ("0200000A:0016 0800000A:0003 01", 0),
        // The setting lacks this decoy.
        ("0200000A:0017 0800000A:0004 01", DECOY_USER),
        // The session with the real sshd.
        ("0100000A:0016 0700000A:0001 01", 0),
    ];
    let root = tempfile::tempdir().unwrap();
    let host = |endpoint: &str| {
        let files = host_with(root.path(), &sockets);
        let management = Management { networks: vec!["10.0.0.0/8".parse().unwrap()], ports: [].into() };
        let decoys = DecoySockets::new(&[endpoint.parse().unwrap()], &files);
        let mut host = Host::new(Vec::new(), Vec::new()).with_management(management).with_decoys(decoys);
        host.files = files;
        host
    };
    let protected = async |host: &mut Host| {
        let view = host.read().await;
        let logins = view.never_block.iter().filter(|entry| entry.why.contains("SSH")).count();
        (logins, view.management_peers.iter().map(SocketAddr::port).collect::<Vec<_>>())
    };
    assert_eq!(protected(&mut host("22")).await, (1, vec![1, 2]), "the setting names the real sshd too");
    let mut host = host("10.0.0.2:22");
    assert_eq!(protected(&mut host).await, (1, vec![1]));
    host_with(root.path(), &sockets[..4]);
    assert_eq!(protected(&mut host).await, (0, vec![]));
}
