//! Fetches content from the coordinators.

use anyhow::Context as _;
use netguard_client::{endpoints::Endpoints, identity::Identity};
use netguard_core::content::WantedContent;
use netguard_daemon::blobs::{BlobError, BlobId, BlobStore};
use netguard_proto::v1::{ReadContentRequest, content_service_client::ContentServiceClient};
use prost::bytes::Bytes;
use std::sync::Arc;
use tokio::sync::watch;
use tokio_stream::{Stream, StreamExt as _};
use tonic::transport::Channel;

/// The connection to the coordinators.
#[derive(Debug, Clone)]
pub(super) struct Fetcher {
    endpoints: Endpoints,
    identity: watch::Receiver<Arc<Identity>>,
}

impl Fetcher {
    pub(super) fn new(endpoints: Endpoints, identity: watch::Receiver<Arc<Identity>>) -> Self {
        Self { endpoints: endpoints.for_short_calls(), identity }
    }

    /// Fetches the bytes of a version from any coordinator, and stores them.
    ///
    /// Errors: those of the last coordinator, or of the disk.
    pub(super) async fn fetch(&self, store: &BlobStore, wanted: &WantedContent) -> anyhow::Result<()> {
        if store.contains(BlobId(wanted.digest.0)) {
            return Ok(());
        }
        let identity = self.identity.borrow().clone();
        let (mut failed, mut damaged) = (None, false);
        // The first coordinator may not have the bytes yet, so another one is tried.
        for is_last in [false, true] {
            let (address, channel) = self.endpoints.connect_avoiding(&identity, failed.as_deref()).await?;
            match download(store, wanted, channel, damaged).await {
                Err(error) if !is_last => {
                    damaged = matches!(error.downcast_ref(), Some(BlobError::Damaged(_)));
                    tracing::debug!(coordinator = %address, error = format!("{error:#}"), "cannot fetch content here");
                    failed = Some(address);
                }
                result => return result.with_context(|| format!("coordinator {address}")),
            }
        }
        Ok(())
    }
}

async fn download(
    store: &BlobStore,
    wanted: &WantedContent,
    channel: Channel,
    damaged: bool,
) -> anyhow::Result<()> {
    let sha256 = wanted.digest.0.to_vec();
    let open = |offset| request_parts(channel, ReadContentRequest { sha256, offset, damaged });
    store.download(BlobId(wanted.digest.0), wanted.size, open).await
}

async fn request_parts(
    channel: Channel,
    request: ReadContentRequest,
) -> anyhow::Result<impl Stream<Item = anyhow::Result<Bytes>>> {
    let parts = ContentServiceClient::new(channel).read_content(request).await?.into_inner();
    Ok(parts.map(|part| -> anyhow::Result<Bytes> { Ok(part?.data) }))
}
