//! The head of a request: whether nginx would accept it, and whether anybody intended it.

use super::page::Page;

/// The default of nginx's `client_max_body_size`.
const MAX_BODY: usize = 1 << 20;

#[derive(Default)]
pub(super) struct Request {
    pub(super) method: String,
    target: String,
    /// The number after `HTTP/1.`. HTTP/0.9 has none, and no headers.
    pub(super) version: Option<u16>,
    /// The request line and the headers so far.
    pub(super) head: String,
}

impl Request {
    pub(super) fn new(line: &str) -> Result<Self, Page> {
        let words: Vec<_> = line.split(' ').filter(|word| !word.is_empty()).take(4).collect();
        let (method, target, version) = match words[..] {
            [method, target] if target.starts_with('/') => (method, target, None),
            [method, target, version] => match parse_version(version) {
                Some((1, minor @ ..1000)) => (method, target, Some(minor)),
                Some((2.., _)) if target.starts_with('/') => return Err(Page::BAD_VERSION),
                _ => return Err(Page::BAD_REQUEST),
            },
            _ => return Err(Page::BAD_REQUEST),
        };
        Ok(Self { method: method.to_owned(), target: target.to_owned(), version, head: format!("{line}\n") })
    }

    fn headers(&self, name: &str) -> impl Iterator<Item = &str> {
        let headers = self.head.lines().skip(1).filter_map(|line| line.split_once(':'));
        headers.filter(move |(found, _)| found.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
    }

    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.headers(name).next()
    }

    pub(super) fn body_length(&self) -> Option<usize> {
        self.header("content-length").map_or(Some(0), number)
    }

    /// Returns the target's host, which only requests to proxies have, and its path. Passwords are in neither.
    pub(super) fn host_and_path(&self) -> (&str, &str) {
        split_url(&self.target)
    }

    pub(super) fn keeps_alive(&self) -> bool {
        let connection = self.header("connection").unwrap_or_default().to_ascii_lowercase();
        !connection.contains("close") && (self.version > Some(0) || connection.contains("keep-alive"))
    }

    /// Returns the page with which nginx refuses the request before it checks a login.
    pub(super) fn refusal(&self) -> Option<Page> {
        let (host, path) = self.host_and_path();
        let encoding = self.header("transfer-encoding");
        let is_bad_host = |host: &str| host.is_empty() || host.contains(['/', ' ']) || host.contains("..");
        let mut unique =
            ["host", "content-length", "transfer-encoding", "authorization", "expect"].into_iter();
        let is_malformed = !(self.target.starts_with('/')
            || self.target.contains("://") && !is_bad_host(host))
            || self.target.contains(|letter: char| letter.is_ascii_control())
            || depth(path).is_none()
            || self.version.is_none() && self.method != "GET"
            || self.header("host").map_or(self.version > Some(0), is_bad_host)
            || unique.any(|name| self.headers(name).count() > 1)
            || self.body_length().is_none()
            || encoding.is_some() && (self.version == Some(0) || self.header("content-length").is_some());
        let checks = [
            (is_malformed, Page::BAD_REQUEST),
            (encoding.is_some_and(|name| !name.eq_ignore_ascii_case("chunked")), Page::NOT_IMPLEMENTED),
            (matches!(&*self.method, "TRACE" | "CONNECT"), Page::NOT_ALLOWED),
            (self.body_length() > Some(MAX_BODY), Page::LONG_BODY),
        ];
        checks.into_iter().find_map(|(applies, page)| applies.then_some(page))
    }

    /// Returns whether a browser has sent this. It also sends the login of a link such as `http://user:password@host/`.
    pub(super) fn is_from_browser(&self) -> bool {
        self.header("accept-language").is_some()
            && self.header("user-agent").is_some_and(|it| it.starts_with("Mozilla/"))
    }

    /// Returns whether a crawler, a link or a page of another site can have caused this.
    pub(super) fn is_harmless(&self) -> bool {
        let (host, _) = self.host_and_path();
        let own_host = self.header("host").unwrap_or_default();
        let mut pages = self.headers("referer").chain(self.headers("origin"));
        host.is_empty() && matches!(&*self.method, "GET" | "HEAD")
            // Word sends the first before it loads a remote image, and Windows both for a link to a share.
|| matches!(&*self.method, "OPTIONS" | "PROPFIND")
            || matches!(self.header("sec-fetch-site"), Some("cross-site" | "same-site"))
            || pages.any(|page| !page.is_empty() && !split_url(page).0.eq_ignore_ascii_case(own_host))
    }
}

fn number<T: std::str::FromStr>(digits: &str) -> Option<T> {
    digits.parse().ok().filter(|_| !digits.starts_with('+'))
}

fn parse_version(version: &str) -> Option<(u16, u16)> {
    let (major, minor) = version.strip_prefix("HTTP/")?.split_once('.')?;
    number(major).zip(number(minor))
}

/// Returns the host and the path of a URL, without its login and query.
fn split_url(url: &str) -> (&str, &str) {
    let url = url.split(['?', '#']).next().unwrap_or_default();
    let rest = url.split_once("://").filter(|_| !url.starts_with('/')).map_or(url, |(_, rest)| rest);
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    (authority.rsplit('@').next().unwrap_or_default(), path)
}

/// Returns the number of a path's components, unless it has a bad escape or leaves the root.
fn depth(path: &str) -> Option<usize> {
    let decoded: Vec<u8> = percent_encoding::percent_decode_str(path).collect();
    // The library keeps a bad escape, and shortens each other one by two bytes.
    let has_bad_escape = decoded.len() + 2 * path.matches('%').count() != path.len();
    if has_bad_escape || path.contains("%00") {
        return None;
    }
    decoded.split(|byte| *byte == b'/').try_fold(0_usize, |depth, component| match component {
        b"" | b"." => Some(depth),
        b".." => depth.checked_sub(1),
        _ => Some(depth + 1),
    })
}
