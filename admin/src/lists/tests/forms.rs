//! Lists in the formats that known programs, spreadsheets and people write.

use super::*;

/// Returns source, seconds and reason of each entry, and requires that no line is rejected.
fn all(input: &str) -> Vec<(String, Option<u64>, Option<String>)> {
    let list = read(ListFormat::Auto, input.as_bytes()).unwrap();
    assert_eq!(list.rejected, [], "{input}");
    list.entries.into_iter().map(|entry| (entry.prefix, entry.ttl_seconds, entry.reason)).collect()
}

fn sources(input: &str) -> Vec<String> {
    all(input).into_iter().map(|(source, ..)| source).collect()
}

fn why(input: &str) -> String {
    match read(ListFormat::Auto, input.as_bytes()) {
        Err(error) => error.to_string(),
        Ok(list) => list.rejected.first().map(|rejected| rejected.why.clone()).unwrap_or_default(),
    }
}

#[test]
fn spamhaus_lists_with_one_object_per_line_are_read() {
    let drop = "{\"cidr\":\"198.51.100.0/24\",\"sblid\":\"SBL100001\",\"rir\":\"arin\"}\n\
                {\"cidr\":\"203.0.113.128/25\",\"sblid\":\"SBL100002\",\"rir\":\"ripencc\"}\n\
                {\"type\":\"metadata\",\"timestamp\":1766484000,\"size\":128,\"records\":2}\n";
    assert_eq!(sources(drop), ["198.51.100.0/24", "203.0.113.128/25"]);
    let only = drop.lines().next().unwrap();
    assert_eq!(sources(only), ["198.51.100.0/24"]);
    // The same list as `jq .` writes it, and as one array.
    assert_eq!(
        sources(&drop.replace("{", "{\n  ").replace("}", "\n}")),
        ["198.51.100.0/24", "203.0.113.128/25"]
    );
    let array = format!("[{}]", drop.lines().take(2).collect::<Vec<_>>().join(","));
    assert_eq!(sources(&array), ["198.51.100.0/24", "203.0.113.128/25"]);
}

#[test]
fn json_of_unknown_structure_is_refused_instead_of_read_as_an_empty_list() {
    let abuseipdb = r#"{"meta":{"generatedAt":"2026-12-20T10:00:00+00:00"},"data":[{"ipAddress":"203.0.113.5",
        "countryCode":"ZZ","abuseConfidenceScore":100,"lastReportedAt":"2026-12-20T09:00:00+00:00"}]}"#;
    assert_eq!(all(abuseipdb), [plain("203.0.113.5")]);
    assert_eq!(sources(r#"["203.0.113.5", "198.51.100.0/24"]"#), ["203.0.113.5", "198.51.100.0/24"]);
    let cloud = r#"{"syncToken":"1","prefixes":[{"ip_prefix":"198.51.100.0/24","region":"x"}],
        "ipv6_prefixes":[{"ipv6_prefix":"2001:db8::/32"}]}"#;
    assert_eq!(sources(cloud), ["198.51.100.0/24", "2001:db8::/32"]);
    let by_address = r#"{"203.0.113.5":{"reason":"spam","ttl":60},"203.0.113.6":9}"#;
    assert_eq!(all(by_address), [full("203.0.113.5", 60, "spam"), plain("203.0.113.6")]);

    for other in
        [r#"{"foo":[{"ip":"203.0.113.5"}]}"#, "{}", r#"{"error":"rate limited"}"#, r#"{"data":{"count":0}}"#]
    {
        assert!(
            matches!(read(ListFormat::Auto, other.as_bytes()), Err(UnreadableList::UnknownJson)),
            "{other}"
        );
    }
    assert!(why(r#"{"foo":1,"bar":2}"#).contains("--column"));
    for empty in ["null", "[]", r#"{"decisions":[]}"#, r#"{"decisions":null}"#] {
        assert_eq!(all(empty), [], "{empty}: CrowdSec and NetGuard write this if no address is blocked");
    }
}

#[test]
fn empty_files_web_pages_and_workbooks_are_named_in_the_error() {
    for (file, cause) in [
        (&b""[..], "empty"),
        (b"\xef\xbb\xbf\r\n \r\n", "empty"),
        (b"<!DOCTYPE html><html>", "web page"),
        (b"\x1f\x8b\x08\0", "gzip"),
        (b"PK\x03\x04", "workbook"),
    ] {
        for format in [ListFormat::Auto, ListFormat::Csv, ListFormat::Json, ListFormat::Text] {
            let error = read(format, file).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
    for (format, other) in [(ListFormat::Ipset, "203.0.113.5\n"), (ListFormat::Nft, "203.0.113.5\n")] {
        assert!(
            matches!(read(format, other.as_bytes()), Err(UnreadableList::FormatMismatch(_))),
            "{format:?}"
        );
    }
}

#[test]
fn ranges_are_read_in_every_common_notation() {
    let both = ["203.0.113.10/31", "203.0.113.12/30", "203.0.113.16/30", "203.0.113.20/32"];
    for range in [
        "203.0.113.10-203.0.113.20",
        "203.0.113.10 - 203.0.113.20",
        "203.0.113.10 – 203.0.113.20",
        "203.0.113.10-20",
    ] {
        assert_eq!(sources(range), both, "{range}");
    }
    for network in
        ["203.0.113.*", "203.0.113.0/255.255.255.0", "203.0.113.0 255.255.255.0", "203.0.113.0-203.0.113.255"]
    {
        assert_eq!(sources(network), ["203.0.113.0/24"], "{network}");
    }
    assert_eq!(
        sources("\"203.0.113.5\",\n203[.]0[.]113[.]6\n[2001:db8::1]\n"),
        ["203.0.113.5", "203.0.113.6", "2001:db8::1"]
    );
    assert!(why("203.0.113.20-203.0.113.10").contains("not a range"));
    assert!(why("203.0.113.0 203.0.113.255").contains("one per line"));
}

#[test]
fn several_addresses_in_a_line_are_read() {
    for line in [
        "203.0.113.5 2001:db8::1",
        "203.0.113.5, 2001:db8::1 # two",
        "['203.0.113.5', '2001:db8::1']",
        "[{'sshd': ['203.0.113.5']}, {'quiet': []}, {'shop': ['2001:db8::1']}]\n",
    ] {
        assert_eq!(sources(line), ["203.0.113.5", "2001:db8::1"], "{line}");
    }
}

#[test]
fn a_port_after_an_address_is_skipped() {
    let list = "203.0.113.5:22\n[2001:db8::1]:443\n203[.]0[.]113[.]6[:]80\n203.0.113.7:51234 # sshd\n2001:db8::2:22\n";
    let addresses = ["203.0.113.5", "2001:db8::1", "203.0.113.6", "203.0.113.7", "2001:db8::2:22"];
    assert_eq!(sources(list), addresses);
    assert_eq!(sources("ip,reason\n203.0.113.5:22,scan\n"), ["203.0.113.5"]);
    assert_eq!(sources(r#"["203.0.113.5:22"]"#), ["203.0.113.5"]);
}

#[test]
fn bullets_and_numbers_before_addresses_are_skipped() {
    for list in [
        "- 203.0.113.75\n- 198.51.100.0/24 # scanner\n",
        "  * 203.0.113.75\n  * `198.51.100.0/24`\n",
        "1. 203.0.113.75\n2. 198.51.100.0/24\n",
        "1) 203.0.113.75\n2) 198.51.100.0 - 198.51.100.255\n",
        // `sort | uniq -c`
        "     17 203.0.113.75\n      2 198.51.100.0/24\n",
    ] {
        let list = sources(list);
        assert_eq!((list.len(), list[0].as_str(), list[1].as_str()), (2, "203.0.113.75", "198.51.100.0/24"));
    }
    assert!(why("- 203.0.113.75;30d\n").contains("several columns"));
}

#[test]
fn refused_names_and_urls_are_called_names_and_urls() {
    for (entry, cause) in [
        ("shop-1.example.com", "a name, not an address"),
        ("- mail.example.com.", "a name, not an address"),
        ("mail.example.com:25", "a name, not an address"),
        ("localhost", "a name, not an address"),
        ("https://203.0.113.5/x", "a URL, not an address"),
        ("blocked:", "a heading, not an address"),
        ("2026-12-24", "not a range"),
        ("drop 203.0.113.5;", "text before the address"),
        ("Error: 203.0.113.5", "text before the address"),
        ("|- Filter", "does not begin with an address"),
    ] {
        assert!(why(entry).contains(cause), "{entry}: {}", why(entry));
    }
    assert!(why(r#"["shop-1.example.com"]"#).contains("a name"));
    // The coordinator says what is wrong with these.
    assert_eq!(sources("203.0.113.500\n203.0.113.x\n010.0.0.1\n").len(), 3);
}

#[test]
fn an_allowlist_has_dns_names_beside_addresses() {
    let saved = r#"{"entries": [{"prefix": "office.example.org", "never_block": false},
        {"prefix": "192.0.2.0/24", "never_block": false}]}"#;
    for list in ["office.example.org\n192.0.2.0/24\n", saved] {
        let list = read_allowlist(ListFormat::Auto, list.as_bytes()).unwrap();
        let entries: Vec<_> = list.entries.iter().map(|it| it.prefix.as_str()).collect();
        assert_eq!(entries, ["office.example.org", "192.0.2.0/24"]);
    }
}

#[test]
fn row_numbers_under_the_name_of_a_hash_are_no_comments() {
    let expected = [full("203.0.113.5", 60, "scan"), full("203.0.113.6", 3_600, "spam")];
    for table in [
        "#,ip,duration,reason\n1,203.0.113.5,60s,scan\n2,203.0.113.6,1h,spam\n",
        "#;IP;Duration;Reason\r\n1;203.0.113.5;60s;scan\r\n2;203.0.113.6;1h;spam\r\n",
        "Blocked hosts\n\n#\tip\tduration\treason\n1\t203.0.113.5\t60s\tscan\n2\t203.0.113.6\t1h\tspam\n",
        "\"#\",\"ip\",\"duration\",\"reason\"\n\"1\",\"203.0.113.5\",\"60s\",\"scan\"\n\"2\",\"203.0.113.6\",\"1h\",\"spam\"\n",
        "| # | IP | Duration | Reason |\n|--:|----|---|---|\n| 1 | 203.0.113.5 | 60s | scan |\n| 2 | 203.0.113.6 | 1h | spam |\n",
    ] {
        assert_eq!(all(table), expected, "{table}");
    }
}

#[test]
fn dshield_rows_of_start_end_and_length_are_read_as_ranges() {
    let rows = "198.51.100.0\t198.51.100.255\t24\t1234\tEXAMPLE-NET\tZZ\tabuse@isp.example\n\
                203.0.113.0\t203.0.113.255\t24\t999\tEXAMPLE2\tZZ\tabuse@isp2.example\n";
    let networks = ["198.51.100.0/24", "203.0.113.0/24"];
    assert_eq!(sources(rows), networks);
    let header = "Start\tEnd\tNetmask\tAttacks\tName\tCountry\temail\n";
    assert_eq!(sources(&format!("#   {header}{header}{rows}")), networks);
    assert_eq!(sources("network,netmask,name\n198.51.100.0,24,x\n203.0.113.0,255.255.255.0,y\n"), networks);
}

#[test]
fn text_lists_are_read_in_every_encoding_and_line_format() {
    let clean = "203.0.113.21\n2001:db8::1\n198.51.100.0/24\n";
    let expected = ["203.0.113.21", "2001:db8::1", "198.51.100.0/24"];
    for form in [
        clean.replace('\n', "\r\n"),
        clean.replace('\n', "\r"),
        format!("\u{feff}{clean}\n\n"),
        clean.replace('\n', "\t \n \n").trim_end().to_owned(),
        clean.replace('\n', "\u{a0}\n"),
        format!("# Größe\n{}", clean.replace('\n', " # seen in Köln\n")),
        format!("```\n{clean}```\n"),
    ] {
        assert_eq!(sources(&form), expected, "{form:?}");
    }
}

#[test]
fn a_count_or_a_date_after_an_address_is_skipped() {
    let ipsum = "# IPsum-like feed\n#\n# IP\tnumber of (black)lists\n#\n203.0.113.5\t9\n203.0.113.6\t8\n";
    assert_eq!(sources(ipsum), ["203.0.113.5", "203.0.113.6"]);
    assert_eq!(sources("203.0.113.5 9\n203.0.113.6 2026-12-20 10:00:00\n"), ["203.0.113.5", "203.0.113.6"]);
    let list = read(ListFormat::Auto, b"203.0.113.5 seen by us\n").unwrap();
    assert_eq!((list.entries.len(), list.rejected[0].text.as_str()), (0, "203.0.113.5 seen by us"));
}

#[test]
fn a_row_that_begins_with_a_hash_is_a_comment() {
    assert_eq!(sources("ip,reason\n#203.0.113.25,spam\n203.0.113.26,scan\n"), ["203.0.113.26"]);
}

#[test]
fn stray_quotes_hide_no_other_rows() {
    let table = "ip,reason\n203.0.113.1,\"spam\n203.0.113.2,a 5\" disk\n203.0.113.3, \"two,\nlines\"\n203.0.113.4,\"scan\n";
    let list = read(ListFormat::Auto, table.as_bytes()).unwrap();
    let read: Vec<_> = list.entries.iter().map(|entry| (entry.line, entry.reason.as_deref())).collect();
    assert_eq!(read, [(3, Some("a 5\" disk")), (4, Some("two, lines"))]);
    assert_eq!(list.rejected.iter().map(|rejected| rejected.line).collect::<Vec<_>>(), [2, 6]);
}

#[test]
fn a_table_with_a_column_of_lists_is_ambiguous_and_an_error_message_is_no_list() {
    let table = "203.0.113.1,\"198.51.100.1,198.51.100.2\"\n203.0.113.2,\"198.51.100.3,198.51.100.4\"\n";
    let message = r#"{"success": false, "message": "Your IP is not registered", "ip": "203.0.113.1"}"#;
    assert_eq!(
        read(ListFormat::Auto, table.as_bytes()),
        Err(UnreadableList::Ambiguous(vec!["1".into(), "2".into()]))
    );
    assert_eq!(read(ListFormat::Auto, message.as_bytes()), Err(UnreadableList::UnknownJson));
}

#[test]
fn a_list_whose_addresses_are_all_in_comments_is_refused() {
    for list in ["ip,reason\n#203.0.113.25,spam\n", "# 203.0.113.25\n"] {
        assert_eq!(read(ListFormat::Auto, list.as_bytes()), Err(UnreadableList::OnlyComments), "{list}");
    }
    for empty in ["ip,reason\n", "# no source today\n"] {
        assert_eq!(all(empty), [], "{empty}");
    }
}

#[test]
fn a_column_named_end_may_contain_the_end_of_the_block() {
    // 2026-12-24 19:00:00 UTC.
    let now = 1_798_138_800_000_000;
    let table = "ip,start,end\n203.0.113.42,2026-12-01,2027-01-15\n";
    let list = crate::lists::read(ListFormat::Auto, table.as_bytes(), now).unwrap();
    // The block includes the whole of 15 January.
    assert_eq!(list.entries[0].ttl_seconds, Some(1_918_800), "{list:?}");
    assert_eq!(sources("start,end\n203.0.113.0,203.0.113.255\n203.0.113.0,255\n"), ["203.0.113.0/24"; 2]);
}

#[test]
fn column_names_are_recognised_in_every_spelling() {
    let named = ["IP Address", "ip_address", "ipAddress", "IPADDRESS", "Source IP", "CIDR", "network"];
    for name in named {
        assert_eq!(
            sources(&format!("{name},Country,Last Seen\n203.0.113.23,ZZ,2026-12-20\n")),
            ["203.0.113.23"],
            "{name}"
        );
    }
    let days = "address;duration (days);notes\n203.0.113.21;30;spam\n";
    assert_eq!(all(days), [full("203.0.113.21", 2_592_000, "spam")]);
    let two = "ip,address,reason\n203.0.113.21,1 Main Street,spam\n";
    assert_eq!(sources(two), ["203.0.113.21"]);
}

#[test]
fn the_attacker_is_read_from_records_that_also_name_the_attacked_host() {
    for names in [
        "attacker_ip,destination_ip",
        "Client IP,dst_ip",
        "remote_ip,ip",
        "Source IP,Target",
        "Source,Target",
        "attacker,target",
    ] {
        assert_eq!(sources(&format!("{names}\n203.0.113.5,198.51.100.10\n")), ["203.0.113.5"], "{names}");
        let (first, second) = names.split_once(',').unwrap();
        let json = format!(r#"[{{"{second}":"198.51.100.10","{first}":"203.0.113.5"}}]"#);
        assert_eq!(sources(&json), ["203.0.113.5"], "{json}");
    }
    for unknown in [
        "time,attacker_ip,destination_ip\n2026-12-20,,198.51.100.10\n",
        r#"[{"attacker_ip":null,"dst_ip":"198.51.100.10"}]"#,
    ] {
        assert_eq!(why(unknown), "it contains no address", "{unknown}");
    }
    // The name or address of a feed is no attacker.
    for source in ["example feed", "198.51.100.10"] {
        assert_eq!(sources(&format!("source,ip\n{source},203.0.113.5\n")), ["203.0.113.5"], "{source}");
    }
    assert_eq!(sources("dst_ip\n203.0.113.5\n"), ["203.0.113.5"], "a list of servers that malware calls");
}

/// Reads variants of one table, as spreadsheets, editors and people write them.
#[test]
fn tables_are_read_in_every_common_variant() {
    let clean = "address,duration,reason\n203.0.113.21,30d,\"spam, much\"\n203.0.113.22,4h,scan\n";
    let expected = [full("203.0.113.21", 2_592_000, "spam, much"), full("203.0.113.22", 14_400, "scan")];
    assert_eq!(all(clean), expected);
    let semicolons = clean.replace(',', ";").replace("spam; much", "spam, much");
    let forms = [
        ("semicolons", semicolons.clone()),
        ("tabs", semicolons.replace(';', "\t")),
        ("separator named above the header", format!("sep=;\r\n{semicolons}")),
        ("Windows", clean.replace('\n', "\r\n")),
        ("old Mac", clean.replace('\n', "\r")),
        ("byte order mark", format!("\u{feff}{clean}")),
        ("letter case", clean.replace("address,duration,reason", "ADDRESS,Duration,REASON")),
        ("title", format!("Blocked sources,,\n,,\n{clean}")),
        ("groups", format!("Where,What,\n{clean}")),
        ("details", format!("# Exported: 2026-12-20\n{clean}")),
        ("empty rows", clean.replace("\n203.0.113.22", "\n,,\n\n203.0.113.22") + ",,\n"),
        ("spaces", clean.replace(",30d,", " , 30d , ").replace(",4h", ", 4h")),
        ("quotes", "\"address\",\"duration\",\"reason\"\n\"203.0.113.21\",\"30d\",\"spam, much\"\n\"203.0.113.22\",\"4h\",\"scan\"\n".into()),
        ("code fence", format!("```csv\n{clean}```\n")),
        ("order", "reason,address,duration\n\"spam, much\",203.0.113.21,30d\nscan,203.0.113.22,4h\n".into()),
        ("words", clean.replace("30d", "30 days").replace("4h", "4 Hours")),
        ("seconds", clean.replace("30d", "2592000").replace("4h", "14400.0")),
        ("no-break spaces", clean.replace(' ', "\u{a0}")),
        ("index column", ",address,duration,reason\n0,203.0.113.21,30d,\"spam, much\"\n1,203.0.113.22,4h,scan\n".into()),
        ("line end in a cell", clean.replace("spam, much", "spam,\nmuch").replace("spam,\nmuch", "spam,\n much")),
    ];
    for (name, form) in &forms {
        let read: Vec<_> = all(form)
            .into_iter()
            .map(|(source, ttl, why)| (source, ttl, why.map(|why| why.replace("  ", " "))))
            .collect();
        assert_eq!(read, expected, "{name}: {form}");
    }
    for (unit, name) in [(u16::to_le_bytes as fn(u16) -> [u8; 2], "LE"), (u16::to_be_bytes, "BE")] {
        let wide: Vec<u8> = format!("\u{feff}{clean}").encode_utf16().flat_map(unit).collect();
        let list = read(ListFormat::Auto, &wide).unwrap();
        assert_eq!((list.entries.len(), list.entries[0].ttl_seconds), (2, Some(2_592_000)), "UTF-16 {name}");
    }
}

#[test]
fn a_table_in_another_encoding_is_refused_and_a_comment_is_not() {
    let table = b"address;reason\n203.0.113.21;M\xfcnchen\n";
    assert_eq!(read(ListFormat::Auto, table), Err(UnreadableList::NotUtf8));
    let text = read(ListFormat::Auto, b"203.0.113.21 # M\xfcnchen\n").unwrap();
    assert_eq!((text.entries.len(), text.rejected.len()), (1, 0));
}

#[test]
fn semicolons_without_a_header_are_refused_so_that_no_duration_is_lost() {
    for lines in ["203.0.113.21;30d;spam\n", "203.0.113.21;30d\n"] {
        assert!(why(lines).contains("name them in the first line"), "{lines}");
    }
    assert_eq!(sources("203.0.113.21 ; SBL1\n203.0.113.22;SBL2\n"), ["203.0.113.21", "203.0.113.22"]);
}

#[test]
fn tables_of_cscli_with_scopes_and_remaining_durations_are_read() {
    let raw = "id,source,ip,reason,action,country,as,events_count,expiration,simulated,alert_id\n\
               1,cscli,Ip:203.0.113.5,manual 'ban',ban,,,1,3h59m49s,false,1\n\
               2,crowdsec,Range:198.51.100.0/24,scan,ban,ZZ,1 X,6,59m1s,false,2\n\
               3,crowdsec,Country:ZZ,scan,ban,,,6,59m1s,false,3\n\
               4,crowdsec,Ip:203.0.113.6,scan,captcha,,,6,59m1s,false,4\n\
               5,crowdsec,Ip:203.0.113.7,scan,ban,,,6,59m1s,true,5\n";
    let list = read(ListFormat::Auto, raw.as_bytes()).unwrap();
    let read: Vec<_> = list.entries.iter().map(|e| (e.prefix.as_str(), e.ttl_seconds)).collect();
    assert_eq!(read, [("203.0.113.5", Some(14_389)), ("198.51.100.0/24", Some(3_541))]);
    assert_eq!(list.rejected.iter().map(|c| c.line).collect::<Vec<_>>(), [4, 5, 6]);
}

#[test]
fn permanent_blocks_of_other_programs_are_recognised() {
    let ipset = "create bad hash:ip family inet timeout 0\nadd bad 203.0.113.42 timeout 0\nadd bad 203.0.113.43 timeout 7200\n";
    let ends = |input: &str| all(input).into_iter().map(|(_, ttl, _)| ttl).collect::<Vec<_>>();
    assert_eq!(ends(ipset), [Some(FOREVER), Some(7_200)]);
    let listed = "Name: bad\nType: hash:ip\nHeader: family inet timeout 0\nReferences: 0\nMembers:\n203.0.113.42 timeout 0\n203.0.113.43 timeout 7200\n";
    assert_eq!(ends(listed), [Some(FOREVER), Some(7_200)]);
    let nft = "table inet f {\n\tset s {\n\t\ttype ipv4_addr\n\t\tflags timeout\n\t\telements = { 203.0.113.42, 203.0.113.43 timeout 2h expires 1h }\n\t}\n}\n";
    assert_eq!(ends(nft), [Some(FOREVER), Some(3_600)]);
    let json = r#"{"nftables":[{"set":{"name":"s","flags":["timeout"],"elem":["203.0.113.42",{"elem":{"val":"203.0.113.43","timeout":60,"expires":9}}]}}]}"#;
    assert_eq!(ends(json), [Some(FOREVER), Some(9)]);
    for word in ["-1", "forever", "Permanent", "never"] {
        assert_eq!(ends(&format!("ip,bantime\n203.0.113.42,{word}\n")), [Some(FOREVER)], "{word}");
    }
    // Elements of a set without a timeout have no duration of their own.
    assert_eq!(ends("create bad hash:ip family inet\nadd bad 203.0.113.42\n"), [None]);
}

#[test]
fn only_unambiguous_dates_are_accepted_as_an_end() {
    let year = 86_400 * 365;
    let day = |text: &str| all(&format!("ip,until\n203.0.113.42,{text}\n"))[0].1.unwrap();
    let later = crate::moment::now() / 1_000_000 + year;
    let iso = netguard_proto::json::format_iso(later * 1_000_000).unwrap();
    for text in
        [iso.as_str(), &iso[..10], &iso[..10].replace('-', "/"), &later.to_string(), &format!("{later}000")]
    {
        assert!((year - 90_000..=year + 90_000).contains(&day(text)), "{text}");
    }
    for unclear in ["01/02/2097", "soon"] {
        assert!(why(&format!("ip,until\n203.0.113.42,{unclear}\n")).contains("2026-12-31"), "{unclear}");
    }
    assert!(why("ip,until\n203.0.113.42,2001-01-01\n").contains("expired"));
}
