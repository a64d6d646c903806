//! The fields of lines and their limits.

use super::*;
use netguard_core::logs::{KnownLine, LoggedRequest};

fn line<'a>(text: &'a [u8], known: Option<&'a KnownLine<'a>>) -> LineInput<'a> {
    LineInput {
        text,
        at: Timestamp::from_secs(1_700_000_000),
        program: "nginx",
        log_path: "/var/log/a",
        known,
    }
}

#[test]
fn fields_are_parts_of_the_text_and_the_last_value_counts() {
    let mut event = Event::from_line(&line(b"one \xff two", None));
    assert_eq!((event.raw(), event.log_path()), ("one \u{fffd} two", "/var/log/a"));
    let name = Name::new("word");
    event.set(Section::Parsed, &name, event.raw_span().part(0, 3));
    assert_eq!((event.parsed("word"), event.meta("word"), event.parsed("other")), ("one", "", ""));
    event.set_text(Section::Parsed, &name, "three");
    assert_eq!(event.clone().parsed("word"), "three");
    let fields: Vec<_> = event.fields(Section::Parsed).collect();
    assert_eq!(fields, [("message", "one \u{fffd} two"), ("program", "nginx"), ("word", "three")]);
}

#[test]
fn a_field_that_an_expression_set_is_read_at_once_and_replaced_later() {
    let mut event = Event::from_line(&line(b"", None));
    event.set_text(Section::Meta, &Name::new("cve"), "old");
    assert!(event.set_meta_in_expression("cve", "new".to_owned()));
    assert_eq!(event.meta("cve"), "new");
    event.set_text(Section::Meta, &Name::new("other"), "x");
    assert_eq!(event.meta("cve"), "new");
    event.set_text(Section::Meta, &Name::new("cve"), "last");
    assert_eq!(event.meta("cve"), "last");
}

#[test]
fn an_event_does_not_grow_without_limit() {
    let mut event = Event::from_line(&line(&[b'a'; 64 << 10], None));
    let (one, other) = (Name::new("a"), Name::new("b"));
    event.set(Section::Parsed, &one, event.raw_span());
    for _ in 0..100 {
        let text = [event.parsed("a"), event.parsed("b")].concat();
        event.set_text(Section::Parsed, &one, &text);
        event.set_text(Section::Parsed, &other, &text);
    }
    assert!(event.text.len() <= MAX_TEXT);
}

#[test]
fn the_address_of_a_known_reader_is_the_source() {
    let known = KnownLine::Request(LoggedRequest::of([192, 0, 2, 1].into()));
    let mut event = Event::from_line(&line(b"198.51.100.9", Some(&known)));
    event.set_text(Section::Meta, &Name::new("source_ip"), "198.51.100.9");
    assert_eq!(event.source(), Some([192, 0, 2, 1].into()));
    let mut event = Event::from_line(&line(b"198.51.100.9", None));
    assert_eq!(event.source(), None);
    event.set_text(Section::Meta, &Name::new("source_ip"), "198.51.100.9");
    assert_eq!(event.source(), Some([198, 51, 100, 9].into()));
}
