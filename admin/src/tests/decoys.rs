//! Decoys and honeytokens.

use super::{fake::FakeCoordinator, run};
use netguard_proto::v1::*;
use std::{fs, os::unix::fs::PermissionsExt as _};

const TYPED: &str = "typed\u{1b}[2J\u{9b}31m\u{202e}\r\nx";

#[tokio::test]
async fn what_attackers_typed_is_escaped_in_every_format() {
    let fake = FakeCoordinator::start().await;
    fake.server.answer("ListDecoySessions", |(): ()| {
        let session = Some(DecoySession {
            client: TYPED.into(),
            logins: vec![DecoyLogin { user: TYPED.into(), password: TYPED.into(), accepted: true }],
            commands: vec![TYPED.into()],
            urls: vec![TYPED.into()],
            files: vec![DroppedFile { path: TYPED.into(), ..Default::default() }],
            ..Default::default()
        });
        let sessions = vec![ListedSession { decoy: "dmz-1".into(), session }];
        let passwords = vec![TriedText { text: TYPED.into(), ..Default::default() }];
        Ok(ListDecoySessionsResponse { sessions, passwords, total: 1, ..Default::default() })
    });
    for command in [&[][..], &["sessions"], &["sessions", "1"], &["top"]] {
        for format in ["table", "json", "yaml"] {
            let (code, out, err) =
                run(&[&fake.address], &[&["-o", format, "decoys"], command].concat()).await;
            assert_eq!((code, out.contains("typed")), (0, true), "{out}{err}");
            assert!(!out.contains(['\u{1b}', '\u{9b}', '\u{202e}', '\r']) && !out.contains("\nx"), "{out:?}");
            assert!(format == "table" || serde_norway::from_str::<serde_json::Value>(&out).is_ok(), "{out}");
        }
    }
}

#[tokio::test]
async fn empty_lists_say_how_to_begin() {
    let fake = FakeCoordinator::start().await;
    assert!(run(&[&fake.address], &["decoys"]).await.1.contains("decoys: [ssh, telnet, mysql]"));
    assert!(run(&[&fake.address], &["honeytoken"]).await.1.contains("honeytoken create"));
}

#[tokio::test]
async fn a_honeytoken_is_only_created_if_its_secret_has_a_place() {
    let (fake, directory) = (FakeCoordinator::start().await, tempfile::tempdir().unwrap());
    let path = directory.path().join("pay.pdf").to_str().unwrap().to_owned();
    let create = async |more: &[&str]| {
        let line = ["honeytoken", "create", "--kind", "document", "--place", "share"];
        run(&[&fake.address], &[&line, more].concat()).await.0
    };
    fake.server.answer("CreateHoneytoken", |(): ()| Err::<(), _>(tonic::Status::invalid_argument("no")));
    assert!(create(&["--out", &path]).await != 0 && !fs::exists(&path).unwrap());
    fake.server.answer("CreateHoneytoken", |request: CreateHoneytokenRequest| {
        Ok(CreateHoneytokenResponse { content: request.format.into(), ..Default::default() })
    });
    assert_eq!([create(&["--preview", "--out", &path]).await, create(&["--out", &path]).await], [0, 0]);
    for refused in [&[][..], &["--out", &path], &["--out", &format!("{path}/below")]] {
        assert_ne!(create(refused).await, 0, "{refused:?}");
    }
    let mode = fs::metadata(&path).unwrap().permissions().mode() & 0o777;
    assert_eq!(
        (&*fs::read_to_string(&path).unwrap(), mode, fake.server.calls("CreateHoneytoken")),
        ("pdf", 0o600, 2)
    );
}
