//! Judges the captures beside the project: attacks are found with their sources, and other captures lead to
//! no decision.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use netguard_core::kind::Kind;
use netguard_lab::evaluate::{TruthLabel, evaluate};
use netguard_testkit::requirements::samples;
use std::{
    fs::{self, File},
    path::Path,
    process::{Command, Stdio},
};

#[test]
fn every_capture_is_judged_as_expected() {
    let Some(data) = samples("") else { return };
    let evaluation = evaluate(&[], Some(&data)).unwrap();
    let wrong: Vec<_> = evaluation
        .cases
        .iter()
        .flat_map(|case| case.wrong.iter().map(|wrong| format!("{}: {wrong}", case.path)))
        .collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let judged = |verdict| evaluation.cases.iter().filter(|case| case.verdict == Some(verdict)).count();
    assert!(judged(TruthLabel::Attack) > 0 && judged(TruthLabel::Benign) > 0 && judged(TruthLabel::Hard) > 0);
    // Some kinds have no capture. All attacks in the existing ones must be found.
    assert_eq!(evaluation.attack.found, evaluation.attack.files);
    assert_eq!((evaluation.benign.alarmed, evaluation.hard.alarmed, evaluation.wrong_source), (0, 0, 0));
}

#[test]
fn a_capture_always_leads_to_the_same_decisions() {
    let Some(data) = samples("") else { return };
    let truths = netguard_lab::evaluate::Truth::read(&data).unwrap();
    let attack = truths.iter().find(|truth| truth.kinds.contains(&Kind::PortScan)).unwrap();
    let run = || {
        let evaluation = evaluate(&[data.join(&attack.path)], None).unwrap();
        serde_json::to_string(&evaluation).unwrap()
    };
    assert_eq!(run(), run());
}

/// Returns the result for a capture that the program reads from its standard input.
fn judged(input: &Path) -> serde_json::Value {
    let mut producer = Command::new("cat").arg(input).stdout(Stdio::piped()).spawn().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_netguard-lab"))
        .args(["evaluate", "--json", "/dev/stdin"])
        .env_remove("NETGUARD_DATA")
        .stdin(producer.stdout.take().unwrap())
        .output()
        .unwrap();
    producer.wait().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let last = text.lines().last().unwrap_or_default();
    let evaluation: serde_json::Value = serde_json::from_str(last)
        .unwrap_or_else(|_| panic!("{text}{}", String::from_utf8_lossy(&output.stderr)));
    evaluation["files"][0].clone()
}

#[test]
fn a_capture_is_judged_in_the_same_way_from_a_pipe_compressed_or_truncated() {
    let Some(data) = samples("") else { return };
    let truths = netguard_lab::evaluate::Truth::read(&data).unwrap();
    let attack = truths.iter().find(|truth| truth.kinds.contains(&Kind::PortScan)).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let (original, compressed, truncated) =
        (data.join(&attack.path), directory.path().join("gz"), directory.path().join("cut"));
    let gzip =
        Command::new("gzip").arg("-c").arg(&original).stdout(File::create(&compressed).unwrap()).status();
    assert!(gzip.unwrap().success());
    let bytes = fs::read(&original).unwrap();
    fs::write(&truncated, &bytes[..bytes.len() - 3]).unwrap();
    let expected = judged(&original);
    assert!(expected["decisions"].as_array().is_some_and(|all| !all.is_empty()), "{expected}");
    assert_eq!(judged(&compressed), expected);
    let truncated = judged(&truncated);
    assert_eq!(truncated["decisions"], expected["decisions"]);
    assert!(truncated["broken"].as_str().unwrap().starts_with("cut off at offset"), "{truncated}");
}
