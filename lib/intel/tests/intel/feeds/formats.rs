//! Each format, as its publishers write it and as other programs save it.

use super::{NOW, found, gzip, read};
use netguard_core::feed::{FeedFormat, FeedSettings};
use netguard_intel::{Guard, UnreadableList, read_feed};
use netguard_testkit::requirements::samples;

/// Returns the name, the expected result and the text of each list.
pub(super) fn lists() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    include_str!("lists.txt").split("=== ").skip(1).map(|list| {
        let (title, text) = list.split_once('\n').unwrap();
        let (name, expected) = title.split_once(": ").unwrap();
        (name, expected, text)
    })
}

#[test]
fn each_list_gives_its_entries_and_none_of_its_references() {
    let wrong = lists().filter(|(_, expected, text)| found(text) != *expected);
    let wrong: Vec<_> = wrong.map(|(name, _, text)| format!("{name}: {}", found(text))).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
pub(super) fn lists_that_windows_saved_or_gzip_packed_read_like_clean_ones() {
    for (name, _, text) in lists() {
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let utf16 = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for saved in
            [utf16, windows.into_bytes(), text.replace('\n', "\r").into_bytes(), gzip(text.as_bytes())]
        {
            assert_eq!(found(saved), found(text), "{name}");
        }
    }
}

#[test]
fn a_named_format_reads_like_a_recognised_one_and_a_wrong_one_fails() {
    for (name, _, text) in lists() {
        let Ok(recognised) = read(text) else { continue };
        let named = |format| {
            read_feed(
                text.as_bytes(),
                &FeedSettings { format, ..FeedSettings::default() },
                &Guard::default(),
                NOW,
            )
        };
        assert_eq!(named(recognised.summary.format).unwrap().summary, recognised.summary, "{name}");
        for format in [FeedFormat::Stix, FeedFormat::Misp, FeedFormat::Otx] {
            assert_eq!(named(format).is_ok(), format == recognised.summary.format, "{name} as {format}");
        }
    }
}

#[test]
fn the_real_samples_have_their_counts() {
    let Some(directory) = samples("feeds") else { return };
    for (file, format, counts) in [
        ("ipsum_level2.txt", "text", [30_773, 0, 0, 0]),
        ("ipsum_level3.txt", "text", [14_217, 0, 0, 0]),
        ("ipsum_level4.txt", "text", [5_354, 0, 0, 0]),
        ("ipsum_level8.txt", "text", [23, 0, 0, 0]),
        ("amnesty_nso_domains.txt", "text", [0, 1_438, 0, 0]),
        ("amnesty_pegasus.stix2", "stix", [0, 1_438, 111, 0]),
        ("amnesty_wintego.stix2", "stix", [0, 175, 0, 0]),
        ("attack_ics-attack.json", "stix", [0, 0, 0, 0]),
        ("misp_deflect6.json", "misp", [3, 23, 0, 0]),
        ("amnesty_nso_indicators.csv", "csv", [596, 595, 0, 0]),
        // Its last five lines have a resolver, and networks that are too wide or mistyped.
        ("suricata_iprep_scirius.list", "iprep", [25_819, 0, 0, 5]),
    ] {
        let summary = read(std::fs::read(directory.join(file)).unwrap()).unwrap().summary;
        let found = (
            summary.format.name(),
            [summary.addresses, summary.names, summary.unmatched, summary.refused.values().sum()],
        );
        assert_eq!(found, (format, counts), "{file}");
    }
}

#[test]
fn a_login_page_or_an_error_message_is_no_list() {
    for page in [
        "\n<!DOCTYPE html>\n45.1.1.1",
        "<form action=/login>",
        "<?xml version=\"1.0\"?>",
        "Notice\n<html>\na.example",
    ] {
        assert_eq!(read(page).unwrap_err(), UnreadableList::WebPage, "{page}");
    }
    for message in [
        "Unauthorized",
        "Your address 45.1.1.1 sends too many requests",
        r#"{"query_status": "unknown_auth_key"}"#,
        r#"{"error": "sign in", "url": "https://login.example/"}"#,
        r#"{"name": "Authentication failed", "message": "Authentication failed", "url": "/attributes"}"#,
        r#"["45.1.1.1", "45.1."#,
        "PK\u{3}\u{4}",
        &format!("{}\"45.1.1.1\"{}", "[".repeat(100_000), "]".repeat(100_000)),
    ] {
        assert!(read(message).is_err(), "{message:.80}");
    }
    assert_eq!(read(&gzip(b"45.1.1.1\n45.1.1.2\n")[..20]).unwrap_err(), UnreadableList::Damaged);
}

#[test]
fn providers_descriptions_and_names_of_files_are_not_listed() {
    let lookup =
        r#"{"data":[{"ipAddress":"45.1.1.1","abuseConfidenceScore":100,"domain":"hoster.example"}]}"#;
    assert_eq!(found(lookup), "json 45.1.1.1");
    let table = "Indicator_type,Data,Note\nDescription,https://news.example/x,\ndomain,bad[.]example,c2\nfile_name,a.zip,\n";
    assert_eq!(found(table), "csv bad.example unmatched=2");
}
