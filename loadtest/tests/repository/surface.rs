//! Checks that the names that the docs of the previous release show remain available. Its file in this directory has
//! one name and its type per line. New names can be added at any time. If a name is missing or has another type, the
//! test fails and prints that line.
//!
//! At a release, replace that file by `cargo test -p netguard-lab --test repository surface -- --ignored`, and empty
//! `on_purpose.txt`.
#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

mod calls;
mod files;
mod pages;

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    fs,
    path::{Path, PathBuf},
};

/// The names, each with its type. The type is empty if it is not known.
#[derive(Debug, Default, PartialEq, Eq)]
struct Surface(BTreeMap<String, String>);

const PREVIOUS_RELEASE: &str = "0.5.0";
const SEPARATOR: &str = " : ";

impl Surface {
    /// Reads the names in the source tree `root`.
    fn read_from(root: &Path) -> Self {
        let mut surface = Self::default();
        pages::read(root, &mut surface);
        calls::read(root, &mut surface);
        files::read(root, &mut surface);
        surface
    }

    fn add(&mut self, name: impl Into<String>, kind: impl Into<String>) {
        self.0.insert(name.into(), kind.into());
    }

    fn parse(text: &str) -> Self {
        let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        let named = lines.map(|line| line.split_once(SEPARATOR).unwrap_or((line, "")));
        Self(named.map(|(name, kind)| (name.to_owned(), kind.to_owned())).collect())
    }

    fn text(&self) -> String {
        let mut text = String::new();
        for (name, kind) in &self.0 {
            let separator = if kind.is_empty() { "" } else { SEPARATOR };
            writeln!(text, "{name}{separator}{kind}").unwrap();
        }
        text
    }

    /// Describes the names of this release that are missing or have another type in `current`.
    fn missing_in(&self, current: &Self) -> Vec<String> {
        let missing = self.0.iter().filter_map(|(name, kind)| match current.0.get(name) {
            None => Some(format!("gone: {name}")),
            Some(other) if needs_no_more(other, kind) || other.starts_with(&format!("{kind} or ")) => None,
            Some(other) if other != kind && !other.is_empty() && !kind.is_empty() => {
                Some(format!("changed: {name} was `{kind}` and is `{other}`"))
            }
            Some(_) => None,
        });
        missing.collect()
    }
}

/// Returns whether a command requires only options that it has required before.
fn needs_no_more(now: &str, before: &str) -> bool {
    now.starts_with("needs ") && now.split(" --").all(|option| before.split(" --").any(|old| old == option))
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn releases_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/repository/surface")
}

#[test]
fn all_names_of_the_previous_release_are_still_available() {
    let current = Surface::read_from(&root());
    // Intended changes, each with what users do instead. The changelog contains the same information.
    let intended_changes =
        Surface::parse(&fs::read_to_string(releases_dir().join("on_purpose.txt")).unwrap());
    let path = releases_dir().join(format!("{PREVIOUS_RELEASE}.txt"));
    let mut missing = Surface::parse(&fs::read_to_string(path).unwrap()).missing_in(&current);
    missing.retain(|line| !intended_changes.0.contains_key(line));
    assert!(
        missing.is_empty(),
        "users of {PREVIOUS_RELEASE} still need these names: keep them, or explain in \
         loadtest/tests/repository/surface/on_purpose.txt and CHANGELOG.md what to use instead:\n{missing:#?}"
    );
}

#[test]
fn missing_names_and_changed_types_are_reported_and_new_names_are_accepted() {
    let previous = Surface::parse("# 1\nmetric a_total : counter\nmetric b\nroute /c\n");
    assert_eq!(Surface::parse(&previous.text()), previous);
    let current = Surface::parse("metric a_total : gauge\nmetric b : gauge\nmetric d : gauge\n");
    assert_eq!(
        previous.missing_in(&current),
        ["changed: metric a_total was `counter` and is `gauge`", "gone: route /c"]
    );
    assert_eq!(previous.missing_in(&previous), [""; 0]);
}

/// If the layout of a page changes, the parser might find no names in it without any other sign.
#[test]
fn all_groups_of_names_are_read() {
    let current = Surface::read_from(&root());
    for (prefix, minimum) in [
        ("netguard-admin ", 150),
        ("netguard-coordinator ", 50),
        ("netguard-sensor ", 20),
        ("netguard-responder ", 30),
        ("netguard-relay ", 10),
        ("netguard-console ", 10),
        ("netguard ", 10),
        ("netguard-admin exits with ", 4),
        ("coordinator.yaml ", 40),
        ("sensor.yaml ", 30),
        ("responder.yaml ", 30),
        ("relay.yaml ", 15),
        ("console.yaml ", 10),
        ("netguard.yaml ", 10),
        ("policy ", 50),
        ("kind ", 25),
        ("metric ", 100),
        ("event ", 150),
        ("format ", 100),
        ("operation ", 100),
        ("route GET ", 20),
        ("error ", 8),
        ("route ", 6),
        ("header ", 3),
        ("call netguard.v1.", 30),
        ("message netguard.v1.", 300),
        ("message netguard.peer.v1.", 20),
        ("admin:viewer may call ", 10),
        ("chart value ", 80),
        ("installed ", 10),
        ("alert ", 15),
    ] {
        let found = current.0.keys().filter(|name| name.starts_with(prefix)).count();
        assert!(found >= minimum, "only {found} names start with `{prefix}`");
    }
}

#[test]
#[ignore = "writes the file of a release"]
fn write_the_names_of_a_release() {
    let version = env!("CARGO_PKG_VERSION");
    let text = format!(
        "# The names that users of NetGuard {version} rely on. Never change this file.\n{}",
        Surface::read_from(&root()).text()
    );
    fs::write(releases_dir().join(format!("{version}.txt")), text).unwrap();
}
