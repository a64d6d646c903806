//! What only the judge knows about the behaviour that led to a decision.

use super::{Decision, MAX_KINDS};
use serde::{Deserialize, Serialize};

/// Most traits of a decision.
pub const MAX_TRAITS: usize = 8;

/// Something that a proven source did, and that sources with the same tool and the same list do too.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Trait {
    /// `ports`, `users`, `paths`, `probes`, `ja4` or `ssh_banner`.
    pub kind: String,
    /// Equal for equal behaviour. It comes from attackers.
    pub text: String,
}

/// The techniques, traits and workloads of a decision.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Behaviour {
    /// The ids of the ATT&CK techniques of its packs' rules. Those of built-in kinds are in their table.
    pub techniques: Vec<String>,
    /// At most [`MAX_TRAITS`]. Only a proposal and its event have them.
    pub traits: Vec<Trait>,
    /// The attacked pods and containers, as their logs name them. Only a proposal and its event have them.
    pub workloads: Vec<String>,
    /// Whether the source is a user or resembles the devices of one, so that the decision lasts an hour at most. Only a proposal has it.
    pub is_user: bool,
    /// Whether the source is a user or a visitor. Only a proposal and its event have it.
    pub had_successes: bool,
    /// The attacked pods as `NAMESPACE/NAME`. Only a proposal and its event have them.
    pub attacked_pods: Vec<String>,
}

impl Behaviour {
    /// Returns what the ledger keeps of some behaviours: their techniques, each once.
    #[must_use]
    pub fn kept(of: &[&Option<Box<Self>>]) -> Option<Box<Self>> {
        let all = of.iter().copied().flatten().flat_map(|behaviour| &behaviour.techniques);
        let mut techniques: Vec<String> = all.cloned().collect();
        techniques.sort_unstable();
        techniques.dedup();
        techniques.truncate(MAX_KINDS);
        (!techniques.is_empty()).then(|| Box::new(Self { techniques, ..Self::default() }))
    }
}

impl Decision {
    /// Returns the ids of the ATT&CK techniques of all its kinds.
    #[must_use]
    pub fn technique_ids(&self) -> Vec<&str> {
        let of_packs = self.behaviour.as_ref().map(|behaviour| behaviour.techniques.as_slice());
        crate::attack::technique_ids(&self.kinds, Some(self.verb), of_packs.unwrap_or_default())
    }
}
