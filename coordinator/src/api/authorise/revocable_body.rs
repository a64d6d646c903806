//! The body of a stream that ends when its caller loses access.

use crate::caller::SessionGuard;
use http_body::{Body, Frame, SizeHint};
use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use tonic::Status;

/// The direction of a body. The end is reported to the caller in trailers, and to the handler as an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BodyDirection {
    ToCaller,
    ToHandler,
}

/// A stream's body that ends as soon as its caller loses access.
pub(super) struct RevocableBody {
    direction: BodyDirection,
    inner: tonic::body::Body,
    ended: Pin<Box<WaitForCancellationFutureOwned>>,
    over: bool,
    guard: Arc<SessionGuard>,
}

impl RevocableBody {
    pub(super) fn new(
        direction: BodyDirection,
        inner: tonic::body::Body,
        session: CancellationToken,
        guard: Arc<SessionGuard>,
    ) -> Self {
        Self { direction, inner, ended: Box::pin(session.cancelled_owned()), over: false, guard }
    }
}

impl Body for RevocableBody {
    type Data = <tonic::body::Body as Body>::Data;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Self::Data>, Status>>> {
        if self.over {
            return Poll::Ready(None);
        }
        if self.ended.as_mut().poll(context).is_ready() {
            self.over = true;
            let status = self.guard.end_status();
            return Poll::Ready(Some(match self.direction {
                BodyDirection::ToHandler => Err(status),
                BodyDirection::ToCaller => {
                    let mut trailers = http::HeaderMap::new();
                    status.add_header(&mut trailers).map(|()| Frame::trailers(trailers))
                }
            }));
        }
        Pin::new(&mut self.inner).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.over || self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}
