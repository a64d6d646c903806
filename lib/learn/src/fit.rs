//! Fits all four models, and selects those that sensors use.

use crate::{
    Figures, Labelled, Random, Refusal, Sample, Window,
    autoencoder::{Autoencoder, RoundedAutoencoder},
    clean::{capped, drop_strangest, vectors},
    ensemble::{Ensemble, Member},
    figures::{mean, rank_correlation},
    forest::Forest,
    habits::Habits,
    made_up::with_planted,
    measures::ALPHABET,
    sequence::{
        Chain, Lstm, Predictor, Token,
        rounded::{BIT, RoundedChain, RoundedLstm},
    },
    usual::{Ranks, Usual},
};

/// Counting the contexts of this number of random sequences takes about 90 MiB.
const MAX_CHAIN_SEQUENCES: usize = 6000;
/// The AUC by which the LSTM must beat the cheaper chain.
const LSTM_LEAD: f64 = 0.02;
/// The AUC that a model needs for a vote. Chance has 0.5, with a standard error of 0.04 among the fewest windows.
const MIN_AUC: f64 = 0.58;
/// A network is used only if its integers rank this number of windows with this correlation to its floats.
const FAITHFUL: (usize, f64) = (256, 0.99);

/// All models of a training.
#[derive(Debug)]
pub struct Fitted {
    pub(crate) ensemble: Ensemble,
    unused: Vec<Member>,
    /// The samples beyond the caps, and those that a forest found strangest.
    pub(crate) capped: usize,
    pub(crate) strangest: usize,
}

impl Fitted {
    /// Learns from the first three quarters of `samples`, and ranks scores among the rest.
    pub fn new(samples: &[Sample], seed: u64, stop: &dyn Fn() -> bool) -> Result<Self, Refusal> {
        let random = &mut Random(seed);
        let (earlier, later) = samples.split_at(samples.len() * 3 / 4);
        let (mut taught, ranked) = (capped(earlier, random), capped(later, random));
        let (usual, within_caps) = (Usual::of(&vectors(&taught)), taught.len());
        drop_strangest(&mut taught, samples, random);
        drop_strangest(&mut taught, samples, random);
        let vectors = vectors(&taught);
        if vectors.windows(2).all(|pair| pair[0] == pair[1]) {
            return Err(Refusal::Alike);
        }
        let forest = Member::Forest(Forest::train(&vectors, random));
        let network = Autoencoder::train(&vectors, &usual, taught.len().clamp(1000, 20_000), random);
        let autoencoder = Member::Autoencoder(RoundedAutoencoder::new(&network).ok_or(Refusal::Diverged)?);
        let trial = Trial { windows: with_planted(&ranked, random), usual: &usual };
        let exact = |window: &Window| network.squared_error(&usual.deviations(&window.vector));
        let is_faithful = trial.is_faithful(&autoencoder, exact);
        let [better, worse] = sequence_models(&taught, &trial, seed, stop)?;

        let mut unused = vec![worse];
        let mut members = [forest, autoencoder, better].map(Some);
        unused.extend(members[1].take_if(|_| !is_faithful));
        unused.extend(members.iter_mut().filter_map(|member| member.take_if(|it| !trial.beats_chance(it))));
        Ok(Self {
            ensemble: combine(members, usual, samples, &ranked),
            unused,
            capped: samples.len() - within_caps - ranked.len(),
            strangest: within_caps - taught.len(),
        })
    }

    /// Returns the model that has this name in [`Self::figures`].
    pub fn scorer(&self, name: &str) -> Option<impl Fn(&Window) -> u32 + use<'_>> {
        let member = self.members().find(|member| member.name() == name);
        (member.is_some() || name == "together").then_some(move |window: &Window| match member {
            Some(member) => member.score(window, &self.ensemble.usual),
            None => self.ensemble.score(window),
        })
    }

    /// Returns the figures of `together`, of each model, and of the simple rule.
    pub fn figures(&self, windows: &Labelled) -> Vec<Figures> {
        let [usual, unusual] = windows.scores(|window| self.ensemble.score(window).into());
        let mut all = vec![Figures { used: true, ..Figures::new("together", &usual, &unusual) }];
        for member in self.members() {
            let used = !self.unused.contains(member);
            all.push(Figures { used, ..measure(member, &self.ensemble.usual, windows) });
        }
        all.push(windows.simple_rule());
        all
    }

    fn members(&self) -> impl Iterator<Item = &Member> {
        self.ensemble.members.iter().flatten().map(|(member, _)| member).chain(&self.unused)
    }
}

/// The windows on which models are selected. The published figures come from later ones.
struct Trial<'a> {
    windows: Labelled,
    usual: &'a Usual,
}

impl Trial<'_> {
    fn beats_chance(&self, member: &Member) -> bool {
        measure(member, self.usual, &self.windows).auc >= MIN_AUC
    }

    fn is_faithful(&self, rounded: &Member, exact: impl Fn(&Window) -> f32) -> bool {
        let halves = [self.windows.usual(), self.windows.unusual()];
        let windows = halves.into_iter().flat_map(|windows| windows.iter().take(FAITHFUL.0 / 2));
        let (rounded, exact): (Vec<_>, Vec<_>) = windows
            .map(|window| (f64::from(rounded.score(window, self.usual)), f64::from(exact(window))))
            .unzip();
        rank_correlation(&rounded, &exact) >= FAITHFUL.1
    }
}

/// Returns chain and LSTM, the better one first.
fn sequence_models(
    taught: &[&Sample],
    trial: &Trial<'_>,
    seed: u64,
    stop: &dyn Fn() -> bool,
) -> Result<[Member; 2], Refusal> {
    let tokens = |window: &Window| Vec::from_iter(window.tokens.iter().copied().map(Token::from));
    let sequences: Vec<_> = taught.iter().map(|sample| tokens(&sample.window)).collect();
    let counted = &sequences[..sequences.len().min(MAX_CHAIN_SEQUENCES)];
    let chain = Member::Chain(RoundedChain::new(&Chain::train(ALPHABET.into(), counted)));
    let steps = (sequences.len() / 8).clamp(100, 2000);
    let network = Lstm::train_until(ALPHABET.into(), &sequences, steps, seed, stop);
    if stop() {
        return Err(Refusal::Stopped);
    }
    let lstm = Member::Lstm(RoundedLstm::new(&network).ok_or(Refusal::Diverged)?);
    let auc = |member| measure(member, trial.usual, &trial.windows).auc;
    let wins = auc(&lstm) >= auc(&chain) + LSTM_LEAD
        && trial.is_faithful(&lstm, |window| network.loss(&[tokens(window)]));
    Ok(if wins { [lstm, chain] } else { [chain, lstm] })
}

/// Ranks the members among `ranked`, and looks for habits in `all`, since the caps leave few of their windows.
fn combine(members: [Option<Member>; 3], usual: Usual, all: &[Sample], ranked: &[&Sample]) -> Ensemble {
    let scores =
        |score: &dyn Fn(&Window) -> u32| Vec::from_iter(ranked.iter().map(|sample| score(&sample.window)));
    let with_ranks = |member: Member| {
        let ranks = Ranks::of(scores(&|window| member.score(window, &usual)));
        (member, ranks)
    };
    let mut ensemble =
        Ensemble { members: members.map(|member| member.map(with_ranks)), usual, ..Ensemble::default() };
    let mut sums = scores(&|window| ensemble.sum(window));
    sums.sort_unstable();
    let ordinary = sums.get(sums.len() * 95 / 100).copied().unwrap_or(0);
    ensemble.habits =
        Habits::find(all.iter().map(|sample| (ensemble.sum(&sample.window), sample)).collect(), ordinary);
    ensemble.ranks = Ranks::of(scores(&|window| ensemble.discounted(window)));
    ensemble
}

fn measure(member: &Member, usual: &Usual, windows: &Labelled) -> Figures {
    let [usual, unusual] = windows.scores(|window| member.score(window, usual).into());
    let loss = member.reads_tokens().then(|| mean(usual.iter().copied()) / f64::from(BIT));
    Figures { loss, ..Figures::new(member.name(), &usual, &unusual) }
}
