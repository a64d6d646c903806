//! Checks that docs/reference/rates.md has every attack with the threshold of the table of kinds. The numbers
//! from which they are found take minutes to measure: `tests/generated_traffic.rs` checks them.

use netguard_lab::evaluate::find_outdated_rows;
use std::{fs, path::Path};

#[test]
fn the_page_of_rates_has_every_attack_with_its_threshold() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/rates.md");
    let outdated = find_outdated_rows(&fs::read_to_string(path).unwrap());
    assert!(
        outdated.is_empty(),
        "run netguard-lab evaluate --made --write docs/reference/rates.md:\n{}",
        outdated.join("\n")
    );
}

#[test]
fn a_missing_kind_and_another_threshold_are_noticed() {
    let page = "| `port_scan` | nmap -sF | 16 in 5 min | 12 in 5 min |";
    let outdated = find_outdated_rows(page);
    assert!(outdated.contains(&format!("outdated: {page}")), "{outdated:?}");
    assert!(
        outdated.contains(&"missing: | `port_scan` | nmap -sF | 15 in 5 min | ".to_owned()),
        "{outdated:?}"
    );
    assert!(outdated.contains(&"missing kind: web_attack".to_owned()), "{outdated:?}");
}
