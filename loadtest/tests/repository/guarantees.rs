//! Checks that docs/reference/tests.md names existing tests for every promise in docs/reference/promises.md.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use std::{collections::BTreeSet, fs, path::Path};

/// Returns the number and the text of each row in the tables that have this header.
fn rows<'a>(page: &'a str, header: &str) -> Vec<(&'a str, &'a str)> {
    let tables = page.split(header).skip(1);
    let lines = tables.flat_map(|table| table.lines().skip(2).take_while(|line| !line.is_empty()));
    lines.map(|line| line.trim_start_matches("| ").split_once(" | ").unwrap()).collect()
}

#[test]
fn every_guarantee_names_a_test_that_exists() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let [makefile, promises, shown_by] =
        ["Makefile", "docs/reference/promises.md", "docs/reference/tests.md"]
            .map(|file| fs::read_to_string(root.join(file)).unwrap());
    let (promises, shown_by) = (rows(&promises, "| | promise |"), rows(&shown_by, "| promise | shown by |"));
    let [promised, shown] =
        [&promises, &shown_by].map(|rows| rows.iter().map(|row| row.0).collect::<Vec<_>>());
    assert_eq!(promised, shown, "each promise needs a row in docs/reference/tests.md");
    assert_eq!(promised.iter().collect::<BTreeSet<_>>().len(), promised.len(), "a number is used twice");
    assert!(promised.len() >= 100, "only {} promises were found", promised.len());

    let tests = running_tests();
    let callers = [".ci/run", ".github/workflows/check.yml", ".github/workflows/weekly.yml"]
        .map(|file| fs::read_to_string(root.join(file)).unwrap())
        .concat();
    let is_run = |target: &str| {
        callers.contains(&format!(" {target}"))
            || callers.contains(&format!("WHAT={}", target.trim_end_matches("-test")))
    };
    for (promise, names) in shown_by {
        assert!(names.contains('`'), "no test is named for {promise}");
        for name in names.split('`').skip(1).step_by(2) {
            let exists = match name.split_once(' ') {
                Some(("make", target)) => makefile.contains(&format!("\n{target}:")) && is_run(target),
                // Another test checks the commands of all pages.
                Some((program, _)) => program.starts_with("netguard-"),
                None => tests.contains(name),
            };
            assert!(
                exists,
                "{name}, named for {promise}, is no test or target that the gate or a workflow runs"
            );
        }
    }
}

/// Returns the names of all tests, except the ignored ones.
pub(crate) fn running_tests() -> BTreeSet<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let mut tests = BTreeSet::new();
    collect_tests(root, &mut tests);
    tests
}

/// Collects the functions with a test attribute below a directory, including those in `proptest!`.
fn collect_tests(directory: &Path, tests: &mut BTreeSet<String>) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        if entry.path().is_dir() {
            // Build directories contain the source of earlier releases.
            if !entry.file_name().to_str().is_some_and(|name| name == "target" || name.starts_with('.')) {
                collect_tests(&entry.path(), tests);
            }
        } else if entry.path().extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(entry.path()).unwrap();
            let (mut is_test, mut is_ignored) = (false, false);
            for line in text.lines().map(str::trim) {
                let declaration = line.strip_prefix("async ").unwrap_or(line).strip_prefix("fn ");
                if let Some(declaration) = declaration.filter(|_| is_test) {
                    let name = declaration.split(['(', '<']).next().unwrap_or_default();
                    if !is_ignored {
                        tests.insert(name.to_owned());
                    }
                }
                is_ignored = line.starts_with("#[ignore") || (is_ignored && line.starts_with("#["));
                is_test = line.starts_with("#[test]")
                    || line.starts_with("#[tokio::test")
                    || (is_test && line.starts_with("#["));
            }
        }
    }
}
