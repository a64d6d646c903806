//! Separates the attempts of a person or a bot from the messages that a client sends by itself.

use netguard_persona::{Observation, Visit};

/// Reports something that blocks nobody, unless it contains a honeytoken. Only `line` is recorded.
pub(crate) fn report_harmless(visit: &Visit, line: impl Into<String>, content: &str) {
    visit.report(Observation::Request { line: line.into(), content: content.to_owned(), harmless: true });
}

/// Reports a name without a password, since the name of a honeytoken is proof enough. It is no command, and is not recorded.
pub(crate) fn report_user(visit: &Visit, user: &str) {
    report_harmless(visit, "", user);
}

/// Reports the answer to a challenge, which does not reveal its password.
pub(crate) fn report_refused_login(visit: &Visit, user: &str) {
    visit.report(Observation::Login { user: user.to_owned(), password: String::new(), accepted: false });
}

/// Returns whether a login is accepted. Pressing Enter at either prompt is no attempt.
pub(crate) fn log_in(visit: &Visit, user: &str, password: &str) -> bool {
    if user.is_empty() || password.is_empty() {
        report_harmless(visit, "incomplete login", &format!("{user}{password}"));
        return false;
    }
    visit.log_in(user, password)
}

/// Returns whether a first line belongs to a binary protocol, to SSH or Redis, or to one that resembles HTTP.
pub(crate) fn is_other_protocol(line: &str) -> bool {
    line.starts_with(|first: char| first == '*' || first.is_control() && !first.is_whitespace())
        || line.starts_with("SSH-")
        || [" HTTP/", " RTSP/", " SIP/"].iter().any(|version| line.contains(version))
}
