//! The reference pages of kinds and policy match the code.

use std::path::Path;

fn assert_rendered(name: &str, page: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference").join(name);
    #[expect(clippy::disallowed_methods, reason = "a test may read its environment")]
    let bless = std::env::var("NETGUARD_BLESS").is_ok_and(|value| value == "1");
    if bless {
        std::fs::write(&path, page).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    }
    let written = std::fs::read_to_string(&path).unwrap_or_default();
    assert_eq!(
        written, page,
        "docs/reference/{name} is not what the code says: run NETGUARD_BLESS=1 cargo test -p netguard-core --test reference"
    );
}

#[test]
fn detection_md_matches_the_table() {
    assert_rendered("detection.md", &netguard_core::policy::detection_markdown());
}

#[test]
fn policy_schema_json_matches_the_policy() {
    let schema = serde_json::to_string_pretty(&netguard_core::policy::policy_schema()).unwrap();
    assert_rendered("policy.schema.json", &(schema + "\n"));
}

#[test]
fn the_manual_has_the_prices_of_the_table() {
    let page =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/concepts.md")).unwrap();
    let (before, rest) = page.split_once("| points | for each |").unwrap();
    let (_, after) = rest.split_once("\n\n").unwrap();
    assert_rendered(
        "../concepts.md",
        &format!("{before}{}\n{after}", netguard_core::balance::prices_markdown()),
    );
}
