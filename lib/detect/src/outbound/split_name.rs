//! Splits a queried name into a registered domain and the data in front of it.

use std::ops::Range;

/// Maximum length of a name in bytes (RFC 1035 section 2.3.4).
const MAX_NAME: usize = 255;

/// Length of the longest top-level domains: `travelersinsurance`, and `vermögensberatung` in its ASCII form.
const MAX_TOP_LEVEL: usize = 18;
const MAX_ENCODED_TOP_LEVEL: usize = 24;

/// Number of numeric labels that make a name an address, reversed as in blocklist queries (RFC 5782).
const ADDRESS_LABELS: usize = 4;

/// Endings of the names in companies, clouds and clusters, which search lists append to other names.
const LOCAL_ENDINGS: [&[u8]; 3] = [b".local", b".internal", b".arpa"];
/// Labels that end a complete name, or that of a Kubernetes service, in front of such a domain.
const INNER_ENDINGS: [&[u8]; 8] = [b"com", b"net", b"org", b"io", b"local", b"internal", b"arpa", b"svc"];
/// Longest data in a name that a search list has extended: two full labels.
const MAX_SEARCHED_DATA: usize = 126;
/// Longest word between the hyphens of a host's name.
const MAX_WORD: usize = 16;

/// A name split into its registered domain and the data below it. In lower case, since resolvers vary the
/// case at random (0x20 encoding).
#[derive(Debug)]
pub(super) struct SplitName {
    text: [u8; MAX_NAME],
    /// Empty if the name has no top-level domain: the client queries a server of its own.
    registered: Range<usize>,
    is_address: bool,
    /// The labels below the registered domain, without those that carry no data: reversed addresses in
    /// blocklist queries (RFC 5782), service names (RFC 8552) such as those of DKIM, and suffixes repeated by
    /// a wrong search list.
    data: [u8; MAX_NAME],
    data_length: usize,
}

impl SplitName {
    /// Returns `None` for host names without a domain, and for names to which a search list has added a local one.
    pub(super) fn new(name: &[u8]) -> Option<Self> {
        let name = name.strip_suffix(b".").unwrap_or(name);
        let mut text = [0; MAX_NAME];
        text.get_mut(..name.len())?.copy_from_slice(name);
        text.make_ascii_lowercase();
        let lower = text.get(..name.len())?;
        let (below, registered) = if has_top_level_domain(lower) {
            let start = registered_offset(lower)?;
            (lower.get(..start.saturating_sub(1)).unwrap_or_default(), start..name.len())
        } else if lower.contains(&b'.') || !can_carry_data(lower) && !lower.is_empty() {
            (lower, 0..0)
        } else {
            return None;
        };
        let (mut data, mut data_length) = ([0; MAX_NAME], 0);
        let mut before: &[u8] = &[];
        let numbers = below.split(|byte| *byte == b'.').filter(|label| is_number(label)).count();
        let is_local = LOCAL_ENDINGS.iter().any(|ending| lower.ends_with(ending));
        let mut is_searched = false;
        for label in below.split(|byte| *byte == b'.') {
            is_searched |= is_local && INNER_ENDINGS.contains(&label);
            if can_carry_data(label) && label != before && !(is_local && is_hyphenated_words(label)) {
                data.get_mut(data_length..data_length + label.len())?.copy_from_slice(label);
                data_length += label.len();
            }
            before = label;
        }
        if is_searched && data_length <= MAX_SEARCHED_DATA {
            return None;
        }
        Some(Self { text, registered, is_address: numbers >= ADDRESS_LABELS, data, data_length })
    }

    pub(super) fn registered(&self) -> &[u8] {
        self.text.get(self.registered.clone()).unwrap_or_default()
    }

    /// Returns whether the name is a query for an address that it contains.
    pub(super) fn is_address(&self) -> bool {
        self.is_address
    }

    pub(super) fn data(&self) -> &[u8] {
        self.data.get(..self.data_length).unwrap_or_default()
    }
}

/// Returns whether a name ends with a possible top-level domain (RFC 1123 section 2.1: letters).
fn has_top_level_domain(name: &[u8]) -> bool {
    let top = name.rsplit(|byte| *byte == b'.').next().unwrap_or_default();
    match top.starts_with(b"xn--") {
        true => top.len() <= MAX_ENCODED_TOP_LEVEL,
        false => (2..=MAX_TOP_LEVEL).contains(&top.len()) && top.iter().all(u8::is_ascii_alphabetic),
    }
}

/// Returns the offset of the registered domain.
fn registered_offset(name: &[u8]) -> Option<usize> {
    netguard_suffixes::registered_offset(name).filter(|_| name.contains(&b'.'))
}

/// Returns whether a label can carry data: it is neither part of an address nor a service name.
fn can_carry_data(label: &[u8]) -> bool {
    !matches!(label, [] | [b'_', ..]) && !is_number(label)
}

/// Returns whether a label is like `checkout-7d9f8-primary`.
fn is_hyphenated_words(label: &[u8]) -> bool {
    label.contains(&b'-') && label.split(|byte| *byte == b'-').all(|word| word.len() <= MAX_WORD)
}

/// Returns whether a label is an octet or nibble of an address, or as short.
fn is_number(label: &[u8]) -> bool {
    matches!(label, [_]) || (1..=3).contains(&label.len()) && label.iter().all(u8::is_ascii_digit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_split_at_the_registered_domain() {
        for (name, registered, data) in [
            ("Www.Example.com", "example.com", "www"),
            ("a1b2.c3d4.example.co.uk", "example.co.uk", "a1b2c3d4"),
            ("co.uk", "co.uk", ""),
            ("4.3.2.1.zen.spamhaus.org", "spamhaus.org", "zen"),
            ("s1._domainkey.example.org.", "example.org", "s1"),
            ("example.com", "example.com", ""),
            ("host.lan1.lan1.lan1.example.com", "example.com", "hostlan1"),
            ("dnscat.0a1b2c3d4e5f", "", "dnscat0a1b2c3d4e5f"),
            ("17", "", ""),
            ("1.0.0.127.in-addr.arpa", "in-addr.arpa", ""),
            ("a1b2.web-7.corp.local", "corp.local", "a1b2"),
            ("a.xn--p1ai", "a.xn--p1ai", ""),
        ] {
            let split = SplitName::new(name.as_bytes()).unwrap();
            assert_eq!(
                (split.registered(), split.data()),
                (registered.as_bytes(), data.as_bytes()),
                "{name}"
            );
        }
        for name in ["", "localhost", "desktop-1a2b3c", "example.com.corp.local"] {
            assert!(SplitName::new(name.as_bytes()).is_none(), "{name}");
        }
        assert!(SplitName::new(&[b'a'; 300]).is_none());
        assert!(SplitName::new(b"4.3.2.1.bl.example.org").unwrap().is_address());
        assert!(!SplitName::new(b"4.f.example.org").unwrap().is_address());
    }
}
