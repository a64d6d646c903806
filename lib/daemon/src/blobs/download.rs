//! Receives a blob from another process.

use super::{BlobId, BlobStore, PartialBlob};
use anyhow::Context as _;
use bytes::Bytes;
use std::time::Duration;
use tokio::{task::spawn_blocking, time::timeout};
use tokio_stream::{Stream, StreamExt as _};

/// Longest wait for the next part. The bytes so far are kept, so that another attempt continues after them.
const PART_TIMEOUT: Duration = Duration::from_secs(15);

impl BlobStore {
    /// Stores a blob from a stream of its parts. `open` starts the stream at an offset, after the bytes that an
    /// earlier attempt has stored. Memory holds one part at a time.
    ///
    /// Errors: those of `open` and of the stream, a part that does not arrive in time, or
    /// [`BlobError`](super::BlobError).
    pub async fn download<F, S>(
        &self,
        id: BlobId,
        size: u64,
        open: impl FnOnce(u64) -> F,
    ) -> anyhow::Result<()>
    where
        F: Future<Output = anyhow::Result<S>>,
        S: Stream<Item = anyhow::Result<Bytes>>,
    {
        if self.contains(id) {
            return Ok(());
        }
        let store = self.clone();
        let mut partial = spawn_blocking(move || store.begin(id, size)).await??;
        if partial.offset() < size {
            let mut parts = Box::pin(open(partial.offset()).await?);
            while let Some(part) =
                timeout(PART_TIMEOUT, parts.next()).await.context("no more bytes arrive")?
            {
                partial = append(partial, part?).await?;
            }
        }
        Ok(spawn_blocking(move || partial.finish()).await??)
    }
}

/// Appends a part on a thread that may wait for the disk.
async fn append(mut partial: PartialBlob, part: Bytes) -> anyhow::Result<PartialBlob> {
    Ok(spawn_blocking(move || partial.append(&part).map(|()| partial)).await??)
}
