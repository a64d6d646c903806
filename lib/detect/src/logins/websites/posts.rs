//! Chooses the class of each login in an access log for the balance of its source.

use super::{
    LoginHistory, MIN_OTHER_PAGES,
    lines::{is_page, prepares_login},
    login_answers::{Answer, is_remote_call},
};
use crate::{
    account_name::{AccountName, stored_digest},
    logs::{POSSIBLE_USER, is_login_page},
    pace::{Allowance, Timer},
    web::path_of,
};
use memchr::memmem;
use netguard_core::{
    balance::{Class, NO_ACCOUNT},
    logs::LoggedRequest,
    time::Timestamp,
};
use std::time::Duration;

/// Monitors log in at most this often, and may be ahead by a few logins.
const MONITORING: Duration = Duration::from_secs(25);
const MONITORING_LEAD: Duration = Duration::from_secs(150);
const SHORTEST_TIMER: Duration = Duration::from_secs(55);
/// Logins that are redirected, and after which nothing is served, may come at this pace. A class may be ahead by 60.
const REDIRECTED: Duration = Duration::from_secs(5);
const REDIRECTED_LEAD: Duration = Duration::from_secs(300);

#[derive(Debug, Default)]
pub(super) struct Posts {
    /// Refusals less logins. A login is reported only while there are some.
    unanswered: u8,
    /// The digest of the path with the last refusal.
    path: u32,
    /// Number of pages since then.
    pages: u8,
    is_unclear: bool,
    unclear: Allowance,
    redirects: Allowance,
    timer: Timer,
    /// The latest accounts that were accepted.
    accounts: [u32; 4],
}

/// Returns what the answer to a post means, if it is known to be a login.
fn answer_to_post(request: &LoggedRequest<'_>) -> Option<Answer> {
    if *request.method != *b"POST" || is_remote_call(request) {
        return None;
    }
    if matches!(request.status, 401 | 403) && is_login_page(path_of(&request.target)) {
        return Some(Answer::Refused);
    }
    Answer::of(request).filter(|_| *request.user != *POSSIBLE_USER || request.status != 401)
}

/// The forms of Laravel, Symfony and Spring redirect after every password.
fn may_refuse_by_redirect(request: &LoggedRequest<'_>) -> bool {
    matches!(request.status, 302 | 303) && memmem::find(&request.target, b"wp-login.php").is_none()
}

fn path_digest(request: &LoggedRequest<'_>) -> u32 {
    stored_digest(path_of(&request.target))
}

impl LoginHistory {
    /// Returns the class and the account of a request that is a login.
    pub fn classify_login(&mut self, request: &LoggedRequest<'_>, at: Timestamp) -> Option<(Class, u32)> {
        let key = (request.source, None);
        let answer = match answer_to_post(request) {
            Some(Answer::Accepted) if may_refuse_by_redirect(request) => {
                let redirects = &mut self.web_client(key, at)?.posts.redirects;
                redirects.is_exceeded(REDIRECTED, REDIRECTED_LEAD, at).then_some(Answer::Unclear)
            }
            Some(Answer::Accepted) => None,
            answer => answer,
        };
        let has_user = !request.user.is_empty() && *request.user != *POSSIBLE_USER;
        if answer.is_some() || request.status == 401 && has_user {
            let posts = &mut self.web_client(key, at)?.posts;
            posts.path = path_digest(request);
            if !may_refuse_by_redirect(request) {
                // This site has another answer for refusals.
                posts.redirects = Allowance::default();
            }
            return Some((posts.on_refused(answer, at)?, NO_ACCOUNT));
        }
        let slot = self.websites.find(&key)?;
        let account = AccountName::of(&request.user).filter(|_| has_user && *request.method != *b"POST");
        self.websites.get_mut(slot)?.posts.on_other(request, account.map_or(NO_ACCOUNT, AccountName::object))
    }
}

impl Posts {
    /// Without an answer it is a refusal of HTTP Basic, which is classified like those of other services.
    fn on_refused(&mut self, answer: Option<Answer>, at: Timestamp) -> Option<Class> {
        let has_browsed = std::mem::take(&mut self.pages) >= MIN_OTHER_PAGES;
        self.is_unclear = answer == Some(Answer::Unclear);
        if self.is_unclear && !self.unclear.is_exceeded(MONITORING, MONITORING_LEAD, at) {
            return None;
        }
        self.unanswered = self.unanswered.saturating_add(1);
        let is_slow = at.since(self.timer.last) >= SHORTEST_TIMER;
        let is_timed = self.timer.is_regular(at) && is_slow && self.unanswered > 2;
        answer.map(|_| match (self.is_unclear || has_browsed, is_timed) {
            (true, _) => Class::UnclearPost,
            (false, true) => Class::TimedPost,
            (false, false) => Class::Post,
        })
    }

    fn on_other(&mut self, request: &LoggedRequest<'_>, account: u32) -> Option<(Class, u32)> {
        let is_elsewhere = matches!(request.status, 200..=299) && !prepares_login(request);
        if is_elsewhere || request.status == 304 {
            self.redirects = Allowance::default();
        }
        if self.unanswered == 0 || !matches!(request.status, 200..=299 | 302..=304) {
            return None;
        }
        self.pages = self.pages.saturating_add((is_elsewhere && is_page(&request.target)).into());
        // WordPress redirects after its other forms whatever they contain, and servers log a user without checking it.
        let is_post =
            *request.method == *b"POST" && memmem::find(&request.target, b"wp-login.php?action=").is_none();
        let is_accepted = (is_post || account != NO_ACCOUNT) && path_digest(request) == self.path;
        if !(is_accepted || self.is_unclear && is_elsewhere) {
            return None;
        }
        self.is_unclear = false;
        self.unanswered -= 1;
        if account != NO_ACCOUNT && self.accounts.contains(&account) {
            return Some((Class::Login, account));
        }
        self.accounts.rotate_right(1);
        self.accounts[0] = account;
        Some((Class::FirstLogin, account))
    }
}
