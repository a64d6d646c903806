//! Cuts the power while a log is converted to the other library. A complete log must remain, and a second run must
//! finish the conversion.

use super::{
    DIR, KIND,
    workload::{Workload, content},
};
use crate::store::{ConvertError, Log, StoreError, StoreKind, convert, tests::reopen};
use netguard_testkit::power_cut::{disk::Disk, recording::Recorder};
use netguard_testkit::random::SeededRandom;
use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

const CUTS: usize = 20;
const STEPS: usize = 60;

/// Runs in the process that is recorded.
#[test]
#[ignore = "the test below runs it in its own process"]
fn child_that_converts() {
    let (Ok(dir), Ok(kind)) = (env::var(DIR), env::var(KIND)) else { return };
    convert(&PathBuf::from(dir).join("raft"), kind.parse().unwrap()).unwrap();
}

/// Returns everything in the log, whichever library it is in.
fn read(dir: &Path, kind: StoreKind) -> Vec<(u64, Vec<u8>)> {
    let open = || match Log::open(kind, dir, "prod/1") {
        Err(StoreError::OtherKind { found, .. }) => Log::open(found, dir, "prod/1"),
        opened => opened,
    };
    // sled's own threads keep the lock of a log for a moment after it was closed.
    let mut log = None;
    netguard_testkit::waiting::wait_until(
        "the log is not locked",
        || !matches!(log.insert(open()), Err(StoreError::Open { why, .. }) if why.contains("acquire lock")),
    );
    let log = log.unwrap().unwrap();
    let vote = log.value("vote").unwrap().expect("the vote is missing");
    log.read(0..=u64::MAX).unwrap().into_iter().chain([(0, vote)]).collect()
}

#[tokio::test]
async fn a_power_cut_during_a_conversion_leaves_a_complete_log() {
    for from in StoreKind::ALL {
        let place = tempfile::tempdir().unwrap();
        let (base, to) = (place.path().join("base"), from.other());
        let raft = base.join("raft");
        fs::create_dir(&base).unwrap();
        {
            let (log, mut work) = (Log::open(*from, &raft, "prod/1").unwrap(), Workload::new(1));
            for _ in 0..STEPS {
                let step = work.step();
                if let Some(batch) = work.batch(&step) {
                    log.write_durably(batch).await.unwrap();
                }
            }
            log.write_durably(crate::store::Batch {
                values: vec![("vote", content(1))],
                ..Default::default()
            })
            .await
            .unwrap();
        }
        drop(reopen(*from, &raft));
        while crate::store::is_in_use(&raft).unwrap() {
            std::thread::yield_now();
        }
        let mut disk = Disk::read(&base);
        let mut child = Command::new(env::current_exe().unwrap());
        child
            .args(["store::tests::power_cut::conversion::child_that_converts", "--exact", "--ignored"])
            .env(DIR, &base)
            .env(KIND, to.to_string());
        let operations = Recorder::build(place.path()).record(&base, &mut child);
        let wanted = read(&raft, *from);
        assert!(wanted.len() > STEPS, "{}", wanted.len());

        let mut dice = SeededRandom::new(1);
        let mut times: Vec<usize> = (0..CUTS).map(|_| dice.below(operations.len() + 1)).collect();
        // The renames are among the last operations.
        times.extend(operations.len().saturating_sub(12)..=operations.len());
        times.sort_unstable();
        let mut done = 0;
        for (nth, at) in times.into_iter().enumerate() {
            operations[done..at].iter().for_each(|operation| disk.apply(operation));
            done = at;
            let survived = place.path().join(nth.to_string());
            let loss = disk.choose_loss(&mut dice);
            disk.write_remains(loss, &survived);
            let raft = survived.join("raft");
            let context = format!("from {from}, after {at} of {} operations, {loss:?}", operations.len());
            assert!(read(&raft, *from) == wanted, "{context}");
            while crate::store::is_in_use(&raft).unwrap() {
                std::thread::yield_now();
            }
            match convert(&raft, to) {
                Ok(_) | Err(ConvertError::SameStore(_)) => {}
                Err(error) => panic!("{context}: {error}"),
            }
            assert!(read(&raft, to) == wanted, "{context}, converted again");
            let _ = fs::remove_dir_all(survived);
        }
    }
}
