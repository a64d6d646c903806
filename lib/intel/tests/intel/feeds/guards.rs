//! What is refused, what is held, and the limits.

use super::{NOW, found, gzip, read};
use netguard_core::feed::FeedSettings;
use netguard_intel::{Guard, read_feed, why_held};
use std::net::Ipv4Addr;

#[test]
fn innocent_entries_are_refused_with_line_and_reason_and_the_rest_is_taken() {
    let guard = Guard { ours: vec!["45.9.9.9".parse().unwrap()], ..Guard::default() };
    for (reason, entries) in [
        (
            "too-wide",
            "0.0.0.0/0 ::/0 46.0.0.0/11 2a10::/28 com *.com co.uk in-addr.arpa github.io duckdns.org s3.amazonaws.com",
        ),
        ("shared", "github.com www.google.com debian.org 140.82.121.4 185.199.108.133"),
        (
            "reserved",
            "10.0.0.0/8 192.168.1.1 127.0.0.1 169.254.1.1 203.0.113.5 255.255.255.255 :: ::1 fd00::1",
        ),
        ("reserved", "::ffff:10.0.0.1 64:ff9b::10.0.0.1 64:ff9b::/96 http://192.168.1.1/x"),
        ("ours", "45.9.9.9 45.9.0.0/16 2002:2d09:909::1"),
        ("resolver", "8.8.8.8 1.1.1.0/24 198.41.0.4 2001:4860:4860::8888 dns.google"),
        ("cdn", "104.16.1.1 151.101.1.1 23.32.0.1 2606:4700::1 cloudfront.net"),
    ] {
        for entry in entries.split(' ') {
            let list = format!("46.0.0.0/12\n{entry}\nbad.co.uk\nd1.cloudfront.net");
            let summary = read_feed(list.as_bytes(), &FeedSettings::default(), &guard, NOW).unwrap().summary;
            let refused: Vec<_> =
                summary.samples.iter().map(|sample| (sample.line, &*sample.reason)).collect();
            assert_eq!((summary.entries(), refused), (3, vec![(2, reason)]), "{entry}");
        }
    }
}

#[test]
fn a_server_that_is_rented_from_a_cdn_can_be_listed() {
    assert_eq!(read("104.64.0.9\n104.105.0.9\n172.232.0.9").unwrap().summary.entries(), 3);
}

#[test]
fn allow_reserved_admits_only_private_and_test_ranges() {
    let settings = FeedSettings { allow_reserved: true, ..FeedSettings::default() };
    let list = b"10.0.0.1\n203.0.113.5\nfd00::1\n127.0.0.1\n10.0.0.0/8\n8.8.8.8";
    let summary = read_feed(list, &settings, &Guard::default(), NOW).unwrap().summary;
    assert_eq!(summary.samples.iter().map(|sample| sample.line).collect::<Vec<_>>(), [4, 5, 6]);
}

#[test]
fn twenty_refused_entries_are_kept_short_and_without_control_characters() {
    let summary =
        read(format!("45.1.1.1\n{}", format!("a\u{7}{}\n", "é".repeat(500)).repeat(30))).unwrap().summary;
    assert_eq!((summary.refused["unreadable"], summary.samples.len()), (30, 20));
    assert!(
        summary.samples.iter().all(|sample| sample.text.len() <= 100 && sample.text.starts_with("a\\u{7}"))
    );
}

#[test]
fn a_list_that_changes_too_much_is_held() {
    let list = |size: u32, unreadable| {
        let lines = (0..size).map(|number| format!("{}\n", Ipv4Addr::from_bits((45 << 24) + number)));
        read(lines.collect::<String>() + &"4?\n".repeat(unreadable)).unwrap()
    };
    for (before, after, unreadable, expected) in [
        (3_000, 1_500, 0, Some("half of the list or more is gone")),
        (3_000, 1_501, 0, None),
        (21, 1, 0, None),
        (22, 1, 0, Some("half of the list or more is gone")),
        (1_500, 3_001, 0, Some("the list has more than doubled")),
        (1_500, 3_000, 0, None),
        (1, 1_001, 0, None),
        (3, 0, 0, Some("the list is empty")),
        (0, 0, 0, None),
        (100, 94, 6, Some("6 of 100 entries are unreadable (line 95")),
        (100, 95, 5, None),
        (94, 94, 6, None),
    ] {
        let why = why_held(Some(&list(before, 0).set), &list(after, unreadable));
        assert_eq!(why.as_ref().and_then(|why| why.split(':').next()), expected, "{before} to {after}");
    }
}

#[test]
fn a_long_line_names_the_limit() {
    let long = format!("http://a.example/{}", "x".repeat(4_096));
    assert!(found(&long).contains("line 1: longer than the limit of 4 KiB"));
    for list in
        [format!("45.1.1.1\n{long}"), format!("ioc\n45.1.1.1\n{long}"), format!(r#"["45.1.1.1", "{long}"]"#)]
    {
        assert!(why_held(None, &read(list).unwrap()).unwrap().contains("limit of 4 KiB"));
    }
}

mod long {
    use super::*;

    #[test]
    fn a_list_that_is_too_large_names_the_limit() {
        assert!(found(gzip(&vec![b'#'; 1 << 20]).repeat(1_000)).contains("limit of 128 MiB unpacked"));
        assert!(found("5.1.1.1\n".repeat(10_000_001)).contains("limit of 10 million entries"));
    }
}
