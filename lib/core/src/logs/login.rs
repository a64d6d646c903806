//! Lines about logins.

use super::ApplicationLogin;
use std::net::IpAddr;

/// A line about a login.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Login<'a> {
    pub source: IpAddr,
    /// The port of the client, which identifies its connection.
    pub port: Option<u16>,
    /// The user name as it is in the line.
    pub user: &'a [u8],
    /// Whether the line shows that the user exists. Any other name may be a password that was typed in the wrong
    /// place.
    pub is_known_user: bool,
    /// The number of the connection, if the line contains one. The lines of sshd about a connection have the same
    /// process instead.
    pub session: Option<u64>,
    /// The text that names the requested page in a web server's error log, or the target of refused mail. Empty in
    /// other lines.
    pub page: &'a [u8],
    pub method: LoginMethod,
    pub message: LoginMessage,
    /// Number of attempts that the line describes. It is above 1 for a repeated message.
    pub attempts: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoginMethod {
    Password,
    PublicKey,
    /// The credentials of an HTTP request.
    Http,
    /// The password of an account for mail, files or a database.
    Account(AccountService),
    /// The password of an account at an application of the catalogue.
    Application(ApplicationLogin),
    /// Another method, or an unknown one.
    Other,
}

/// What a line reports about a login. One attempt can cause several lines, but at most one of them has the result,
/// and at most one has PAM's answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoginMessage {
    /// The result of an attempt.
    Result,
    /// PAM's answer. The program reports it in addition to the result, or instead of it.
    PamAnswer,
    /// The result of one PAM module. Another module may still accept the login.
    PamModule,
    /// An announcement that the login will be refused, for example because the user is unknown. The result follows.
    Announcement,
    /// The end of the connection after at least one refused login.
    End,
    /// The result of an attempt that another server may have passed on for one of its users.
    PassedOn,
    /// A client that has not logged in tried to send mail to another domain.
    Relay,
}

/// A service whose clients store their password, and keep sending it after it has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub enum AccountService {
    Smtp,
    /// IMAP, POP3, and the other protocols of a server for mailboxes.
    Mailbox,
    Ftp,
    Mysql,
    Postgresql,
}

impl AccountService {
    /// Returns the service that usually has this port.
    #[must_use]
    pub fn at_port(port: u16) -> Option<Self> {
        let all = [Self::Smtp, Self::Mailbox, Self::Ftp, Self::Mysql, Self::Postgresql];
        all.into_iter().find(|service| service.ports().contains(&port))
    }

    /// Returns the usual ports, beginning with the most common one.
    #[must_use]
    pub const fn ports(self) -> &'static [u16] {
        match self {
            Self::Smtp => &[25, 465, 587, 2525],
            Self::Mailbox => &[993, 143, 995, 110, 4190],
            Self::Ftp => &[21, 990],
            Self::Mysql => &[3306],
            Self::Postgresql => &[5432, 5433],
        }
    }

    #[must_use]
    pub const fn is_database(self) -> bool {
        matches!(self, Self::Mysql | Self::Postgresql)
    }
}
