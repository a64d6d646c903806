//! Finds guesses among logins that are not refused with 401 or 403, or whose credentials a log does not show.
//!
//! Such an answer is ambiguous, so only a run of them counts. Where it may as well be a success, the run must also be
//! faster than people and monitors are.

use crate::{
    logs::{POSSIBLE_USER, is_login_page},
    web::path_of,
};
use netguard_core::{
    logs::{LoggedRequest, Meaning},
    time::Timestamp,
};
use std::time::Duration;

/// Refusals in a row that do not count: a typing error, and the prompt for a second factor.
const TOLERATED_REFUSALS: u8 = 2;
/// Unclear answers that do not count: this number at once, and one more after each interval.
const TOLERATED_UNCLEAR: u32 = 5;
const UNCLEAR_INTERVAL: Duration = Duration::from_secs(2);

/// What the answer to a login means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Answer {
    Accepted,
    Refused,
    /// A right password, or none, may get the same answer.
    Unclear,
}

impl Answer {
    /// Returns `None` for a request that is no such login. `meaning` is what the catalogue says about it.
    pub(super) fn of(request: &LoggedRequest<'_>, meaning: Option<Meaning>) -> Option<Self> {
        match meaning {
            Some(Meaning::Accepted | Meaning::Likely) => return Some(Self::Accepted),
            Some(Meaning::Refused | Meaning::RefusedOrExpired) => return Some(Self::Refused),
            Some(Meaning::Pending | Meaning::Unclear | Meaning::Shown) => return Some(Self::Unclear),
            Some(Meaning::RefusedBefore | Meaning::Ignored) => return None,
            None => {}
        }
        if *request.user == *POSSIBLE_USER && request.status == 401 {
            return Some(Self::Unclear);
        }
        if *request.method != *b"POST" {
            return None;
        }
        let path = path_of(&request.target);
        match request.status {
            301..=303 if is_login_page(path) => Some(Self::Accepted),
            200 if is_login_page(path) && is_form(path) => Some(Self::Unclear),
            400 | 422 if is_login_page(path) => Some(Self::Unclear),
            _ => None,
        }
    }
}

/// Whether a login page is one for browsers. An API answers the right password with 200.
fn is_form(path: &[u8]) -> bool {
    let is_of_api = |name: &str| {
        let is_version = name.strip_prefix('v').is_some_and(|number| number.parse::<u8>().is_ok());
        is_version || ["api", "rest", "json", "auth", "prelogin"].iter().any(|word| name.contains(word))
    };
    !String::from_utf8_lossy(path).to_ascii_lowercase().split('/').any(is_of_api)
}

/// The latest answers to one client.
#[derive(Debug, Default)]
pub(super) struct AnswerRun {
    refusals: u8,
    /// The digest of the path with the unclear answers.
    path: u16,
    /// One [`UNCLEAR_INTERVAL`] for each of them, less the time that has passed.
    excess: Duration,
    unclear_at: Timestamp,
}

impl AnswerRun {
    /// Adds an answer with the digest of its path. Returns whether it counts as a guess.
    pub(super) fn is_guess(&mut self, answer: Answer, path: u16, at: Timestamp) -> bool {
        match answer {
            Answer::Accepted => {
                *self = Self::default();
                false
            }
            Answer::Refused => {
                self.refusals = self.refusals.saturating_add(1);
                self.refusals > TOLERATED_REFUSALS
            }
            Answer::Unclear => {
                let tolerated = UNCLEAR_INTERVAL * TOLERATED_UNCLEAR;
                let before = if path == self.path { self.excess } else { Duration::ZERO };
                let left = before.saturating_sub(at.since(self.unclear_at)).min(tolerated);
                (self.path, self.excess, self.unclear_at) = (path, left + UNCLEAR_INTERVAL, at);
                self.excess > tolerated
            }
        }
    }

    /// Records a successful request for something else, which suggests that the unclear answers were no refusals.
    pub(super) fn on_other_success(&mut self) {
        self.excess = Duration::ZERO;
    }
}

#[cfg(test)]
mod tests {
    use super::{super::LoginHistory, *};

    /// Repeats requests such as `POST /login 200 5` thirty times, and returns the number of guesses.
    fn guesses(requests: &str, seconds_between: u64) -> usize {
        let (mut clients, mut guesses) = (LoginHistory::new(1), 0);
        clients.set_known_logins(netguard_applications::Catalogue::built_in());
        for round in 0..30 {
            for request in requests.split(", ") {
                let words: Vec<&str> = request.split(' ').collect();
                let request = LoggedRequest {
                    method: words[0].as_bytes().into(),
                    target: words[1].as_bytes().into(),
                    status: words[2].parse().unwrap(),
                    bytes: words.get(3).map(|bytes| bytes.parse().unwrap()),
                    ..LoggedRequest::of([203, 0, 113, 7].into())
                };
                let at = Timestamp::from_secs(1_800_000_000 + round * seconds_between);
                guesses += usize::from(clients.on_access_line(&request, at).is_some());
            }
        }
        guesses
    }

    #[test]
    fn guesses_at_wordpress_and_vaultwarden_count_at_any_pace() {
        for requests in [
            "POST /wp-login.php 200",
            "GET /blog/wp-login.php 200, POST //blog/wp-login.php/x?action=y 200",
            "POST /identity/accounts/prelogin 200, POST /identity/connect/token 400 330",
            "POST /vault/identity/connect/token/ 429",
            "POST /admin 401",
        ] {
            assert_eq!([0, 600].map(|seconds| guesses(requests, seconds)), [28, 28], "{requests}");
        }
    }

    #[test]
    fn unclear_answers_count_only_if_they_come_fast() {
        for requests in [
            "GET /user/login 200, POST /user/login 200",
            "POST /users/sign_in 422",
            "POST /api/login 400",
            "POST /identity/connect/token 400 1900",
            "POST //xmlrpc.php 200",
        ] {
            assert_eq!([0, 2].map(|seconds| guesses(requests, seconds)), [25, 0], "{requests}");
        }
    }

    #[test]
    fn users_and_their_programs_guess_nothing() {
        for requests in [
            "POST /wp-login.php 200, POST /wp-login.php 200, POST /wp-login.php 302",
            "POST /wp-login.php 200, GET /a 200, GET /b 200, GET /c 200",
            "POST /wp-admin/admin-ajax.php 200",
            "POST /identity/connect/token 400 25",
            "POST /identity/connect/token 401 330",
            "POST /identity/connect/token 400 330, POST /identity/connect/token 200",
            "POST /login 200, GET /orders.json 200",
            "POST /api/login 200",
            "POST /api/login 400, POST /api/login 200",
            "POST /Users/AuthenticateByName 200",
            "POST /oauth/token 400",
        ] {
            assert_eq!(guesses(requests, 0), 0, "{requests}");
        }
    }
}
