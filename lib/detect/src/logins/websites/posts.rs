//! Chooses the class of each login in an access log for the balance of its source.

use super::{
    LoginHistory, MIN_OTHER_PAGES,
    lines::{is_form_request, is_page},
    login_answers::Answer,
    redirects::{Redirects, names_failure},
};
use crate::{
    account_name::{AccountName, stored_digest},
    logs::{POSSIBLE_USER, is_login_page},
    pace::{Allowance, Timer},
    web::path_of,
};
use netguard_core::{
    balance::{Class, NO_ACCOUNT, UNCLEAR_POSTS},
    logs::{KnownLogin, LoggedRequest, Meaning},
    time::Timestamp,
    web::with_general_ids,
};
use std::{net::IpAddr, time::Duration};

/// Monitors log in at most this often, and may be ahead by a few logins.
const MONITORING: Duration = Duration::from_secs(25);
const MONITORING_LEAD: Duration = Duration::from_secs(150);
const SHORTEST_TIMER: Duration = Duration::from_secs(55);
/// A response is the form again if it is longer by at most a message and a user name. Shorter forms are stubs.
const MAX_MESSAGE_BYTES: u64 = 512;
const MIN_FORM_BYTES: u64 = 600;

/// How a request shows that a login was refused.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Refusal {
    #[default]
    Certain,
    /// A refusal of HTTP Basic, which is classified like those of other services.
    Basic,
    /// Only an accepted request to the same application shows that it was none.
    Pending,
    /// The response is as long as the form.
    SameForm,
    /// A redirect has led back to the form.
    Returned,
    /// A right password may get the same response.
    Unclear,
    /// Only the application's own log says whether it was one.
    Shown,
}

#[derive(Debug, Default)]
pub(super) struct Posts {
    /// Refusals less logins. A login is reported only while there are some.
    unanswered: u8,
    /// The digest of the path of the last login, and its site if the catalogue has it.
    path: u32,
    site: Option<u32>,
    /// The digest of its method and its whole target.
    target: u32,
    last: Refusal,
    /// Whether a likely login was reported since then.
    is_explained: bool,
    /// Number of pages since the last refusal.
    pages: u8,
    /// The digest of the path, and the length, of the form that the client has loaded last.
    form: Option<(u32, Option<u64>)>,
    unclear: Allowance,
    redirects: Redirects,
    timer: Timer,
    /// The latest accounts that were accepted.
    accounts: [u32; 4],
}

pub(super) fn has_user(request: &LoggedRequest<'_>) -> bool {
    !request.user.is_empty() && *request.user != *POSSIBLE_USER
}

/// Returns the refusal that a request shows by itself.
fn refusal_in(request: &LoggedRequest<'_>, meaning: Option<Meaning>) -> Option<Refusal> {
    let is_post = *request.method == *b"POST";
    match meaning {
        Some(Meaning::Refused) => Some(Refusal::Certain),
        Some(Meaning::Pending) => Some(Refusal::Pending),
        Some(Meaning::Unclear) => Some(Refusal::Unclear),
        Some(Meaning::Shown) => Some(Refusal::Shown),
        Some(_) => None,
        None if is_post && matches!(request.status, 401 | 403) && is_login_page(path_of(&request.target)) => {
            Some(Refusal::Certain)
        }
        None if request.status == 401 => has_user(request).then_some(Refusal::Basic),
        None => (Answer::of(request, None) == Some(Answer::Unclear)).then_some(Refusal::Unclear),
    }
}

/// Whether a request is a login with a redirect that may follow a wrong password as well as a right one.
fn is_redirected(request: &LoggedRequest<'_>, meaning: Option<Meaning>) -> bool {
    matches!(request.status, 302 | 303)
        && meaning.map_or_else(|| Answer::of(request, None).is_some(), |it| it == Meaning::Unclear)
}

fn path_digest(request: &LoggedRequest<'_>) -> u32 {
    stored_digest(&with_general_ids(path_of(&request.target)))
}

fn target_digest(request: &LoggedRequest<'_>) -> u32 {
    stored_digest(
        &[&*request.method, &with_general_ids(path_of(&request.target)), query_of(request)].concat(),
    )
}

fn query_of<'a>(request: &'a LoggedRequest<'_>) -> &'a [u8] {
    request.target.get(path_of(&request.target).len()..).unwrap_or_default()
}

/// Identifies an application at one virtual host. Another one may answer every path with 200.
fn site_digest(known: KnownLogin, request: &LoggedRequest<'_>) -> u32 {
    stored_digest(&[known.application.as_bytes(), &request.host].concat())
}

impl LoginHistory {
    /// Returns the class and the account of a request that is a login.
    pub fn classify_login(&mut self, request: &LoggedRequest<'_>, at: Timestamp) -> Option<(Class, u32)> {
        let (key, catalogued) = ((request.source, None), self.catalogued);
        self.learn_password(request, at);
        if !request.may_be_login() {
            let posts = &mut self.websites.get_mut(self.websites.find(&key)?)?.posts;
            return posts.on_other(request, catalogued.find(request), at);
        }
        let known = self.known_login(request, at);
        let meaning = known.map(|known| known.meaning);
        let (refusal, is_redirected) = (refusal_in(request, meaning), is_redirected(request, meaning));
        if refusal.is_none() && !is_redirected {
            return self.websites.get_mut(self.websites.find(&key)?)?.posts.on_other(request, known, at);
        }
        let is_retry = refusal == Some(Refusal::Basic) && !self.has_old_web_password(request, at);
        let posts = &mut self.web_client(key, at)?.posts;
        let is_too_frequent = is_redirected && posts.redirects.add(at);
        let Some(refusal) = refusal.or(is_too_frequent.then_some(Refusal::Unclear)) else {
            return posts.on_redirected(request);
        };
        if !is_redirected {
            // This site has another response for refusals.
            posts.redirects = Redirects::default();
        }
        (posts.path, posts.target) = (path_digest(request), target_digest(request));
        posts.site = known.map(|known| site_digest(known, request));
        let is_same_form = refusal == Refusal::Unclear && known.is_none() && posts.is_form_again(request);
        let entry = posts.on_refused(if is_same_form { Refusal::SameForm } else { refusal }, at);
        entry.or_else(|| Some((Class::Retry, AccountName::of(&request.user).filter(|_| is_retry)?.object())))
    }

    /// Returns the class of a refused password that a server may have passed on for one of its users.
    pub fn classify_passed_on(&mut self, source: IpAddr, at: Timestamp) -> Option<(Class, u32)> {
        self.web_client((source, None), at)?.posts.on_refused(Refusal::Unclear, at)
    }
}

impl Posts {
    fn is_form_again(&self, request: &LoggedRequest<'_>) -> bool {
        let form = self.form.and_then(|(_, bytes)| bytes).filter(|bytes| *bytes >= MIN_FORM_BYTES);
        let added = request.bytes.zip(form).and_then(|(bytes, form)| bytes.checked_sub(form));
        added.is_some_and(|added| added <= MAX_MESSAGE_BYTES)
    }

    fn on_refused(&mut self, refusal: Refusal, at: Timestamp) -> Option<(Class, u32)> {
        (self.last, self.pages, self.is_explained) = (refusal, 0, false);
        if refusal == Refusal::Unclear && !self.unclear.is_exceeded(MONITORING, MONITORING_LEAD, at) {
            return None;
        }
        self.unanswered = self.unanswered.saturating_add(1);
        let is_slow = at.since(self.timer.last) >= SHORTEST_TIMER;
        let is_timed = self.timer.is_regular(at) && is_slow && self.unanswered > 2;
        match refusal {
            Refusal::Basic | Refusal::Shown => None,
            Refusal::Unclear => Some((Class::UnclearPost, UNCLEAR_POSTS)),
            _ if is_timed => Some((Class::TimedPost, NO_ACCOUNT)),
            _ => Some((Class::Post, NO_ACCOUNT)),
        }
    }

    /// Notes a redirected login. It is a success at a site that has refused the client in another way.
    fn on_redirected(&mut self, request: &LoggedRequest<'_>) -> Option<(Class, u32)> {
        let path = path_digest(request);
        if self.unanswered == 0 {
            self.path = path;
        }
        let is_accepted = path == self.path && !matches!(self.last, Refusal::Returned | Refusal::Pending);
        is_accepted.then(|| self.on_same_login(request, NO_ACCOUNT))?
    }

    /// Notes a success at the path of the last refusal. With another query, it may be another form that needs no password.
    fn on_same_login(&mut self, request: &LoggedRequest<'_>, account: u32) -> Option<(Class, u32)> {
        if self.last != Refusal::Unclear && target_digest(request) == self.target {
            self.on_accepted(account)
        } else {
            self.on_likely_login()
        }
    }

    /// Notes a request that suggests a login, and that a guesser can send too.
    fn on_likely_login(&mut self) -> Option<(Class, u32)> {
        if self.unanswered == 0 || std::mem::replace(&mut self.is_explained, true) {
            return None;
        }
        // Posts that may have been accepted need no allowance.
        Some(if self.last == Refusal::Unclear {
            (Class::Login, UNCLEAR_POSTS)
        } else {
            (Class::LikelyLogin, NO_ACCOUNT)
        })
    }

    fn on_other(
        &mut self,
        request: &LoggedRequest<'_>,
        known: Option<KnownLogin>,
        at: Timestamp,
    ) -> Option<(Class, u32)> {
        let follows_redirect = self.redirects.follow(at);
        match known {
            Some(KnownLogin { meaning: Meaning::RefusedBefore, .. }) => {
                return follows_redirect.then(|| self.on_refused(Refusal::Returned, at))?;
            }
            Some(KnownLogin { meaning: Meaning::Ignored, .. }) => return None,
            Some(known @ KnownLogin { meaning: Meaning::Accepted, .. })
                if self.site == Some(site_digest(known, request)) =>
            {
                return self.on_accepted(NO_ACCOUNT);
            }
            Some(KnownLogin { meaning: Meaning::Likely, .. }) => return self.on_likely_login(),
            _ => {}
        }
        let is_served = matches!(request.status, 200..=299);
        if is_served && is_form_request(request) {
            return self.on_form(request, follows_redirect, at);
        }
        if follows_redirect {
            self.redirects.on_target(false);
        }
        if is_served || request.status == 304 {
            self.redirects.forgive();
        }
        if self.unanswered == 0 || !matches!(request.status, 200..=299 | 302..=304) {
            return None;
        }
        let is_other_page = is_served && is_page(&request.target);
        self.pages = self.pages.saturating_add(is_other_page.into());
        // Servers log the user of a post without checking it.
        let is_post = *request.method == *b"POST";
        let user = AccountName::of(&request.user).filter(|_| has_user(request) && !is_post);
        let is_at_login = (is_post || user.is_some()) && path_digest(request) == self.path;
        let is_likely = match self.last {
            Refusal::Certain | Refusal::Basic | Refusal::SameForm if is_at_login => {
                return self.on_same_login(request, user.map_or(NO_ACCOUNT, AccountName::object));
            }
            Refusal::Basic | Refusal::Shown => false,
            Refusal::Certain | Refusal::Pending => self.pages >= MIN_OTHER_PAGES,
            Refusal::SameForm => is_other_page,
            Refusal::Returned => follows_redirect,
            Refusal::Unclear => is_at_login || is_served,
        };
        is_likely.then(|| self.on_likely_login())?
    }

    /// Notes that the client has loaded a login page. It may also be the next step, such as `/login/code`.
    fn on_form(
        &mut self,
        request: &LoggedRequest<'_>,
        follows_redirect: bool,
        at: Timestamp,
    ) -> Option<(Class, u32)> {
        let path = path_digest(request);
        if !follows_redirect {
            self.form = Some((path, request.bytes));
            return None;
        }
        let is_same_form = path == self.path || self.form.is_some_and(|(form, _)| form == path);
        let is_refused = self.redirects.on_target(is_same_form) || names_failure(&request.target);
        is_refused.then(|| self.on_refused(Refusal::Returned, at))?
    }

    fn on_accepted(&mut self, account: u32) -> Option<(Class, u32)> {
        self.unanswered = self.unanswered.checked_sub(1)?;
        // Each later request of a user to an application would be a further login.
        if self.last == Refusal::Pending {
            self.site = None;
        }
        (self.last, self.is_explained) = (Refusal::Certain, true);
        if account != NO_ACCOUNT && self.accounts.contains(&account) {
            return Some((Class::Login, account));
        }
        self.accounts.rotate_right(1);
        self.accounts[0] = account;
        Some((Class::FirstLogin, account))
    }
}
