use super::*;
use bytes::Bytes;
use std::io::Write as _;
use tempfile::TempDir;

const LIMIT: u64 = 1_000;
const CONTENT: &[u8] = b"a pack of patterns";

fn store() -> (TempDir, BlobStore) {
    let dir = tempfile::tempdir().unwrap();
    let store = BlobStore::open(&dir.path().join("content"), LIMIT).unwrap();
    (dir, store)
}

fn reopened(dir: &TempDir) -> BlobStore {
    BlobStore::open(&dir.path().join("content"), LIMIT).unwrap()
}

/// Returns a stream of the parts of `bytes`, which ends with an error.
fn parts(
    bytes: &'static [u8],
    error: Option<&'static str>,
) -> impl tokio_stream::Stream<Item = anyhow::Result<Bytes>> {
    let parts = bytes.chunks(4).map(|part| Ok(Bytes::from_static(part)));
    tokio_stream::iter(parts.chain(error.map(|text| Err(anyhow::anyhow!(text)))))
}

#[test]
fn a_stored_blob_survives_a_restart() {
    let (dir, store) = store();
    let id = store.insert(CONTENT).unwrap();
    assert_eq!(store.insert(CONTENT).unwrap(), id, "storing it again changes nothing");
    let store = reopened(&dir);
    assert_eq!((store.ids(), store.used_bytes()), (vec![id], CONTENT.len() as u64));
    assert_eq!(store.read(id).unwrap(), CONTENT);
    assert_eq!(store.open_blob(id).unwrap().1, CONTENT.len() as u64);
    store.remove(id);
    assert!(matches!(store.read(id), Err(BlobError::Missing(_))));
    assert_eq!(fs::read_dir(dir.path().join("content")).unwrap().count(), 0);
}

#[tokio::test]
async fn an_interrupted_download_continues_after_a_restart() {
    let (dir, store) = store();
    let (id, size) = (BlobId::of(CONTENT), CONTENT.len() as u64);
    let first = store.download(id, size, async |offset| {
        assert_eq!(offset, 0);
        Ok(parts(&CONTENT[..8], Some("the connection was lost")))
    });
    assert_eq!(first.await.unwrap_err().to_string(), "the connection was lost");
    let store = reopened(&dir);
    assert!(!store.contains(id));
    let second = store.download(id, size, async |offset| {
        assert_eq!(offset, 8);
        Ok(parts(&CONTENT[8..], None))
    });
    second.await.unwrap();
    assert_eq!(store.read(id).unwrap(), CONTENT);
}

#[tokio::test]
async fn wrong_missing_and_surplus_bytes_never_become_a_blob() {
    let (_dir, store) = store();
    let (id, size) = (BlobId::of(CONTENT), CONTENT.len() as u64);
    for (bytes, expected) in [
        (&b"a pack of patterNs"[..], "does not match"),
        (&CONTENT[..16], "16 bytes were received instead of 18"),
        (b"ns, and more", "instead of 18"),
    ] {
        let error = store.download(id, size, async |_| Ok(parts(bytes, None))).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
        assert!(!store.contains(id));
    }
    store
        .download(id, size, async |offset| Ok(parts(&CONTENT[usize::try_from(offset).unwrap()..], None)))
        .await
        .unwrap();
    assert!(store.contains(id));
}

#[test]
fn damage_on_the_disk_is_noticed_and_the_blob_removed() {
    let (dir, store) = store();
    let damage = |id: BlobId| {
        let path = dir.path().join("content").join(id.to_string());
        File::options().write(true).open(path).unwrap().write_all(b"A").unwrap();
    };
    let id = store.insert(CONTENT).unwrap();
    store.open_blob(id).unwrap();
    damage(id);
    store.suspect(id);
    assert!(matches!(store.open_blob(id), Err(BlobError::Damaged(_))));
    assert!(!store.contains(id), "it can be fetched again");
    let id = store.insert(CONTENT).unwrap();
    damage(id);
    assert!(matches!(reopened(&dir).read(id), Err(BlobError::Damaged(_))));
}

#[test]
fn a_blob_whose_file_somebody_deleted_can_be_stored_again() {
    let (dir, store) = store();
    let id = store.insert(CONTENT).unwrap();
    let path = dir.path().join("content").join(id.to_string());
    fs::remove_file(&path).unwrap();
    assert!(matches!(store.open_blob(id), Err(BlobError::Missing(_))));
    assert!(!store.contains(id), "it can be fetched again");
    store.insert(CONTENT).unwrap();
    fs::remove_file(&path).unwrap();
    assert!(matches!(store.read(id), Err(BlobError::Missing(_))));
    store.insert(CONTENT).unwrap();
    assert_eq!(store.read(id).unwrap(), CONTENT);
}

#[test]
fn incomplete_blobs_count_towards_the_limit() {
    let (_dir, store) = store();
    let partial = store.begin(BlobId::of(b"large"), 900).unwrap();
    assert!(matches!(store.insert(&[7; 101]), Err(BlobError::Full { size: 101, limit: LIMIT })));
    assert!(matches!(store.begin(BlobId::of(b"large"), 900), Err(BlobError::Present(_))));
    drop(partial);
    let id = store.insert(&[7; 101]).unwrap();
    assert_eq!(store.read(id).unwrap(), [7; 101]);
}

#[test]
fn a_store_whose_directory_cannot_be_created_is_empty_until_it_can() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("content");
    fs::write(&path, "a file is in the way").unwrap();
    let (store, error) = BlobStore::open_or_empty(&path, LIMIT);
    assert!(matches!(error, Some(BlobError::Io { .. })));
    assert!(matches!(store.insert(CONTENT), Err(BlobError::Io { .. })));
    fs::remove_file(&path).unwrap();
    let id = store.insert(CONTENT).unwrap();
    assert_eq!(store.read(id).unwrap(), CONTENT);
}
