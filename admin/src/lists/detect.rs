//! Detects the format of a list.

use super::{
    ListFormat, csv,
    decode::{lines, strip_surroundings, trim_invisible},
};

/// Number of bytes at the beginning of a list that are examined.
const MAX_INSPECTED: usize = 64 << 10;

pub(super) fn detect_format(text: &str) -> ListFormat {
    let end = (0..=MAX_INSPECTED.min(text.len())).rev().find(|end| text.is_char_boundary(*end)).unwrap_or(0);
    let head = text.get(..end).unwrap_or_default();
    let bare = strip_surroundings(head);
    if super::text::is_python_list(bare) {
        return ListFormat::Text;
    }
    // A bracket may also begin an IPv6 address.
    if bare.starts_with('{') || bare == "null" || bare.starts_with('[') && !bare.starts_with("[2") {
        return if head.contains("\"nftables\"") { ListFormat::Nft } else { ListFormat::Json };
    }
    let mut content = lines(head).map(|(_, line)| trim_invisible(line)).filter(|line| !line.is_empty());
    let first = content.find(|line| !line.starts_with(['#', ';'])).unwrap_or_default();
    // A script has the name of the program before each command.
    let is_program =
        |word: &&str| matches!(*word, "sudo" | "nft" | "ipset" | "-exist" | "-!" | "-quiet" | "-q");
    let mut words = first.split_whitespace().skip_while(is_program);
    match (words.next(), words.next()) {
        (
            Some("add" | "create" | "flush" | "delete" | "destroy"),
            Some("table" | "set" | "element" | "ruleset"),
        ) => ListFormat::Nft,
        (Some("table" | "set" | "map" | "define" | "include" | "elements" | "elements={"), _) => {
            ListFormat::Nft
        }
        (Some("create" | "add" | "-N" | "-A" | "Name:" | "flush"), _) => ListFormat::Ipset,
        _ if csv::has_header(head) => ListFormat::Csv,
        _ => ListFormat::Text,
    }
}
