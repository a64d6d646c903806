//! Detects password guessing on websites, and distinguishes it from people who mistype and from programs with
//! an outdated password.
//!
//! Only rejected credentials that were not tried before count. The count starts again after a successful
//! login, or when the client visits other pages between two attempts. An address from which several users
//! have logged in is never counted. Memory is bounded by [`MAX_CLIENTS`].

use crate::{application::Http, lanes::LaneTable, packet::FiveTuple};
use netguard_core::time::Timestamp;
use std::{net::IpAddr, time::Duration};

/// Maximum number of tracked clients, at about 130 bytes each. The one that was inactive longest is evicted
/// first.
const MAX_CLIENTS: usize = 4_096;
/// Number of different rejected credentials that are tolerated: people also try their previous password.
const MAX_TOLERATED: u32 = 2;
/// Number of rejected credentials that are remembered. A program that repeats up to this number of outdated
/// passwords is not counted.
const REMEMBERED_CREDENTIALS: usize = 8;
const FORGET_AFTER: Duration = Duration::from_secs(3_600);
/// Number of other pages between two attempts that shows that a user is logged in. The page with the login
/// form and a request for a token are fewer.
const MIN_OTHER_PAGES: u8 = 3;
/// Number of different accepted credentials that make an address a shared one: an office, or a gateway in
/// front of the site.
const SHARED_ADDRESS_USERS: usize = 3;
/// Maximum difference in bytes between two responses with the same login form, which may repeat the user
/// name.
const MAX_LENGTH_DIFFERENCE: u64 = 256;

#[derive(Debug, Default)]
struct Client {
    rejected_credentials: [Option<u32>; REMEMBERED_CREDENTIALS],
    /// Number of different credentials rejected.
    rejected_count: u32,
    /// Status and length of the response with the login form.
    form_page: Option<(u16, Option<u64>)>,
    /// Accepted credentials.
    accepted_credentials: [Option<u32>; SHARED_ADDRESS_USERS],
    /// Number of other pages visited since the last attempt.
    other_pages: u8,
    last_attempt: Timestamp,
}

impl Client {
    fn reset(&mut self) {
        *self = Self {
            accepted_credentials: self.accepted_credentials,
            last_attempt: self.last_attempt,
            ..Self::default()
        };
    }

    fn login_succeeded(&mut self, digest: u32) {
        self.reset();
        if !self.accepted_credentials.contains(&Some(digest))
            && let Some(place) = self.accepted_credentials.iter_mut().find(|place| place.is_none())
        {
            *place = Some(digest);
        }
    }
}

/// Tracks login attempts on websites; see the module documentation.
#[derive(Debug)]
pub struct LoginTracker {
    clients: LaneTable<(IpAddr, IpAddr, u16), Client, 1>,
    evicted: u64,
}

impl LoginTracker {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { clients: LaneTable::new(seed), evicted: 0 }
    }

    /// Returns the number of clients evicted because the table was full.
    #[must_use]
    pub fn evicted(&self) -> u64 {
        self.evicted
    }

    /// Returns whether a request was refused for credentials that were refused before.
    #[must_use]
    pub fn is_repetition(&self, flow: &FiveTuple, http: &Http) -> bool {
        let (Some(credentials), Some(401 | 403)) = (http.credentials, http.status) else { return false };
        let known = self.clients.find(&(flow.source, flow.destination, flow.destination_port));
        let client = known.and_then(|slot| self.clients.get(slot));
        client.is_some_and(|client| client.rejected_credentials.contains(&Some(credentials.digest)))
    }

    /// Returns whether a request and its response are one more guess of credentials.
    pub fn is_guess(&mut self, flow: &FiveTuple, http: &Http, at: Timestamp) -> bool {
        let key = (flow.source, flow.destination, flow.destination_port);
        let known = self.clients.find(&key);
        let Some(status) = http.status else { return false };
        let Some(credentials) = http.credentials else {
            if let Some(client) = known.and_then(|slot| self.clients.get_mut(slot))
                && matches!(status, 200..=299 | 304)
            {
                client.other_pages = client.other_pages.saturating_add(1);
            }
            return false;
        };
        let shows_form = credentials.in_form && (http.redirects_back || status == 200 && is_page(http));
        let is_refused = matches!(status, 401 | 403) || shows_form;
        // Any other error is caused by a broken server or a malformed request.
        if !is_refused && status >= 400 {
            return false;
        }
        let slot = match known {
            Some(slot) => {
                self.clients.move_to(slot, 0);
                slot
            }
            None => {
                if self.clients.len() >= MAX_CLIENTS {
                    self.clients.pop_oldest(0);
                    self.evicted += 1;
                }
                self.clients.insert(key, Client { last_attempt: at, ..Client::default() }, 0)
            }
        };
        let Some(client) = self.clients.get_mut(slot) else { return false };
        if at.since(client.last_attempt) >= FORGET_AFTER {
            *client = Client::default();
        }
        client.last_attempt = at;
        if !is_refused {
            client.login_succeeded(credentials.digest);
            return false;
        }
        let form_page = Some((status, http.response_length));
        let has_visited_pages = client.other_pages >= MIN_OTHER_PAGES;
        let is_other_page =
            shows_form && client.form_page.is_some() && !are_similar(client.form_page, form_page);
        if has_visited_pages || is_other_page {
            client.reset();
        }
        (client.form_page, client.other_pages) = (form_page, 0);
        if client.accepted_credentials.iter().all(Option::is_some)
            || client.rejected_credentials.contains(&Some(credentials.digest))
        {
            return false;
        }
        let place = client.rejected_count as usize % REMEMBERED_CREDENTIALS;
        if let Some(place) = client.rejected_credentials.get_mut(place) {
            *place = Some(credentials.digest);
        }
        client.rejected_count = client.rejected_count.saturating_add(1);
        client.rejected_count > MAX_TOLERATED
    }
}

fn is_page(http: &Http) -> bool {
    http.response_content_type.bytes().get(..9).is_some_and(|begin| begin.eq_ignore_ascii_case(b"text/html"))
}

fn are_similar(one: Option<(u16, Option<u64>)>, other: Option<(u16, Option<u64>)>) -> bool {
    match (one, other) {
        (Some((a, Some(long))), Some((b, Some(short)))) => {
            a == b && long.abs_diff(short) <= MAX_LENGTH_DIFFERENCE
        }
        (Some((a, _)), Some((b, _))) => a == b,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::application::{Credentials, Text};
    use netguard_core::net::Protocol;

    fn flow() -> FiveTuple {
        FiveTuple {
            source: "198.51.100.7".parse().unwrap(),
            destination: "192.0.2.1".parse().unwrap(),
            protocol: Protocol::TCP,
            source_port: 40_000,
            destination_port: 80,
        }
    }

    fn response(digest: Option<u32>, in_form: bool, status: u16) -> Http {
        Http {
            credentials: digest.map(|digest| Credentials { digest, in_form }),
            status: Some(status),
            response_content_type: Text::new(b"text/html; charset=utf-8", 64),
            ..Http::default()
        }
    }

    fn guesses(requests: impl IntoIterator<Item = Http>) -> usize {
        let mut logins = LoginTracker::new(7);
        let at = Timestamp::from_secs(1_700_000_000);
        requests.into_iter().filter(|http| logins.is_guess(&flow(), http, at)).count()
    }

    #[test]
    fn trying_many_passwords_is_guessing() {
        assert_eq!(guesses((0..20).map(|n| response(Some(n), false, 401))), 18);
        assert_eq!(
            guesses((0..20).map(|n| response(Some(n), true, 200))),
            18,
            "the response contains the form again"
        );
        let sent_back = |n| Http { redirects_back: true, ..response(Some(n), true, 302) };
        assert_eq!(guesses((0..20).map(sent_back)), 18);
        let with_token = |n| [response(None, false, 200), response(Some(n), true, 403)];
        assert_eq!(guesses((0..20).flat_map(with_token)), 18, "the form is loaded before each attempt");
    }

    #[test]
    fn outdated_passwords_and_offices_are_not_guessing() {
        assert_eq!(guesses((0..500).map(|_| response(Some(1), false, 401))), 0);
        assert_eq!(
            guesses((0..500).map(|n| response(Some(n % 6), false, 401))),
            4,
            "several outdated passwords in turn"
        );
        assert_eq!(guesses((0..500).map(|n| response(Some(n), true, 302))), 0, "the logins succeed");
        let office = |n| [vec![response(Some(n), true, 200)], vec![response(None, false, 200); 5]].concat();
        assert_eq!(guesses((0..50).flat_map(office)), 0, "the logins succeed, and other pages follow");
        let gateway = |n| response(Some(n), true, if n % 5 == 0 { 302 } else { 401 });
        assert!(guesses((0..500).map(gateway)) <= 6, "until three users have logged in");
        let with_header = |n| Http { is_forwarded: true, ..response(Some(n), false, 401) };
        assert_eq!(guesses((0..20).map(with_header)), 18, "anybody can send the header of a proxy");
        let person =
            [response(Some(1), true, 200), response(Some(2), true, 200), response(Some(3), true, 302)];
        assert_eq!(guesses(person), 0);
    }

    #[test]
    fn the_number_of_tracked_clients_is_bounded() {
        let mut logins = LoginTracker::new(7);
        for n in 0..10_000_u32 {
            let flow = FiveTuple { source: IpAddr::from(n.to_be_bytes()), ..flow() };
            logins.is_guess(&flow, &response(Some(n), false, 401), Timestamp::from_secs(1_700_000_000));
        }
        assert_eq!((logins.clients.len(), logins.evicted()), (MAX_CLIENTS, 10_000 - MAX_CLIENTS as u64));
    }
}
