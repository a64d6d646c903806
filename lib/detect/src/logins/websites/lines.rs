//! Counts the refused logins in the logs of websites.

use super::{
    LoginHistory, WebClient,
    login_answers::{Answer, AnswerRun},
    refused_users::RefusedUsers,
};
use crate::{logs::is_login_page, web::path_of};
use netguard_core::{
    logs::{LoggedRequest, Login, Meaning},
    time::Timestamp,
    web::with_general_ids,
};
use std::{net::IpAddr, time::Duration};

/// Longest time between the lines of the access log and of the error log about one request.
const BOTH_LOGS_WITHIN: Duration = Duration::from_secs(60);
/// Ten refused requests count as six logins.
const LOGINS_PER_REQUEST: (u32, u32) = (6, 10);

#[derive(Debug, Default)]
pub(super) struct LoggedRefusals {
    /// Numbers of refusals in the access log and in the error log. Both logs may contain the same ones.
    requests: u32,
    errors: u32,
    users_in_requests: RefusedUsers,
    users_in_errors: RefusedUsers,
    answers: AnswerRun,
    /// When an access log last showed a refusal with a user name. It says more about it than the error log.
    named_at: Timestamp,
}

impl LoggedRefusals {
    /// Returns the number of logins for which the refusals count.
    fn as_logins(&self) -> u32 {
        let (logins, requests) = LOGINS_PER_REQUEST;
        self.requests.max(self.errors).saturating_mul(logins) / requests
    }
}

impl LoginHistory {
    /// Returns the number of logins that a refused request completes, see
    /// [`RefusedRequest`](crate::logs::LogFinding::RefusedRequest). `None` if the request was not a refused login.
    pub(crate) fn on_access_line(&mut self, request: &LoggedRequest<'_>, at: Timestamp) -> Option<u8> {
        let known = request.may_be_login().then(|| self.known_login(request, at)).flatten();
        let meaning = known.map(|known| known.meaning);
        if let Some(answer) = Answer::of(request, meaning) {
            return self.on_answer(request, answer, at);
        }
        if meaning.is_some() {
            return None;
        }
        // The status 401 for a request without credentials is only a prompt for them. Other requests are refused
        // because a token has expired: those of a program, or all requests of a page at once.
        let is_login = || *request.method == *b"POST" && is_login_page(path_of(&request.target));
        let is_refused = match request.status {
            401 => !request.user.is_empty() || is_login(),
            403 => is_login(),
            _ => false,
        };
        if is_refused {
            let digests = self.digests(&request.user, &request.target);
            return self.count(request.source, at, |client| {
                if !request.user.is_empty() {
                    client.logged.named_at = at;
                }
                if client.has_logged_in() {
                    (client.logged.requests, client.logged.errors) = (0, 0);
                    return false;
                }
                let is_guess =
                    is_login() || client.logged.users_in_requests.is_guess(digests, &request.agent, at);
                client.logged.requests = client.logged.requests.saturating_add(is_guess.into());
                is_guess
            });
        }
        if let Some(client) =
            self.on_other_request((request.source, None), request.status, is_page(&request.target))
            && !is_form_request(request)
        {
            client.logged.answers.on_other_success();
        }
        None
    }

    /// Whether the catalogue says that refusals like this one are not enough for a block.
    pub(crate) fn is_only_shown(&self, request: &LoggedRequest<'_>) -> bool {
        self.catalogued.meaning(request) == Some(Meaning::Shown)
    }

    fn on_answer(&mut self, request: &LoggedRequest<'_>, answer: Answer, at: Timestamp) -> Option<u8> {
        let (_, path) = self.digests(&[], &request.target);
        self.count(request.source, at, |client| {
            if answer != Answer::Accepted && client.has_logged_in() {
                client.logged.answers = AnswerRun::default();
            }
            let is_guess = client.logged.answers.is_guess(answer, path, at);
            client.logged.requests = client.logged.requests.saturating_add(is_guess.into());
            is_guess
        })
    }

    /// Counts a refused login in an error log. Returns the number of logins that it completes.
    pub(crate) fn on_error_line(&mut self, login: &Login<'_>, at: Timestamp) -> u8 {
        let digests = self.digests(login.user, login.page);
        let counted = self.count(login.source, at, |client| {
            let is_guess = at.since(client.logged.named_at) >= BOTH_LOGS_WITHIN
                && client.logged.users_in_errors.is_guess(digests, &[], at);
            client.logged.errors = client.logged.errors.saturating_add(is_guess.into());
            is_guess
        });
        counted.unwrap_or_default()
    }

    /// Returns digests of a user and of a path. Whatever a client can append to a path is left out.
    fn digests(&self, user: &[u8], target: &[u8]) -> (u16, u16) {
        let path = target.split(|byte| matches!(byte, b'?' | b';' | b'#')).next().unwrap_or_default();
        let digest = |text: &[u8]| u16::try_from(self.websites.hash(text) >> 48).unwrap_or_default();
        (digest(user), digest(&with_general_ids(path)))
    }

    /// Changes the state of a client. `change` returns whether the refusal counts.
    fn count(
        &mut self,
        source: IpAddr,
        at: Timestamp,
        change: impl FnOnce(&mut WebClient) -> bool,
    ) -> Option<u8> {
        let client = self.web_client((source, None), at)?;
        let before = client.logged.as_logins();
        change(client)
            .then(|| u8::try_from(client.logged.as_logins().saturating_sub(before)).unwrap_or(u8::MAX))
    }
}

/// Whether a request fetches a login form.
pub(super) fn is_form_request(request: &LoggedRequest<'_>) -> bool {
    *request.method == *b"GET" && is_login_page(path_of(&request.target))
}

/// Whether a request is for a page. Images and scripts have a dot in their names.
pub(super) fn is_page(target: &[u8]) -> bool {
    !path_of(target).rsplit(|byte| *byte == b'/').next().unwrap_or_default().contains(&b'.')
}
