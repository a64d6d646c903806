//! Finds decisions by words, whether they are in force or past.

use netguard_core::{
    decision::{DecisionId, SHORT_ID_DIGITS},
    location::Location,
    net::{Prefix, is_service_name},
};

/// The fewest digits of an id that count as one. Shorter numbers occur in nearly every id by chance.
const MIN_ID_DIGITS: usize = 8;
const ID_DIGITS: usize = 32;

/// What people see of a decision. There can be very many, so each method is only called if it is needed.
pub trait Searched {
    fn id(&self) -> DecisionId;
    fn overlaps(&self, prefix: &Prefix) -> bool;
    fn write_text(&mut self, with_address: bool, text: &mut String);
    fn location(&self) -> Location;
}

/// Words that all have to occur in a decision, whatever their case.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Search {
    words: Vec<Word>,
    /// Whether a word could be a part of an address. If not, none is written for each of very many decisions.
    has_address: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Word {
    lowercase: String,
    /// The word as an address or prefix, which finds the decisions that overlap it and no others.
    prefix: Option<Prefix>,
    /// The word as the beginning of an id, or as a short id: its value and its number of digits.
    id: Option<(u128, usize)>,
    /// Whether the word could name a country or a network. If not, none is looked up for each of very many decisions.
    may_be_place: bool,
}

impl Search {
    #[must_use]
    pub fn new(text: &str) -> Self {
        let words: Vec<Word> = text.split_whitespace().map(Word::new).collect();
        let is_of_address = |byte: u8| byte.is_ascii_hexdigit() || matches!(byte, b'.' | b':' | b'/');
        let has_address = words.iter().any(|word| word.lowercase.bytes().all(is_of_address));
        Self { words, has_address }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    #[must_use]
    pub fn has_id(&self) -> bool {
        self.words.iter().any(|word| word.id.is_some())
    }

    /// Returns whether all words occur in a decision. `text` is reused for all decisions.
    pub fn matches(&self, decision: &mut dyn Searched, text: &mut String) -> bool {
        text.clear();
        self.words.iter().all(|word| {
            if let Some(prefix) = &word.prefix {
                return decision.overlaps(prefix);
            }
            if word.abbreviates(decision.id()) {
                return true;
            }
            if text.is_empty() {
                decision.write_text(self.has_address, text);
                if text.is_ascii() { text.make_ascii_lowercase() } else { *text = text.to_lowercase() }
            }
            word.is_in(text) || (word.may_be_place && word.names(&decision.location()))
        })
    }
}

impl Word {
    fn new(text: &str) -> Self {
        let is_id = (MIN_ID_DIGITS..=ID_DIGITS).contains(&text.len())
            && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let id = u128::from_str_radix(text, 16).ok().filter(|_| is_id);
        let (lowercase, prefix) = (text.to_lowercase(), text.parse::<Prefix>().ok());
        let may_be_place =
            prefix.is_none() && !is_service_name(&lowercase) && text.contains(char::is_alphabetic);
        Self { lowercase, prefix, id: id.map(|value| (value, text.len())), may_be_place }
    }

    /// An account has to be there with its whole name.
    fn is_in(&self, text: &str) -> bool {
        match self.lowercase.strip_prefix("account:") {
            None | Some("") => text.contains(&self.lowercase),
            Some(_) => text.split([' ', '\n', ',', ';']).any(|word| word == self.lowercase),
        }
    }

    /// Returns whether the word is the code of a country, a network such as `as64500`, or a part of its name.
    fn names(&self, location: &Location) -> bool {
        let word = self.lowercase.as_str();
        let asn = word.strip_prefix("as").and_then(|number| number.parse::<u32>().ok());
        location.country.as_ref().is_some_and(|country| country.eq_ignore_ascii_case(word))
            || (asn.is_some() && asn == location.asn)
            || location.as_name.as_ref().is_some_and(|name| name.to_lowercase().contains(word))
    }

    fn abbreviates(&self, id: DecisionId) -> bool {
        self.id.is_some_and(|(value, digits)| {
            let other_bits = 4 * (ID_DIGITS - digits);
            id.0 >> other_bits == value
                || (digits == SHORT_ID_DIGITS && id.0 & (u128::MAX >> other_bits) == value)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_found_by_its_country_and_its_network() {
        let location =
            Location { country: Some("NL".into()), asn: Some(64_500), as_name: Some("Acme Hosting".into()) };
        let found = ["nl", "AS64500", "hosting", "AS6450", "de"].map(|word| Word::new(word).names(&location));
        assert_eq!(found, [true, true, true, false, false]);
    }

    #[test]
    fn an_account_is_found_only_by_its_whole_name() {
        let is_found =
            |word| Word::new(word).is_in("6 refused logins, account:anna, account:bob.k; see journal");
        assert_eq!(
            ["account:Anna", "account:bob.k", "account:ann", "account:bob", "ann"].map(is_found),
            [true, true, false, false, true]
        );
    }
}
