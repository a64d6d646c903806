//! Checks that every relative link in docs/ and the pages beside README.md leads to an existing file and heading,
//! and that every page is linked from another one.
#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().canonicalize().unwrap()
}

fn pages_in(directory: &Path, pages: &mut BTreeMap<PathBuf, String>) {
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            pages_in(&path, pages);
        } else if path.extension().is_some_and(|extension| extension == "md") {
            let text = fs::read_to_string(&path).unwrap();
            pages.insert(path, text);
        }
    }
}

fn pages() -> BTreeMap<PathBuf, String> {
    let mut pages = BTreeMap::new();
    pages_in(&root().join("docs"), &mut pages);
    for name in ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"] {
        pages.insert(root().join(name), fs::read_to_string(root().join(name)).unwrap());
    }
    pages
}

/// Returns the lines outside of code blocks.
fn prose(page: &str) -> impl Iterator<Item = &str> {
    let mut inside = false;
    page.lines().filter(move |line| {
        let is_fence = line.trim_start().starts_with("```");
        inside ^= is_fence;
        !inside && !is_fence
    })
}

/// Returns the anchors that GitHub generates for the headings: lower case, without punctuation, with hyphens
/// for spaces, and with a number if a heading is repeated.
fn anchors(page: &str) -> BTreeSet<String> {
    let mut seen: BTreeMap<String, usize> = BTreeMap::new();
    let headings = prose(page)
        .filter_map(|line| line.trim_start_matches('#').strip_prefix(' ').filter(|_| line.starts_with('#')));
    headings
        .map(|heading| {
            let text = heading.trim().to_lowercase();
            let text = text.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
            let name: String = text.map(|c| if c == ' ' { '-' } else { c }).collect();
            let count = seen.entry(name.clone()).or_default();
            *count += 1;
            if *count == 1 { name } else { format!("{name}-{}", *count - 1) }
        })
        .collect()
}

/// Returns the targets of `[text](target)`, except in code.
fn targets(page: &str) -> Vec<String> {
    let text: String = prose(page).collect::<Vec<_>>().join("\n");
    let plain: String = text.split('`').step_by(2).collect();
    let after = plain.split("](").skip(1);
    after.filter_map(|rest| rest.split_once(')')).map(|(target, _)| target.to_owned()).collect()
}

#[test]
fn every_link_has_a_target_and_every_page_is_linked() {
    let pages = pages();
    let (mut broken_links, mut linked, mut count) = (Vec::new(), BTreeSet::new(), 0);
    for (from, text) in &pages {
        for target in targets(text).iter().filter(|target| !target.contains("://")) {
            count += 1;
            let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
            let to = if file.is_empty() { from.clone() } else { from.parent().unwrap().join(file) };
            let Ok(to) = to.canonicalize() else {
                broken_links.push(format!("{}: {target}: there is no such file", from.display()));
                continue;
            };
            if !anchor.is_empty() && !pages.get(&to).is_some_and(|page| anchors(page).contains(anchor)) {
                broken_links.push(format!("{}: {target}: there is no such heading", from.display()));
            }
            if to != *from {
                linked.insert(to);
            }
        }
    }
    assert!(broken_links.is_empty(), "{}", broken_links.join("\n"));
    assert!(count > 100, "only {count} links were found");
    let unlinked: Vec<_> =
        pages.keys().filter(|page| !linked.contains(*page) && !page.ends_with("README.md")).collect();
    // A link to a directory counts for all pages in it.
    let unlinked: Vec<_> = unlinked.iter().filter(|page| !linked.contains(page.parent().unwrap())).collect();
    assert!(unlinked.is_empty(), "no page has a link to {unlinked:?}");
}

#[test]
fn the_manual_has_every_page() {
    let (pages, docs) = (pages(), root().join("docs"));
    let mut listed = targets(&pages[&docs.join("SUMMARY.md")]);
    listed.push("SUMMARY.md".to_owned());
    // The architecture lists the design decisions.
    let decisions = targets(&pages[&docs.join("architecture.md")]);
    listed.extend(decisions.into_iter().filter(|target| target.starts_with("adr/")));
    let names = pages.keys().filter_map(|page| page.strip_prefix(&docs).ok()?.to_str());
    let missing: Vec<_> = names.filter(|name| !listed.iter().any(|known| known == name)).collect();
    assert!(missing.is_empty(), "add these to docs/SUMMARY.md or docs/architecture.md: {missing:?}");
}

#[test]
fn anchors_are_generated_as_on_github() {
    let page = "# A `netguard-admin` page: [x]\n```\n# no heading\n```\n## Again\n## Again\n";
    let expected = ["a-netguard-admin-page-x", "again", "again-1"];
    assert_eq!(anchors(page), expected.map(str::to_owned).into());
}
