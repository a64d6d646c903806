//! The rules of one chain, and templates that describe a rule for IPv4 and IPv6 at once.

/// Placeholders in templates, with their text in the rule for IPv4 and in the rule for IPv6. `$source` and
/// `$destination` are the addresses by which remote hosts are remembered and counted: of IPv6 the /64, since
/// one host can use all its addresses.
const PLACEHOLDERS: [[(&str, &str); 4]; 2] = [
    [("$source", "ip saddr"), ("$destination", "ip daddr"), ("$ip", "ip"), ("$v", "4")],
    [
        ("$source", "ip6 saddr & ffff:ffff:ffff:ffff::"),
        ("$destination", "ip6 daddr & ffff:ffff:ffff:ffff::"),
        ("$ip", "ip6"),
        ("$v", "6"),
    ],
];
/// The digit of the IP version. A template has it in its name.
const VERSION: &str = "$v";

/// A rule of a chain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rule {
    /// Part of its comment, by which a listing shows whether the rule is current.
    pub(super) name: String,
    pub(super) statement: String,
}

/// The rules of a chain, in order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Rules(Vec<Rule>);

impl Rules {
    /// Adds a rule. If its name contains `$v`, this is a template: it adds the rule for IPv4 and the one for
    /// IPv6.
    pub(super) fn rule(mut self, name: impl Into<String>, statement: impl Into<String>) -> Self {
        let (name, statement) = (name.into(), statement.into());
        if name.contains(VERSION) {
            self.0.extend(PLACEHOLDERS.map(|words| {
                let fill = |template: &str| {
                    words.iter().fold(template.to_owned(), |text, (word, value)| text.replace(word, value))
                };
                Rule { name: fill(&name), statement: fill(&statement) }
            }));
        } else {
            self.0.push(Rule { name, statement });
        }
        self
    }

    /// Adds rules only while they are needed.
    pub(super) fn rules_if(self, are_needed: bool, others: Self) -> Self {
        if are_needed { self.rules(others) } else { self }
    }

    /// Adds rules that are complete.
    pub(super) fn rules(mut self, others: impl IntoIterator<Item = Rule>) -> Self {
        self.0.extend(others);
        self
    }
}

impl IntoIterator for Rules {
    type Item = Rule;
    type IntoIter = std::vec::IntoIter<Rule>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl FromIterator<Rule> for Rules {
    fn from_iter<I: IntoIterator<Item = Rule>>(rules: I) -> Self {
        Self(rules.into_iter().collect())
    }
}
