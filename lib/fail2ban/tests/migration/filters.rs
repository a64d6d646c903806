//! Packs beside the real `fail2ban-regex`.

use netguard_fail2ban::comparison::{Comparison, SAMPLES, SETTINGS};
use netguard_testkit::requirements::{can_run, has_programs};
use std::{fs, path::Path};

#[test]
fn the_filters_of_debian_convert_and_blame_no_other_address() {
    if !has_programs(&["fail2ban-regex"]) || !can_run(Path::new(SAMPLES).is_dir(), "fail2ban has no samples")
    {
        return;
    }
    let comparison = Comparison::of_all(SETTINGS.as_ref(), &[SAMPLES.into()]).unwrap();
    assert!(comparison.failures().is_empty(), "{comparison:#?}");
}

#[test]
fn the_constructs_of_python_keep_their_meaning() {
    const FILTER: &str = r#"[Definition]
failregex = ^ a (?!guest\b)\w+ <HOST>$
  ^ b (\w+) is \1 <ADDR>\s
  ^ c (?:(?! at ).)* at <HOST>$
  (?i)^ D (?:x(?=y)|z)\S* <HOST>:\d{,5}$
  ^ e (?P<q>"?)[a-z"]+(?P=q) <HOST>$
  ^ f .*<HOST>$
  ^ g \w+(?<!x) <HOST>$
  ^ h [][%%{&~]+ <SUBNET>$
  shop: <word> <HOST>
  shop\[\d+\]: j <HOST>
ignoreregex = probe
[Init]
word = i
"#;
    const MESSAGES: &str = r#"a ann @;a jörg @;a guest @;a probe @;a ann @.example;a ann ::ffff:@;a ann [2001:DB8::1];b x is x @;b x is y @
c x at @;c x at y at @;d XY @:1;d xx @:1;d z @:;e "x" @;e x @;f 1@;g ax @;h ]%{& @;h [ @/24;web shop: i @;web shop[7]: j @;web other: i @"#;
    if !has_programs(&["fail2ban-regex"]) {
        return;
    }
    let settings = tempfile::tempdir().unwrap();
    fs::create_dir(settings.path().join("filter.d")).unwrap();
    fs::write(settings.path().join("filter.d/own.conf"), FILTER).unwrap();
    let lines = MESSAGES
        .split([';', '\n'])
        .map(|text| format!("Dec 24 10:43:17 {}\n", text.replace('@', "192.0.2.7")));

    let mut comparison = Comparison::default();
    comparison.add(settings.path(), "own", &lines.collect::<String>()).unwrap();

    assert_eq!(
        (comparison.found_lines, comparison.expected_lines, comparison.wrong.len()),
        (13, 13, 0),
        "{comparison:#?}"
    );
}

#[test]
fn the_filters_of_applications_find_what_fail2ban_finds() {
    if !has_programs(&["fail2ban-regex"]) {
        return;
    }
    let settings = tempfile::tempdir().unwrap();
    fs::create_dir(settings.path().join("filter.d")).unwrap();
    for section in include_str!("applications.txt").split("\n== ").skip(1) {
        let (name, rest) = section.split_once('\n').unwrap();
        let (lines, options): (Vec<_>, Vec<_>) = rest.lines().partition(|line| line.starts_with(['+', '-']));
        fs::write(
            settings.path().join(format!("filter.d/{name}.conf")),
            format!("[Definition]\n{}\n", options.join("\n")),
        )
        .unwrap();
        let log: String = lines.iter().flat_map(|line| [&line[2..], "\n"]).collect();
        let log = ["192.0.2.7", "2001:db8::7"].map(|client| log.replace('@', client)).concat();

        let mut comparison = Comparison::default();
        comparison.add(settings.path(), name, &log).unwrap();

        let failures = 2 * lines.iter().filter(|line| line.starts_with('+')).count();
        let found = (comparison.found_lines, comparison.expected_lines, comparison.wrong.len());
        assert_eq!(found, (failures, failures, 0), "{name}: {comparison:#?}");
    }
}
