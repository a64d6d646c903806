//! HTTP, as recorded from nginx 1.22.1 with a Basic login before every page.

mod page;
mod request;

use crate::{
    dialogue::{Dialogue, MAX_LINE, Step},
    intent::{log_in, report_harmless},
    wire::{take_line, text},
};
use base64::{Engine as _, prelude::BASE64_STANDARD_NO_PAD};
use netguard_persona::{Observation, Visit};
use page::{Page, SERVER};
use request::Request;
use time::{OffsetDateTime, format_description::well_known::Rfc2822};

/// The size of nginx's buffer for a line.
const MAX_HEADER: usize = 8 << 10;

pub(crate) struct Http {
    visit: Visit,
    /// Whether the client sends clear text to the port of HTTPS.
    lacks_tls: bool,
    /// The request whose headers are arriving.
    request: Option<Request>,
    /// Whether the last request line began with `HEAD`, also if it was malformed.
    omits_page: bool,
    body: Body,
}

/// The body of the request that was answered last.
#[derive(Default)]
struct Body {
    /// The bytes up to its end, or to the end of its chunk.
    remaining: usize,
    has_chunks: bool,
    is_reported: bool,
    /// Whether the connection ends after it.
    is_last: bool,
}

impl Http {
    pub(crate) fn new(visit: Visit, lacks_tls: bool) -> Self {
        Self { visit, lacks_tls, request: None, omits_page: false, body: Body::default() }
    }

    fn skip_body(&mut self, input: &mut &[u8]) -> Option<Step> {
        if self.body.remaining == 0 {
            let size = text(take_line(input, MAX_HEADER)?.unwrap_or_default());
            let Ok(size) = usize::from_str_radix(size.split(';').next()?, 16) else {
                return Some(Step::last([]));
            };
            self.body.has_chunks = size > 0;
            self.body.remaining = if size > 0 { size.saturating_add(2) } else { 0 };
        } else {
            let bytes = input.split_off(..self.body.remaining.min(input.len()))?;
            self.body.remaining -= bytes.len();
            if !std::mem::replace(&mut self.body.is_reported, true) {
                report_harmless(&self.visit, "", &text(bytes));
            }
        }
        Some(Step::default().last_if(self.body.is_last && self.body.remaining == 0))
    }

    /// Reads a line of a request's head, and returns whether it was the last.
    fn read_head(&mut self, input: &mut &[u8]) -> Option<Result<bool, Page>> {
        let Some(request) = &mut self.request else { return self.read_request_line(input) };
        let limit = MAX_HEADER.min(MAX_LINE.saturating_sub(request.head.len()));
        let Ok(line) = take_line(input, limit)? else { return Some(Err(Page::LONG_HEADER)) };
        let mut name = line.iter().take_while(|byte| **byte != b':');
        if line.contains(&0) || line.starts_with(b":") || name.any(|byte| *byte <= b' ') {
            return Some(Err(Page::BAD_REQUEST));
        }
        request.head.extend([&text(line), "\n"]);
        Some(Ok(line.is_empty()))
    }

    fn read_request_line(&mut self, input: &mut &[u8]) -> Option<Result<bool, Page>> {
        self.omits_page = input.starts_with(b"HEAD ");
        // A bad method is refused before its line is complete.
        match input.iter().enumerate().find(|(_, byte)| !matches!(byte, b'A'..=b'Z' | b'_' | b'-')) {
            Some((0, b'\r' | b'\n')) => return input.split_off_first().map(|_| Ok(false)),
            Some((1.., b' ')) | None => {}
            Some(_) => return Some(Err(Page::BAD_REQUEST)),
        }
        let Ok(line) = take_line(input, MAX_HEADER)? else { return Some(Err(Page::LONG_TARGET)) };
        Some(Request::new(&text(line)).map(|request| self.request.insert(request).version.is_none()))
    }

    fn report(&self, request: &Request, body: &[u8], harmless: bool) {
        if let Some(agent) = request.header("user-agent") {
            self.visit.report(Observation::Client { version: agent.to_owned() });
        }
        let (host, path) = request.host_and_path();
        let line = format!("{} {host}{path}", request.method);
        self.visit.report(Observation::Request {
            line,
            content: request.head.clone() + &text(body),
            harmless,
        });
    }

    /// Reports a complete request and then its login, and selects its page. `rest` follows its head.
    fn serve(&mut self, request: &Request, rest: &[u8]) -> Page {
        let remaining = request.body_length().unwrap_or_default();
        let start = rest.get(..remaining).unwrap_or(rest);
        let has_chunks = request.header("transfer-encoding").is_some();
        self.body = Body { remaining, has_chunks, is_reported: !start.is_empty(), is_last: false };
        self.report(request, start, self.lacks_tls || request.is_harmless());
        let is_accepted = self.authorise(request) == Some(true);
        request.refusal().unwrap_or(match request.host_and_path().1 {
            _ if self.lacks_tls => Page::WITHOUT_TLS,
            _ if !is_accepted => Page::UNAUTHORIZED,
            "/" => Page::INDEX,
            _ => Page::NOT_FOUND,
        })
    }

    /// Returns whether the credentials of a request are accepted, if it has any.
    fn authorise(&self, request: &Request) -> Option<bool> {
        let credentials = |scheme| {
            let (found, value) = request.header("authorization")?.split_once(' ')?;
            found.eq_ignore_ascii_case(scheme).then(|| value.trim())
        };
        if let Some(key) = credentials("bearer").or(request.header("x-api-key")).filter(|key| !key.is_empty())
        {
            return Some(self.visit.log_in("", key));
        }
        let login = text(&BASE64_STANDARD_NO_PAD.decode(credentials("basic")?.trim_end_matches('=')).ok()?);
        let (user, password) = login.split_once(':').unwrap_or((&login, ""));
        if request.is_from_browser() {
            report_harmless(&self.visit, "login of a browser", &login);
            return Some(false);
        }
        Some(log_in(&self.visit, user, password))
    }

    fn respond(&mut self, request: Option<&Request>, page: Page, now: OffsetDateTime) -> Step {
        let body = if page == Page::INDEX {
            format!("<!DOCTYPE html>\n<title>{0}</title>\n<h1>{0}</h1>\n", self.visit.web_title())
        } else {
            page.error_body(request.and_then(|request| request.header("user-agent")).unwrap_or_default())
        };
        if request.is_some_and(|request| request.version.is_none()) {
            return Step::last(body);
        }
        let stays = matches!(page, Page::INDEX | Page::UNAUTHORIZED | Page::NOT_FOUND)
            && request.is_some_and(Request::keeps_alive);
        let mut response = format!(
            "HTTP/1.1 {}\r\nServer: {SERVER}\r\nDate: {}\r\nContent-Type: text/html\r\nContent-Length: {}\r\n\
             Connection: {}\r\n",
            page.0,
            now.format(&Rfc2822).unwrap_or_default().replace("+0000", "GMT"),
            body.len(),
            if stays { "keep-alive" } else { "close" }
        );
        if page == Page::UNAUTHORIZED {
            response += &format!("WWW-Authenticate: Basic realm=\"{}\"\r\n", self.visit.web_title());
        }
        response.extend(["\r\n", if self.omits_page { "" } else { &body }]);
        self.body.is_last = !stays;
        let awaits_body = self.body.remaining > 0 && page.0 != Page::BAD_REQUEST.0;
        Step::send(response).last_if(!stays && !awaits_body)
    }
}

impl Dialogue for Http {
    fn step(&mut self, input: &mut &[u8], now: OffsetDateTime) -> Option<Step> {
        if self.body.remaining > 0 || self.body.has_chunks {
            return self.skip_body(input);
        }
        let refusal = match self.read_head(input)? {
            Ok(false) => return Some(Step::default()),
            result => result.err(),
        };
        let request = self.request.take();
        let page = match refusal {
            None => self.serve(request.as_ref()?, input),
            Some(page) => {
                // The headers that were not read may name a page that caused the request.
                request.iter().for_each(|request| self.report(request, &[], true));
                page
            }
        };
        Some(self.respond(request.as_ref(), page, now))
    }
}
