//! Counts the refused logins of each client of a website.

use super::{IpAddr, LoggedRequest, Timestamp};
use crate::lanes::LaneTable;
use memchr::memmem;
use std::time::Duration;

/// Most clients that are remembered, at some 80 bytes each. The one that was inactive for longest is evicted first.
const MAX_CLIENTS: usize = 8_192;
const FORGET_AFTER: Duration = Duration::from_secs(3_600);
/// Number of pages between two refusals that shows a successful login. One of them is the page with the form.
const MIN_OTHER_PAGES: u8 = 3;
/// Parts of the paths to which common software sends passwords.
const LOGIN_PAGES: [&[u8]; 7] = [b"login", b"logon", b"signin", b"sign-in", b"sign_in", b"session", b"auth"];
/// Ten refused requests count as six logins.
const LOGINS_PER_REQUEST: (u32, u32) = (6, 10);

#[derive(Debug, Default)]
struct Client {
    /// Numbers of refusals in the access log and in the error log. Both logs may contain the same ones.
    requests: u32,
    errors: u32,
    /// Number of pages since the last refusal.
    other_pages: u8,
    at: Timestamp,
}

impl Client {
    /// Returns the number of logins for which the refusals count.
    fn as_logins(&self) -> u32 {
        let (logins, requests) = LOGINS_PER_REQUEST;
        self.requests.max(self.errors).saturating_mul(logins) / requests
    }
}

/// Clients whose logins were refused.
#[derive(Debug)]
pub(super) struct WebClients(LaneTable<IpAddr, Client, 1>);

impl WebClients {
    pub(super) fn new(seed: u64) -> Self {
        Self(LaneTable::new(seed))
    }

    /// Returns the number of logins that a refused request completes, see
    /// [`RefusedRequest`](super::LogFinding::RefusedRequest). `None` if the request was not a refused login.
    pub(super) fn on_request(&mut self, request: &LoggedRequest<'_>, at: Timestamp) -> Option<u8> {
        // The status 401 for a request without credentials is only a prompt for them. Other requests are refused
        // because a token has expired: those of a program, or all requests of a page at once.
        let is_login = || *request.method == *b"POST" && is_login_page(&request.target);
        let is_refused = match request.status {
            401 => !request.user.is_empty() || is_login(),
            403 => is_login(),
            _ => false,
        };
        if is_refused {
            return self.count(request.source, at, |client| {
                let is_logged_in = std::mem::take(&mut client.other_pages) >= MIN_OTHER_PAGES;
                if is_logged_in {
                    (client.requests, client.errors) = (0, 0);
                    return false;
                }
                client.requests = client.requests.saturating_add(1);
                true
            });
        }
        if !self.0.is_empty()
            && matches!(request.status, 200..=299 | 304)
            && is_page(&request.target)
            && let Some(client) = self.0.find(&request.source).and_then(|slot| self.0.get_mut(slot))
        {
            client.other_pages = client.other_pages.saturating_add(1);
        }
        None
    }

    /// Counts a refused login in an error log. Returns the number of logins that it completes.
    pub(super) fn on_error(&mut self, source: IpAddr, at: Timestamp) -> u8 {
        let counted = self.count(source, at, |client| {
            client.errors = client.errors.saturating_add(1);
            true
        });
        counted.unwrap_or_default()
    }

    /// Changes the state of a client. `change` returns whether the refusal counts.
    fn count(
        &mut self,
        source: IpAddr,
        at: Timestamp,
        change: impl FnOnce(&mut Client) -> bool,
    ) -> Option<u8> {
        let client = self.0.renew(source, MAX_CLIENTS, || Client { at, ..Client::default() })?;
        if at.since(client.at) >= FORGET_AFTER {
            *client = Client::default();
        }
        client.at = client.at.max(at);
        let before = client.as_logins();
        change(client).then(|| u8::try_from(client.as_logins().saturating_sub(before)).unwrap_or(u8::MAX))
    }
}

/// Whether a request is for a page to which users send their passwords.
fn is_login_page(target: &[u8]) -> bool {
    let path = path_of(target).to_ascii_lowercase();
    LOGIN_PAGES.iter().any(|page| memmem::find(&path, page).is_some())
}

/// Whether a request is for a page. Images and scripts have a dot in their names.
fn is_page(target: &[u8]) -> bool {
    !path_of(target).rsplit(|byte| *byte == b'/').next().unwrap_or_default().contains(&b'.')
}

/// Returns the target of a request without its query.
pub(super) fn path_of(target: &[u8]) -> &[u8] {
    target.split(|byte| *byte == b'?').next().unwrap_or_default()
}
