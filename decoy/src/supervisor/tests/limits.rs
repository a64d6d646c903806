//! Slow clients, floods, huge texts and full disks.

use super::*;
use crate::supervisor::records::MAX_RECORD_BYTES;
use std::{fs, os::unix::fs::PermissionsExt as _};

#[tokio::test(start_paused = true)]
async fn silent_idle_and_endless_sessions_end_at_their_deadlines() {
    let mut decoy = Decoy::new();
    let [silent, idle, busy] = [(); 3].map(|()| decoy.connect(STRANGER, "telnet"));
    decoy.sessions.observe(2, login("root", "root"));
    decoy.sessions.observe(3, login("root", "root"));
    for (client, minutes) in [(&silent, 2), (&idle, 1), (&busy, 27)] {
        for _ in 0..minutes {
            decoy.pass(59).await;
            assert!(is_open(client));
            decoy.sessions.observe(3, command("ls"));
            decoy.pass(1).await;
        }
        ends(client);
    }
    decoy.pass(10).await;
    assert_eq!(decoy.sessions.len(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_flood_is_one_record_and_new_sessions_replace_the_oldest() {
    let mut decoy = Decoy::new();
    let flood: Vec<_> = (0..100).map(|_| decoy.connect(STRANGER, "ssh")).collect();
    assert_eq!((decoy.sessions.len(), decoy.written().lines().count()), (32, 1));
    assert_eq!(decoy.sent(), ["203.0.113.5 decoy_contact=100"]);

    let network: Vec<_> = (1..=40).map(|host| decoy.connect(&format!("2001:db8::{host}"), "ssh")).collect();
    assert_eq!(decoy.sessions.len(), 40);
    [&flood[0], &flood[32], &network[32]].into_iter().for_each(ends);
    assert!(is_open(&flood[31]) && is_open(&network[31]));
}

#[tokio::test(start_paused = true)]
async fn contacts_of_many_sources_displace_no_password() {
    let mut decoy = Decoy::new();
    for network in 0..1_000 {
        decoy.connect(&format!("2001:db8:{network}::1"), "ssh");
    }
    let _client = decoy.connect(STRANGER, "ssh");
    decoy.sessions.observe(1_001, login("root", "root"));
    decoy.sessions.close(1_001);
    decoy.sessions.end_interval();
    let sent = decoy.sent();
    assert_eq!((sent[0].as_str(), sent.len(), decoy.events.len()), ("203.0.113.5 decoy_act=1", 257, 51));
    assert!(matches!(decoy.events.last(), Some(Of::Session(session)) if session.logins.len() == 1));
}

#[tokio::test(start_paused = true)]
async fn huge_texts_are_cut_and_control_characters_are_escaped() {
    let mut decoy = Decoy::new();
    let _client = decoy.connect(STRANGER, "ssh");
    let text = |bytes: usize| "\u{1b}[2J\u{9b}\u{202e}ä".repeat(bytes / 11);
    decoy.sessions.observe(1, login(&text(1 << 20), "x"));
    for _ in 0..40 {
        decoy.sessions.observe(1, login(&text(999), &text(999)));
        decoy.sessions.observe(1, command(&text(999)));
    }
    decoy.sessions.close(1);
    assert!(!decoy.written().contains(['\u{1b}', '\u{9b}', '\u{202e}']));
    decoy.sent();
    let [Of::Session(session)] = &decoy.events[..] else { panic!("{:?}", decoy.events) };
    assert_eq!(
        (session.logins[0].user.len(), session.logins.len(), session.commands.len(), session.command_count),
        (255, 3, 8, 40)
    );
}

#[tokio::test(start_paused = true)]
async fn earlier_days_make_space_and_a_full_day_stops_only_the_records() {
    let mut decoy = Decoy::new();
    let _client = decoy.connect(STRANGER, "ssh");
    decoy.written();
    let directory = decoy.directory.path().join("records");
    let (earlier, today) = (directory.join("2020-01-01.json"), files_in(&directory).remove(0).0);
    let fill = |path| fs::File::create(path).unwrap().set_len(MAX_RECORD_BYTES).unwrap();
    let mut problem_after_command = || {
        decoy.sent();
        decoy.sessions.observe(1, command("ls"));
        decoy.sessions.end_interval();
        assert_eq!(decoy.sent(), ["203.0.113.5 decoy_act=1"]);
        decoy.sessions.records.problem.clone()
    };
    fill(&earlier);
    assert_eq!((problem_after_command().as_str(), earlier.exists()), ("", false));
    fill(&today);
    assert!(problem_after_command().contains("256 MiB"));
    fs::remove_file(&today).unwrap();
    std::os::unix::fs::symlink("/dev/full", &today).unwrap();
    assert!(problem_after_command().contains("No space left"));
    fs::remove_dir_all(&directory).unwrap();
    assert_eq!(problem_after_command(), "");
    assert_eq!(decoy.dropped.get("decoy", "records_not_written"), 2);
}

#[tokio::test]
async fn dropped_files_are_kept_under_their_digests_up_to_a_limit_and_cannot_run() {
    let mut decoy = Decoy::new();
    let _client = decoy.connect(STRANGER, "ssh");
    decoy.sessions.observe(1, Observation::File { path: "../../x".to_owned(), content: b"abc".to_vec() });
    let files = decoy.directory.path().join("files");
    let kept = files.join("ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    assert_eq!(fs::metadata(kept).unwrap().permissions().mode() & 0o777, 0o400);
    for number in 0..70 {
        decoy.sessions.records.keep_file(&number.to_string(), &vec![0; 1 << 20]);
    }
    assert_eq!((files_in(&files).len(), decoy.dropped.get("decoy", "file_not_kept")), (64, 7));
}
