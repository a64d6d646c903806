//! Cuts the power at arbitrary moments while events are written, as `netguard-cluster` does for the
//! log. Every durable event must exist once and in order.

use super::{all, end, limits, open, write};
use netguard_testkit::power_cut::{
    disk::Disk,
    recording::{Operation, Recorder},
};
use netguard_testkit::random::SeededRandom;
use std::{
    env, fs,
    io::Write as _,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    process::Command,
};

const DIR: &str = "NETGUARD_TEST_HISTORY_POWER_DIR";
const ROUNDS: usize = 3;
const CUTS_IN_A_ROUND: usize = 60;
/// Events of a round: enough for several blocks and segments.
const EVENTS_IN_A_ROUND: u64 = 150;
const LONG: usize = 8_000;
/// The file in which the process records its progress: `began N`, and `done N` when event N is durable.
const NOTES: &str = "notes";
/// Segments have two blocks.
const MAX_SIZE: u64 = 30 * (300 << 10);

/// Runs in the process that is recorded.
#[test]
#[ignore = "the test below runs it in its own process"]
fn child_that_records() {
    let Some(dir) = env::var_os(DIR).map(PathBuf::from) else { return };
    let mut notes = fs::File::options().append(true).create(true).open(dir.join(NOTES)).unwrap();
    let mut note = move |text: String| notes.write_all(text.as_bytes()).unwrap();
    let mut opened = open(&dir.join("history"), limits(MAX_SIZE));
    let first = end(&opened).next;
    for sequence in first..first + EVENTS_IN_A_ROUND {
        note(format!("began {sequence}"));
        write(&mut opened.journal, sequence..=sequence, LONG);
        note(format!("done {sequence}"));
    }
}

/// Returns the progress that the process recorded with this operation, if it did.
fn noted(operation: &Operation) -> Option<(&str, u64)> {
    let Operation::Write { data, .. } = operation else { return None };
    let (word, number) = std::str::from_utf8(data).ok()?.split_once(' ')?;
    ["began", "done"].contains(&word).then(|| (word, number.parse().unwrap()))
}

/// Returns the last event, if all events before it exist and it is one of `possible`.
fn last_event(dir: &Path, possible: RangeInclusive<u64>) -> Result<u64, String> {
    let found = all(&open(&dir.join("history"), limits(MAX_SIZE)));
    let last = found.last().copied().unwrap_or_default();
    if found != (1..=last).collect::<Vec<_>>() {
        return Err(format!("events are missing, or there twice: {found:?}"));
    }
    if possible.contains(&last) {
        Ok(last)
    } else {
        Err(format!("the last event is {last}, not {possible:?}"))
    }
}

/// Returns the errors after each power cut.
fn cut_power(ignores_fdatasync: bool) -> Vec<String> {
    let place = tempfile::tempdir().unwrap();
    let recorder = Recorder::build(place.path());
    let mut dice = SeededRandom::new(1);
    let mut base = place.path().join("0");
    fs::create_dir(&base).unwrap();
    let (mut durable, mut faults) = (0, Vec::new());
    for round in 1..=ROUNDS {
        let mut disk = Disk::read(&base);
        disk.ignores_fdatasync = ignores_fdatasync;
        let mut child = Command::new(env::current_exe().unwrap());
        child
            .args(["history::tests::power_cut::child_that_records", "--exact", "--ignored", "--nocapture"])
            .env(DIR, &base);
        let operations = recorder.record(&base, &mut child);
        let mut times: Vec<usize> = (0..CUTS_IN_A_ROUND).map(|_| dice.below(operations.len() + 1)).collect();
        times.sort_unstable();
        let (mut done, mut began, mut next) = (0, durable, None);
        for (nth, at) in times.into_iter().enumerate() {
            for operation in &operations[done..at] {
                disk.apply(operation);
                match noted(operation) {
                    Some(("began", event)) => began = event,
                    Some((_, event)) => durable = event,
                    None => {}
                }
            }
            done = at;
            let remains = place.path().join(format!("{round}.{nth}"));
            let loss = disk.choose_loss(&mut dice);
            disk.write_remains(loss, &remains);
            match last_event(&remains, durable..=began) {
                // The next round continues from one of these disks, so that the power is also cut during a recovery.
                Ok(last) => {
                    if let Some((before, _)) = next.replace((remains, last)) {
                        fs::remove_dir_all(before).unwrap();
                    }
                }
                Err(fault) => faults.push(format!("after {at} operations, {loss:?}: {fault}")),
            }
        }
        let Some((remains, last)) = next else { break };
        (base, durable) = (remains, last);
    }
    faults
}

#[test]
fn durable_events_are_in_the_history_after_a_power_cut() {
    let faults = cut_power(false);
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// Checks that the test above would notice a history that does not wait for the disk.
#[test]
fn a_history_that_does_not_sync_is_detected() {
    assert!(!cut_power(true).is_empty());
}
