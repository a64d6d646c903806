//! Distinguishes visitors of websites from strangers that probe them.

use super::{
    LastVisit, MAX_STRANGERS, Sender, Standings, Stranger, day_of,
    sites::{Site, page_length},
};
use crate::{
    logs::{LogFinding, http_request, is_login_page},
    web::{HttpRequest, PAGE_PARTS, path_of},
};
use netguard_attacks::{ListedWord, SoughtPath, digest, is_literal, leaves_directory, segments};
use netguard_core::{
    balance::Class,
    logs::LoggedRequest,
    net::{Publisher, is_public},
    standing::{Standing, holder},
    time::Timestamp,
    web::Attack,
};
use std::time::Duration;

/// Most owners of files and reported logins, at some 30 bytes each.
pub(super) const MAX_SERVED: usize = 16_384;
/// Successful requests or connections that make a program a visitor.
pub(crate) const VISITOR_FROM: u8 = 20;
const TEMPLATES: [&[u8]; 4] = [b".example", b".sample", b".dist", b".template"];
pub(super) const DAY: Duration = Duration::from_secs(86_400);

/// Whether a request has loaded an image, a style or a script for a page, as only browsers do.
#[must_use]
pub fn is_page_part(request: &LoggedRequest<'_>) -> bool {
    is_success(request) && request.referrer.starts_with(b"http") && has_name_of_page_part(request)
}

fn has_name_of_page_part(request: &LoggedRequest<'_>) -> bool {
    PAGE_PARTS.iter().any(|end| path_of(&request.target).ends_with(end))
}

const fn is_success(request: &LoggedRequest<'_>) -> bool {
    matches!(request.status, 200..=299 | 304)
}

fn is_call(request: &LoggedRequest<'_>) -> bool {
    *request.method == *b"POST" && path_of(&request.target).ends_with(b"/xmlrpc.php") && request.status < 500
}

/// A request with what is known about its path and its client.
struct Visit<'a> {
    request: &'a LoggedRequest<'a>,
    path: SoughtPath,
    log: usize,
    site: Site,
    standing: Standing,
    at: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Answer {
    Served,
    Missing,
    /// The client has got the same page for other paths, but the site is not known to do that.
    LikelyMissing,
    /// An error of the server, at a path that it has never served.
    Failed,
    /// Any other error, or a refusal of something that the server has.
    Other,
}

impl Standings {
    /// Learns from a request in the log with this number. `found` is what else was found in it. Returns what it adds to that.
    pub fn on_request(
        &mut self,
        request: &LoggedRequest<'_>,
        log: usize,
        found: Option<&mut LogFinding>,
        at: Timestamp,
    ) -> Option<LogFinding> {
        if !request.agent.is_empty() {
            self.sites.add_agent(log);
        }
        let path = SoughtPath::of(path_of(&request.target));
        let visit = Visit {
            request,
            path,
            log,
            site: self.sites.site(request, log),
            standing: self.of(request.source, at),
            at,
        };
        let before = found.as_deref().copied();
        // The pages of an application that a visitor uses may all be missing at once.
        if let (Some(LogFinding::Attacks { page, .. }), Some(application)) = (found, path.application)
            && visit.standing >= Standing::Visitor
            && self.sites.has_served(visit.site, application)
        {
            *page = application;
        }
        if self.posts_to_unknown_login(&visit, before.is_some()) {
            return Some(LogFinding::UnknownLogin);
        }
        let entry = self.classify(&visit, before);
        // A post to xmlrpc.php is a guess, even if a foreign page has caused it.
        let entry = entry.filter(|_| is_call(request) || self.sender_of(request, log, at) != Sender::Reader);
        self.note_inside_source(&visit, before.is_some() || entry.is_some());
        let (class, object) = entry?;
        Some(LogFinding::Entry { class, object: (object & 0xffff_ffff) as u32 })
    }

    /// Counts a request as served if the website has answered it, also with a redirect.
    fn note_inside_source(&mut self, visit: &Visit<'_>, has_evidence: bool) {
        let Visit { request, path, at, .. } = *visit;
        if is_public(request.source) {
            return;
        }
        let is_answered = is_success(request) || request.status < 400 && path.is_ordinary();
        if has_evidence || !is_answered {
            self.inside.add_failure(request.source, at);
        } else if !self.is_forgotten(request.source, at) {
            self.inside.add_success(request.source, at);
        }
    }

    fn client(&mut self, visit: &Visit<'_>) -> Option<&mut Stranger> {
        self.strangers.renew(holder(visit.request.source), MAX_STRANGERS, Stranger::default)
    }

    fn posts_to_unknown_login(&mut self, visit: &Visit<'_>, has_evidence: bool) -> bool {
        if visit.standing > Standing::Stranger {
            return false;
        }
        let path =
            self.client(visit).and_then(|client| client.posts.add(visit.request, has_evidence, visit.at));
        let new = path.filter(|path| {
            self.served.find(&!path).is_none()
                && Publisher::of(visit.request.source).is_none()
                && self.catalogued.find(visit.request).is_none()
        });
        new.and_then(|path| self.served.renew(!path, MAX_SERVED, || ())).is_some()
    }

    fn classify(&mut self, visit: &Visit<'_>, found: Option<LogFinding>) -> Option<(Class, u64)> {
        let Visit { request, path, at, .. } = *visit;
        if let Some(LogFinding::Attacks { attacks, request: text, .. }) = found {
            if attacks.iter().any(|attack| attack != Attack::Scan) {
                return self.on_exploit(visit, text);
            }
            // Without a listed word, the user agent is that of a scanner.
            if path.word.is_none_or(ListedWord::is_secret_of_site) {
                self.learn_answer_to_secret(visit);
                let is_probe = self.is_probe(visit);
                return self.on_secret(visit, path.digest, is_probe);
            }
        }
        if is_call(request) {
            return Some((self.client(visit)?.probes.on_call(request, at)?, 0));
        }
        if *request.method == *b"POST" && is_login_page(path_of(&request.target)) {
            // Guessers load the form before each try.
            self.client(visit)?.successes = 0;
        }
        match self.answer(visit) {
            // Guessers get 200 from logins too.
            Answer::Served if found.is_none() => {
                self.add_success(visit);
                None
            }
            Answer::Served => {
                self.add_section(visit, found);
                None
            }
            Answer::Other => None,
            // Open tabs and monitors get errors too while a site is down, but only from one application.
            Answer::Failed => self.on_missing(visit).filter(|(class, _)| *class == Class::Application),
            // With these statuses, the site may have the page and require a login.
            Answer::Missing
                if path.is_dangerous(path_of(&request.target))
                    && !matches!(request.status, 302 | 303 | 307 | 401 | 403) =>
            {
                self.on_secret(visit, path.digest, true)
            }
            Answer::Missing => self.on_missing(visit),
            Answer::LikelyMissing => self.on_missing(visit).map(|(class, object)| match class {
                Class::Application | Class::Script => (Class::Doubtful, object),
                _ => (class, object),
            }),
        }
    }

    /// Records that a site has answered a path, unless the request was an attack.
    fn add_section(&mut self, visit: &Visit<'_>, found: Option<LogFinding>) {
        if !matches!(found, Some(LogFinding::Attacks { .. })) && *visit.request.method != *b"OPTIONS" {
            self.sites.add_section(SoughtPath::section(path_of(&visit.request.target)));
        }
    }

    fn learn_answer_to_secret(&mut self, visit: &Visit<'_>) {
        // On a code host, `/ann/.npmrc` may be a repository. At the top, a site offers only templates.
        let is_template = TEMPLATES.iter().any(|end| path_of(&visit.request.target).ends_with(end));
        if visit.standing >= Standing::Visitor
            && visit.path.word.is_some_and(|word| word.directories > 0 || is_template)
            && is_success(visit.request)
        {
            self.add_section(visit, None);
        }
        // An application in a directory may answer all its paths with a real page.
        if visit.path.word.is_some_and(|word| word.directories == 0)
            && is_literal(path_of(&visit.request.target))
            && !visit.request.target.contains(&b'?')
            && let Some(length) = page_length(visit.request)
        {
            self.sites.add_answer_to_secret(visit.site, visit.path.digest, length);
        }
    }

    fn is_default_page(&self, visit: &Visit<'_>) -> bool {
        page_length(visit.request).is_some_and(|length| self.sites.is_default_page(visit.site, length))
    }

    fn answer(&mut self, visit: &Visit<'_>) -> Answer {
        let Visit { request, path, .. } = *visit;
        let is_default_page = self.is_default_page(visit);
        let is_sought = !path.is_ordinary()
            && matches!(&*request.method, b"GET" | b"HEAD" | b"POST")
            && !self.is_on_site(visit, path.digest)
            && (request.user.is_empty()
                || !self.is_owner((request.source, Some(digest(&request.user)), None)));
        if is_success(request) && !is_default_page {
            let is_alike = is_sought
                && self.client(visit).is_some_and(|client| client.probes.gets_one_page(request, &path));
            return if is_alike { Answer::LikelyMissing } else { Answer::Served };
        }
        match request.status {
            200..=410 | 444 if is_sought => Answer::Missing,
            500..=599 if is_sought => Answer::Failed,
            _ => Answer::Other,
        }
    }

    /// Whether the site has a path or an application. Several sites may share a log, so what one of them has served to one
    /// client does not excuse another client's plain 404.
    fn is_on_site(&self, visit: &Visit<'_>, digest: u64) -> bool {
        let is_gone = matches!(visit.request.status, 404 | 410)
            && !visit.request.target.contains(&b'?')
            && visit.standing == Standing::Stranger;
        !is_gone && !self.is_default_page(visit) && self.sites.has_served(visit.site, digest)
    }

    fn on_exploit(&mut self, visit: &Visit<'_>, text: u64) -> Option<(Class, u64)> {
        let is_probe = self.is_probe(visit);
        if is_probe || !is_success(visit.request) || self.is_default_page(visit) {
            return self.on_secret(visit, text, is_probe);
        }
        // A search for the text of an attack has several pages of results.
        if !self.sought.add(visit.request, !text, visit.at) {
            return None;
        }
        if visit.standing >= Standing::Visitor {
            Some((Class::Doubtful, text))
        } else {
            self.on_secret(visit, text, false)
        }
    }

    fn is_probe(&mut self, visit: &Visit<'_>) -> bool {
        self.detector.probe(&http_request(visit.request)).is_some() && !self.may_be_offered(visit)
    }

    /// Whether the answer suggests that the site has such a file, or an API that takes such a text.
    fn may_be_offered(&mut self, visit: &Visit<'_>) -> bool {
        let (request, path) = (http_request(visit.request), path_of(&visit.request.target));
        let is_below = segments(path).nth(1).is_some() && !leaves_directory(path);
        let is_answered = match visit.request.status {
            101 | 200..=299 | 304 => {
                let is_known = visit.path.word.is_some() && self.sites.has_section(SoughtPath::section(path));
                (is_below || is_known) && !self.is_default_page(visit)
            }
            // Many clients send their password only after this answer.
            401 => {
                is_below && segments(path).next().is_some_and(|first| self.sites.has_section(digest(first)))
            }
            _ => false,
        };
        is_answered && self.detector.probe(&HttpRequest { target: b"/", ..request }).is_none()
    }

    /// `is_probe` says that the request has no ordinary use, unlike a search.
    fn on_secret(&mut self, visit: &Visit<'_>, secret: u64, is_probe: bool) -> Option<(Class, u64)> {
        let is_new = self.sought.add(visit.request, secret, visit.at);
        let sender = self.sender_of(visit.request, visit.log, visit.at);
        let client = self.client(visit)?;
        if sender != Sender::Reader {
            client.attacked_at = visit.at;
        }
        let class = client.probes.on_secret(visit.request, is_new, visit.at)?;
        if is_probe && sender == Sender::Program {
            client.unmasked_at = visit.at;
            return Some((Class::Attack, 0));
        }
        Some((class, 0))
    }

    fn on_missing(&mut self, visit: &Visit<'_>) -> Option<(Class, u64)> {
        let Visit { request, path, at, .. } = *visit;
        let text = path_of(&request.target);
        let application = path.application.filter(|application| !self.is_on_site(visit, *application));
        let new_application = application.filter(|application| self.sought.add(request, *application, at));
        // The dead links below one directory, such as a repository that is gone, are one.
        let is_below =
            path.file.is_none() && path.word.is_some_and(|word| word.is_deep && word.directories > 0);
        let sought = path.directory(text).filter(|_| is_below).unwrap_or(path.digest);
        let is_new = self.sought.add(request, sought, at);
        let probes = &mut self.client(visit)?.probes;
        match new_application {
            Some(application) => Some((probes.on_new_application(at), application)),
            None if is_new && (application.is_some() || path.file.is_some()) => {
                Some((probes.on_new_path(&path, request.status, at)?, sought))
            }
            None => Some((application.filter(|_| !is_below).and_then(|_| probes.on_repeat(at))?, 0)),
        }
    }

    fn add_success(&mut self, visit: &Visit<'_>) {
        let Visit { request, path, site, standing, at, .. } = *visit;
        self.add_section(visit, None);
        if !path.is_ordinary() && is_literal(path_of(&request.target)) && *request.method != *b"OPTIONS" {
            path.application
                .into_iter()
                .chain([path.digest])
                .for_each(|served| self.sites.add_served(site, served));
        }
        let Some(client) = self.client(visit) else { return };
        client.probes.add_page(path.digest);
        client.successes = client.successes.saturating_add(1);
        let has_earned = at.since(client.attacked_at) >= DAY
            && (client.successes >= VISITOR_FROM || is_page_part(request));
        let source = holder(request.source);
        if standing >= Standing::Visitor
            || has_earned && !self.is_forgotten(source, at) && Publisher::of(source).is_none()
        {
            // A log without user agents has no referrers either.
            let is_browser = request.referrer.starts_with(b"http")
                || !self.sites.has_agents(visit.log) && has_name_of_page_part(request);
            self.add_visit(source, LastVisit { day: day_of(at), is_browser });
        }
    }
}
