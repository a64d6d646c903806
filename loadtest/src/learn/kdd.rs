//! The models on NSL-KDD, also with attacks among what they learn. Its columns are from 1999: they test code, not worth in the field.

use super::compare::{Comparison, aim};
use crate::subjects::{Measured, Options};
use anyhow::{Context, ensure};
use netguard_learn::{Labelled, Origin, Sample, Window, measures::level};
use serde_json::json;
use std::{array::from_fn, collections::BTreeMap, fs, path::Path};

const CREDIT: &str =
    "NSL-KDD, labels from the Canadian Institute for Cybersecurity, University of New Brunswick";
/// The label follows them.
const COLUMNS: usize = 41;

pub(super) fn measure(options: &Options) -> anyhow::Result<Measured> {
    let rows = read(&options.data.join("flows"))?;
    let (first, second) = rows.split_at(rows.len() / 2);
    let mut test = Labelled::default();
    second
        .iter()
        .for_each(|(window, is_attack)| test.add(window.clone(), *is_attack, Origin::Public(CREDIT)));
    let (attacks, normal): (Vec<_>, Vec<_>) = first.iter().partition(|(_, is_attack)| *is_attack);
    // Each row has an address of its own, so the caps remove no attack.
    let sample = |(row, address): (&&(Window, bool), u64)| Sample {
        minute: 0,
        address,
        network: address,
        window: row.0.clone(),
    };
    let clean: Vec<_> = normal.iter().zip(0..).map(sample).collect();
    let mut poisoned = clean.clone();
    for (sample, (attack, _)) in poisoned.iter_mut().step_by(20).zip(attacks) {
        sample.window = attack.clone();
    }
    let sizes = format!("{} normal rows to learn, {} other rows to test", clean.len(), second.len());
    let (clean, poisoned) = (compare(&clean, &test, options)?, compare(&poisoned, &test, options)?);

    let mut measured = clean.report("NSL-KDD");
    measured.rows.insert(0, [CREDIT.to_owned(), sizes, String::new()]);
    for (name, means) in &poisoned.0 {
        let before = clean.0[name].recall;
        let goal = (name == "together").then(|| aim("≥ 80 % of it", means.recall >= 0.8 * before));
        let result = format!(
            "AUC {:.3}, recall {:.2} at 1 % of clean rows; before {before:.2}",
            means.auc, means.recall
        );
        measured.rows.push([
            format!("NSL-KDD, 5 % attacks learnt: {name}"),
            result,
            goal.unwrap_or_default(),
        ]);
    }
    Ok(Measured { figures: json!({ "credit": CREDIT, "clean": clean, "poisoned": poisoned }), ..measured })
}

/// Renames the simple rule, since the columns are not a sensor's measures.
fn compare(learn: &[Sample], test: &Labelled, options: &Options) -> anyhow::Result<Comparison> {
    let [Comparison(mut models)] = Comparison::new(learn, [test], options)?;
    let rule = models.remove(&test.simple_rule().name);
    models.extend(rule.map(|rule| ("rule: the best single column".to_owned(), rule)));
    Ok(Comparison(models))
}

/// Returns each row of the first file with `KDD` in its name, and whether it is an attack.
fn read(directory: &Path) -> anyhow::Result<Vec<(Window, bool)>> {
    let files = fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))?;
    let files = files.flatten().filter(|file| file.file_name().to_string_lossy().contains("KDD"));
    let path = files
        .map(|file| file.path())
        .min()
        .with_context(|| format!("{} has no file of NSL-KDD", directory.display()))?;
    let text = fs::read_to_string(&path)?;
    let rows: Vec<Vec<_>> =
        text.lines().filter(|line| !line.is_empty()).map(|line| line.split(',').collect()).collect();
    ensure!(rows.iter().all(|row| row.len() > COLUMNS), "{} has a row without a label", path.display());

    // Without labels, the first half selects the 32 columns that vary most often.
    let mut columns: [_; COLUMNS] = from_fn(|column| (column, BTreeMap::<&str, u64>::new()));
    for row in &rows[..rows.len() / 2] {
        columns.iter_mut().for_each(|(column, counts)| *counts.entry(row[*column]).or_default() += 1);
    }
    columns.sort_by_key(|(_, counts)| counts.values().copied().max());
    let convert = |row: &Vec<&str>| {
        let vector = from_fn(|place| encode(row[columns[place].0], &columns[place].1));
        (Window { vector, ..Window::default() }, !row[COLUMNS].starts_with("normal"))
    };
    Ok(rows.iter().map(convert).collect())
}

/// Encodes amounts and rates as a sensor does, and a word by its frequency.
#[expect(clippy::cast_possible_truncation, reason = "rates are between 0 and 1")]
fn encode(field: &str, counts: &BTreeMap<&str, u64>) -> u16 {
    match (field.parse::<u64>(), field.parse::<f64>()) {
        (Ok(amount), _) => level(amount),
        (_, Ok(rate)) => (rate * 1024.0) as u16,
        _ => level(counts.get(field).copied().unwrap_or(0)),
    }
}
