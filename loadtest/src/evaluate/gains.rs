//! `evaluate --with`: what intelligence and a model add to detection rules.

use super::{
    EvaluateArgs, Evaluation, Gain, Truth, evaluate_with,
    learning::{Learnt, Size},
    replay::Detectors,
};
use crate::sample_feeds::sample_feeds;
use anyhow::Context as _;
use netguard_intel::Sets;
use netguard_sensor::learning::Offline;
use std::sync::Arc;

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Detector {
    Rules,
    /// The lists in the directory `feeds` of `--data`.
    Intel,
    /// That of `--model`, or else one that is learnt from ordinary traffic and every second benign capture.
    Model,
}

/// Judges the captures again with each detector, and with both.
pub(super) fn measure(args: &EvaluateArgs, rules: &Evaluation) -> anyhow::Result<Vec<Gain>> {
    let data = || args.data.as_deref().context("name the directory with feeds and captures with --data");
    let (mut all, mut learnt, mut variants) = (Detectors::default(), None, Vec::new());
    if args.with.contains(&Detector::Intel) {
        all.feeds = Arc::new(Sets::new(sample_feeds(&data()?.join("feeds"))?));
        variants.push(("intel", all.clone()));
    }
    if args.with.contains(&Detector::Model) {
        all.model = Offline::open(None, args.model.as_deref())?.model;
        if all.model.is_none() {
            all.model = Some(learnt.insert(Learnt::new(data()?, Size::FULL)?).model.clone());
        }
        variants.push(("model", Detectors { feeds: Arc::default(), ..all.clone() }));
    }
    if variants.len() > 1 {
        variants.push(("intel and model", all));
    }
    let truths = args.data.as_deref().map(Truth::read).transpose()?.unwrap_or_default();
    let mut gains = Vec::new();
    for (with, detectors) in variants {
        let mut gain = Gain { with, ..Gain::default() };
        let learnt = learnt.as_ref().filter(|_| detectors.model.is_some());
        for (before, after) in
            rules.cases.iter().zip(evaluate_with(&args.files, args.data.as_deref(), &detectors)?.cases)
        {
            if !learnt.is_some_and(|learnt| learnt.is_from(&after.path)) {
                gain.add(before, &after, truths.iter().find(|truth| after.path.ends_with(&truth.path)));
            }
        }
        gains.push(gain);
    }
    Ok(gains)
}
