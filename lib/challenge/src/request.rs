//! A visitor's request, as a reverse proxy describes it.

use percent_encoding::percent_decode_str;

/// Most cookies of one name that are checked, at a hash each.
const MAX_COOKIES: usize = 3;

/// Each text is empty if the proxy does not send it.
#[derive(Debug, Clone, Copy, Default)]
pub struct Request<'a> {
    pub host: &'a str,
    pub method: &'a str,
    /// The path, with its query.
    pub target: &'a str,
    pub agent: &'a str,
    pub accept: &'a str,
    /// The header `Accept-Language`.
    pub languages: &'a str,
    pub cookies: &'a str,
}

/// The kinds of requests. A client can pose as any of them, so none is exempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Class {
    Git,
    Feed,
    Write,
    /// What a browser loads for a page, such as an image.
    Resource,
    Other,
    /// A page that a browser shows.
    Page,
}

impl<'a> Request<'a> {
    /// Returns the host without its port and its final dot.
    #[must_use]
    pub fn site(&self) -> &'a str {
        self.host.split(':').next().unwrap_or_default().trim_end_matches('.')
    }

    /// Whether its host is `example.org`, lies below `*.example.org`, or is any for `*`.
    #[must_use]
    pub fn is_for(&self, pattern: &str) -> bool {
        let site = self.site();
        let Some(end) = pattern.strip_prefix('*') else { return site.eq_ignore_ascii_case(pattern) };
        !self.target.is_empty()
            && site
                .get(site.len().saturating_sub(end.len())..)
                .is_some_and(|own| own.eq_ignore_ascii_case(end))
    }

    /// Returns the path with its escapes decoded, and without empty segments and those of one dot.
    pub(crate) fn path(&self) -> String {
        let path = self.target.split('?').next().unwrap_or_default();
        let mut decoded = Vec::new();
        for byte in percent_decode_str(path) {
            match (byte, decoded.as_slice()) {
                (b'/', [.., b'/']) => {}
                (b'/', [.., b'/', b'.']) => drop(decoded.pop()),
                _ => decoded.push(byte),
            }
        }
        String::from_utf8_lossy(&decoded).into_owned()
    }

    /// Whether a certificate authority may have sent it to check the site's name.
    #[must_use]
    pub fn is_for_certificate(&self) -> bool {
        let is_token =
            |token: &str| token.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
        self.target.strip_prefix("/.well-known/acme-challenge/").is_some_and(is_token)
    }

    /// Whether its client can show the challenge, and loses nothing by it.
    pub(crate) fn can_show_page(&self) -> bool {
        self.method == "GET" && self.accept.contains("text/html")
    }

    pub(crate) fn is_write(&self) -> bool {
        !matches!(self.method, "GET" | "HEAD")
    }

    pub(crate) fn class(&self, path: &str) -> Class {
        let is_feed = ["rss+xml", "atom+xml", "feed+json"].iter().any(|it| self.accept.contains(it))
            || [".rss", ".atom", ".xml", "/feed", "/rss"]
                .iter()
                .any(|it| path.trim_end_matches('/').ends_with(it));
        match self.agent.split('/').next() {
            Some("git" | "git-lfs" | "JGit") => Class::Git,
            _ if self.is_write() => Class::Write,
            _ if is_feed => Class::Feed,
            Some("Mozilla") if self.can_show_page() => Class::Page,
            Some("Mozilla") => Class::Resource,
            _ => Class::Other,
        }
    }

    pub(crate) fn is_for_image_or_style(&self) -> bool {
        self.accept.starts_with("image/") || self.accept.starts_with("text/css")
    }

    /// Iterates over the values of a cookie, which a host and its domains can each have. Browsers send the newest last.
    pub(crate) fn cookies(&self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.cookies
            .rsplit(';')
            .filter_map(move |cookie| cookie.trim().strip_prefix(name)?.strip_prefix('='))
            .take(MAX_COOKIES)
    }
}

/// Whether a path names an image, a style, a script or a font.
pub(crate) fn is_static_file(path: &str) -> bool {
    const EXTENSIONS: [&str; 16] = [
        "avif", "css", "gif", "ico", "jpeg", "jpg", "js", "mjs", "otf", "png", "svg", "ttf", "wasm", "webp",
        "woff", "woff2",
    ];
    // Servers run the page of `/index.php/a.png`, `/page;a.png` and `/page#a.png`.
    let is_disguised = path.contains(".php/") || path.contains([';', '#']);
    !is_disguised
        && path
            .rsplit_once('.')
            .is_some_and(|(_, own)| EXTENSIONS.iter().any(|known| known.eq_ignore_ascii_case(own)))
}

/// Whether a path begins with a prefix, and no server can take it for one outside of that.
pub(crate) fn is_within(path: &str, prefix: &str) -> bool {
    path.starts_with(prefix) && !path.split(['/', '\\']).any(|segment| segment.starts_with(".."))
}
