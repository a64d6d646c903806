//! Sends content to sensors and coordinators, and fetches it from other coordinators.

use super::{ContentHub, blob_id};
use anyhow::Context as _;
use bytes::Bytes;
use netguard_cluster::peer_client::{PeerClient, peer_client};
use netguard_core::{content::ContentDigest, shard::NodeId};
use netguard_daemon::blobs::BlobError;
use netguard_proto::{
    convert,
    v1::{ContentPart, ReadContentRequest, content_service_server::ContentService},
};
use std::{fs::File, os::unix::fs::FileExt as _, sync::Arc, time::Duration};
use tokio::{
    sync::{OwnedSemaphorePermit, mpsc},
    task::spawn_blocking,
    time::timeout,
};
use tokio_stream::{Stream, StreamExt as _, wrappers::ReceiverStream};
use tonic::{Request, Response, Status};

/// Number of bytes in a message.
pub(super) const PART_BYTES: usize = 256 << 10;
/// Longest wait of a reader. Then it is sent to another coordinator.
const TURN_TIMEOUT: Duration = Duration::from_secs(10);
/// Time in which a reader has to accept a part. Otherwise the next one is served, and this one can continue later.
const PART_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) type Parts = ReceiverStream<Result<ContentPart, Status>>;

/// `ContentService`, behind the authorisation layer.
#[derive(Debug, Clone)]
pub struct ContentServer(pub(crate) ContentHub);

impl ContentService for ContentServer {
    type ReadContentStream = Parts;

    async fn read_content(&self, request: Request<ReadContentRequest>) -> Result<Response<Parts>, Status> {
        self.0.read(request.get_ref()).await.map(Response::new)
    }
}

impl ContentHub {
    /// Returns the bytes of a version, starting at an offset.
    ///
    /// Errors: `NOT_FOUND` if they are missing here, `RESOURCE_EXHAUSTED` if there are too many readers.
    pub(crate) async fn read(&self, request: &ReadContentRequest) -> Result<Parts, Status> {
        let id = blob_id(convert::content_digest("sha256", &request.sha256)?);
        let turn = timeout(TURN_TIMEOUT, self.shared.readers.clone().acquire_owned()).await;
        let Ok(Ok(turn)) = turn else {
            return Err(Status::resource_exhausted(
                "too many others read content here: try another coordinator",
            ));
        };
        if request.damaged {
            self.shared.store.suspect(id);
        }
        let store = self.shared.store.clone();
        let opened = spawn_blocking(move || store.open_blob(id)).await;
        let (file, size) = match opened.map_err(|error| Status::internal(error.to_string()))? {
            Ok(opened) => opened,
            Err(error) => {
                if let BlobError::Damaged(_) = error {
                    tracing::warn!(%error, "a file of content for sensors was damaged: it is fetched again; check the disk");
                    self.shared.incomplete.notify_one();
                }
                return Err(Status::not_found(format!("{error}: try another coordinator")));
            }
        };
        let (sender, parts) = mpsc::channel(1);
        tokio::spawn(send_parts(file, request.offset..size, sender, turn));
        Ok(ReceiverStream::new(parts))
    }

    /// Fetches the bytes of a version from another coordinator, and stores them. `first` certainly has them, so it
    /// is tried first.
    ///
    /// Errors: no live coordinator has the bytes, or they cannot be stored.
    pub(crate) async fn fetch(
        &self,
        digest: ContentDigest,
        size: u64,
        first: Option<NodeId>,
    ) -> anyhow::Result<()> {
        self.keep_unused(digest);
        if self.shared.store.contains(blob_id(digest)) {
            return Ok(());
        }
        let _one_at_a_time = self.shared.fetching.lock().await;
        let (own, mut live) = {
            let cluster = self.shared.consensus.cluster();
            let view = cluster.borrow();
            (view.node_id, view.live.clone())
        };
        live.retain(|node| *node != own);
        live.sort_by_key(|node| Some(*node) != first);
        let mut last = anyhow::anyhow!("no other coordinator is live");
        for node in live {
            match self.fetch_from(node, digest, size).await {
                Ok(()) => return Ok(()),
                Err(error) => last = error.context(format!("coordinator {node}")),
            }
        }
        Err(last)
    }

    async fn fetch_from(&self, node: NodeId, digest: ContentDigest, size: u64) -> anyhow::Result<()> {
        let fetched = self.download(node, digest, size, false).await;
        match fetched {
            // Either the other copy is damaged, or the part that was already stored here.
            Err(error) if matches!(error.downcast_ref(), Some(BlobError::Damaged(_))) => {
                self.download(node, digest, size, true).await
            }
            fetched => fetched,
        }
    }

    async fn download(
        &self,
        node: NodeId,
        digest: ContentDigest,
        size: u64,
        damaged: bool,
    ) -> anyhow::Result<()> {
        let client = peer_client(&self.shared.consensus, node).context("it is no member any more")?;
        let open =
            |offset| request_parts(client, ReadContentRequest { sha256: digest.0.to_vec(), offset, damaged });
        self.shared.store.download(blob_id(digest), size, open).await
    }
}

async fn request_parts(
    mut client: PeerClient,
    request: ReadContentRequest,
) -> anyhow::Result<impl Stream<Item = anyhow::Result<Bytes>>> {
    let parts = client.read_content(request).await?.into_inner();
    Ok(parts.map(|part| -> anyhow::Result<Bytes> { Ok(part?.data) }))
}

async fn send_parts(
    file: File,
    mut range: std::ops::Range<u64>,
    parts: mpsc::Sender<Result<ContentPart, Status>>,
    _turn: OwnedSemaphorePermit,
) {
    let file = Arc::new(file);
    while !range.is_empty() {
        let (reading, offset) = (file.clone(), range.start);
        let read = spawn_blocking(move || read_part(&reading, offset)).await;
        let part = match read {
            Ok(Ok(data)) if !data.is_empty() => Ok(ContentPart { data: data.into() }),
            Ok(Ok(_)) => Err(Status::data_loss("the file is shorter than it was")),
            Ok(Err(error)) => Err(Status::internal(format!("the file cannot be read: {error}"))),
            Err(error) => Err(Status::internal(error.to_string())),
        };
        range.start += part.as_ref().map_or(u64::MAX - range.start, |part| part.data.len() as u64);
        if !matches!(timeout(PART_TIMEOUT, parts.send(part)).await, Ok(Ok(()))) {
            return;
        }
    }
}

fn read_part(file: &File, offset: u64) -> std::io::Result<Vec<u8>> {
    let mut part = vec![0; PART_BYTES];
    let read = file.read_at(&mut part, offset)?;
    part.truncate(read);
    Ok(part)
}
