//! Innocents beside the attackers that they resemble, from their lines to the ledger.

mod applications;
mod browsers;
mod daily_guesses;
mod findings;
mod openssh;
mod properties;
mod shared_names;

use super::*;
use netguard_core::time::access_log_time;

const SOURCE: &str = "203.0.113.7";
const NOBODY: [&str; 0] = [];
const WEB: [&str; 1] = ["203.0.113.7 web 600"];
const WEB_FOR_A_DAY: [&str; 1] = ["203.0.113.7 web 86400"];
const SSH: [&str; 1] = ["203.0.113.7 ssh 600"];
const NAMES: [&str; 9] = ["ann", "bob", "cid", "dan", "eve", "fay", "gus", "hal", "ida"];

fn replay(files: &[&str]) -> anyhow::Result<(Vec<String>, Summary)> {
    let (blocks, summary) = replay_with(Replay::default(), files)?;
    let words = |it: &Block| format!("{} {} {}", it.target, it.ports.as_deref().unwrap_or("all"), it.seconds);
    Ok((blocks.iter().map(words).collect(), summary))
}

fn replay_with(options: Replay, files: &[&str]) -> anyhow::Result<(Vec<Block>, Summary)> {
    let directory = tempfile::tempdir()?;
    let paths: Vec<_> = (0..files.len()).map(|number| directory.path().join(number.to_string())).collect();
    paths.iter().zip(files).try_for_each(|(path, text)| fs::write(path, text))?;
    let mut blocks = Vec::new();
    let summary = Replay { files: paths, ..options }.run(&mut |it| {
        blocks.push(it.clone());
        Ok(())
    })?;
    Ok((blocks, summary))
}

fn blocks(log: &str) -> Vec<String> {
    replay(&[log]).unwrap().0
}

fn lines(numbers: std::ops::Range<usize>, line: impl Fn(usize) -> String) -> String {
    numbers.map(line).collect()
}

fn syslog(second: usize, program: &str, text: &str) -> String {
    let (day, hour, minute) = (1 + second / 86_400, second / 3_600 % 24, second / 60 % 60);
    format!("2025-01-{day:02}T{hour:02}:{minute:02}:{:02}Z host {program}[{second}]: {text}\n", second % 60)
}

/// `@` stands for the client.
fn sshd(second: usize, text: &str) -> String {
    syslog(second, "sshd", &text.replace('@', &format!("{SOURCE} port {}", 1_024 + second % 60_000)))
}

fn key(second: usize, user: &str) -> String {
    sshd(second, &format!("Connection closed by authenticating user {user} @ [preauth]"))
}

fn password(second: usize) -> String {
    sshd(second, "Failed password for ann from @ ssh2") + &key(second, "ann")
}

fn mailbox(second: usize, user: &str) -> String {
    let refusal = format!(
        "imap-login: Disconnected (auth failed, 1 attempts in 2 secs): user=<{user}>, rip={SOURCE}, TLS"
    );
    syslog(second, "dovecot", &refusal)
}

fn login() -> String {
    sshd(0, "Accepted publickey for ann from @ ssh2")
}

fn request(second: usize, request: &str, status: u16) -> String {
    let at = access_log_time(Timestamp::from_secs(1_735_689_600 + second as u64));
    format!(
        "{SOURCE} - - [{at}] \"{request} HTTP/1.1\" {status} 512 \"https://shop.example/\" \"Mozilla/5.0\"\n"
    )
}

/// A request without a referrer.
fn bare(second: usize, text: &str, status: u16) -> String {
    request(second, text, status).replace("https://shop.example/", "-")
}

/// Returns lines as curl causes them.
fn by_program(lines: &str) -> String {
    lines.replace("https://shop.example/", "-").replace("Mozilla/5.0", "curl/8.5.0")
}

fn first_block(log: &str) -> Option<Block> {
    replay_with(Replay::default(), &[log]).unwrap().0.into_iter().next()
}

fn visit() -> String {
    request(0, "GET /logo.png", 200)
}

#[test]
fn the_fourth_name_blocks_a_stranger_and_no_user() {
    let names = |count, from| lines(0..count, |n| key(from + n * 3_000, NAMES[n]));
    assert_eq!(blocks(&names(3, 1)), NOBODY);
    assert_eq!(blocks(&names(5, 1)), ["203.0.113.7 ssh 86400"]);
    assert_eq!(blocks(&(login() + &names(9, 1))), NOBODY);
    assert_eq!(replay(&[&names(4, 1), &visit()]).unwrap().0.len(), 1, "an image earns nothing at SSH");
    let old_form = |n: usize| syslog(n * 100, "sshd", &format!("Invalid user {} from {SOURCE}", NAMES[n]));
    assert_eq!(blocks(&lines(0..4, old_form)), ["203.0.113.7 ssh 7200"]);
}

#[test]
fn refused_keys_leave_room_for_ssh_copy_id() {
    assert_eq!(blocks(&lines(0..40, |n| key(n, "ann"))), NOBODY, "ssh-copy-id");
    assert_eq!(blocks(&lines(0..99, |n| sshd(n * 60, "Connection closed by @"))), NOBODY, "a monitor");
    assert_eq!(blocks(&lines(0..9, |n| key(n * 3_000, "root"))), SSH);
}

#[test]
fn an_old_password_closes_only_its_service_and_for_a_user_an_hour_at_most() {
    let round = |number: usize| lines(1..7, |n| password(number * 7_200 + n));
    assert_eq!(blocks(&round(0)), ["203.0.113.7 all 600"]);
    let (found, summary) = replay(&[&lines(0..3, round), &login()]).unwrap();
    assert_eq!(found, [SSH[0], "203.0.113.7 ssh 3600", "203.0.113.7 ssh 3600"]);
    assert!(summary.to_string().contains("These also had successes"));
    assert_eq!(blocks(&lines(0..9, |n| mailbox(n, "ann"))), NOBODY, "a phone opens several connections");
    assert_eq!(blocks(&lines(0..300, |n| mailbox(n * 900, "ann"))), NOBODY, "and retries for days");
    assert_eq!(blocks(&lines(0..200, |n| mailbox(n, "ann"))), ["203.0.113.7 mail 600"]);
}

#[test]
fn a_guessed_password_earns_no_standing() {
    let after = |guesses| {
        lines(0..guesses, |n| password(n * 30))
            + &sshd(200, "Accepted password for ann from @ ssh2")
            + &lines(1..4, |n| key(n * 300, NAMES[n]))
    };
    assert_eq!(blocks(&after(4)), NOBODY);
    assert_eq!(blocks(&after(5)).len(), 1);
}

#[test]
fn planted_images_close_only_websites_and_shared_addresses_are_spared() {
    let images = lines(0..9, |n| request(n, &format!("GET /{}/.env", NAMES[n]), 404));
    assert_eq!(blocks(&images), WEB);
    assert_eq!(blocks(&(visit() + &images)), NOBODY);
    assert_eq!(replay(&[&images, &lines(20..26, password)]).unwrap().0, [WEB[0], "203.0.113.7 all 600"]);
    assert_eq!(blocks(&images.replace(SOURCE, "66.249.66.1")), NOBODY);
    let scan = by_program(&images);
    let network = |network: &str| lines(1..10, |host| scan.replace(SOURCE, &format!("{network}.{host}")));
    assert_eq!(blocks(&network("162.158.1")), NOBODY);
    assert!(blocks(&network("198.18.1")).concat().contains("198.18.1.0/24 web"));
    let customers = lines(20..120, |host| visit().replace(SOURCE, &format!("198.18.1.{host}")));
    assert!(!blocks(&(customers + &network("198.18.1"))).concat().contains("/24"));
}

#[test]
fn ordinary_words_in_paths_make_no_scanner() {
    let missing =
        |path: &str| lines(0..9, |n| request(n, &format!("GET {}", path.replace("NAME", NAMES[n])), 404));
    for path in [
        "/maven/org/apache/druid/NAME/1/NAME-1.pom",
        "/cgi-bin/mailman/listinfo/NAME",
        "/autodiscover/autodiscover.json/v1.0/NAME@shop.example",
        "/NAME/actuator/health",
        "/docs/jenkins/NAME.txt?_rsc=1",
        "/api/v1/repos/ann/NAME/contents/.npmrc",
        "/api/v4/projects/team%2FNAME/repository/files/.env.example/raw",
        "/old/forum/NAME.php",
    ] {
        assert_eq!(blocks(&missing(path)), NOBODY, "{path}");
    }
    let admin = visit() + &request(0, "GET /wp-admin/", 200);
    assert_eq!(blocks(&(admin + &missing("/wp-admin/NAME.php"))), NOBODY);
    for path in ["/wp-admin/NAME.php", "/NAME.php", "/NAME/wp-includes/wlwmanifest.xml"] {
        assert_eq!(blocks(&missing(path)), WEB, "{path}");
    }
}

#[test]
fn patient_probes_block_strangers_and_no_visitors() {
    for (text, status, count, pause) in
        [("GET /.env", 404, 2, 1_000), ("GET /phpmyadmin/", 301, 18, 0), ("POST //xmlrpc.php", 200, 5, 1)]
    {
        let probes = lines(0..count, |n| request(n * pause, text, status));
        assert_eq!(blocks(&probes), WEB, "{text}");
        assert_eq!(blocks(&(visit() + &probes)), NOBODY, "{text}");
    }
    let [first, second] = ["GET /.env", "GET /.git/config"].map(|probe| request(0, probe, 404));
    assert_eq!(blocks(&(first + &visit() + &second)), WEB, "the visit has to come first");
    assert_eq!(
        blocks(&lines(0..9, |n| request(n, "POST /xmlrpc.php", 200)).replace("Mozilla", "wp-android")),
        NOBODY
    );
    assert_eq!(
        blocks(&lines(0..9, |n| request(n, "GET /wp-admin/", 301) + &request(n, "GET /home", 200))),
        NOBODY
    );
}

#[test]
fn guessers_at_known_applications_are_blocked_and_people_who_mistype_are_not() {
    for (path, status) in [
        ("/?_task=login", 401),
        ("/api/firstfactor", 401),
        ("/api2/json/access/ticket", 401),
        ("/realms/x/protocol/openid-connect/token", 401),
        ("/login", 303),
        ("/auth/sign_in", 200),
    ] {
        let post = |second| request(second, &format!("POST {path}"), status);
        assert_eq!(blocks(&lines(0..40, |n| post(n / 2))), WEB, "{path}");
        assert_eq!(blocks(&lines(0..6, |n| post(n * 5))), NOBODY, "{path}");
    }
}

#[test]
fn untidy_files_give_the_same_result_and_unreadable_ones_a_cause() {
    let log = lines(0..9, |n| request(n, "GET /.env", 404));
    let (found, summary) = replay(&[&format!("\u{feff}My log\n\n{log}").replace('\n', "\r\n"), ""]).unwrap();
    assert_eq!(found, WEB);
    assert_eq!((summary.lines, summary.unreadable, summary.attempts, summary.stopped), (11, 1, 9, 3));
    for (text, cause) in [
        ("", "empty"),
        ("hello\n", "--program"),
        ("h\0i\0", "UTF-16"),
        ("Failed password for ann from 203.0.113.7 port 1 ssh2\n", "no times"),
    ] {
        let error = format!("{:#}", replay(&[text]).unwrap_err());
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn a_log_with_its_newest_line_first_is_named_and_blocks_nobody() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let line = |day| {
        format!(
            "Mar {day} 08:00:00 shop sshd[{day}]: Failed password for ann from 203.0.113.7 port 40{day} ssh2\n"
        )
    };
    std::fs::write(&file, (10..20).rev().map(line).collect::<String>()).unwrap();
    let replay = Replay { files: vec![file.path().into()], ..Replay::default() };
    let summary = replay.run(&mut |block| panic!("{block:?}")).unwrap();
    assert!(summary.omissions().contains("its newest line is first"), "{summary}");
}

#[test]
fn a_timer_in_the_rotated_logs_of_zeek_ranks_high_if_its_local_client_used_no_name() {
    const COLUMNS: &str = "#fields\tts\tid.orig_h\tid.orig_p\tid.resp_h\tid.resp_p";
    let time = |number: usize| 1_700_000_000 + number * 202;
    let alerts = |answer: &str, server_name: &str| {
        let directory = tempfile::tempdir().unwrap();
        let write = |name, columns, rows: String| {
            fs::write(directory.path().join(name), format!("{COLUMNS}\t{columns}\n{rows}")).unwrap()
        };
        for (name, calls) in [("conn.00:00:00-12:00:00.log", 0..300), ("conn.log", 300..600)] {
            write(
                name,
                "proto\tconn_state\torig_bytes\tlocal_orig",
                lines(calls, |row| {
                    let (client, is_local) = [("10.0.0.8", 'T'), ("198.51.100.1", 'F')][row % 2];
                    format!(
                        "{}\t{client}\t{}\t{SOURCE}\t443\ttcp\tSF\t{}\t{is_local}\n",
                        time(row / 2),
                        40_000 + row,
                        300 + row * 371 % 900
                    )
                }),
            );
        }
        write(
            "dns.log",
            "query\tanswers",
            lines(0..300, |row| {
                format!("{}\t10.0.0.8\t5000\t10.0.0.1\t53\ta.example\tb.example,{answer}\n", time(row))
            }),
        );
        write(
            "ssl.log",
            "server_name",
            format!("{}\t10.0.0.8\t40000\t{SOURCE}\t443\t{server_name}\n", time(0)),
        );
        let summary = Replay { files: vec![directory.path().into()], ..Replay::default() }
            .run(&mut |_| Ok(()))
            .unwrap();
        Vec::from_iter(summary.traffic.suspects.iter().map(|it| format!("{} {}", it.host, it.points)))
    };
    assert_eq!(alerts("192.0.2.1", "-"), ["10.0.0.8 60"]);
    assert_eq!([alerts(SOURCE, "-"), alerts("192.0.2.1", "a.example")], [["10.0.0.8 15"]; 2]);
}
