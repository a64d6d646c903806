//! The models together: the rarities of their scores are added, and the sum is ranked again.

use crate::{
    Measure, Window,
    autoencoder::RoundedAutoencoder,
    forest::Forest,
    habits::Habits,
    sequence::rounded::{RoundedChain, RoundedLstm},
    usual::{Ranks, Usual},
};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Member {
    Forest(Forest),
    Autoencoder(RoundedAutoencoder),
    Chain(RoundedChain),
    Lstm(RoundedLstm),
}

impl Member {
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Forest(_) => "forest",
            Self::Autoencoder(_) => "autoencoder",
            Self::Chain(_) => "chain",
            Self::Lstm(_) => "lstm",
        }
    }

    pub(crate) fn reads_tokens(&self) -> bool {
        matches!(self, Self::Chain(_) | Self::Lstm(_))
    }

    pub(crate) fn score(&self, window: &Window, usual: &Usual) -> u32 {
        match self {
            Self::Forest(forest) => forest.score(&window.vector),
            Self::Autoencoder(network) => network.score(&usual.deviations(&window.vector)),
            Self::Chain(chain) => chain.score(&window.tokens),
            Self::Lstm(network) => network.score(&window.tokens),
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ensemble {
    pub(crate) usual: Usual,
    /// The forest, the autoencoder and a sequence model, each unless it was refused.
    pub(crate) members: [Option<(Member, Ranks)>; 3],
    pub(crate) habits: Habits,
    pub(crate) ranks: Ranks,
}

impl Ensemble {
    pub(crate) fn score(&self, window: &Window) -> u32 {
        self.ranks.rarity(self.discounted(window))
    }

    pub(crate) fn discounted(&self, window: &Window) -> u32 {
        self.habits.discount(&window.vector, self.sum(window))
    }

    pub(crate) fn sum(&self, window: &Window) -> u32 {
        self.rarities(window).into_iter().fold(self.usual.excess(&window.vector), u32::saturating_add)
    }

    fn rarities(&self, window: &Window) -> [u32; 3] {
        let rarity = |(member, ranks): &(Member, Ranks)| ranks.rarity(member.score(window, &self.usual));
        self.members.each_ref().map(|member| member.as_ref().map_or(0, rarity))
    }

    /// Sets each of the eight most deviant measures to its median, and names the three that lower the score most.
    pub(crate) fn explain(&self, window: &Window) -> String {
        let (median, deviations) = (&self.usual.median, self.usual.deviations(&window.vector));
        let mut measures = Measure::ALL.to_vec();
        measures.retain(|measure| measure.show(&window.vector) != measure.show(median));
        measures.sort_by_key(|measure| Reverse(deviations[*measure as usize].abs()));
        measures.truncate(8);
        measures.sort_by_cached_key(|measure| {
            let mut changed = Window { vector: window.vector, ..Window::default() };
            changed.vector[*measure as usize] = median[*measure as usize];
            self.sum(&changed)
        });
        let describe = |measure: &Measure| {
            format!("{} {}, usually {}", measure.name(), measure.show(&window.vector), measure.show(median))
        };
        let mut reasons: Vec<_> = measures.iter().take(3).map(describe).collect();
        let [forest, autoencoder, sequence] = self.rarities(window);
        if sequence > forest.saturating_add(autoencoder) {
            reasons.push("unusual sequence of flows".to_owned());
        }
        reasons.join("; ")
    }
}
