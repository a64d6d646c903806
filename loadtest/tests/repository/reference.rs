//! Checks the pages of commands, settings, errors, permissions and the REST API in docs/reference/. They are rendered from
//! the tables that the programs themselves use.
#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

mod access;
pub(crate) mod commands;
pub(crate) mod configuration;
mod errors;
mod rates;
mod repeated_settings;
mod rest;

use std::{fs, path::Path};

const BLESS_COMMAND: &str = "NETGUARD_BLESS=1 cargo test -p netguard-lab --test repository reference";

/// Compares a page with the rendered text. With `NETGUARD_BLESS=1`, writes the page first.
fn check_page(name: &str, page: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference").join(name);
    if std::env::var("NETGUARD_BLESS").is_ok_and(|value| value == "1") {
        fs::write(&path, page).unwrap();
    }
    let written = fs::read_to_string(&path).unwrap_or_default();
    let differs = written.lines().zip(page.lines()).find(|(written, rendered)| written != rendered);
    assert!(
        written == *page,
        "docs/reference/{name} does not match the code: run {BLESS_COMMAND}\n{differs:#?}"
    );
}

/// Formats a text for a table cell: on one line, and with a full stop if it does not end with punctuation.
fn format_cell(text: &str) -> String {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ").replace('|', "\\|");
    match text.chars().last() {
        None | Some('.' | ':' | ')' | '?') => text,
        Some(_) => text + ".",
    }
}

/// Formats values as code, separated by commas.
fn format_list(values: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    values.into_iter().map(|value| format!("`{}`", value.as_ref())).collect::<Vec<_>>().join(", ")
}

#[tokio::test]
async fn the_schema_of_the_fleet_file_matches_the_code() {
    let mut schema = Vec::new();
    netguard_admin::run(["netguard-admin", "config", "schema"], &mut schema, &mut Vec::new()).await;
    check_page("fleet.schema.json", &String::from_utf8(schema).unwrap());
}
