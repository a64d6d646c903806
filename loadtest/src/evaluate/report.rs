//! Prints an evaluation for people, with the problems first and then the totals, and renders the same totals
//! for docs/benchmarks.md.

use super::{
    comparison::{EvaluatedCapture, Outcome, join_kinds},
    merged::MergedResult,
    ordinary::OrdinaryTrafficResult,
    recall::Recall,
    totals::{Alarms, Confusion, Evaluation},
};
use std::fmt::Write as _;

/// Maximum number of decisions that are printed for one capture.
const MAX_PRINTED_DECISIONS: usize = 5;

pub(super) fn print(evaluation: &Evaluation) {
    let (wrong, right): (Vec<_>, Vec<_>) = evaluation.cases.iter().partition(|case| !case.wrong.is_empty());
    wrong.iter().for_each(|case| print_case(case));
    // If the truth is not known, the decisions are of interest.
    let is_printed = |case: &&&EvaluatedCapture| case.verdict.is_none() || case.judged.broken.is_some();
    right.iter().filter(is_printed).for_each(|case| print_case(case));
    for case in &right {
        if let Some(reason) = &case.missed {
            println!("missed {}: {reason}", case.path);
        }
    }
    let has_truth = evaluation.cases.iter().any(|case| case.verdict.is_some());
    if has_truth {
        println!("\n{}", totals(evaluation));
        println!("\n{}", confusion(&evaluation.confusion));
    }
    if let Some(merged) = &evaluation.merged {
        print_merged(merged, &evaluation.cases);
    }
    if let Some(ordinary) = &evaluation.ordinary {
        print_ordinary(ordinary);
    }
    if !evaluation.cases.is_empty() {
        println!("\n{} captures, {} not judged as expected", evaluation.cases.len(), wrong.len());
    }
}

fn print_case(case: &EvaluatedCapture) {
    let marker = if case.wrong.is_empty() { "     " } else { "WRONG" };
    let expected = match case.verdict {
        None => "no expectation".to_owned(),
        Some(_) if case.kinds.is_empty() => "expected no decision".to_owned(),
        Some(_) => format!("expected {}", join_kinds(&case.kinds)),
    };
    println!("{marker} {} ({} packets, {expected})", case.path, case.judged.packets);
    for found in case.judged.decisions.iter().take(MAX_PRINTED_DECISIONS) {
        println!("        {} {} after {:.1} s: {}", found.verb, found.target, found.seconds, found.reason);
    }
    for wrong in case.wrong.iter().take(MAX_PRINTED_DECISIONS) {
        println!("     !! {wrong}");
    }
    let not_printed = case.judged.decisions.len().max(case.wrong.len()).saturating_sub(MAX_PRINTED_DECISIONS);
    if not_printed > 0 {
        println!("        and {not_printed} more");
    }
    if let Some(broken) = &case.judged.broken {
        println!("      ! read only partially: {broken}");
    }
}

/// Prints the differences from the results for each capture alone.
fn print_merged(merged: &MergedResult, cases: &[EvaluatedCapture]) {
    println!("\nAll captures together, with {} sensors and one judge:", merged.sensors);
    let found_alone = |path: &&String| {
        cases.iter().any(|case| case.path.ends_with(*path) && case.outcome == Some(Outcome::Found))
    };
    let lost: Vec<_> = merged.missed.iter().filter(found_alone).collect();
    for path in &lost {
        println!("missed {path}, which is found when judged alone");
    }
    for innocent in &merged.innocent {
        let found = &innocent.decision;
        println!(
            "     !! {} of {} (in {}), which is innocent: {}",
            found.verb,
            found.target,
            innocent.seen_in.join(", "),
            found.reason
        );
    }
    if lost.is_empty() && merged.innocent.is_empty() {
        println!("no attack is missed because of this, and no innocent source is named");
    }
}

fn print_ordinary(ordinary: &OrdinaryTrafficResult) {
    println!("\n{}", summarise(ordinary));
    for alarm in &ordinary.decisions {
        let found = &alarm.found;
        println!("     !! {} of {}: {}", found.verb, found.target, found.reason);
        println!("        which took part in: {}", alarm.scenarios.join(", "));
    }
    for warned in &ordinary.warnings {
        println!(
            "      ! warning about {} with a score of {}: {}",
            warned.subject, warned.score, warned.reason
        );
    }
    for (what, count) in &ordinary.dropped {
        println!("      ! sensors reached a limit: {what} {count}");
    }
}

fn summarise(ordinary: &OrdinaryTrafficResult) -> String {
    let OrdinaryTrafficResult { hosts, seconds, seed, packets, flows, records, decisions, warnings, .. } =
        ordinary;
    format!(
        "{} of ordinary traffic of {hosts} hosts (seed {seed}): {packets} packets in {flows} flows, {records} records of \
         evidence, {} false alarms, {} warnings.",
        humantime::format_duration(std::time::Duration::from_secs(*seconds)),
        decisions.len(),
        warnings.len()
    )
}

/// Renders the totals for docs/benchmarks.md, and the kinds that were missed or taken for another one.
pub(super) fn markdown(evaluation: &Evaluation) -> String {
    let ordinary = evaluation.ordinary.as_ref().map(summarise).unwrap_or_default();
    let mut mistaken = evaluation.confusion.clone();
    mistaken.retain(|truth, found| found.keys().any(|kind| kind != truth));
    let mistaken = if mistaken.is_empty() { String::new() } else { format!("\n\n{}", confusion(&mistaken)) };
    let captures = format!("{}{mistaken}", totals(evaluation));
    let sections = [(!evaluation.cases.is_empty()).then_some(captures), Some(ordinary)];
    sections.into_iter().flatten().filter(|section| !section.is_empty()).collect::<Vec<_>>().join("\n\n")
}

fn totals(evaluation: &Evaluation) -> String {
    let merged = evaluation.merged.as_ref();
    let found = |Recall { files, found }: Recall| format!("{found} of {files}");
    let alarmed = |Alarms { files, alarmed }: Alarms| format!("{alarmed} of {files}");
    let latency = evaluation.median_latency_s.map_or_else(|| "–".to_owned(), |s| format!("{s:.1} s"));
    let rows = [
        ("attacks found", found(evaluation.attack), merged.map(|merged| found(merged.attack))),
        ("weak attacks found", found(evaluation.weak), merged.map(|merged| found(merged.weak))),
        ("alarms in harmless traffic", alarmed(evaluation.benign), None),
        ("alarms in harmless traffic that resembles an attack", alarmed(evaluation.hard), None),
        (
            "decisions about innocent sources",
            evaluation.wrong_source.to_string(),
            merged.map(|merged| merged.innocent.len().to_string()),
        ),
        ("first packet → decision, median of the attacks found", latency, None),
    ];
    let mut table =
        "| captures | each alone | all together, with one sensor each |\n|---|---|---|".to_owned();
    for (row, alone, merged_result) in rows {
        let _ = write!(table, "\n| {row} | {alone} | {} |", merged_result.as_deref().unwrap_or("–"));
    }
    table
}

fn confusion(confusion: &Confusion) -> String {
    let mut table =
        "| actual kind | kinds of the decisions, with the number of captures |\n|---|---|".to_owned();
    for (truth, found) in confusion {
        let found: Vec<_> = found.iter().map(|(kind, captures)| format!("{kind} {captures}")).collect();
        let _ = write!(table, "\n| {truth} | {} |", found.join(", "));
    }
    table
}
