//! Distinguishes visitors of websites from strangers that probe them.

use super::{MAX_STRANGERS, Standings, Stranger, day_of};
use crate::{
    logs::{LogFinding, is_login_page},
    web::{AttackDetector, HttpRequest, ListedWord, PAGE_PARTS, path_of},
};
use memchr::memmem;
use netguard_core::{
    logs::LoggedRequest,
    net::Publisher,
    standing::{Standing, holder},
    time::Timestamp,
    web::Attack,
};
use std::time::Duration;

/// Most scripts and listed words that are remembered as served, at some 30 bytes each.
pub(super) const MAX_SERVED: usize = 16_384;
/// Successful requests or connections that make a program a visitor.
pub(crate) const VISITOR_FROM: u8 = 20;
const DAY: Duration = Duration::from_secs(86_400);
/// Redirects in a row that lead a client to a page: to HTTPS, to `www`, and to a slash at the end.
const MAX_REDIRECTS: u8 = 3;
/// Guessers post to `xmlrpc.php` faster than this, and apps poll more slowly.
const CALLS_WITHIN: Duration = Duration::from_secs(10);
/// Parts of the user agents of WordPress's own programs, which repeat calls.
const WORDPRESS_APPS: [&[u8]; 3] = [b"wp-android", b"wp-iphone", b"Jetpack"];
const SCRIPTS: [&[u8]; 7] = [b".php", b".php7", b".phtml", b".asp", b".aspx", b".jsp", b".cgi"];

/// The latest requests of a stranger.
#[derive(Debug, Default)]
pub(super) struct Requests {
    successes: u8,
    /// Since its last success.
    redirects: u8,
    probes: u8,
    probed_at: Timestamp,
    /// The length of the answer to its last post to `xmlrpc.php`, and its time.
    last_call: Option<(u64, Timestamp)>,
}

/// Whether a request has loaded an image, a style or a script for a page, as only browsers do.
#[must_use]
pub fn is_page_part(request: &LoggedRequest<'_>) -> bool {
    is_success(request)
        && request.referrer.starts_with(b"http")
        && PAGE_PARTS.iter().any(|end| path_of(&request.target).ends_with(end))
}

const fn is_success(request: &LoggedRequest<'_>) -> bool {
    matches!(request.status, 200..=299 | 304)
}

/// Returns a digest of the path of a script or a dot file, where web shells and secrets are sought. Crawlers follow dead
/// links to deeper ones.
fn script(path: &[u8]) -> Option<u64> {
    let name = path.rsplit(|byte| *byte == b'/').next()?;
    let is_script = name.starts_with(b".") || SCRIPTS.iter().any(|end| name.ends_with(end));
    let is_near_top = || {
        path.starts_with(b"/wp-") || path.split(|byte| *byte == b'/').filter(|it| !it.is_empty()).count() <= 2
    };
    (is_script && is_near_top())
        .then(|| AttackDetector::path_hash(&HttpRequest { target: path, ..HttpRequest::default() }))
}

impl Standings {
    /// Learns from a request. `found` is what else was found in it. Returns what it counts as under the strict thresholds.
    pub fn on_request(
        &mut self,
        request: &LoggedRequest<'_>,
        found: Option<&mut LogFinding>,
        at: Timestamp,
    ) -> Option<LogFinding> {
        let (source, path) = (holder(request.source), path_of(&request.target));
        let (word, script) = (ListedWord::find(path), script(path));
        let is_post = *request.method == *b"POST";
        let is_call = is_post && request.target.ends_with(b"/xmlrpc.php");
        // Guessers get 200 from logins too.
        let is_good = found.is_none() && is_success(request) && !is_call;
        for digest in word.map(|it| it.digest).into_iter().chain(script).filter(|_| is_good) {
            self.served.renew(digest, MAX_SERVED, || ());
        }
        let is_served = |digest: &u64| self.served.find(digest).is_some();
        let served_word = word.map(|it| it.digest).filter(is_served);
        let missing_script = script.filter(|it| !is_served(it));
        if self.of(source, at) >= Standing::Visitor {
            // The pages of an application that a visitor uses may all be missing at once.
            if let (Some(LogFinding::Attacks { page, .. }), Some(word)) = (found, served_word) {
                *page = word;
            }
            if is_good {
                self.add_visit(source, day_of(at));
            }
            return None;
        }
        if Publisher::of(source).is_some() {
            return None;
        }
        let Stranger { requests: own, posts, .. } =
            self.strangers.renew(source, MAX_STRANGERS, Stranger::default)?;
        if let Some(path) =
            posts.add(request, found.is_some(), at).filter(|path| self.served.find(&!path).is_none())
        {
            self.served.renew(!path, MAX_SERVED, || ());
            return Some(LogFinding::UnknownLogin);
        }
        if is_good {
            own.redirects = 0;
            own.successes = own.successes.saturating_add((!is_post || !is_login_page(path)).into());
            if at.since(own.probed_at) >= DAY
                && (own.successes >= VISITOR_FROM || is_page_part(request))
                && !self.is_forgotten(source, at)
            {
                self.add_visit(source, day_of(at));
            }
            return None;
        }
        let is_redirect = matches!(request.status, 301 | 302 | 308);
        own.redirects = own.redirects.saturating_add(is_redirect.into());
        let is_led_away = is_redirect && own.redirects > MAX_REDIRECTS;
        let each = at.as_secs() << 8 | u64::from(own.probes);
        let by_word = word.filter(|it| it.is_deep).map_or(each, |it| it.digest);
        let probe = match found.as_deref() {
            // A search for the text of an attack has several pages of results.
            Some(LogFinding::Attacks { attacks, request: digest, .. }) if !attacks.has(Attack::Scan) => {
                Some(if is_success(request) { *digest } else { each })
            }
            Some(LogFinding::Attacks { .. }) => served_word.or(Some(by_word)),
            _ if is_call && own.repeats_call(request, at) => Some(each),
            // 302 leads to the login of an application that exists.
            _ => (is_led_away && request.status != 302 && word.is_some() && served_word.is_none())
                .then_some(by_word),
        };
        if probe.is_some() {
            (own.probes, own.probed_at) = (own.probes.wrapping_add(1), at);
        }
        let is_missing = matches!(&*request.method, b"GET" | b"HEAD" | b"POST")
            && request.user.is_empty()
            && (is_led_away || matches!(request.status, 400 | 403..=410 | 444));
        let script = missing_script.filter(|_| is_missing);
        (probe.is_some() || script.is_some()).then_some(LogFinding::Strict { probe, script })
    }
}

impl Requests {
    /// Whether a post to `xmlrpc.php` got the same answer as the one just before.
    fn repeats_call(&mut self, request: &LoggedRequest<'_>, at: Timestamp) -> bool {
        let last = std::mem::replace(&mut self.last_call, request.bytes.map(|bytes| (bytes, at)));
        last.is_some_and(|(bytes, then)| Some(bytes) == request.bytes && at.since(then) < CALLS_WITHIN)
            && WORDPRESS_APPS.iter().all(|app| memmem::find(&request.agent, app).is_none())
    }
}
