//! Logs are moved from one library to the other.

use super::{PATIENCE, entries, indexes, reopen};
use crate::store::{Batch, ConvertError, Log, StoreError, StoreKind, convert, remove_old};
use std::{fs, path::Path, time::Instant};

/// Creates a log whose first entries are removed, with a vote and other values.
async fn create_log(kind: StoreKind, dir: &Path) {
    let log = Log::open(kind, dir, "prod/1").unwrap();
    log.write_durably(entries(1..=900)).await.unwrap();
    let values = vec![("vote", b"me".to_vec()), ("purged", vec![9; 40]), ("committed", vec![])];
    log.write_durably(Batch { values, remove: Some(0..=250), ..Batch::default() }).await.unwrap();
}

fn check(log: &Log) {
    assert_eq!(indexes(log), (251..=900).collect::<Vec<_>>());
    assert_eq!(log.value("vote").unwrap(), Some(b"me".to_vec()));
    assert_eq!(log.value("purged").unwrap(), Some(vec![9; 40]));
    assert_eq!(log.value("committed").unwrap(), Some(vec![]));
}

/// Converts the log as soon as this process has closed it.
fn convert_when_closed(dir: &Path, to: StoreKind) -> Result<crate::store::Conversion, ConvertError> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match convert(dir, to) {
            Err(ConvertError::Store(StoreError::Open { .. })) if Instant::now() < deadline => {
                std::thread::yield_now();
            }
            done => return done,
        }
    }
}

#[tokio::test]
async fn a_log_is_converted_completely_to_the_other_library_and_back() {
    for from in StoreKind::ALL {
        let root = tempfile::tempdir().unwrap();
        let (dir, to) = (root.path().join("raft"), from.other());
        assert!(matches!(convert(&dir, to), Err(ConvertError::NoLog { .. })));
        create_log(*from, &dir).await;
        let done = convert_when_closed(&dir, to).unwrap();
        assert_eq!((done.from, done.to, done.entries), (*from, to, 650));
        assert!(done.old_log.exists(), "the old log is missing");
        assert!(
            matches!(Log::open(*from, &dir, "prod/1"), Err(StoreError::OtherKind { found, .. }) if found == to)
        );
        check(&reopen(to, &dir));

        assert!(matches!(convert_when_closed(&dir, to), Err(ConvertError::SameStore(_))));
        assert!(matches!(convert_when_closed(&dir, *from), Err(ConvertError::OldLogExists { .. })));
        assert_eq!(remove_old(&dir).unwrap(), Some(done.old_log.clone()));
        assert!(!done.old_log.exists() && remove_old(&dir).unwrap().is_none());
        convert_when_closed(&dir, *from).unwrap();
        check(&reopen(*from, &dir));
    }
}

#[tokio::test]
async fn a_log_that_is_in_use_or_damaged_is_not_converted() {
    for from in StoreKind::ALL {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("raft");
        create_log(*from, &dir).await;
        let log = reopen(*from, &dir);
        assert!(crate::store::is_in_use(&dir).unwrap());
        let refused = convert(&dir, from.other()).unwrap_err();
        assert!(matches!(refused, ConvertError::Store(StoreError::Open { .. })), "{refused}");
        check(&log);
        // Written without a checksum.
        log.db().put_values(&[("vote".to_owned(), b"somebody else".to_vec())]).unwrap();
        drop(log);
        let refused = convert_when_closed(&dir, from.other()).unwrap_err();
        assert!(matches!(refused, ConvertError::Store(StoreError::Damaged { .. })), "{refused}");
        assert_eq!(StoreKind::existing_in(&dir), Some(*from));
        assert!(!crate::store::is_in_use(&dir).unwrap());
    }
}

/// Between the last two steps both logs are complete, and neither has its final name.
#[tokio::test]
async fn an_interrupted_conversion_leaves_a_log_for_either_library() {
    for from in StoreKind::ALL {
        for wanted in StoreKind::ALL {
            let (root, to) = (tempfile::tempdir().unwrap(), from.other());
            let dir = root.path().join("raft");
            create_log(*from, &dir).await;
            convert_when_closed(&dir, to).unwrap();
            fs::rename(dir.join(format!("log.{to}")), dir.join(format!("log.{to}.new"))).unwrap();
            check(&reopen(*wanted, &dir));
        }
    }
}
