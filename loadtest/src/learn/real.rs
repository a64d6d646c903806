//! Measures what the models and the simple rule add to the signs, in real logs of infected and of ordinary hosts.

use super::traffic::{digest, material};
use crate::{
    evaluate::{Sources, Truth, evaluate, learning::Observed},
    subjects::{Measured, Options},
};
use netguard_learn::{Model, Training, Window, train};
use serde_json::json;

type Score = fn(&Model, &Window) -> u32;

const DETECTORS: [(&str, Score); 2] =
    [("the three models", Model::score_of_models), ("the simple rule", Model::score_of_rule)];

pub(super) fn measure(options: &Options) -> anyhow::Result<Measured> {
    let data = Some(options.data.join("infections"))
        .filter(|it| it.is_dir())
        .unwrap_or_else(|| options.data.clone());
    let (truths, by_signs) = (Truth::read(&data)?, evaluate(&[], Some(&data))?);
    let observed = truths
        .iter()
        .map(|truth| Observed::capture(&data, truth, None))
        .collect::<anyhow::Result<Vec<_>>>()?;
    let (mut rows, mut figures) = (Vec::new(), Vec::new());
    for (truth, tested) in truths.iter().zip(&observed) {
        // No file is judged by a model that has learnt from it. The real logs alone are too short for a training.
        let ordinary =
            truths.iter().zip(&observed).filter(|(other, _)| !other.is_attack() && other.path != truth.path);
        let trained = train(
            ordinary
                .map(|(_, it)| it)
                .chain(&material(options)?.learnt.from)
                .flat_map(Observed::samples)
                .cloned()
                .collect(),
            Training { short: true, ..Training::new(1) },
        );
        let name = format!("real flows, {}: hosts with an alert", truth.path);
        let model = trained?.model;
        let is_meant = |address: u64| match &truth.sources {
            Sources::Listed(hosts) if truth.is_attack() => {
                hosts.iter().flat_map(|it| it.parse()).any(|it| digest(it) == address)
            }
            _ => true,
        };
        let suspects = by_signs
            .cases
            .iter()
            .filter(|case| case.path.ends_with(&truth.path))
            .flat_map(|case| &case.judged.suspects);
        let mut counts = vec![(
            "signs",
            suspects
                .filter(|it| it.may_be_compromised() && it.host.parse().is_ok_and(|it| is_meant(digest(it))))
                .count(),
        )];
        for (detector, score) in DETECTORS {
            let hours = tested.highest_hours(&|sample| score(&model, &sample.window)).into_iter();
            counts.push((
                detector,
                hours.filter(|(address, score)| *score >= model.threshold() && is_meant(*address)).count(),
            ));
        }
        let result =
            Vec::from_iter(counts.iter().map(|(detector, count)| format!("{detector} {count}"))).join(", ");
        rows.push([name, result, if truth.is_attack() { "≥ 1" } else { "0" }.to_owned()]);
        figures.push(json!({ "path": truth.path, "alerts": counts }));
    }
    Ok(Measured { rows, ok: by_signs.ok, figures: figures.into() })
}
