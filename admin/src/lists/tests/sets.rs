//! Sets of nftables and ipset, as the programs print them and as people and scripts write them.

use super::*;

/// The output of `nft -a list ruleset`.
const RULESET: &str = r#"table inet filter { # handle 1
	set plain { # handle 3
		type ipv4_addr
		comment "set; with { odd } text"
		elements = { 192.0.2.1, 192.0.2.2,
			     192.0.2.99 }
	}

	set timed { # handle 4
		type ipv4_addr
		flags timeout
		elements = { 192.0.2.3 timeout 1h expires 59m59s976ms comment "a, b # c", 192.0.2.4 }
	}

	set limited { # handle 5
		type ipv4_addr
		size 65535
		flags dynamic,timeout
		timeout 2h
		elements = { 192.0.2.5 limit rate 10/second burst 5 packets timeout 1m expires 59s980ms, 192.0.2.6 }
	}

	set counted { # handle 6
		type ipv4_addr
		counter
		elements = { 192.0.2.7 counter packets 0 bytes 0, 192.0.2.8 counter packets 9 bytes 540 comment "x" }
	}

	set ranges { # handle 7
		type ipv4_addr
		flags interval
		auto-merge
		elements = { 192.0.2.16-192.0.2.31, 198.51.100.0/24 }
	}

	set services { # handle 8
		type ipv4_addr . inet_service
		elements = { 192.0.2.9 . 22 }
	}

	map verdicts { # handle 9
		type ipv4_addr : verdict
		elements = { 192.0.2.11 : drop, 192.0.2.12 comment "m" : accept }
	}

	chain input { # handle 2
		type filter hook input priority filter; policy accept;
		ip saddr @plain counter packets 0 bytes 0 drop # handle 10
		ip saddr { 192.0.2.20, 192.0.2.21 } drop # handle 11
	}
}
"#;

/// The same in JSON.
const RULESET_IN_JSON: &str = r#"{"nftables": [{"metainfo": {"version": "1.0.6", "json_schema_version": 1}},
{"table": {"family": "inet", "name": "filter", "handle": 1}},
{"set": {"name": "plain", "type": "ipv4_addr", "comment": "x", "elem": ["192.0.2.1", "192.0.2.2", "192.0.2.99"]}},
{"set": {"name": "timed", "type": "ipv4_addr", "flags": ["timeout"], "elem": [
  {"elem": {"val": "192.0.2.3", "timeout": 3600, "expires": 3599, "comment": "a, b # c"}}, "192.0.2.4"]}},
{"set": {"name": "limited", "type": "ipv4_addr", "size": 65535, "flags": ["timeout"], "timeout": 7200, "elem": [
  {"elem": {"val": "192.0.2.5", "timeout": 60, "expires": 59, "limit": {"rate": 10, "burst": 5, "per": "second"}}},
  "192.0.2.6"]}},
{"set": {"name": "counted", "type": "ipv4_addr", "stmt": [{"counter": null}], "elem": [
  {"elem": {"val": "192.0.2.7", "counter": {"packets": 0, "bytes": 0}}},
  {"elem": {"val": "192.0.2.8", "comment": "x", "counter": {"packets": 9, "bytes": 540}}}]}},
{"set": {"name": "ranges", "type": "ipv4_addr", "flags": ["interval"], "elem": [
  {"range": ["192.0.2.16", "192.0.2.31"]}, {"prefix": {"addr": "198.51.100.0", "len": 24}}]}},
{"set": {"name": "services", "type": ["ipv4_addr", "inet_service"], "elem": [{"concat": ["192.0.2.9", 22]}]}},
{"map": {"name": "verdicts", "type": "ipv4_addr", "map": "verdict", "elem": [
  ["192.0.2.11", {"drop": null}], [{"elem": {"val": "192.0.2.12", "comment": "m"}}, {"accept": null}]]}},
{"chain": {"table": "filter", "name": "input", "type": "filter", "hook": "input", "prio": 0, "policy": "accept"}},
{"rule": {"chain": "input", "expr": [{"match": {"op": "==", "left": {"payload": {"protocol": "ip", "field": "saddr"}},
  "right": {"set": ["192.0.2.20", "192.0.2.21"]}}}, {"drop": null}]}}]}"#;

const IPSET_SAVE: &str = "create bad hash:ip family inet hashsize 1024 maxelem 65536 timeout 300 comment bucketsize 12 initval 0x1\n\
                          create old hash:net family inet hashsize 1024 maxelem 65536\n\
                          add bad 192.0.2.1 timeout 299 comment \"timeout 5 nomatch # odd\"\nadd bad 192.0.2.2\n\
                          add old 198.51.100.0/24\n";

type Read = Vec<(String, Option<u64>, Option<String>)>;

fn sources(input: &str) -> Vec<String> {
    entries(ListFormat::Auto, input).into_iter().map(|(source, ..)| source).collect()
}

fn reasons_for_rejection(input: &str) -> Vec<String> {
    let list = read(ListFormat::Auto, input.as_bytes()).unwrap();
    list.rejected.into_iter().map(|rejected| rejected.why).collect()
}

#[test]
fn a_whole_ruleset_of_nftables_is_read_as_text_and_as_json() {
    let with_ttl = |source: &str, ttl| (source.to_owned(), Some(ttl), None);
    let expected: Read = vec![
        plain("192.0.2.1"),
        plain("192.0.2.2"),
        plain("192.0.2.99"),
        full("192.0.2.3", 3_599, "a, b # c"),
        with_ttl("192.0.2.4", FOREVER),
        with_ttl("192.0.2.5", 59),
        with_ttl("192.0.2.6", 7_200),
        plain("192.0.2.7"),
        ("192.0.2.8".to_owned(), None, Some("x".to_owned())),
        plain("192.0.2.16/28"),
        plain("198.51.100.0/24"),
        plain("192.0.2.11"),
    ];
    for ruleset in [RULESET, RULESET_IN_JSON] {
        assert_eq!(entries(ListFormat::Auto, ruleset), expected);
        let why = reasons_for_rejection(ruleset);
        assert_eq!(why.len(), 2, "{why:?}");
        assert!(why[0].contains("concatenation") && why[1].contains("map"), "{why:?}");
    }
}

#[test]
fn an_allowlist_takes_the_accepted_elements_of_a_map() {
    for ruleset in [RULESET, RULESET_IN_JSON] {
        let list = read_allowlist(ListFormat::Auto, ruleset.as_bytes()).unwrap();
        assert_eq!(list.entries.last().unwrap().prefix, "192.0.2.12");
    }
}

#[test]
fn comments_between_the_elements_of_a_set_hide_no_address() {
    let set = "set bad {\n\ttype ipv4_addr # of clients\n\telements = {\n\t\t# scanners, mostly { }\n\t\t192.0.2.1, 192.0.2.2, # two\n\
               \t\t192.0.2.3 # no comma, as it is the last of these\n\t\t,\n\n\t\t# 192.0.2.4,\n\t\t192.0.2.5,\n\t}\n}\n";
    let list = read(ListFormat::Auto, set.as_bytes()).unwrap();
    let read: Vec<_> = list.entries.iter().map(|entry| (entry.line, entry.prefix.as_str())).collect();
    assert_eq!(read, [(5, "192.0.2.1"), (5, "192.0.2.2"), (6, "192.0.2.3"), (10, "192.0.2.5")]);
    assert_eq!(list.rejected, []);
}

#[test]
fn the_timeout_of_a_set_applies_wherever_it_is_written() {
    let ends =
        |input: &str| entries(ListFormat::Auto, input).into_iter().map(|one| one.1).collect::<Vec<_>>();
    let after = "table ip f { set s { type ipv4_addr; elements = { 192.0.2.1, 192.0.2.2 timeout never }; timeout 1h; } }";
    assert_eq!(ends(after), [Some(3_600), Some(FOREVER)]);
    let commands = "add set ip f s { type ipv4_addr; flags timeout; }\nadd set ip f t { type ipv4_addr; }\n\
                    add element ip f s { 192.0.2.1 }\nadd element ip f t { 192.0.2.2 }\n";
    assert_eq!(ends(commands), [Some(FOREVER), None]);
    assert_eq!(ends(IPSET_SAVE), [Some(299), Some(300), None]);
}

#[test]
fn an_element_that_ends_within_a_second_is_not_blocked_for_ever() {
    let text = "set s {\n\ttype ipv4_addr\n\tflags timeout\n\telements = { 192.0.2.1 timeout 1h expires 312ms }\n}\n";
    let json = r#"{"nftables":[{"set":{"flags":["timeout"],"elem":[{"elem":{"val":"192.0.2.1","timeout":3600,"expires":0}}]}}]}"#;
    for set in [text, json] {
        assert_eq!(sources(set), [""; 0]);
        assert_eq!(reasons_for_rejection(set), ["it ends within a second"]);
    }
}

#[test]
fn seconds_in_json_may_be_texts_or_have_a_decimal_point() {
    for seconds in ["3599", "3599.0", "\"3599\""] {
        let set = format!(
            r#"{{"nftables":[{{"set":{{"elem":[{{"elem":{{"val":"192.0.2.1","timeout":{seconds},"expires":{seconds}}}}}]}}}}]}}"#
        );
        assert_eq!(
            entries(ListFormat::Auto, &set),
            [("192.0.2.1".to_owned(), Some(3_599), None)],
            "{seconds}"
        );
    }
}

#[test]
fn commands_of_scripts_are_read() {
    let ipset = "#!/bin/sh\nipset create bad hash:ip -exist\nipset -exist add bad 192.0.2.1\nsudo ipset add bad 192.0.2.2 -exist\n";
    assert_eq!(sources(ipset), ["192.0.2.1", "192.0.2.2"]);
    let nft = "#!/bin/sh\nnft add element inet filter bad { 192.0.2.1 }\nnft 'add element inet filter bad { 192.0.2.2, 192.0.2.3 }'\n\
               sudo nft add element inet filter bad \\{ 192.0.2.4 \\}\n";
    assert_eq!(sources(nft), ["192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4"]);
    let json = r#"{"nftables": [{"add": {"element": {"table": "f", "name": "bad", "elem": "192.0.2.1"}}}]}"#;
    assert_eq!(sources(json), ["192.0.2.1"]);
}

#[test]
fn variables_of_nftables_are_not_taken_for_an_empty_list() {
    let only = read(ListFormat::Auto, b"define bad = {\n\t192.0.2.1,\n\t192.0.2.2\n}\n");
    assert_eq!(only, Err(UnreadableList::OnlyVariables));
    for elements in ["$bad", "{ $bad }"] {
        let set = format!(
            "define bad = {{ 192.0.2.1 }}\ntable ip f {{\n\tset s {{\n\t\telements = {elements}\n\t}}\n}}\n"
        );
        let why = reasons_for_rejection(&set);
        assert!(why.len() == 1 && why[0].contains("variable"), "{why:?}");
    }
}

/// Returns a text as programs save it: with other line ends, encodings and byte order marks, and copied from a chat.
fn forms(clean: &str) -> Vec<(&'static str, Vec<u8>)> {
    let utf16 = |to_bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
        format!("\u{feff}{clean}").replace('\n', "\r\n").encode_utf16().flat_map(to_bytes).collect()
    };
    vec![
        ("BOM", format!("\u{feff}{clean}").into()),
        ("CRLF", clean.replace('\n', "\r\n").into()),
        ("BOM and CRLF", format!("\u{feff}{clean}").replace('\n', "\r\n").into()),
        ("CR", clean.replace('\n', "\r").into()),
        ("UTF-16LE", utf16(u16::to_le_bytes)),
        ("UTF-16BE", utf16(u16::to_be_bytes)),
        ("no-break spaces", clean.replace(' ', "\u{a0}").into()),
        ("spaces at the ends of lines", clean.replace('\n', " \t\n").into()),
        ("blank lines at the end", format!("{clean}\n \n\n").into()),
        ("no final line end", clean.trim_end().into()),
        ("copied from a chat", format!("```\n{clean}\n```\n").into()),
    ]
}

#[test]
fn every_format_is_read_in_every_encoding_and_with_every_line_end() {
    let ipset_list = "Name: bad\nType: hash:ip\nRevision: 6\nHeader: family inet hashsize 1024 maxelem 65536 timeout 300\n\
                      Size in memory: 536\nReferences: 1\nNumber of entries: 2\nMembers:\n192.0.2.1 timeout 299\n192.0.2.2\n";
    let csv = "address,duration,reason\n192.0.2.1,4h,scan of ports\n198.51.100.0/24,,\n";
    let json = "{\"decisions\": [\n  {\"address\": \"192.0.2.1\", \"duration\": \"4h\", \"reason\": \"scan of ports\"}\n]}\n";
    let text = "# bad ones\n192.0.2.1\n198.51.100.0/24 # a network\n";
    for clean in [RULESET, RULESET_IN_JSON, IPSET_SAVE, ipset_list, csv, json, text] {
        let expected = entries(ListFormat::Auto, clean);
        assert!(!expected.is_empty(), "{clean}");
        for (form, bytes) in forms(clean) {
            let list =
                read(ListFormat::Auto, &bytes).unwrap_or_else(|error| panic!("{form}: {error}\n{clean}"));
            let read: Read = list
                .entries
                .into_iter()
                .map(|entry| (entry.prefix, entry.ttl_seconds, entry.reason))
                .collect();
            assert_eq!(read, expected, "{form}:\n{clean}");
        }
    }
}
