//! Values that parsers store for later lines, such as the program of a process.

use netguard_core::time::Timestamp;
use std::collections::{BTreeMap, HashMap, VecDeque};

/// Most entries of a stash, whatever its parser configures.
pub(super) const MAX_ENTRIES: usize = 10_000;
/// Longest key and longest value, in bytes.
const MAX_TEXT: usize = 4 << 10;

/// Texts by the name of their stash and their key.
#[derive(Debug, Clone, Default)]
pub(super) struct Stashes(BTreeMap<String, Stash>);

#[derive(Debug, Clone, Default)]
struct Stash {
    /// The values, each with the time at which it expires.
    entries: HashMap<String, (String, Timestamp)>,
    /// The keys, the oldest first.
    keys: VecDeque<String>,
}

impl Stashes {
    /// Returns a value that has not expired.
    pub(super) fn get(&self, stash: &str, key: &str, now: Timestamp) -> Option<&str> {
        let (value, until) = self.0.get(stash)?.entries.get(key)?;
        (*until > now).then_some(value)
    }

    /// Stores a value until a time. If the stash already has `size` entries, the oldest one is removed.
    pub(super) fn set(&mut self, stash: &str, key: &str, value: &str, until: Timestamp, size: usize) {
        if key.len().max(value.len()) > MAX_TEXT {
            return;
        }
        if !self.0.contains_key(stash) {
            self.0.insert(stash.to_owned(), Stash::default());
        }
        let Some(stash) = self.0.get_mut(stash) else { return };
        if stash.entries.insert(key.to_owned(), (value.to_owned(), until)).is_none() {
            stash.keys.push_back(key.to_owned());
        }
        while stash.entries.len() > size.clamp(1, MAX_ENTRIES) {
            let Some(oldest) = stash.keys.pop_front() else { return };
            stash.entries.remove(&oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_expire_and_new_ones_replace_the_oldest() {
        let at = Timestamp::from_secs;
        let mut stashes = Stashes::default();
        for (key, until) in [("a", 10), ("b", 20), ("a", 30), ("c", 40)] {
            stashes.set("programs", key, &format!("{key}{until}"), at(until), 2);
        }
        let get = |key: &str, now: u64| stashes.get("programs", key, at(now));
        assert_eq!([get("a", 0), get("b", 19), get("c", 39)], [None, Some("b20"), Some("c40")]);
        assert_eq!([get("b", 20), stashes.get("others", "b", at(0))], [None, None]);
    }
}
