//! Splits the requests of admins into their metadata, their messages and their uploads.

use crate::{
    caller::Caller,
    service::{error::ServiceError, writer::ChangeContext},
};
use bytes::Bytes;
use netguard_core::content::WantedContent;
use netguard_daemon::telemetry::TRACEPARENT;
use netguard_intel::MAX_FEED_BYTES;
use netguard_proto::{
    REQUEST_ID_METADATA,
    change::ChangeMetadata,
    convert,
    v1::{self, add_content_request::Of},
};
use tokio_stream::{Stream, StreamExt as _};
use tonic::{Request, Status, Streaming, metadata::MetadataValue};

/// Splits an upload of content into its header and its bytes.
pub(super) async fn split_upload(
    mut parts: Streaming<v1::AddContentRequest>,
) -> Result<(WantedContent, impl Stream<Item = Result<Bytes, ServiceError>> + Send + Unpin), Status> {
    let Some(Of::Header(header)) = parts.message().await?.and_then(|first| first.of) else {
        return Err(Status::invalid_argument("the first message must be the header"));
    };
    let v1::ContentHeader { name, content_type, sha256, size } = header;
    let new: WantedContent = v1::WantedContent { name, content_type, version: 0, sha256, size }.try_into()?;
    let data = parts.map(|part| match part.map(|part| part.of) {
        Ok(Some(Of::Data(data))) => Ok(Bytes::from(data)),
        Ok(_) => Err(ServiceError::invalid("only data follows the header")),
        Err(status) => {
            Err(ServiceError::invalid(format!("the upload was interrupted: {}", status.message())))
        }
    });
    Ok((new, data))
}

/// Receives the file of a feed, and returns the request with it.
pub(super) async fn uploaded_feed(
    mut messages: Streaming<v1::UploadFeedRequest>,
) -> Result<v1::SetFeedRequest, Status> {
    use v1::upload_feed_request::Of;
    let Some(Of::Header(header)) = messages.message().await?.and_then(|first| first.of) else {
        return Err(Status::invalid_argument("the first message must be the header"));
    };
    let mut file = Vec::new();
    loop {
        match messages.message().await?.and_then(|message| message.of) {
            Some(Of::Data(data)) if data.is_empty() => {
                return Ok(v1::SetFeedRequest { file: Some(file), ..header });
            }
            Some(Of::Data(data)) if file.len() + data.len() <= MAX_FEED_BYTES => file.extend(data),
            Some(Of::Data(_)) => {
                return Err(Status::invalid_argument(format!(
                    "a file has at most {} MiB",
                    MAX_FEED_BYTES >> 20
                )));
            }
            _ => return Err(Status::invalid_argument("the upload was interrupted: it ends with empty data")),
        }
    }
}

/// Splits a request for a change into its content, and its caller, request id and trace.
#[allow(clippy::result_large_err, reason = "tonic's own error type")]
pub(super) fn split<T: ChangeMetadata>(request: Request<T>) -> Result<(ChangeContext, T), Status> {
    let caller = Caller::of(&request)?;
    let from_metadata = request.metadata().get(TRACEPARENT).and_then(|value| value.to_str().ok());
    let traceparent = match request.get_ref().traceparent() {
        "" => from_metadata.unwrap_or_default().to_owned(),
        field => field.to_owned(),
    };
    let in_metadata = request.metadata().get_bin(REQUEST_ID_METADATA);
    let in_metadata = in_metadata.filter(|_| request.get_ref().is_repeatable()).map(MetadataValue::to_bytes);
    let in_metadata = in_metadata
        .transpose()
        .map_err(|_| Status::invalid_argument(format!("`{REQUEST_ID_METADATA}` is not in base64")))?;
    let request = request.into_inner();
    let request_id = match convert::request_id("request_id", request.request_id())? {
        None => convert::request_id(REQUEST_ID_METADATA, &in_metadata.unwrap_or_default())?,
        given => given,
    };
    Ok((ChangeContext { caller, request_id, traceparent }, request))
}
