//! The page of the challenge.

use std::sync::{Arc, LazyLock};

/// It is one line, and with all headers less than 4 KiB, because nginx gets it in a header.
static TEMPLATE: LazyLock<String> = LazyLock::new(|| {
    let one_line = |text: &str| {
        text.lines().map(str::trim).filter(|line| !line.starts_with("//")).collect::<Vec<_>>().join(" ")
    };
    one_line(include_str!("page.html")).replace("SCRIPT", &one_line(include_str!("page.js")))
});

/// The answer to a browser that needs a pass.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Challenge {
    pub ticket: String,
    /// Whether the client has a ticket that will be a pass after waiting. A new one would make it wait again.
    pub(crate) is_waiting: bool,
    pub(crate) contact: Arc<str>,
}

impl Challenge {
    /// The time after which a ticket is a pass without the puzzle.
    pub const WAIT_SECONDS: u64 = 4;

    /// Returns the HTML, in printable ASCII.
    #[must_use]
    pub fn page(&self) -> String {
        let contact = if self.contact.is_empty() { "the owner of this website" } else { &self.contact };
        let escape = |letter: char| {
            if letter.is_ascii_alphanumeric() || " .@-/:".contains(letter) {
                letter.to_string()
            } else {
                format!("&#{};", u32::from(letter))
            }
        };
        TEMPLATE
            .replace("TICKET", &self.ticket)
            .replace("CONTACT", &contact.chars().map(escape).collect::<String>())
    }

    /// Returns the value of `Set-Cookie`.
    #[must_use]
    pub fn cookie(&self) -> Option<String> {
        (!self.is_waiting)
            .then(|| format!("netguard_wait={}; Path=/; Max-Age=86400; SameSite=Lax", self.ticket))
    }
}
