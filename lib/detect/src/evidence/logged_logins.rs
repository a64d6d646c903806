//! Keeps a login from being counted by its packets and by its line in a log.

use crate::packet::FiveTuple;
use std::fmt;

/// The logins that the logs of this host's services show. A login counts once, although packets show its session as
/// well.
pub trait LoggedLogins: fmt::Debug + Send + Sync {
    /// Takes over the refused logins that the shape of a session shows, and returns how many of them count: none if
    /// the log of the service has shown those of this session, that a login was accepted in it, or that it only
    /// offered keys.
    fn count_session(&self, flow: &FiveTuple, refused: u64) -> u64;
}
