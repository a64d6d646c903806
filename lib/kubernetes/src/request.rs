//! Limits the time of a single request to the API server, and describes its failure to people.

use kube::core::Status;
use std::time::Duration;

/// Timeout of a request, including the connection and the repetitions that an overloaded server asks for.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a request to the API server failed.
#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    #[error("the Kubernetes API server cannot be reached: {0:#}")]
    Unreachable(anyhow::Error),
    #[error("the Kubernetes API server refused a request ({}): {}", .0.code, .0.message)]
    Refused(Box<Status>),
}

impl From<kube::Error> for ApiError {
    fn from(error: kube::Error) -> Self {
        match error {
            kube::Error::Api(status) => Self::Refused(status),
            kube::Error::Service(cause) => Self::Unreachable(anyhow::Error::from_boxed(cause)),
            other => Self::Unreachable(anyhow::anyhow!("{other}")),
        }
    }
}

/// Returns the answer to a request that is no watch.
///
/// Errors: see [`ApiError`].
pub async fn answer<T>(request: impl Future<Output = kube::Result<T>>) -> Result<T, ApiError> {
    let Ok(answered) = tokio::time::timeout(REQUEST_TIMEOUT, request).await else {
        let seconds = REQUEST_TIMEOUT.as_secs();
        return Err(ApiError::Unreachable(anyhow::anyhow!("no answer within {seconds} s")));
    };
    Ok(answered?)
}
