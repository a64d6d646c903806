//! Recognises how an encrypted session with a shell or a desktop ended.

use super::{RDP_PORT, SSH_PORT, Session, SshAttempts, login_service};
use crate::logins::{LoginService, Outcome};

/// Bytes of the service beyond which a session is more than a login.
pub(in crate::evidence) const WORKING_BYTES: u64 = 10_000;
/// Answers up to the request for credentials: the negotiation, two of TLS, the challenge, and the end of TLS.
const NEGOTIATION_ANSWERS: u32 = 5;

pub(in crate::evidence) const fn interactive_service(port: u16) -> Option<LoginService> {
    match port {
        SSH_PORT | 2222 => Some(LoginService::Ssh),
        RDP_PORT | 5900 => Some(LoginService::Terminal),
        _ => None,
    }
}

pub(in crate::evidence) fn interactive_login(
    port: u16,
    session: &Session,
) -> Option<(LoginService, Outcome)> {
    let shape = login_service(port, session)?;
    let service = interactive_service(shape.port)?;
    let ssh = if service == LoginService::Ssh { session.ssh_attempts } else { SshAttempts::default() };
    if shape.refused_logins(session) > 0 {
        return Some((service, Outcome::Refused { logins: 1 }));
    }
    if ssh.succeeded || session.service_bytes > WORKING_BYTES {
        return Some((service, Outcome::Accepted));
    }
    let has_negotiated = session.source_bytes > 0 && session.service_bytes > 0;
    (has_negotiated && ssh.refusals == 0 && session.activity.exchanges <= NEGOTIATION_ANSWERS)
        .then_some((service, Outcome::Abandoned))
}
