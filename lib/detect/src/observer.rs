//! The ways in which a sensor learns of logins and requests.

/// What showed a login or a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Observer {
    /// The sizes of encrypted segments.
    Sizes,
    Payload,
    Log,
}
