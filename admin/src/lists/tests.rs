//! Reads and writes lists in every supported format. `forms` has the variants of other programs and people, `sets` those of
//! ipset and nftables.

mod forms;
mod sets;

use super::*;
use netguard_intel::lists::{cells::is_formula, durations::parse_end};

const MAX_LINE: usize = 4_096;

fn read(format: ListFormat, input: &[u8]) -> Result<List, UnreadableList> {
    super::read(format, input, crate::moment::now())
}

fn read_allowlist(format: ListFormat, input: &[u8]) -> Result<List, UnreadableList> {
    read_for(Purpose::Allow, format, None, input, crate::moment::now())
}

fn entries(format: ListFormat, input: &str) -> Vec<(String, Option<u64>, Option<String>)> {
    let list = read(format, input.as_bytes()).unwrap();
    list.entries.into_iter().map(|entry| (entry.prefix, entry.ttl_seconds, entry.reason)).collect()
}

fn plain(prefix: &str) -> (String, Option<u64>, Option<String>) {
    (prefix.to_owned(), None, None)
}

fn full(prefix: &str, ttl: u64, reason: &str) -> (String, Option<u64>, Option<String>) {
    (prefix.to_owned(), Some(ttl), Some(reason.to_owned()))
}

#[test]
fn text_lists_with_comments_are_read() {
    let text = "\u{feff}# FireHOL\n; DROP\n\n192.0.2.1\r\n 198.51.100.0/24 ; SBL1\n2001:db8::1 # why\n1.2.3.4 or so\n";
    let list = read(ListFormat::Auto, text.as_bytes()).unwrap();
    let read: Vec<_> = list.entries.iter().map(|e| (e.line, e.prefix.as_str())).collect();
    assert_eq!(read, [(4, "192.0.2.1"), (5, "198.51.100.0/24"), (6, "2001:db8::1")]);
    assert_eq!(list.rejected.iter().map(|c| c.line).collect::<Vec<_>>(), [7]);
}

#[test]
fn csv_columns_are_found_by_the_header() {
    let text = "reason,ip,duration\n\"a, \"\"b\"\"\",192.0.2.1,4h\n'=cmd(),192.0.2.2,90\n,192.0.2.3,\n";
    assert_eq!(
        entries(ListFormat::Auto, text),
        [full("192.0.2.1", 14_400, "a, \"b\""), full("192.0.2.2", 90, "=cmd()"), plain("192.0.2.3")]
    );
    assert_eq!(read(ListFormat::Csv, b"192.0.2.1,4h\n"), Err(UnreadableList::MissingHeader));
    let broken = read(ListFormat::Csv, b"address,duration\n192.0.2.1,-2\n\"192.0.2.2\n").unwrap();
    assert_eq!((broken.entries.len(), broken.rejected.len()), (0, 2), "{:?}", broken.rejected);
}

#[test]
fn json_of_netguard_and_of_crowdsec_is_read() {
    let end = crate::moment::now() + 100_500_000;
    let ours = format!(
        r#"{{"decisions":[{{"target":"192.0.2.1","verb":"block","reason":"x","expires_at_us":{end}}},
            {{"target":"192.0.2.2","verb":"throttle"}},{{"target":"192.0.2.3","simulated":true}},
            {{"target":"192.0.2.4","expires_at_us":1}}],"revision":9}}"#
    );
    let list = read(ListFormat::Auto, ours.as_bytes()).unwrap();
    assert_eq!(list.entries[0].ttl_seconds, Some(100));
    assert_eq!((list.entries.len(), list.rejected.len()), (1, 3));
    let theirs = r#"[{"capacity":0,"created_at":"2026-01-01T00:00:00Z","decisions":[{"duration":"3h59m49.572957s",
        "id":1,"origin":"cscli","scenario":"manual 'ban'","scope":"Ip","simulated":false,"type":"ban",
        "value":"192.0.2.1"},{"scope":"Country","type":"ban","value":"XX","duration":"1h"}],"scenario":"y"}]"#;
    assert_eq!(entries(ListFormat::Auto, theirs), [full("192.0.2.1", 14_389, "manual 'ban'")]);
    assert_eq!(entries(ListFormat::Crowdsec, "null\n"), []);
}

#[test]
fn a_saved_allowlist_is_read_and_a_blocklist_is_refused() {
    let end = crate::moment::now() + 100_500_000;
    let ours = format!(
        r#"{{"entries":[{{"prefix":"192.0.2.1","reason":"office","never_block":false,"expires_at_us":0}},
            {{"prefix":"192.0.2.2","reason":"","expires_at_us":{end}}},{{"prefix":"192.0.2.3","expires_at_us":1}},
            {{"prefix":"127.0.0.0/8","reason":"loopback","never_block":true}}],"revision":9}}"#
    );
    let list = read_allowlist(ListFormat::Auto, ours.as_bytes()).unwrap();
    let read: Vec<_> =
        list.entries.iter().map(|e| (e.prefix.as_str(), e.ttl_seconds, e.reason.as_deref())).collect();
    assert_eq!(read, [("192.0.2.1", None, Some("office")), ("192.0.2.2", Some(100), None)]);
    assert_eq!(list.rejected.iter().map(|rejected| rejected.line).collect::<Vec<_>>(), [3]);
    assert_eq!(read_allowlist(ListFormat::Auto, b"192.0.2.1 # office\n").unwrap().entries.len(), 1);
    let blocks = br#"{"decisions":[{"target":"192.0.2.1","verb":"block"}]}"#;
    assert_eq!(read_allowlist(ListFormat::Auto, blocks), Err(UnreadableList::NotAnAllowlist));
    assert_eq!(read_allowlist(ListFormat::Auto, b"{}"), Err(UnreadableList::UnknownJson));
    assert_eq!(self::read(ListFormat::Auto, ours.as_bytes()), Err(UnreadableList::AnAllowlist));
}

#[test]
fn nobody_who_adds_an_allowlist_is_advised_to_import_it_which_would_block_it() {
    for file in [&b"\x1f\x8b\x08"[..], b"BZh9", b"\xfd7zXZ\0", b"\x28\xb5\x2f\xfd", b"PK\x03\x04"] {
        let error = read_allowlist(ListFormat::Auto, file).unwrap_err().to_string();
        assert!(!error.contains("import"), "{error}");
    }
}

#[test]
fn an_allowlist_can_be_a_json_array_of_addresses() {
    let list = read_allowlist(ListFormat::Auto, br#"["198.51.100.21", {"ip": "198.51.100.22"}]"#).unwrap();
    let addresses: Vec<_> = list.entries.iter().map(|entry| entry.prefix.as_str()).collect();
    assert_eq!(addresses, ["198.51.100.21", "198.51.100.22"]);
}

#[test]
fn each_list_takes_only_the_rows_whose_action_fits() {
    let rows = "ip,action,comment\n198.51.100.20,allow,office\n203.0.113.5,Block,attacker\n203.0.113.6,Unban,was blocked\n\
                203.0.113.7,captcha,bot\n";
    let first = |list: List| {
        assert_eq!((list.entries.len(), list.rejected.len()), (1, 3), "{:?}", list.rejected);
        list.entries[0].prefix.clone()
    };
    assert_eq!(first(read(ListFormat::Auto, rows.as_bytes()).unwrap()), "203.0.113.5");
    assert_eq!(first(read_allowlist(ListFormat::Auto, rows.as_bytes()).unwrap()), "198.51.100.20");
}

#[test]
fn an_exported_table_of_blocks_allows_nobody() {
    let row = |target: &str, origin: &str| Row {
        target: target.into(),
        ttl_seconds: 60,
        reason: "scan".into(),
        origin: origin.into(),
    };
    let rows = ["detector", "admin", "feed", "decoy", "import"].map(|origin| row("203.0.113.5", origin));
    let list = read_allowlist(ListFormat::Auto, write(ListFormat::Csv, &rows).as_bytes()).unwrap();
    assert_eq!((list.entries.len(), list.rejected.len()), (0, rows.len()), "{:?}", list.entries);
}

#[test]
fn sets_of_ipset_and_nftables_are_read() {
    let ipset = "create bad hash:net family inet hashsize 1024 maxelem 65536 timeout 300\nadd bad 192.0.2.1 timeout 299\n\
                 add bad 192.0.2.0/30 timeout 0 comment \"by hand\"\nadd bad 192.0.2.9 nomatch\nadd bad 1.2.3.4,tcp:80\n";
    assert_eq!(
        entries(ListFormat::Auto, ipset),
        [("192.0.2.1".into(), Some(299), None), full("192.0.2.0/30", FOREVER, "by hand")]
    );
    let nft = "table inet f {\n\tset s {\n\t\ttype ipv4_addr\n\t\tflags interval,timeout\n\t\telements = { 192.0.2.1 timeout 1h \
               expires 59m3s512ms comment \"a, b\",\n\t\t\t     198.51.100.0/24, 192.0.2.4-192.0.2.7 }\n\t}\n}\n";
    assert_eq!(
        entries(ListFormat::Auto, nft),
        [
            full("192.0.2.1", 3_543, "a, b"),
            ("198.51.100.0/24".into(), Some(FOREVER), None),
            ("192.0.2.4/30".into(), Some(FOREVER), None),
        ]
    );
    let json = r#"{"nftables":[{"metainfo":{"version":"1.0.6"}},{"set":{"family":"inet","name":"s","elem":["192.0.2.1",
        {"prefix":{"addr":"198.51.100.0","len":24}},{"range":["192.0.2.4","192.0.2.7"]},
        {"elem":{"val":"2001:db8::1","timeout":3600,"expires":59,"comment":"c"}},{"concat":["1.2.3.4",80]}]}}]}"#;
    let list = read(ListFormat::Auto, json.as_bytes()).unwrap();
    let read: Vec<_> = list.entries.iter().map(|e| e.prefix.as_str()).collect();
    assert_eq!(read, ["192.0.2.1", "198.51.100.0/24", "192.0.2.4/30", "2001:db8::1"]);
    assert_eq!((list.entries[3].ttl_seconds, list.rejected.len()), (Some(59), 1));
}

#[test]
fn invalid_json_documents_are_refused_completely() {
    let deep = format!("{}1{}", "[".repeat(100_000), "]".repeat(100_000));
    assert!(read(ListFormat::Json, deep.as_bytes()).is_err());
    for bad in [r#"[{"target":"192.0.2.1"}] x"#, r#"[{"target":"192.0.2.1"}"#] {
        assert!(
            matches!(read(ListFormat::Json, bad.as_bytes()), Err(UnreadableList::Json(_))),
            "{}",
            &bad[..40.min(bad.len())]
        );
    }
    assert_eq!(read(ListFormat::Json, b"[\"\xff\"]"), Err(UnreadableList::NotUtf8));
    for odd in [
        r#"[{"target":["192.0.2.1"]}]"#,
        r#"[{"target":"192.0.2.1","expires_at_us":1e400}]"#,
        r#"[{"target":"192.0.2.1","target":"192.0.2.2"}]"#,
    ] {
        let list = read(ListFormat::Json, odd.as_bytes()).unwrap();
        assert_eq!((list.entries.len(), list.rejected.len()), (0, 1), "{odd}");
    }
}

#[test]
fn invalid_lines_are_reported_up_to_a_limit() {
    let mut input = b"\xff \xff\n".to_vec();
    input.extend(vec![b'1'; MAX_LINE + 1]);
    input.extend(b"\n192.0.2.1\n");
    let list = read(ListFormat::Text, &input).unwrap();
    assert_eq!(list.entries.len(), 1);
    assert_eq!(list.rejected.iter().map(|c| c.line).collect::<Vec<_>>(), [1, 2]);
    let many = "a b\n".repeat(MAX_REJECTED + 5);
    let list = read(ListFormat::Text, many.as_bytes()).unwrap();
    assert_eq!((list.rejected.len(), list.more_rejected), (MAX_REJECTED, 5));
    let many = "1\n".repeat(MAX_ENTRIES + 1);
    assert_eq!(read(ListFormat::Text, many.as_bytes()), Err(UnreadableList::TooMany(MAX_ENTRIES)));
}

#[test]
fn durations_are_whole_seconds_and_never_guessed() {
    for (text, expected) in [
        ("90", 90),
        ("4h", 14_400),
        ("1.5h", 5_400),
        ("1H30M", 5_400),
        ("3h59m49.57s", 14_389),
        ("59m3s512ms", 3_543),
    ] {
        assert_eq!(parse_duration(text, 1), Some(expected), "{text}");
    }
    let bad = [
        "",
        "0",
        "-2",
        "-2s",
        "0s",
        "1e9",
        "18446744073709551615s 1000ms",
        "5M",
        "4:00",
        "18446744073709551616",
        "1.s",
        "\u{661}s",
        "P1M",
    ];
    for bad in bad {
        assert_eq!(parse_duration(bad, 1), None, "{bad}");
    }
}

#[test]
fn the_offset_of_an_end_time_counts_after_a_fraction() {
    // 2026-12-24 18:59:00 UTC.
    let now = 1_798_138_740_000_000;
    for text in [
        "2026-12-24 11:00:00.5-08",
        "2026-12-24 11:00:00-08",
        "2026-12-24 11:00:00.25-08:00",
        "2026-12-25 00:30:00.5+0530",
        "2026-12-24 19:00:00.5 +0000 UTC",
        "2026-12-24 19:00:00.5",
    ] {
        assert_eq!(parse_end(text, now), Some(60), "{text}");
    }
    assert_eq!(parse_end("2026-12-24 11:00:00.5 PST", now), None);
}

#[test]
fn written_lists_can_be_read_and_contain_no_formulas() {
    let row = |target: &str, ttl_seconds, reason: &str| Row {
        target: target.into(),
        ttl_seconds,
        reason: reason.into(),
        origin: "admin".into(),
    };
    let rows = [
        row("192.0.2.1", 60, "=HYPERLINK(\"http://x\",\"y\")"),
        row("198.51.100.0/24", 3_600, "a, b"),
        row("2001:db8::1", 10_000_000, "\u{1b}[2J@x"),
    ];
    for format in [
        ListFormat::Text,
        ListFormat::Csv,
        ListFormat::Json,
        ListFormat::Crowdsec,
        ListFormat::Netset,
        ListFormat::Ipset,
        ListFormat::Nft,
    ] {
        let text = write(format, &rows);
        assert!(!text.contains('\u{1b}'), "{format:?}");
        let mut again: Vec<String> =
            read(ListFormat::Auto, text.as_bytes()).unwrap().entries.into_iter().map(|e| e.prefix).collect();
        again.sort_unstable();
        assert_eq!(again, ["192.0.2.1", "198.51.100.0/24", "2001:db8::1"], "{format:?}: {text}");
    }
    // The form that `cscli decisions import` reads.
    let crowdsec: serde_json::Value = serde_json::from_str(&write(ListFormat::Crowdsec, &rows)).unwrap();
    let range = &crowdsec[1];
    assert_eq!(
        (&range["value"], &range["scope"], &range["duration"]),
        (&"198.51.100.0/24".into(), &"Range".into(), &"3600s".into())
    );
    let csv = write(ListFormat::Csv, &rows);
    assert!(csv.contains(",\"'=HYPERLINK(\"\"http://x\"\",\"\"y\"\")\","), "{csv}");
    assert_eq!(entries(ListFormat::Csv, &csv)[0], full("192.0.2.1", 60, "=HYPERLINK(\"http://x\",\"y\")"));
    assert!(
        write(ListFormat::Ipset, &rows).contains("add netguard-list6-new 2001:db8::1 timeout 2147483 -exist")
    );
}

#[test]
fn csv_from_a_spreadsheet_is_read_and_invalid_lines_are_numbered() {
    // As Excel saves "CSV UTF-8": with a byte order mark, CRLF, and quotes around cells with commas.
    let excel = "\u{feff}Address,Reason,Duration\r\n192.0.2.1,\"a, \"\"b\"\"\",4h\r\n192.0.2.2,,90\r\n\r\n";
    assert_eq!(
        entries(ListFormat::Auto, excel),
        [full("192.0.2.1", 14_400, "a, \"b\""), ("192.0.2.2".into(), Some(90), None)]
    );
    let long = "x".repeat(MAX_LINE);
    let hostile = [
        "address,reason,duration",
        "192.0.2.1,ok,1h",
        "192.0.2.2,\"over",
        "192.0.2.3,a\"b,1h",
        &format!("192.0.2.5,{long},1h"),
        "192.0.2.6,y,1e400",
        "192.0.2.7,y,18446744073709551616",
        "192.0.2.8,y,-1h",
        "192.0.2.9,last,1h",
    ];
    let list = read(ListFormat::Csv, hostile.join("\n").as_bytes()).unwrap();
    let lines: Vec<u32> = list.rejected.iter().map(|rejected| rejected.line).collect();
    assert_eq!(lines, [3, 5, 6, 7, 8], "{:?}", list.rejected);
    let accepted: Vec<_> = list.entries.iter().map(|entry| (entry.line, entry.prefix.as_str())).collect();
    assert_eq!(accepted, [(2, "192.0.2.1"), (4, "192.0.2.3"), (9, "192.0.2.9")]);
    // The text of a cell is extracted unchanged: the coordinator refuses invalid addresses and reasons.
    let odd = read(ListFormat::Csv, b"address,reason\n=cmd()|' /C calc'!A0,x\n192.0.2.1\0,y\n").unwrap();
    assert_eq!((odd.entries.len(), odd.entries[0].prefix.as_str()), (2, "=cmd()|' /C calc'!A0"));
    assert_eq!(odd.entries[1].prefix, "192.0.2.1", "exports with a fixed width pad their cells");
}

#[test]
fn no_cell_of_an_export_is_a_formula_in_any_spreadsheet() {
    let reasons = [
        "=1+1",
        "+1",
        "-1",
        "@SUM(A1)",
        "\t=1",
        "\r=1",
        "\n=1",
        " =1",
        "＝1",
        "＋1",
        "－1",
        "＠x",
        "x;=1+1;y",
        "x; =1",
        "a\";=1",
        "a,=1",
        "'=1",
        "\u{202e}=1",
    ];
    for reason in reasons {
        let row = Row {
            target: "192.0.2.1".into(),
            ttl_seconds: 60,
            reason: reason.into(),
            origin: "admin".into(),
        };
        let csv = write(ListFormat::Csv, std::slice::from_ref(&row));
        assert_eq!(csv.lines().count(), 2, "{reason:?}: {csv}");
        let line = csv.lines().nth(1).unwrap();
        // Whether it is split at commas or at semicolons, and whether or not quotes are respected.
        for cell in line.split([',', ';']) {
            let shown = cell.trim_start_matches('"');
            let address = shown == "192.0.2.1" || shown == "60s" || shown == "admin";
            assert!(address || !is_formula(shown) || reason == "a,=1", "{reason:?}: {line}");
        }
        let again = entries(ListFormat::Csv, &csv);
        assert_eq!((again[0].0.as_str(), again[0].1), ("192.0.2.1", Some(60)), "{csv}");
    }
    // In quotes, a comma is no separator to a program that splits at commas; to one that splits at semicolons it is
    // text.
    let row = |reason: &str| Row {
        target: "192.0.2.1".into(),
        ttl_seconds: 60,
        reason: reason.into(),
        origin: "a".into(),
    };
    assert_eq!(write(ListFormat::Csv, &[row("a,=1")]).lines().nth(1), Some("192.0.2.1,60s,\"a,=1\",a"));
    assert_eq!(
        entries(ListFormat::Csv, &write(ListFormat::Csv, &[row("=1+1")]))[0].2.as_deref(),
        Some("=1+1")
    );
}
