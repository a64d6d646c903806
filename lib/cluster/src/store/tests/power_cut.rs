//! Simulates power cuts at arbitrary moments. Anything written since the last sync may be lost or torn, but the store
//! must open and contain everything that it acknowledged.
//!
//! A separate process works on a store, and all its changes to files are recorded. Then the disk is reconstructed as it
//! may look after a power cut at some point, and the store is opened from it, many times. In the next round the process
//! continues from one of these disks, so that the power is also cut while a store recovers.

mod conversion;
mod workload;

use crate::store::{Log, Snapshots, StoreError, StoreKind, StoredSnapshot};
use netguard_testkit::power_cut::{
    disk::{Disk, Loss},
    recording::{Operation, Recorder},
};
use netguard_testkit::random::SeededRandom;
use std::{
    collections::VecDeque,
    env, fs,
    io::Write as _,
    ops::RangeInclusive,
    panic::{AssertUnwindSafe, catch_unwind},
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::Instant,
};
use tokio::sync::oneshot;
use workload::{StoreContent, WorkStep, Workload, content};

const DIR: &str = "NETGUARD_TEST_POWER_DIR";
const KIND: &str = "NETGUARD_TEST_POWER_KIND";
const STEPS: &str = "NETGUARD_TEST_POWER_STEPS";
/// The variable with the number of power cuts for each store, instead of [`CUTS`].
const CUT_COUNT: &str = "NETGUARD_POWER_CUTS";
const CUTS: usize = 300;
/// The variable with the seed of the random numbers.
const SEED: &str = "NETGUARD_POWER_SEED";
const CUTS_IN_A_ROUND: usize = 100;
const STEPS_IN_A_ROUND: usize = 400;
/// The file in which the process notes its progress: `began N`, and `done N` when step N is acknowledged.
const NOTES: &str = "notes";
/// Largest number of appends that wait for the disk at the same time.
const IN_FLIGHT: usize = 3;

fn open(kind: StoreKind, dir: &Path) -> Result<(Log, Snapshots), StoreError> {
    let raft = dir.join("raft");
    Ok((Log::open(kind, &raft, "prod/1")?, Snapshots::open(&raft.join("snapshots"))?))
}

/// Runs in the process that is recorded: this test binary, started with only this test.
#[tokio::test]
#[ignore = "the tests below run it in its own process"]
async fn child_that_works() {
    let (Ok(dir), Ok(kind), Ok(steps)) = (env::var(DIR), env::var(KIND), env::var(STEPS)) else { return };
    let numbers: Vec<u64> = steps.split(' ').map(|number| number.parse().unwrap()).collect();
    let [seed, first, last] = numbers.try_into().unwrap();
    let dir = PathBuf::from(dir);
    let mut notes = fs::File::options().append(true).create(true).open(dir.join(NOTES)).unwrap();
    let mut note = move |text: String| notes.write_all(text.as_bytes()).unwrap();
    let (log, snapshots) = open(kind.parse().unwrap(), &dir).unwrap();
    let mut work = Workload::new(seed);
    for _ in 1..first {
        work.step();
    }
    let mut waiting: VecDeque<(u64, oneshot::Receiver<Result<(), StoreError>>)> = VecDeque::new();
    let mut appended = false;
    for number in first..=last + 1 {
        let step = work.step();
        // Only appends may wait for the disk at the same time.
        let appends = matches!(step, WorkStep::Append(_));
        let most_waiting = if appended && appends && number <= last { IN_FLIGHT - 1 } else { 0 };
        while waiting.len() > most_waiting {
            let (number, done) = waiting.pop_front().unwrap();
            done.await.unwrap().unwrap();
            note(format!("done {number}"));
        }
        if number > last {
            return;
        }
        appended = appends;
        note(format!("began {number}"));
        let (sender, done) = oneshot::channel();
        waiting.push_back((number, done));
        match work.batch(&step) {
            Some(batch) => log.write_then(batch, |result| drop(sender.send(result))).await.unwrap(),
            None => {
                let index = work.state.snapshot;
                let snapshot = StoredSnapshot { meta: index.to_be_bytes().to_vec(), data: content(index) };
                drop(sender.send(snapshots.save(index, &snapshot)));
            }
        }
    }
}

/// One power cut and its result: the step up to which the store contains everything, or what is wrong.
struct PowerCut {
    /// Number of operations before the power cut.
    at: usize,
    loss: Loss,
    found: Result<usize, String>,
}

/// Tests one kind of store with power cuts.
struct PowerCutTest {
    kind: StoreKind,
    seed: u64,
    ignores_fdatasync: bool,
    work: Workload,
    /// The expected state after each step. Number 0 is the initial state.
    states: Vec<StoreContent>,
}

impl PowerCutTest {
    fn new(kind: StoreKind) -> Self {
        let seed = env::var(SEED).map_or(1, |seed| seed.parse().unwrap());
        Self {
            kind,
            seed,
            ignores_fdatasync: false,
            work: Workload::new(seed),
            states: vec![StoreContent::default()],
        }
    }

    /// Makes at least `count` power cuts and returns their results. Each round continues from a disk of the round
    /// before.
    fn run(&mut self, count: usize) -> Vec<PowerCut> {
        let place = tempfile::tempdir().unwrap();
        let recorder = Recorder::build(place.path());
        let mut dice = SeededRandom::new(self.seed);
        let (mut all, mut step) = (Vec::new(), 0);
        let mut base = place.path().join("0");
        fs::create_dir(&base).unwrap();
        for round in 1..=count.div_ceil(CUTS_IN_A_ROUND) {
            let disk = || {
                let mut disk = Disk::read(&base);
                disk.ignores_fdatasync = self.ignores_fdatasync;
                disk
            };
            // The disks are read before the process changes them.
            let mut disks = [disk(), disk(), disk()];
            let last = step + STEPS_IN_A_ROUND;
            let operations = self.record(&recorder, &base, step + 1, last);
            while self.states.len() <= last {
                self.work.step();
                self.states.push(self.work.state.clone());
            }
            let seeds = [dice.number(), dice.number()];
            let [first, second, third] = &mut disks;
            let (trial, operations) = (&*self, operations.as_slice());
            let each = CUTS_IN_A_ROUND / 2;
            let cuts: Vec<PowerCut> = thread::scope(|scope| {
                let places = [place.path().join("a"), place.path().join("b")];
                let both = [first, second].into_iter().zip(places).zip(seeds).map(|((disk, place), seed)| {
                    scope.spawn(move || trial.cut(disk, operations, step, each, seed, &place))
                });
                both.collect::<Vec<_>>().into_iter().flat_map(|cuts| cuts.join().unwrap()).collect()
            });
            let intact: Vec<&PowerCut> = cuts.iter().filter(|cut| cut.found.is_ok()).collect();
            if intact.is_empty() {
                all.extend(cuts);
                break;
            }
            let next = intact[dice.below(intact.len())];
            operations[..next.at].iter().for_each(|operation| third.apply(operation));
            base = place.path().join(round.to_string());
            third.write_remains(next.loss, &base);
            step = *next.found.as_ref().unwrap();
            all.extend(cuts);
        }
        all
    }

    fn record(&self, recorder: &Recorder, dir: &Path, first: usize, last: usize) -> Vec<Operation> {
        let mut child = Command::new(env::current_exe().unwrap());
        child
            .args(["store::tests::power_cut::child_that_works", "--exact", "--ignored", "--nocapture"])
            .env(DIR, dir)
            .env(KIND, self.kind.to_string())
            .env(STEPS, format!("{} {first} {last}", self.seed));
        recorder.record(dir, &mut child)
    }

    /// Cuts the power `count` times during the recorded operations of a process, which started with everything up to
    /// step `from` on the disk.
    fn cut(
        &self,
        disk: &mut Disk,
        operations: &[Operation],
        from: usize,
        count: usize,
        seed: u64,
        place: &Path,
    ) -> Vec<PowerCut> {
        let mut dice = SeededRandom::new(seed);
        let mut times: Vec<usize> = (0..count).map(|_| dice.below(operations.len() + 1)).collect();
        times.sort_unstable();
        let (mut done, mut began, mut acknowledged) = (0, from, from);
        let mut cuts = Vec::new();
        for (nth, at) in times.into_iter().enumerate() {
            for operation in &operations[done..at] {
                disk.apply(operation);
                match noted(operation) {
                    Some(("began", step)) => began = step,
                    Some((_, step)) => acknowledged = step,
                    None => {}
                }
            }
            done = at;
            let loss = disk.choose_loss(&mut dice);
            // Each cut has its own directory, since a library's threads may still write to the one before.
            let place = place.join(nth.to_string());
            disk.write_remains(loss, &place);
            let found = catch_unwind(AssertUnwindSafe(|| self.find_step(&place, acknowledged..=began)));
            let found = found.unwrap_or_else(|_| Err("the store panicked".to_owned()));
            let _ = fs::remove_dir_all(place);
            cuts.push(PowerCut { at, loss, found });
        }
        cuts
    }

    /// Opens the store and returns the step up to which it contains everything.
    fn find_step(&self, dir: &Path, steps: RangeInclusive<usize>) -> Result<usize, String> {
        let (log, snapshots) = open(self.kind, dir).map_err(|error| error.to_string())?;
        let read = || -> Result<StoreContent, StoreError> {
            let number = |bytes: Option<Vec<u8>>| {
                bytes.map_or(0, |bytes| u64::from_be_bytes(bytes.as_slice().try_into().unwrap()))
            };
            let known: Vec<&StoreContent> = self.states[steps.clone()].iter().collect();
            let seed_of = |index: u64, bytes: &[u8]| {
                let seeds = known.iter().filter_map(|state| state.entries.get(&index));
                seeds.copied().find(|seed| content(*seed) == bytes).unwrap_or_default()
            };
            let entries = log.read(0..=u64::MAX)?;
            let snapshot = snapshots.latest()?;
            Ok(StoreContent {
                entries: entries.iter().map(|(index, bytes)| (*index, seed_of(*index, bytes))).collect(),
                vote: number(log.value("vote")?),
                purged: number(log.value("purged")?),
                snapshot: number(snapshot.map(|snapshot| snapshot.meta)),
            })
        };
        let found = read().map_err(|error| error.to_string())?;
        steps.clone().find(|step| self.states[*step] == found).ok_or_else(|| {
            let wanted = &self.states[*steps.start()];
            format!("{} was acknowledged, but the store contains {}", summary(wanted), summary(&found))
        })
    }
}

fn summary(state: &StoreContent) -> String {
    let (first, last) = (state.entries.first_key_value(), state.entries.last_key_value());
    format!(
        "{:?} to {:?} ({} entries), vote {}, purged to {}, snapshot {}",
        first.map(|entry| entry.0),
        last.map(|entry| entry.0),
        state.entries.len(),
        state.vote,
        state.purged,
        state.snapshot
    )
}

/// Returns the progress that the process noted with this operation, if it did.
fn noted(operation: &Operation) -> Option<(&str, usize)> {
    let Operation::Write { data, .. } = operation else { return None };
    let (word, number) = std::str::from_utf8(data).ok()?.split_once(' ')?;
    ["began", "done"].contains(&word).then(|| (word, number.parse().unwrap()))
}

fn report(cuts: &[PowerCut]) -> String {
    let lost = cuts.iter().filter_map(|cut| Some((cut.at, cut.loss, cut.found.as_ref().err()?)));
    let lines = lost.map(|(at, loss, why)| format!("\n  after {at} operations, {loss:?}: {why}"));
    let lines: Vec<String> = lines.collect();
    format!("{} of {} power cuts{}", lines.len(), cuts.len(), lines[..lines.len().min(50)].concat())
}

fn check_survival(kind: StoreKind) {
    let began = Instant::now();
    let cuts = PowerCutTest::new(kind).run(env::var(CUT_COUNT).map_or(CUTS, |count| count.parse().unwrap()));
    let report = format!("{kind} lost data in {} ({:?})", report(&cuts), began.elapsed());
    eprintln!("{report}");
    assert!(cuts.iter().all(|cut| cut.found.is_ok()), "{report}");
}

/// In one power cut out of a hundred, sled loses entries at the end of its log. So new nodes use redb (ADR 1).
#[test]
#[ignore = "it fails, but sled is still supported for nodes that use it"]
fn sled_keeps_acknowledged_data_after_a_power_cut() {
    check_survival(StoreKind::Sled);
}

#[test]
fn redb_keeps_acknowledged_data_after_a_power_cut() {
    check_survival(StoreKind::Redb);
}

/// Checks that the tests above would detect a store that does not wait for the disk.
#[test]
fn a_store_that_does_not_sync_is_detected() {
    for kind in StoreKind::ALL {
        let mut trial = PowerCutTest::new(*kind);
        trial.ignores_fdatasync = true;
        let cuts = trial.run(CUTS_IN_A_ROUND);
        assert!(cuts.iter().any(|cut| cut.found.is_err()), "{kind}: no data was lost");
    }
}

/// Checks that the recorder misses no change of a store to its files.
#[test]
fn the_recorded_disk_equals_the_real_one() {
    for kind in StoreKind::ALL {
        let place = tempfile::tempdir().unwrap();
        let (real, recorded) = (place.path().join("real"), place.path().join("recorded"));
        fs::create_dir(&real).unwrap();
        let mut disk = Disk::read(&real);
        let operations =
            PowerCutTest::new(*kind).record(&Recorder::build(place.path()), &real, 1, STEPS_IN_A_ROUND);
        operations.iter().for_each(|operation| disk.apply(operation));
        disk.write_remains(Loss::Nothing, &recorded);
        let differing = Command::new("diff").arg("-r").args([&real, &recorded]).output().unwrap();
        assert!(differing.status.success(), "{kind}: {}", String::from_utf8_lossy(&differing.stdout));
    }
}
