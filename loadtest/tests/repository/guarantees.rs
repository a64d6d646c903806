//! Checks that every guarantee in docs/guarantees.md, every kind of bad input and every limit names existing
//! tests.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

mod bad_days;
mod bad_input;
mod limits;

use bad_days::BAD_DAYS;
use bad_input::BAD_INPUTS;
use limits::{COORDINATORS, LISTENERS, SENSORS};
use std::{collections::BTreeSet, fs, path::Path};

/// Returns the names of all tests in the workspace.
fn all_tests(root: &Path) -> BTreeSet<String> {
    let mut tests = BTreeSet::new();
    for member in fs::read_dir(root).unwrap().flatten() {
        if member.path().join("Cargo.toml").is_file() {
            for directory in ["src", "tests"] {
                collect_tests(&member.path().join(directory), &mut tests);
            }
        }
    }
    tests
}

/// Returns the texts in backticks.
fn code_spans(text: &str) -> Vec<&str> {
    text.split('`').skip(1).step_by(2).collect()
}

#[test]
fn every_guarantee_names_a_test_that_exists() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let tests = all_tests(root);
    let makefile = fs::read_to_string(root.join("Makefile")).unwrap();
    let documented = fs::read_to_string(root.join("docs/guarantees.md")).unwrap();
    let (mut promises, mut is_promise) = (0, false);
    for line in documented.lines() {
        // Other tables contain no guarantees.
        is_promise = line == "| promise | shown by |" || is_promise && line.starts_with('|');
        let Some(row) = line.strip_prefix("| ").filter(|row| is_promise && !row.starts_with("promise |"))
        else {
            continue;
        };
        let (promise, shown_by) = row.trim_end_matches(" |").rsplit_once(" | ").unwrap();
        let shown_by = code_spans(shown_by);
        assert!(!shown_by.is_empty(), "no test is named for this guarantee: {promise}");
        for name in shown_by {
            let exists = match name.split_once(' ') {
                Some(("make", target)) => makefile.contains(&format!("\n{target}:")),
                // Another test checks the commands of all pages.
                Some((program, _)) => program.starts_with("netguard-"),
                None => tests.contains(name),
            };
            assert!(
                exists,
                "docs/guarantees.md names {name}, which is neither a test nor a target of the Makefile"
            );
        }
        promises += 1;
    }
    assert!(promises >= 4, "only {promises} guarantees were found");
}

#[test]
fn every_kind_of_bad_input_has_tests_that_exist() {
    let tests = all_tests(Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap());
    assert!(BAD_INPUTS.len() >= 30, "a kind of bad input is missing");
    for bad in BAD_INPUTS {
        assert!(!bad.outcome.is_empty(), "it is not said what has to happen with {}", bad.input);
        assert!(bad.tests.len() >= 2, "fewer than two tests are named for {}", bad.input);
        for name in bad.tests {
            assert!(tests.contains(*name), "{name}, named for {}, is not a test", bad.input);
        }
    }
}

#[test]
fn everything_that_can_go_wrong_for_a_relay_has_a_test_that_exists() {
    let tests = all_tests(Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap());
    assert_eq!(BAD_DAYS.len(), 12);
    for bad in BAD_DAYS {
        assert!(!bad.outcome.is_empty() && !bad.tests.is_empty(), "no test is named for {}", bad.input);
        for name in bad.tests {
            assert!(tests.contains(*name), "{name}, named for {}, is not a test", bad.input);
        }
    }
}

#[test]
fn every_limit_has_a_test_that_exists() {
    let tests = all_tests(Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap());
    for (limits, expected) in [(LISTENERS, 5), (COORDINATORS, 9), (SENSORS, 30)] {
        assert!(limits.len() >= expected, "a limit is missing");
        for limit in limits {
            let resource = limit.resource;
            assert!(!limit.maximum.is_empty() && !limit.outcome.is_empty(), "{resource} has no limit");
            assert!(!limit.tests.is_empty(), "no test is named for {resource}");
            for name in limit.tests {
                assert!(tests.contains(*name), "{name}, named for {resource}, is not a test");
            }
        }
    }
}

/// Collects the functions with a test attribute, including those in `proptest!`.
fn collect_tests(directory: &Path, tests: &mut BTreeSet<String>) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        if entry.path().is_dir() {
            collect_tests(&entry.path(), tests);
        } else if entry.path().extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(entry.path()).unwrap();
            let mut is_test = false;
            for line in text.lines().map(str::trim) {
                let declaration = line.strip_prefix("async ").unwrap_or(line).strip_prefix("fn ");
                if let Some(declaration) = declaration.filter(|_| is_test) {
                    tests.insert(declaration.split(['(', '<']).next().unwrap_or_default().to_owned());
                }
                is_test = line.starts_with("#[test]")
                    || line.starts_with("#[tokio::test")
                    || (is_test && line.starts_with("#["));
            }
        }
    }
}
