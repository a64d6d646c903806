//! Errors of calls and commands, with their messages and exit codes.

use crate::connection::ClientError;
use std::{error::Error, io};
use tonic::{Code, Status};

/// The reason why a command or a call failed.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The cluster understood the request and refused it.
    #[error("refused: {0}")]
    Refused(String),
    /// The command line, a file that it names, or the identity is unusable.
    #[error("{0}")]
    Usage(String),
    /// No coordinator answered.
    #[error("{0}")]
    Unreachable(String),
    /// The command worked, and found something that needs attention.
    #[error("{0}")]
    NeedsAttention(String),
    #[error("cannot write the result: {0}")]
    Output(#[from] io::Error),
}

impl Failure {
    /// The exit code for wrong usage.
    pub const USAGE: u8 = 2;

    /// Returns 1 for a refusal or a finding, 2 for wrong usage, 3 if no coordinator was reached.
    #[must_use]
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Refused(_) | Self::NeedsAttention(_) => 1,
            Self::Usage(_) => Self::USAGE,
            Self::Unreachable(_) => 3,
            Self::Output(_) if self.is_closed_pipe() => 0,
            Self::Output(_) => 1,
        }
    }

    /// Returns whether the program that reads the output (`head`, `less`) has closed it, which is no error.
    #[must_use]
    pub fn is_closed_pipe(&self) -> bool {
        matches!(self, Self::Output(error) if error.kind() == io::ErrorKind::BrokenPipe)
    }

    pub fn usage(text: impl Into<String>) -> Self {
        Self::Usage(text.into())
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Unreachable { address, why, .. } => Self::Unreachable(format!("{address}: {why}")),
            ClientError::Untrusted { .. } => Self::Refused(error.to_string()),
            ClientError::Address { .. } => Self::Usage(format!("--server: {error}")),
            ClientError::NoAddress => {
                Self::usage("no coordinator given: use --server HOST:PORT or NETGUARD_SERVER")
            }
            ClientError::Tls(_) | ClientError::Identity(_) => Self::Usage(error.to_string()),
        }
    }
}

/// Returns whether the same call may succeed at another coordinator.
#[must_use]
pub fn is_unreachable(status: &Status) -> bool {
    // With TLS 1.3, a refused client certificate appears as a broken connection. Other coordinators would refuse it
    // too.
    if tls_error(status).is_some() {
        return false;
    }
    match status.code() {
        Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled => true,
        // An error with a source was created by this client, for a broken connection; one without was sent by the
        // coordinator.
        Code::Unknown | Code::Internal => status.source().is_some(),
        _ => false,
    }
}

/// Returns the error of the TLS layer, if TLS is what failed.
fn tls_error(error: &(dyn Error + 'static)) -> Option<String> {
    let mut next = Some(error);
    while let Some(error) = next {
        let inside = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
        let tls = error
            .downcast_ref::<rustls::Error>()
            .or_else(|| inside.and_then(|inside| inside.downcast_ref::<rustls::Error>()));
        if let Some(tls) = tls {
            return Some(tls.to_string());
        }
        next = error.source();
    }
    None
}

/// Returns the text of the last error in a chain, which is usually the most specific one.
fn root_cause(error: &(dyn Error + 'static)) -> String {
    let mut last = error;
    while let Some(next) = last.source() {
        last = next;
    }
    last.to_string()
}

/// Converts a gRPC status that `server` returned into a [`Failure`] that says what to check.
#[must_use]
pub fn failure_from_status(server: &str, status: &Status) -> Failure {
    if let Some(tls) = tls_error(status) {
        return Failure::Refused(format!(
            "{server} rejected this identity ({tls}); check that it belongs to this cluster and has not expired"
        ));
    }
    if is_unreachable(status) {
        let why = if status.message().is_empty() { root_cause(status) } else { status.message().to_owned() };
        return Failure::Unreachable(format!("{server}: {why}"));
    }
    let text = if status.message().is_empty() { status.code().description() } else { status.message() };
    match status.code() {
        Code::PermissionDenied => {
            Failure::Refused(format!("{text} (the role of this identity does not allow it)"))
        }
        Code::Unauthenticated => Failure::Refused(format!("{text} (check --identity)")),
        Code::Unimplemented => Failure::Refused(format!(
            "{server} does not support this command; check whether it runs an older version"
        )),
        _ => Failure::Refused(text.to_owned()),
    }
}
