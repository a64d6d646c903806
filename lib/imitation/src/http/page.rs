//! The pages of nginx 1.22.1, as recorded.

pub(super) const SERVER: &str = "nginx/1.22.1";
const PADDING: &str = "<!-- a padding to disable MSIE and Chrome friendly error page -->\r\n";

/// A status, and the explanation on its page, which may be empty.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Page(pub(super) &'static str, &'static str);

impl Page {
    pub(super) const INDEX: Self = Self("200 OK", "");
    pub(super) const BAD_REQUEST: Self = Self("400 Bad Request", "");
    pub(super) const LONG_HEADER: Self = Self("400 Bad Request", "Request Header Or Cookie Too Large");
    pub(super) const WITHOUT_TLS: Self =
        Self("400 Bad Request", "The plain HTTP request was sent to HTTPS port");
    pub(super) const UNAUTHORIZED: Self = Self("401 Unauthorized", "");
    pub(super) const NOT_FOUND: Self = Self("404 Not Found", "");
    pub(super) const NOT_ALLOWED: Self = Self("405 Not Allowed", "");
    pub(super) const LONG_BODY: Self = Self("413 Request Entity Too Large", "");
    pub(super) const LONG_TARGET: Self = Self("414 Request-URI Too Large", "");
    pub(super) const NOT_IMPLEMENTED: Self = Self("501 Not Implemented", "");
    pub(super) const BAD_VERSION: Self = Self("505 HTTP Version Not Supported", "");

    pub(super) fn error_body(self, user_agent: &str) -> String {
        let heading = if self == Self::UNAUTHORIZED { "401 Authorization Required" } else { self.0 };
        let (title, explanation) = match self.1 {
            "" => (heading.to_owned(), String::new()),
            explanation => (format!("400 {explanation}"), format!("<center>{explanation}</center>\r\n")),
        };
        let is_padded = user_agent.contains("Chrome/") || user_agent.contains("MSIE ");
        format!(
            "<html>\r\n<head><title>{title}</title></head>\r\n<body>\r\n<center><h1>{heading}</h1></center>\r\n\
             {explanation}<hr><center>{SERVER}</center>\r\n</body>\r\n</html>\r\n{}",
            PADDING.repeat(if is_padded { 6 } else { 0 })
        )
    }
}
