//! Keeps a login from being counted by its packets and by its line in a log.

use crate::{application::ApplicationProtocol, packet::FiveTuple};
use netguard_core::logs::AccountService;
use std::fmt;

/// The logins that the logs of this host's services show. A login counts once, although packets show its session as
/// well.
pub trait LoggedLogins: fmt::Debug + Send + Sync {
    /// Takes over the refused logins that the shape of a session shows, and returns how many of them count: none if
    /// the log of the service has shown those of this session, that a login was accepted in it, or that it only
    /// offered keys.
    fn count_session(&self, flow: &FiveTuple, refused: u64) -> u64;
}

/// A session of a mail, FTP or database server that has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AccountSession {
    pub service: AccountService,
    pub outcome: LoginOutcome,
    /// Number of refused logins for which it counts if nothing is known about its source.
    pub refused: u64,
}

/// What packets show about the login of a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoginOutcome {
    /// A user whose name was not seen has logged in.
    Accepted,
    Refused {
        is_tls: bool,
    },
    /// It counts only if the log has a refusal of its source.
    PerhapsRefused,
    Unknown,
}

/// Returns the service of a connection by its protocol, or else by its port.
#[must_use]
pub fn account_service(protocol: Option<ApplicationProtocol>, port: u16) -> Option<AccountService> {
    match protocol {
        Some(ApplicationProtocol::Smtp) => Some(AccountService::Smtp),
        Some(ApplicationProtocol::Imap | ApplicationProtocol::Pop3) => Some(AccountService::Mailbox),
        Some(ApplicationProtocol::Ftp) => Some(AccountService::Ftp),
        Some(ApplicationProtocol::Mysql) => Some(AccountService::Mysql),
        Some(ApplicationProtocol::Postgresql) => Some(AccountService::Postgresql),
        Some(ApplicationProtocol::Tls) | None => AccountService::at_port(port),
        Some(_) => None,
    }
}
