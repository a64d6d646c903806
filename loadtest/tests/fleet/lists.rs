//! Imports and exports lists of realistic size, through the command line and three coordinators.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::coordinators::{Coordinators, TIMEOUT};
use netguard_admin::lists::{self, ListFormat, Row};
use netguard_core::net::Prefix;
use netguard_testkit::waiting::Wait;
use serde_json::Value;
use std::{
    collections::BTreeSet,
    fmt::Write as _,
    fs,
    net::{IpAddr, Ipv4Addr},
    path::Path,
    process::{Command, Output},
    time::Instant,
};

const LINES: u32 = 100_000;
/// 198.18.0.0: this /15 network is reserved for benchmarks (RFC 2544).
const FIRST: u32 = 0xc612_0000;
/// The line without a valid address.
const INVALID_LINE: u32 = 77_777;
/// Limit for the data in KiB, without the code of the program: more than a list of this size needs.
const MAX_MEMORY_KIB: u32 = 400 << 10;

/// Runs `netguard-admin` with limited memory.
fn run_admin(coordinators: &Coordinators, arguments: &[&str]) -> Output {
    let command = coordinators.admin_command();
    let mut limited_command = Command::new("sh");
    limited_command.args(["-c", &format!("ulimit -d {MAX_MEMORY_KIB} && exec \"$@\""), "sh"]);
    limited_command.arg(command.get_program()).args(command.get_args()).args(arguments);
    tokio::task::block_in_place(|| limited_command.output().unwrap())
}

fn json(output: &Output) -> Value {
    let stderr = String::from_utf8_lossy(&output.stderr);
    serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{error}: {stderr}"))
}

/// Waits until every coordinator has this number of decisions.
async fn wait_for_decisions(coordinators: &Coordinators, count: u64) {
    let wait = Wait::at_most(TIMEOUT);
    for admin_client in coordinators.clients_of_each() {
        loop {
            let status = admin_client.status().await.unwrap();
            if status.decisions == count {
                break;
            }
            assert!(wait.pause().await, "{} at coordinator {}", status.decisions, status.answered_by);
        }
    }
}

fn write_list(path: &Path) {
    let mut text = String::new();
    for number in 1..=LINES {
        match number {
            INVALID_LINE => text.push_str("198.18.0.300\n"),
            _ => writeln!(text, "{}", Ipv4Addr::from_bits(FIRST + number)).unwrap(),
        }
    }
    fs::write(path, text).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hundred_thousand_lines_are_imported_and_exported_and_an_invalid_one_is_reported() {
    let coordinators = Coordinators::start(3).await;
    let file = coordinators.dir.path().join("list.txt");
    write_list(&file);
    let file = file.to_str().unwrap();

    let strict = run_admin(&coordinators, &["-o", "json", "import", file, "--strict"]);
    assert_eq!(strict.status.code(), Some(1));
    let refused = json(&strict);
    assert_eq!((&refused["dry_run"], &refused["refused"]), (&true.into(), &1.into()), "{refused}");
    let stderr = String::from_utf8_lossy(&strict.stderr).into_owned();
    assert!(stderr.contains("nothing was changed (--strict)"), "{stderr}");
    wait_for_decisions(&coordinators, 0).await;

    let started = Instant::now();
    let imported = run_admin(&coordinators, &["-o", "json", "import", file, "--duration", "1d"]);
    assert!(imported.status.success(), "{}", String::from_utf8_lossy(&imported.stderr));
    let imported = json(&imported);
    assert_eq!(
        (&imported["read"], &imported["made"], &imported["refused"]),
        (&LINES.into(), &(LINES - 1).into(), &1.into())
    );
    let refusal = &imported["refusals"][0];
    assert_eq!((&refusal["line"], &refusal["entry"]), (&INVALID_LINE.into(), &"198.18.0.300".into()));
    assert!(refusal["why"].as_str().unwrap().contains("not an address"), "{refusal}");
    eprintln!("imported in {:?}", started.elapsed());
    wait_for_decisions(&coordinators, u64::from(LINES) - 1).await;
    eprintln!("applied by all coordinators in {:?}", started.elapsed());

    // Without `-o json`, the result is a table.
    let printed = run_admin(&coordinators, &["import", file, "--dry-run"]);
    let printed = String::from_utf8_lossy(&printed.stdout).into_owned();
    assert!(
        printed.contains("99999 already in force, 1 refused (dry run: nothing was changed)"),
        "{printed}"
    );
    assert!(printed.lines().any(|line| line.contains("77777") && line.contains("198.18.0.300")), "{printed}");

    // Every export format can be imported again with the same content, also after the program for which it is
    // meant has read it.
    for format in ["text", "csv", "json", "netset", "ipset", "nft"] {
        let started = Instant::now();
        let file_path = coordinators.dir.path().join(format);
        let exported = run_admin(&coordinators, &["export", "--format", format]);
        assert!(exported.status.success(), "{format}");
        fs::write(&file_path, &exported.stdout).unwrap();
        let read_back = match format {
            "ipset" => pass_through_program(&file_path, "ipset restore && ipset save"),
            "nft" => pass_through_program(&file_path, "nft -f - && nft -j list set inet netguard_list list4"),
            _ => exported.stdout,
        };
        let list = lists::read(ListFormat::Auto, &read_back, 0).unwrap();
        // nft merges adjacent addresses, so the test counts addresses instead of lines.
        let prefixes: BTreeSet<Prefix> =
            list.entries.iter().map(|entry| entry.prefix.parse().unwrap()).collect();
        let addresses: u32 = prefixes.iter().map(|prefix| 1 << (32 - prefix.prefix_len())).sum();
        assert_eq!((list.rejected.len(), addresses), (0, LINES - 1), "{format}");
        for (number, is_blocked) in [(1, true), (INVALID_LINE, false), (LINES, true)] {
            let address = IpAddr::V4(Ipv4Addr::from_bits(FIRST + number));
            assert_eq!(
                prefixes.iter().any(|prefix| prefix.contains(address)),
                is_blocked,
                "{format}: {address}"
            );
        }
        eprintln!("{format} exported and imported in {:?}", started.elapsed());
    }
    coordinators.stop().await;
}

/// Passes an export through the real program, in a new network namespace, and returns the program's own
/// listing.
fn pass_through_program(file: &Path, commands: &str) -> Vec<u8> {
    let run = || {
        Command::new("unshare")
            .args(["--net", "sh", "-e", "-c", commands])
            .stdin(fs::File::open(file).unwrap())
            .output()
            .unwrap()
    };
    let output = tokio::task::block_in_place(run);
    assert!(output.status.success(), "{commands}: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_that_would_block_too_many_addresses_is_limited() {
    let coordinators = Coordinators::start(1).await;
    let mut text =
        String::from("address,reason,duration\n0.0.0.0/0,everybody,1h\n::/0,everybody,1h\n127.0.0.1,us,1h\n");
    // 80 of 256 /8 networks, which is more than a quarter of all addresses.
    for first_octet in 1..=80 {
        writeln!(text, "{first_octet}.0.0.0/8,too much,1h").unwrap();
    }
    text.push_str("203.0.113.7,=1+1,1h\n203.0.113.8,\"a, \"\"b\"\"\",100000d\n\u{202e}203.0.113.9,x,1h\n");
    let file = coordinators.dir.path().join("list.csv");
    fs::write(&file, text).unwrap();
    let imported = run_admin(&coordinators, &["-o", "json", "import", file.to_str().unwrap()]);
    assert!(imported.status.success());
    let imported = json(&imported);
    let reason_of = |line: u64| {
        let refusals = imported["refusals"].as_array().unwrap();
        let found = refusals.iter().find(|refused| refused["line"] == line);
        found.map(|refused| refused["why"].as_str().unwrap().to_owned()).unwrap_or_default()
    };
    for (line, expected_text) in [(2, ""), (3, ""), (4, ""), (84, "25 %"), (87, "not an address")] {
        assert!(
            !reason_of(line).is_empty() && reason_of(line).contains(expected_text),
            "{line}: {}",
            reason_of(line)
        );
    }
    assert_eq!(reason_of(85), "", "a formula is accepted as text: {imported}");
    assert_eq!(
        (reason_of(86).as_str(), &imported["shortened"]),
        ("", &1.into()),
        "shortened to the maximum time: {imported}"
    );
    let created = imported["made"].as_u64().unwrap();
    assert!((60..=66).contains(&created), "{imported}");

    let csv = run_admin(&coordinators, &["export", "--format", "csv"]);
    let csv = String::from_utf8(csv.stdout).unwrap();
    assert!(
        !csv.lines().any(|line| line.split([',', ';']).any(|cell| cell.trim_matches('"').starts_with('='))),
        "{csv}"
    );
    coordinators.stop().await;
}

#[test]
fn a_loaded_export_removes_addresses_that_are_not_blocked_any_more() {
    let row = |target: &str, ttl_seconds| Row {
        target: target.into(),
        ttl_seconds,
        reason: "spam".into(),
        origin: "admin".into(),
    };
    let before = [row("203.0.113.7", 1_728_000), row("198.51.100.0/24", 3_600), row("2001:db8::/32", 60)];
    let now = [row("198.51.100.0/24", 3_600), row("198.51.100.7", 86_400), row("2001:db8::/32", 60)];
    let dir = tempfile::tempdir().unwrap();
    // A rule of the user refers to the set while it is replaced.
    let ipset = "ipset restore <before; iptables -A INPUT -m set --match-set netguard-list4 src -j DROP; \
                 ipset restore <now; ipset save";
    let nft = "nft -f before; nft add chain inet netguard_list c; \
               nft add rule inet netguard_list c ip saddr @list4 drop; nft -f now; \
               nft -j list set inet netguard_list list4";
    for (format, commands) in [(ListFormat::Ipset, ipset), (ListFormat::Nft, nft)] {
        fs::write(dir.path().join("before"), lists::write(format, &before)).unwrap();
        fs::write(dir.path().join("now"), lists::write(format, &now)).unwrap();
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-e", "-c", commands]).current_dir(dir.path());
        let output = command.output().unwrap();
        assert!(output.status.success(), "{format:?}: {}", String::from_utf8_lossy(&output.stderr));
        let entries = lists::read(ListFormat::Auto, &output.stdout, 0).unwrap().entries;
        // Returns the longest remaining time of all entries that contain the address.
        let blocked = |address: &str| {
            let address: IpAddr = address.parse().unwrap();
            let contains_address =
                |prefix: &str| prefix.parse::<Prefix>().is_ok_and(|prefix| prefix.contains(address));
            let matching = entries.iter().filter(|entry| contains_address(&entry.prefix));
            matching.filter_map(|entry| entry.ttl_seconds).max().unwrap_or_default()
        };
        assert_eq!(blocked("203.0.113.7"), 0, "{format:?}: {entries:?}");
        assert!((3_000..=3_600).contains(&blocked("198.51.100.8")), "{format:?}: {entries:?}");
        assert!((80_000..=86_400).contains(&blocked("198.51.100.7")), "{format:?}: {entries:?}");
    }
}
