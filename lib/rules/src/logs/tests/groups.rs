//! How scenarios group events of different sources.

use super::*;
use netguard_core::logs::{KnownLine, LoggedRequest};
use std::net::{IpAddr, Ipv4Addr};

const ATTACKER: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 7));
const CUSTOMER: IpAddr = IpAddr::V4(Ipv4Addr::new(198, 51, 100, 9));

fn line(text: &str) -> LineInput<'_> {
    LineInput {
        text: text.as_bytes(),
        at: Timestamp::from_secs(START),
        program: "doord",
        log_path: "/var/log/door.log",
        known: None,
    }
}

/// Returns the source of each match when these sources enter wrong codes, and whether only several of them together
/// exceeded the limit.
fn blamed(pack: LogPack, sources: &[IpAddr]) -> Vec<(IpAddr, bool)> {
    let rules = Arc::new(LogRules::new([Arc::new(pack)]).unwrap());
    let (mut engine, mut matches) = (rules.engine(7), Vec::new());
    for source in sources {
        engine.on_line(&line(&format!("wrong code for alice from {source}")), &mut matches);
    }
    matches.iter().map(|found| (found.source.unwrap(), found.is_shared)).collect()
}

#[test]
fn a_source_is_blamed_only_if_it_exceeds_the_limit_alone() {
    for group in ["groupby: evt.Meta.user\n", ""] {
        let together = GUESSING.replace("groupby: evt.Meta.source_ip\n", group);
        let blamed = |sources: &[IpAddr]| blamed(pack(&[&together]), sources);
        assert_eq!(blamed(&[ATTACKER, ATTACKER, CUSTOMER]), [(CUSTOMER, true)], "{group}");
        assert_eq!(blamed(&[ATTACKER; 3]), [(ATTACKER, false)], "{group}");
        let mixed = blamed(&[ATTACKER, CUSTOMER, ATTACKER, ATTACKER]);
        assert_eq!(mixed, [(ATTACKER, true), (ATTACKER, false)], "{group}");
    }
}

#[test]
fn overflows_of_several_sources_are_no_repeated_attack_of_the_last_one() {
    let together = GUESSING.replace("groupby: evt.Meta.source_ip", "reprocess: true");
    let repeated = "
type: trigger
name: acme/door-again
filter: evt.Overflow.Alert.Remediation == true
labels: { remediation: true }
";
    let matches = |sources: &[IpAddr]| blamed(pack(&[&together, repeated]), sources);
    assert_eq!(matches(&[ATTACKER, ATTACKER, CUSTOMER]), [(CUSTOMER, true)]);
    assert_eq!(matches(&[ATTACKER; 3]), [(ATTACKER, false); 2]);
}

/// The reader of access logs finds the source, and the parser of the pack does not store it.
#[test]
fn ordinary_visitors_are_counted_separately_although_a_parser_names_no_source() {
    let parser = PARSER.replace("  - meta: source_ip\n    expression: evt.Parsed.source_ip\n", "");
    let crawling = GUESSING.replace("capacity: 2", "capacity: 8").replace("door:bruteforce", "http:crawl");
    let files = [("parsers/s01-parse/door.yaml", parser.as_str()), ("scenarios/door.yaml", &crawling)];
    let pack = LogPack::parse("shop", &bundle(&files)).unwrap();
    let rules = Arc::new(LogRules::new([Arc::new(pack)]).unwrap());
    let mut engine = rules.engine(7);
    let request = |visitor: u8| {
        let known = KnownLine::Request(LoggedRequest::of([192, 0, 2, visitor].into()));
        let (line, mut matches) = (line("wrong code for alice from 192.0.2.1"), Vec::new());
        engine.on_line(&LineInput { known: Some(&known), ..line }, &mut matches);
        matches.len()
    };
    assert_eq!([1, 2, 3, 4, 4].map(request), [0, 0, 0, 0, 2], "two requests of one visitor are a quarter");
}

#[test]
fn a_scenario_with_a_field_that_no_parser_sets_is_reported_and_matches_nobody() {
    for (from, to, line, is_off, expected) in [
        (
            "groupby: evt.Meta.source_ip",
            "groupby: evt.Meta.sorce_ip",
            6,
            true,
            "evt.Meta.sorce_ip (did you mean evt.Meta.source_ip?), so the scenario would count all sources together",
        ),
        ("capacity: 2", "capacity: 2\ndistinct: evt.Meta.usr", 8, true, "(did you mean evt.Meta.user?)"),
        ("evt.Meta.log_type ==", "evt.Meta.logtype ==", 5, false, "(did you mean evt.Meta.log_type?)"),
    ] {
        let pack = pack(&[&GUESSING.replace(from, to)]);
        let problems = pack.fields().problems([]);
        let [problem] = problems.as_slice() else { panic!("{to}: {problems:?}") };
        assert_eq!((problem.line, problem.is_off), (line, is_off), "{problem}");
        assert!(problem.what.starts_with("no parser sets") && problem.what.contains(expected), "{problem}");
        assert_eq!(blamed(pack, &[ATTACKER; 3]), [], "{to}");
    }
}

#[test]
fn a_scenario_may_group_by_a_field_that_the_parser_of_another_pack_sets() {
    let by_name = GUESSING.replace("evt.Meta.source_ip", "evt.Meta.user");
    let read = |name: &str, path: &str, text: &str| LogPack::parse(name, &bundle(&[(path, text)])).unwrap();
    let parsers = read("doors", "parsers/s01-parse/door.yaml", PARSER);
    let scenarios = read("own", "scenarios/door.yaml", &by_name);
    assert_eq!(scenarios.fields().problems([]).len(), 2, "its filter and its group");
    assert_eq!(scenarios.fields().problems([parsers.fields()]), []);
    let rules = Arc::new(LogRules::new([parsers, scenarios].map(Arc::new)).unwrap());
    let line = refused("alice");
    assert_eq!(matches_of(&mut rules.engine(7), &[(0, line.as_str()); 3]), [(0, "own/acme/door-guessing")]);
}
