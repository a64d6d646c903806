//! The sequence model that selects a variant of the content.

use crate::classes::{ALPHABET, VARIANTS, classify, interest};
use netguard_learn::sequence::{Chain, Lstm, Predictor, Token};
use serde::{Deserialize, Serialize};

const MIN_SESSIONS: usize = 500;
/// The share of the chain's loss up to which the LSTM is used.
const REQUIRED_LOSS: f32 = 0.95;
/// Training takes a step for each session up to this number: with 16 sessions of 64 commands, two million commands.
const MAX_STEPS: usize = 2000;

/// Predicts the class of the next command. The default is a chain of the sessions in `data/sessions.txt`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "Trained")]
pub struct Model(Trained);

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
enum Trained {
    Chain(Chain),
    Lstm(Lstm),
}

/// The result of training both models.
#[derive(Debug, Clone, PartialEq)]
pub struct Training {
    pub model: Model,
    /// `built-in`, `chain` or `lstm`.
    pub used: &'static str,
    /// The number of different sessions.
    pub sessions: u32,
    /// Bits a command in the held-out sessions, or 0 if there are too few to hold any out.
    pub chain_loss: f32,
    pub lstm_loss: f32,
}

impl Model {
    /// Trains on different `sessions`, oldest first, and compares the models on the newest fifth.
    pub(crate) fn train(sessions: &[Vec<Token>]) -> (Training, [Self; 2]) {
        let (older, held_out) = sessions.split_at(sessions.len() - sessions.len() / 5);
        let chain = Chain::train(ALPHABET, older);
        let lstm = Lstm::train(ALPHABET, older, sessions.len().min(MAX_STEPS), 0);
        let (chain_loss, lstm_loss) = (chain.loss(held_out), lstm.loss(held_out));
        let candidates = [Self(Trained::Chain(chain)), Self(Trained::Lstm(lstm))];
        let (used, model) = match sessions.len() {
            ..MIN_SESSIONS => ("built-in", Self::default()),
            _ if lstm_loss <= REQUIRED_LOSS * chain_loss => ("lstm", candidates[1].clone()),
            _ => ("chain", candidates[0].clone()),
        };
        let sessions = sessions.len().try_into().unwrap_or(u32::MAX);
        (Training { model, used, sessions, chain_loss, lstm_loss }, candidates)
    }

    fn predict(&self, history: &[Token]) -> Vec<f32> {
        match &self.0 {
            Trained::Chain(chain) => chain.predict(history),
            Trained::Lstm(lstm) => lstm.predict(history),
        }
    }

    /// Returns the variant whose classes are most likely to follow `history`.
    pub(crate) fn variant(&self, history: &[Token]) -> u8 {
        let chances = self.predict(history);
        let totals = VARIANTS.iter().map(|variant| {
            let favouring = chances.iter().zip(0..).filter(|(_, class)| interest(*class) == variant.name);
            favouring.map(|(chance, _)| chance).sum::<f32>()
        });
        totals.zip(0..).max_by(|left, right| left.0.total_cmp(&right.0)).map_or(0, |(_, variant)| variant)
    }
}

impl Default for Model {
    fn default() -> Self {
        let lines = include_str!("../data/sessions.txt").lines().filter(|line| !line.starts_with('#'));
        let sessions: Vec<_> = lines.map(|line| classify(line).collect()).collect();
        Self(Trained::Chain(Chain::train(ALPHABET, &sessions)))
    }
}

impl TryFrom<Trained> for Model {
    type Error = &'static str;

    fn try_from(trained: Trained) -> Result<Self, Self::Error> {
        let fits = |model: &Self| model.predict(&[]).len() == usize::from(ALPHABET);
        Some(Self(trained)).filter(fits).ok_or("the model was trained on other classes of commands")
    }
}
