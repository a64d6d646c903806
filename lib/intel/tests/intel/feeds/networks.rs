//! Lists of networks are taken whole or not at all.

use super::NOW;
use netguard_core::feed::{FeedAction, FeedFormat, FeedSettings};
use netguard_intel::{
    Guard, ReadFeed,
    lists::{self, Purpose, Syntax},
    read_feed, why_held,
};

fn read(text: &str, path: &str) -> Result<ReadFeed, String> {
    let column = Some(path.to_owned()).filter(|path| !path.is_empty());
    let settings = FeedSettings { action: FeedAction::List, column, ..FeedSettings::default() };
    read_feed(text.as_bytes(), &settings, &Guard::default(), NOW).map_err(|error| error.to_string())
}

fn taken(text: &str, path: &str) -> Result<String, String> {
    let list = read(text, path)?;
    let prefixes = Vec::from_iter(list.set.addresses().prefixes().map(|it| it.to_string()));
    why_held(None, &list).map_or(Ok(prefixes.join(" ")), Err)
}

#[test]
fn no_guard_of_threat_feeds_cuts_a_list() {
    let all = "8.8.8.8 53.0.0.0/8 104.16.0.0/13 2003::/19";
    assert_eq!(taken(&all.replace(' ', "\n"), "").as_deref(), Ok(all));
    for (line, why) in [
        ("10.0.0.0/8", "--allow-reserved"),
        ("0.0.0.0/0", "--allow-reserved"),
        ("45.1.1", "unreadable"),
        ("AS64496", "as:64496"),
    ] {
        let list = String::from_iter((0..50).map(|number| format!("45.1.{number}.0/24\n"))) + line;
        assert!(taken(&list, "").is_err_and(|error| error.contains(why)), "{line}: {:?}", taken(&list, ""));
    }
}

#[test]
fn the_networks_of_json_are_taken_by_known_names_or_selected() {
    let cloud = r#"{"prefixes": [{"ip_prefix": V4, "service": "CDN"}, {"ip_prefix": "3.0.0.0/9", "service": "EC2"}],
        "ipv6_prefixes": [{"ipv6_prefix": V6, "service": "CDN"}]}"#;
    let monitors =
        r#"{"version": 7, "agents": {"v4": ["3.0.0.0/9"]}, "synthetics": {"v4": [V4], "v6": [V6]}}"#;
    let filled = |text: &str| text.replace("V4", r#""45.1.2.0/24""#).replace("V6", r#""2a01:4f8::/32""#);
    for (text, path) in [
        (r#"{"WEBHOOKS": [V4, V6], "domains": ["a.example"], "you": "45.9.9.9"}"#, "webhooks"),
        (r#"{"ipRanges": [V4], "ipv6Ranges": [V6], "res_message": "OK"}"#, "ipRanges,ipv6Ranges"),
        (r#"{"addresses": [V4], "ipv6_addresses": [V6]}"#, ""),
        (r#"{"prefixes": [{"ipv4Prefix": V4}, {"ipv6Prefix": V6}]}"#, ""),
        (
            r#"{"allowlist": {"continent : A": {"city : B": [{"range": V4, "hostname": "a.example"}, {"range": V6}]}}}"#,
            "",
        ),
        (r#"[{"start": "45.1.2.0", "end": "45.1.2.255"}, {"ip": "2a01:4f8::", "prefix_length": 32}]"#, ""),
        (r#"[{"ip": V4}, {"ip": V6}, {"ip": "45.9.9.9", "active": false}]"#, ""),
        (cloud, "$..[?@.service == 'CDN']"),
        (monitors, "synthetics"),
        (monitors, "synthetics.v4,v6"),
        (monitors, "$.synthetics.*"),
    ] {
        assert_eq!(taken(&filled(text), path).as_deref(), Ok("45.1.2.0/24 2a01:4f8::/32"), "{text} {path}");
    }
    let groups = "agents.v4 (1), synthetics.v4 (1), synthetics.v6 (1)";
    assert_eq!(
        read(&filled(monitors), "agents,synthetics").unwrap().summary.reading.columns.join(", "),
        groups
    );
    for (path, why) in [
        ("", groups),
        ("synthetic", groups),
        ("$.none", "selects nothing"),
        ("$[", "an example"),
        ("$..*..*", "one `..`"),
    ] {
        assert!(taken(&filled(monitors), path).unwrap_err().contains(why), "{path}");
    }
}

#[test]
fn a_network_that_a_record_has_in_two_fields_is_taken_once() {
    let items = r#"{"items": [
        {"network": "45.1.2.0", "mask": "255.255.255.0", "mask_len": 24, "cidr": "45.1.2.0/24"},
        {"network": "2a01:4f8::", "mask": "ffff:ffff::", "mask_len": 32, "cidr": "2a01:4f8::/32"}]}"#;
    assert_eq!(
        taken(items, "").unwrap_err(),
        "it is not clear which groups to take of items.cidr (2), items.network (2): choose with --path"
    );
    assert_eq!(taken(items, "cidr").as_deref(), Ok("45.1.2.0/24 2a01:4f8::/32"));
    assert_eq!(super::found(items), "json 45.1.2.0/24 2a01:4f8::/32");
}

#[test]
fn an_error_text_replaces_no_list() {
    let old = read("45.1.1.1", "").unwrap().set;
    for text in [
        "45.9.9.9 has exceeded the rate limit, try later",
        "Error: 45.9.9.9",
        "45.9.9.9, you are rate limited",
        "45.9.9.9\nToo Many Requests",
        r#"{"message": "too many requests", "ip": "45.9.9.9"}"#,
        r#"{"errors": [{"client": "45.9.9.9"}]}"#,
    ] {
        assert!(!read(text, "").is_ok_and(|new| why_held(Some(&old), &new).is_none()), "{text}");
    }
    assert!(why_held(Some(&read("45.1.1.0/29", "").unwrap().set), &read("45.9.9.9", "").unwrap()).is_some());
}

#[test]
fn the_blocklists_of_admins_are_imported_without_those_that_they_allow() {
    let imported = |text: &str, purpose| {
        let list = lists::read(text.as_bytes(), Syntax::Feed(FeedFormat::Auto), None, purpose, NOW).unwrap();
        Vec::from_iter(list.entries.into_iter().map(|entry| entry.prefix)).join(" ")
    };
    let nginx = "location / { allow 45.9.9.9; deny 45.1.1.1; # a scanner\r\n deny\t45.1.2.0/24;deny 2a01:4f8::/32; allow all; }";
    for text in [
        nginx,
        "location /a { allow all; } deny 45.1.1.1; deny 45.1.2.0/24; deny 2a01:4f8::/32;",
        "<Files a>\nAllow from all\n</Files>\nDeny from 45.1.1.1 45.1.2 2a01:4f8::/32",
        "# hosts.deny\nsshd: 45.9.9.9 : allow\nALL: 45.1.1.1, \\\n 45.1.2. 45.9.9.8 EXCEPT 45.9.9.8\nsshd,vsftpd : [2a01:4f8::]/32 : deny\nALL: PARANOID",
        "<RequireAll>\nRequire all granted\nRequire not ip 45.1.1.1 45.1.2\n<RequireNone>\nRequire ip 2a01:4f8::/32\n</RequireNone>\nRequire ip 45.9.9.9\n</RequireAll>",
        "Order allow,deny\nAllow from all\nDeny from 45.1.1.1 45.1.2.0/255.255.255.0\ndeny from 2a01:4f8::/32",
    ] {
        assert_eq!(imported(text, Purpose::Block), "45.1.1.1 45.1.2.0/24 2a01:4f8::/32", "{text}");
    }
    assert_eq!(imported(nginx, Purpose::Allow), "45.9.9.9");
    for allowed in [
        "ALL: ALL EXCEPT \\\n 45.9.9.9",
        "allow\n 45.9.9.9;\ndeny all;",
        "allow all; deny 45.9.9.9;",
        "Order deny,allow\nDeny from 45.9.9.9\nAllow from all",
        "<RequireNone>\nRequire not ip 45.9.9.9",
    ] {
        assert_eq!(imported(allowed, Purpose::Block), "", "{allowed}");
    }
    let exits = "ExitNode 0011BD24\nPublished 2027-01-01 10:00:00\nExitAddress 45.1.1.1 2027-01-01 11:00:00";
    assert_eq!(imported(exits, Purpose::Block), "45.1.1.1");
}
