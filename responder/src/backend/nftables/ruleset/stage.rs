//! The two places at which a packet meets the rules of shields.

/// Whether rules run before or after the translation of addresses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// In `prerouting`, before DNAT.
    Early,
    /// In `input` and `forward`.
    Late,
}

impl Stage {
    /// Returns this stage's name of a chain or set that each stage has.
    pub(super) fn name(self, name: &str) -> String {
        match self {
            Self::Early => format!("early_{name}"),
            Self::Late => name.to_owned(),
        }
    }

    /// Returns the rule that passes replies to recorded queries, as a template.
    pub(super) const fn reply_rule(self) -> &'static str {
        match self {
            Self::Early => "$ip saddr . meta l4proto @sent$v_other return",
            Self::Late => "$ip saddr . meta l4proto . th sport . th dport @sent$v return",
        }
    }
}
