//! Finds words in texts. An address or a network is found by containment, and never as text.

use netguard_core::net::Prefix;
use std::net::SocketAddr;

/// Words that all have to occur, whatever their case.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Words {
    /// The words that are addresses or networks.
    pub prefixes: Vec<Prefix>,
    /// The other words, in lower case.
    pub others: Vec<String>,
}

impl Words {
    #[must_use]
    pub fn new(search: &str) -> Self {
        let mut words = Self::default();
        for word in search.split_whitespace() {
            match word.parse() {
                Ok(prefix) => words.prefixes.push(prefix),
                Err(_) => words.others.push(word.to_lowercase()),
            }
        }
        words
    }

    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.prefixes.is_empty() && self.others.is_empty()
    }

    #[must_use]
    pub fn are_in(&self, text: &str) -> bool {
        let lowercase = if self.others.is_empty() { String::new() } else { text.to_lowercase() };
        self.others.iter().all(|word| lowercase.contains(word)) && self.are_addresses_in(text)
    }

    /// Returns whether each address or network overlaps one that the text names.
    #[must_use]
    pub fn are_addresses_in(&self, text: &str) -> bool {
        self.prefixes.iter().all(|wanted| prefixes_in(text).any(|named| named.overlaps(wanted)))
    }
}

/// Iterates over the addresses and networks in a text, also those in services such as `tcp/192.0.2.1:22`.
pub fn prefixes_in(text: &str) -> impl Iterator<Item = Prefix> {
    let is_of_word = |it: char| it.is_ascii_alphanumeric() || matches!(it, '.' | ':' | '/');
    text.split(move |it| !is_of_word(it)).filter(|word| word.contains(['.', ':'])).filter_map(|word| {
        let endpoint = |part: &str| Some(Prefix::host(part.parse::<SocketAddr>().ok()?.ip()));
        // Punctuation can follow, also after an address that ends with colons.
        let forms = [word, word.strip_suffix(['.', ':']).unwrap_or(word)];
        let whole = forms.into_iter().find_map(|form| form.parse().ok());
        whole.or_else(|| forms[1].split('/').find_map(|part| part.parse().ok().or_else(|| endpoint(part))))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_found_by_containment_and_never_as_text() {
        for (search, text, is_found) in [
            ("203.0.113.7", "block 203.0.113.70 for 60 s", false),
            ("203.0.113.7", "block 203.0.113.7: scans", true),
            ("203.0.113.7", "it was 203.0.113.7.", true),
            ("203.0.113.7", "block 203.0.113.0/25 (only web)", true),
            ("203.0.113.7", "block 203.0.113.128/25", false),
            ("198.51.100.0/24", r#"{"src_ip":"198.51.100.9","dest_port":22}"#, true),
            ("10.0.0.1", "shield tcp/10.0.0.1:80", true),
            ("2001:db8::/32", "shield udp/[2001:db8::1]:53", true),
            ("2001:DB8::", "unblock 2001:db8::: a customer", true),
            ("2001:db8::1", "block 2001:db8::10", false),
            ("203.0.113.7 Scans", "block 203.0.113.7: SCANS", true),
            ("203.0.113.7 spam", "block 203.0.113.7: scans", false),
        ] {
            assert_eq!(Words::new(search).are_in(text), is_found, "{search} in {text}");
        }
    }
}
