//! The page of the challenge.

use crate::languages::Language;
use std::sync::LazyLock;

/// Longest name of a site that the page has room for.
const MAX_NAME: usize = 64;

/// It is one line, and with all headers less than 4 KiB, because nginx gets it in a header.
static TEMPLATE: LazyLock<String> = LazyLock::new(|| {
    let one_line = |text: &str| {
        text.lines().map(str::trim).filter(|line| !line.starts_with("//")).collect::<Vec<_>>().join(" ")
    };
    let script = "=,;+-^&|{}(<>*%".chars().fold(one_line(include_str!("page.js")), |script, sign| {
        script.split(sign).map(str::trim).collect::<Vec<_>>().join(&sign.to_string())
    });
    one_line(include_str!("page.html")).replace("SCRIPT", &script)
});

/// The answer to a browser that needs a pass.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Challenge {
    pub ticket: String,
    /// Whether the client has a ticket that will be a pass after waiting. A new one would make it wait again.
    pub(crate) is_waiting: bool,
    /// The name that the visitor has requested.
    pub(crate) site: Box<str>,
    /// The domain of the cookie. Empty for that name alone.
    pub(crate) domain: Box<str>,
    pub(crate) contact: Box<str>,
    pub(crate) language: &'static Language,
}

impl Challenge {
    /// The time after which a ticket is a pass without the puzzle.
    pub const WAIT_SECONDS: u64 = 4;

    /// Returns the HTML, without control characters.
    #[must_use]
    pub fn page(&self) -> String {
        let Language { code, title, reason, retry, help } = self.language;
        let site = if_name(&self.site);
        let contact = if self.contact.is_empty() {
            String::new()
        } else {
            format!("<p>{help} {}", escape(&self.contact))
        };
        // In the frame of another site, cookies may be refused, so the link leaves it.
        let main = format!(
            r#"<p>{site}<h1>{title}</h1><p>{reason}<p><a href="" target="_top">{retry}</a>{contact}"#
        );
        // The texts of others come last, so that no word in them is replaced.
        TEMPLATE
            .replace("LANGUAGE", code)
            .replace("TITLE", title)
            .replace("TICKET", &self.ticket)
            .replace("DOMAIN", if_name(&self.domain))
            .replace("MAIN", &main)
    }

    /// Returns the value of `Set-Cookie`.
    #[must_use]
    pub fn cookie(&self) -> Option<String> {
        (!self.is_waiting)
            .then(|| format!("netguard_wait={}; Path=/; Max-Age=86400; SameSite=Lax", self.ticket))
    }
}

/// Returns the name of a host, and nothing for any other text.
fn if_name(text: &str) -> &str {
    let is_name = text.len() <= MAX_NAME
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    if is_name { text } else { "" }
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace(char::is_control, " ")
}
