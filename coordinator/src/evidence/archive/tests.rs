//! Tests that the archive replays its evidence, and keeps its limits.

use super::*;
use crate::evidence::preview_threads::{Deadline, PreviewThreads};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    policy::{Mode, Policy},
    rules::RuleSet,
    subject::Subject,
    trace::TraceParent,
};
use netguard_daemon::metrics::Metrics;
use netguard_judge::DecisionChange;
use std::{fs, io::Write as _, os::unix::fs::PermissionsExt as _};

fn start(dir: &Path, config: ArchiveConfig) -> Archive {
    Archive::start(config, dir, PipelineMetrics::register(&mut Metrics::new("coordinator", "test"))).unwrap()
}

/// Returns evidence of a scan of 20 closed ports.
fn scan(source: [u8; 4], sequence: u64) -> Arc<SubBatch> {
    let at = now();
    let mut record = EvidenceRecord::new(Subject::Source(source.into()), at, at);
    for port in 1..=20 {
        record.counters.add(Fact::Attempt, 1);
        record.counters.add(Fact::Refused, 1);
        record.failed_ports.insert_port(port);
    }
    let (sensor, trace) = ("s1".into(), TraceParent::default());
    Arc::new(SubBatch { sensor, epoch: 1, sequence, trace, records: vec![record] })
}

/// Returns the sources that would be blocked, and the start of the evidence.
async fn gained(archive: &Archive, since: Timestamp) -> Option<(Vec<String>, Timestamp)> {
    let (observed, enforced) = (
        Policy { mode: Mode::Observe, ..Policy::default() },
        Policy { mode: Mode::Enforce, ..Policy::default() },
    );
    let (archive, minute) = (archive.clone(), Duration::from_secs(60));
    let replay = move |deadline: &Deadline| {
        Some(archive.replay(&observed, &enforced, &(RuleSet::default(), Default::default()), since, deadline))
    };
    let replayed = PreviewThreads::default().run(minute, replay).await.unwrap()?;
    let gained = replayed.effects.iter().filter(|(effect, _)| *effect == DecisionChange::Gained);
    Some((gained.map(|(_, trial)| trial.target.to_string()).collect(), replayed.reaches_back_to))
}

#[tokio::test]
async fn replays_evidence_after_a_restart_and_behind_a_damaged_end() {
    let dir = tempfile::tempdir().unwrap();
    let archive = start(dir.path(), ArchiveConfig::default());
    let began = now();
    archive.store(&scan([198, 51, 100, 7], 1), 3);
    let (found, reaches_back_to) = gained(&archive, Timestamp::default()).await.unwrap();
    assert_eq!(found, ["198.51.100.7"]);
    assert!(reaches_back_to >= began && reaches_back_to <= now());
    drop(archive);

    let evidence = dir.path().join("evidence");
    assert_eq!(fs::metadata(&evidence).unwrap().permissions().mode() & 0o777, 0o700);
    let files = writer::files(&evidence).unwrap();
    let [(_, file)] = &files[..] else { panic!("one file: {files:?}") };
    let whole = fs::read(file).unwrap();
    fs::File::options().append(true).open(file).unwrap().write_all(&whole[..whole.len() / 2]).unwrap();
    let archive = start(dir.path(), ArchiveConfig::default());
    let later = now();
    archive.store(&scan([198, 51, 100, 8], 1), 3);
    assert_eq!(gained(&archive, Timestamp::default()).await.unwrap().0, ["198.51.100.7", "198.51.100.8"]);
    assert_eq!(gained(&archive, later).await.unwrap().0, ["198.51.100.8"]);
    assert!(gained(&archive, now()).await.is_none(), "no evidence since then");
}

#[tokio::test]
async fn the_oldest_files_are_deleted_for_size_and_age() {
    let dir = tempfile::tempdir().unwrap();
    let max_size = HumanSize(64 << 10);
    let archive = start(dir.path(), ArchiveConfig { max_size, ..ArchiveConfig::default() });
    let bytes = || -> u64 {
        let files = writer::files(&dir.path().join("evidence")).unwrap();
        files.iter().map(|(_, path)| fs::metadata(path).unwrap().len()).sum()
    };
    for round in 0..40 {
        for source in 0..250 {
            archive.store(&scan([198, 51, round, source], u64::from(round) * 250 + u64::from(source) + 1), 3);
        }
        // Waits for the writer, so that no record is dropped.
        gained(&archive, now()).await;
        assert!(bytes() <= max_size.0, "{}", bytes());
    }
    let (found, _) = gained(&archive, Timestamp::default()).await.unwrap();
    assert!(!found.contains(&"198.51.0.1".to_owned()) && found.contains(&"198.51.39.249".to_owned()));
    drop(archive);

    let keep = HumanDuration(Duration::from_millis(1));
    let archive = start(dir.path(), ArchiveConfig { keep, max_size });
    assert!(gained(&archive, Timestamp::default()).await.is_none_or(|(found, _)| found.is_empty()));
    assert_eq!(bytes(), 0);
}

#[tokio::test]
async fn a_size_of_zero_turns_the_archive_off() {
    let dir = tempfile::tempdir().unwrap();
    let archive = start(dir.path(), ArchiveConfig { max_size: HumanSize(0), ..ArchiveConfig::default() });
    archive.store(&scan([198, 51, 100, 7], 1), 3);
    assert!(gained(&archive, Timestamp::default()).await.is_none());
    assert!(!dir.path().join("evidence").exists());
}
