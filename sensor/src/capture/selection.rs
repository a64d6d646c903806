//! Selects the interfaces to capture, by a list such as `[eth0, "veth*", "!veth-mgmt"]`.
//!
//! Invariants: an exclusion overrides everything that selects an interface; a pattern never selects the loopback
//! interface, which has to be named; matching takes at most pattern × name steps.

/// The longest name of an interface (IFNAMSIZ, with its NUL).
const MAX_NAME: usize = 15;

/// Why a list of interfaces is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SelectionError {
    #[error(
        "{0:?} is neither the name of an interface nor a pattern: up to 15 characters, no spaces, no slashes"
    )]
    Name(String),
    #[error("{0:?} is named twice")]
    Twice(String),
    #[error("there are only exclusions: name the interfaces to capture, as in [\"*\", \"!docker0\"]")]
    Nothing,
}

/// Names and patterns of interfaces to capture, and exclusions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InterfaceSelection {
    names: Vec<String>,
    patterns: Vec<String>,
    excluded: Vec<String>,
    is_automatic: bool,
}

impl InterfaceSelection {
    /// Stands for the interfaces at which others reach this host at the time.
    pub const AUTO: &str = "auto";

    /// Parses names, patterns with `*` and `?`, and exclusions, which are either of these with a leading `!`.
    ///
    /// Errors: [`SelectionError`].
    pub fn new(entries: &[String]) -> Result<Self, SelectionError> {
        let mut selection = Self::default();
        for (at, entry) in entries.iter().enumerate() {
            if entries.iter().take(at).any(|before| before == entry) {
                return Err(SelectionError::Twice(entry.clone()));
            }
            let (excluded, name) = match entry.strip_prefix('!') {
                Some(name) => (true, name),
                None => (false, entry.as_str()),
            };
            let fits = (1..=MAX_NAME).contains(&name.len()) && !name.contains(['/', '!']);
            if !fits || name.contains(char::is_whitespace) || name.contains(char::is_control) {
                return Err(SelectionError::Name(entry.clone()));
            }
            if entry == Self::AUTO {
                selection.is_automatic = true;
                continue;
            }
            let list = match (excluded, name.contains(['*', '?'])) {
                (true, _) => &mut selection.excluded,
                (false, true) => &mut selection.patterns,
                (false, false) => &mut selection.names,
            };
            list.push(name.to_owned());
        }
        if selection.names.is_empty() && !selection.has_patterns() && !entries.is_empty() {
            return Err(SelectionError::Nothing);
        }
        Ok(selection)
    }

    /// Returns the interfaces that are selected by name. They have to exist when the sensor starts.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(String::as_str).filter(|name| !self.excludes(name))
    }

    #[must_use]
    pub fn has_patterns(&self) -> bool {
        !self.patterns.is_empty() || self.is_automatic
    }

    /// Returns the selection for a host with these interfaces.
    #[must_use]
    pub fn among(&self, present: &[pnet_datalink::NetworkInterface]) -> Self {
        let mut selection = self.clone();
        if self.is_automatic {
            selection.patterns.extend(crate::interfaces::reachable(present));
        }
        selection
    }

    /// Whether an interface is to be captured while it is up.
    #[must_use]
    pub fn selects(&self, name: &str, is_loopback: bool) -> bool {
        let named = self.names.iter().any(|known| known == name);
        let matched = !is_loopback && self.patterns.iter().any(|pattern| matches(pattern, name));
        (named || matched) && !self.excludes(name)
    }

    fn excludes(&self, name: &str) -> bool {
        name == netguard_core::net::test_clients::INTERFACE
            || self.excluded.iter().any(|pattern| matches(pattern, name))
    }
}

/// Whether a name matches a pattern: `*` stands for any characters, `?` for exactly one.
fn matches(pattern: &str, name: &str) -> bool {
    let (mut pattern, mut name) = (pattern.chars(), name.chars());
    // Where to continue if a `*` has to match one more character.
    let mut retry: Option<(std::str::Chars<'_>, std::str::Chars<'_>)> = None;
    loop {
        let rest = name.clone();
        match (pattern.next(), name.next()) {
            (None, None) => return true,
            (Some('*'), _) => {
                retry = Some((pattern.clone(), rest.clone()));
                name = rest;
            }
            (Some('?'), Some(_)) => {}
            (Some(wanted), Some(found)) if wanted == found => {}
            _ => {
                let Some((after_star, mut taken)) = retry.take() else { return false };
                if taken.next().is_none() {
                    return false;
                }
                (pattern, name) = (after_star.clone(), taken.clone());
                retry = Some((after_star, taken));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn selection(entries: &[&str]) -> Result<InterfaceSelection, SelectionError> {
        InterfaceSelection::new(&entries.iter().map(|entry| (*entry).to_owned()).collect::<Vec<_>>())
    }

    #[test]
    fn names_patterns_and_exclusions_select() {
        let some = selection(&["eth0", "veth*", "ens?", "!veth-mgmt", "!*-test"]).unwrap();
        for (name, taken) in [
            ("eth0", true),
            ("eth1", false),
            ("veth", true),
            ("veth12ab", true),
            ("veth-mgmt", false),
            ("veth7-test", false),
            ("ens5", true),
            ("ens", false),
            ("ens55", false),
            ("lo", false),
        ] {
            assert_eq!(some.selects(name, false), taken, "{name}");
        }
        let all = selection(&["*", "!docker0"]).unwrap();
        assert!(all.selects("wg0", false) && !all.selects("docker0", false));
        assert!(!all.selects("lo", true), "loopback has to be named");
        assert!(selection(&["lo", "*"]).unwrap().selects("lo", true));
        let named = selection(&["eth0", "eth1", "veth*", "!eth1"]).unwrap();
        assert_eq!(named.names().collect::<Vec<_>>(), ["eth0"]);
    }

    #[test]
    fn a_list_that_selects_nothing_is_refused() {
        assert_eq!(selection(&["!eth0"]), Err(SelectionError::Nothing));
        assert_eq!(selection(&["eth0", "eth0"]), Err(SelectionError::Twice("eth0".into())));
        for wrong in ["", "!", "a/b", "a b", "!!eth0", "sixteen-letters-", "a\0"] {
            assert_eq!(selection(&[wrong]), Err(SelectionError::Name(wrong.into())));
        }
    }

    /// Tries all ways to divide the name.
    fn slowly(pattern: &[char], name: &[char]) -> bool {
        match (pattern.split_first(), name.split_first()) {
            (None, None) => true,
            (Some(('*', rest)), None) => slowly(rest, name),
            (Some(('*', rest)), Some((_, shorter))) => slowly(rest, name) || slowly(pattern, shorter),
            (Some(('?', rest)), Some((_, shorter))) => slowly(rest, shorter),
            (Some((wanted, rest)), Some((found, shorter))) => wanted == found && slowly(rest, shorter),
            _ => false,
        }
    }

    proptest! {
        #[test]
        fn matching_agrees_with_a_simple_algorithm(pattern in "[ab*?]{0,8}", name in "[ab]{0,10}") {
            let (slow_pattern, slow_name): (Vec<_>, Vec<_>) = (pattern.chars().collect(), name.chars().collect());
            prop_assert_eq!(matches(&pattern, &name), slowly(&slow_pattern, &slow_name));
        }
    }
}
