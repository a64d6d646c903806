//! Sets of kinds.

use super::Kind;

/// A set of kinds. A bit for each built-in one, so that these take no allocation and no search.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KindSet {
    built_in: u64,
    rules: Rules,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Rules {
    /// Their names, sorted. Not as ids: anybody who may try a policy can name any number of rules.
    Only(Vec<Box<str>>),
    All,
}

impl Default for Rules {
    fn default() -> Self {
        Self::Only(Vec::new())
    }
}

impl KindSet {
    /// All kinds, also those that are not known yet.
    pub const ALL: Self = Self { built_in: u64::MAX, rules: Rules::All };
    pub const EMPTY: Self = Self { built_in: 0, rules: Rules::Only(Vec::new()) };

    /// Returns a set of built-in kinds. Rules of packs are left out.
    #[must_use]
    pub const fn of_built_in(kinds: &[Kind]) -> Self {
        let (mut built_in, mut at) = (0, 0);
        while at < kinds.len() {
            if let Some(position) = kinds[at].position() {
                built_in |= 1 << position;
            }
            at += 1;
        }
        Self { built_in, rules: Rules::Only(Vec::new()) }
    }

    /// Returns the set of the kinds with these names, whether or not a pack has them.
    #[must_use]
    pub fn of_names<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let (mut built_in, mut rules) = (0, Vec::new());
        for name in names {
            match Kind::built_in(name).and_then(Kind::position) {
                Some(position) => built_in |= 1 << position,
                None => rules.push(name.into()),
            }
        }
        rules.sort_unstable();
        rules.dedup();
        Self { built_in, rules: Rules::Only(rules) }
    }

    #[must_use]
    #[inline]
    pub fn contains(&self, kind: Kind) -> bool {
        match (kind, &self.rules) {
            (Kind::Rule(rule), Rules::Only(rules)) => {
                rules.binary_search_by(|own| (**own).cmp(rule.name())).is_ok()
            }
            (Kind::Rule(_), Rules::All) => true,
            (kind, _) => kind.position().is_some_and(|position| self.built_in & (1 << position) != 0),
        }
    }

    #[must_use]
    pub fn union(mut self, other: Self) -> Self {
        self.built_in |= other.built_in;
        match (&mut self.rules, other.rules) {
            (Rules::All, _) => {}
            (rules, Rules::All) => *rules = Rules::All,
            (Rules::Only(rules), Rules::Only(others)) => {
                for rule in others {
                    if let Err(at) = rules.binary_search(&rule) {
                        rules.insert(at, rule);
                    }
                }
            }
        }
        self
    }

    #[must_use]
    pub fn is_subset(&self, other: &Self) -> bool {
        self.built_in & !other.built_in == 0
            && match (&self.rules, &other.rules) {
                (_, Rules::All) => true,
                (Rules::All, Rules::Only(_)) => false,
                (Rules::Only(rules), Rules::Only(others)) => {
                    rules.iter().all(|rule| others.binary_search(rule).is_ok())
                }
            }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::EMPTY
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_contains_built_in_kinds_and_rules_of_packs() {
        let [bot, leak, scan] = ["acme/bot", "acme/leak", "port_scan"].map(Kind::from_name);
        let set = KindSet::of_names(["acme/leak", "port_scan", "acme/leak"]);
        assert!(set.contains(leak) && set.contains(scan) && !set.contains(bot) && !set.contains(Kind::Decoy));
        let both = set.clone().union(KindSet::of_names(["acme/bot"]));
        assert!(both.contains(bot) && both.contains(leak) && set.is_subset(&both) && !both.is_subset(&set));
        assert!(
            KindSet::of_built_in(&[scan]).is_subset(&set) && KindSet::EMPTY.is_empty() && !set.is_empty()
        );
    }

    #[test]
    fn the_set_of_all_kinds_contains_later_ones() {
        assert!(Kind::BUILT_IN.len() <= 64 && Kind::BUILT_IN.iter().all(|kind| KindSet::ALL.contains(*kind)));
        let later = Kind::from_name("acme/later");
        assert!(KindSet::ALL.contains(later) && KindSet::EMPTY.union(KindSet::ALL) == KindSet::ALL);
        assert!(KindSet::of_names([later.name()]).is_subset(&KindSet::ALL));
        assert!(!KindSet::ALL.is_subset(&KindSet::of_built_in(Kind::BUILT_IN)));
    }
}
