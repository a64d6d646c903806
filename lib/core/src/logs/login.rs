//! Lines about logins.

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
    /// The text that names the requested page in a web server's error log. Empty in other lines.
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
}
