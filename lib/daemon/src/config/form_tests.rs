//! Values as people and Ansible write them.

use super::{HumanDuration, HumanSize, parse};
use crate::privileges::Sandbox;
use serde::Deserialize;
use std::{collections::BTreeMap, net::SocketAddr};

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Settings {
    enforce: bool,
    sandbox: Sandbox,
    user: String,
    port: u16,
    share: f64,
    hosts: Vec<String>,
    headers: BTreeMap<String, String>,
    size: Option<HumanSize>,
    wait: Option<HumanDuration>,
    listen: Option<SocketAddr>,
    inner: Vec<Settings>,
}

fn read(text: &str) -> Result<Settings, String> {
    parse("a.yaml".as_ref(), text).map_err(|error| error.to_string())
}

#[test]
fn a_form_with_one_meaning_is_taken() {
    let cases: &[(&str, &str, &[&str])] = &[
        ("enforce", "true", &["yes", "On", "'True'", "1"]),
        ("enforce", "false", &["no", "OFF", "\"false\"", "0"]),
        ("sandbox", "off", &["false", "No", "Off"]),
        ("user", "'1.10'", &["1.10", "!unsafe 1.10"]),
        ("user", "'no'", &["no"]),
        ("user", "\"*bold* 'a\\n\\n&b\"", &["|-\n  *bold* 'a\n\n  &b"]),
        ("port", "1000", &["'1000'", "1_000", "1000.0"]),
        ("share", "0.5", &["'0.5'"]),
        ("hosts", "[web-1]", &["web-1"]),
        ("hosts", "[]", &["", "null", "{}"]),
        ("headers", "{a: '4', b: 'true'}", &["{a: 4, b: true}"]),
        ("size", "1536MiB", &["1536MB", "1.5 GB", "1536m", "1536Mi"]),
        ("wait", "1h30m", &["90 min", "1 Hour 30 minutes", "1h 30m"]),
        ("inner", "[{port: 1}]", &["{port: '1'}"]),
    ];
    for (key, plain, forms) in cases {
        for form in *forms {
            let expected = read(&format!("{key}: {plain}")).unwrap();
            assert_eq!(read(&format!("{key}: {form}")), Ok(expected), "{key}: {form}");
        }
    }
}

#[test]
fn any_other_form_is_refused_with_key_line_and_example() {
    let cases: &[(&str, &str, &[&str])] = &[
        ("enforce", "`true` or `false`", &["maybe", "", "2"]),
        ("sandbox", "off", &["auto", "[on]"]),
        ("user", "put it in quotes", &["[a]", "@a", "a: b"]),
        ("user", "Ansible Vault", &["!vault abc"]),
        ("port", "such as 10, from 0 to 65535", &["65536", "-1", "010", "1.5", "1.000", "1,000"]),
        ("hosts", "[first, second]", &["a, b", "a b", "-a", "''"]),
        ("hosts", "put it in quotes", &["!eth0", "[ !eth0 ]"]),
        ("size", "100MiB", &["4", "GB", "1.000MB", "-1GB"]),
        ("wait", "90s", &["5", "soon"]),
        ("wait", "d, h, m", &["1M"]),
        ("listen", "put it in quotes", &["[::1]:7445"]),
        ("listen", "127.0.0.1:7445", &["7445", ":7445", "localhost:7445"]),
    ];
    for (key, example, forms) in cases {
        for form in *forms {
            let error = read(&format!("inner:\n- share: 1\n  {key}: {form}\n")).expect_err(form);
            assert!(
                error.starts_with("a.yaml:3: ") && error.contains(key) && error.contains(example),
                "{error}"
            );
        }
    }
}

#[test]
fn words_that_released_versions_take_for_a_text_are_still_taken() {
    for word in ["null", "~", "true", "false"] {
        assert!(read(&format!("inner:\n- user: {word}\n")).is_ok(), "{word}");
    }
}

#[test]
fn anchors_are_found_after_a_text_of_several_lines() {
    let error = read("inner:\n- user: |\n    'a\n  hosts: &a [b]\n").unwrap_err();
    assert!(error.starts_with("a.yaml:4: anchors"), "{error}");
}

#[test]
fn a_setting_can_be_pasted_as_messages_name_it() {
    let nested = read("headers: {a: x, b: y}").unwrap();
    for text in [
        "headers.a: x\nheaders.b: y",
        "headers.b: y\nheaders:\n  a: x",
        "headers:\nheaders.a: x\nheaders.b: y",
    ] {
        assert_eq!(read(text).as_ref(), Ok(&nested), "{text}");
    }
    for (text, why) in [("headers: {a: x}\nheaders.a: y", "duplicate"), ("port: 1\ninner.prot: 1", "prot")] {
        let error = read(text).unwrap_err();
        assert!(error.starts_with("a.yaml:2: ") && error.contains(why), "{error}");
    }
}
