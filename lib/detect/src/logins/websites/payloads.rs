//! Makes login events of unencrypted requests and their responses.

use crate::{
    application::Http,
    logins::{AccountName, Credential, LoginEvent, LoginHistory, LoginService, Observer, Outcome},
    packet::FiveTuple,
};
use netguard_core::{
    logs::{LoggedRequest, Meaning},
    time::Timestamp,
};
use std::net::Ipv4Addr;

/// Maximum difference in bytes between two responses with the same login form, which may repeat the user name.
const MAX_LENGTH_DIFFERENCE: u64 = 256;

/// A refusal that matters beyond the history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WebRefusal {
    Guess,
    /// The credentials were refused before, which the line in an access log cannot show.
    Repetition,
    /// A login has followed it.
    Corrected,
}

impl LoginHistory {
    /// Judges a request on a proven connection.
    pub fn on_http(&mut self, flow: &FiveTuple, http: &Http, at: Timestamp) -> Option<WebRefusal> {
        let (key, status) = ((flow.source, Some(flow.destination)), http.status?);
        let Some(credentials) = http.credentials else {
            self.on_other_request(key, status, true);
            return None;
        };
        let event = LoginEvent {
            credential: Credential::Plain(credentials.digest.into()),
            observer: Observer::Payload,
            ..LoginEvent::of_flow(flow, LoginService::Web, Outcome::Refused { logins: 1 }, at)
        };
        let meaning = self.meaning_of(http).filter(|_| credentials.in_form);
        let shows_form = match meaning {
            Some(Meaning::Ignored) => return None,
            Some(Meaning::Refused | Meaning::RefusedOrExpired) => false,
            // The catalogue describes access logs, which do not show where a redirect leads.
            Some(Meaning::Accepted | Meaning::Likely) => http.redirects_back,
            Some(Meaning::Pending) => true,
            _ => credentials.in_form && (http.redirects_back || status == 200 && is_page(http)),
        };
        let is_denied = matches!(status, 401 | 403);
        if !is_denied && !shows_form && !matches!(meaning, Some(Meaning::Refused | Meaning::RefusedOrExpired))
        {
            // Any other error is caused by a broken server or a malformed request.
            if status < 400 {
                let account = Some(AccountName {
                    exact: u64::from(credentials.digest) + 1,
                    stored: credentials.digest,
                    domain: None,
                });
                let [login, _] =
                    self.add(&LoginEvent { account, outcome: Outcome::Accepted, ..event }).entries;
                return login.map(|_| WebRefusal::Corrected);
            }
            return None;
        }
        let client = self.web_client(key, at)?;
        let before = client.form_page.replace((status, http.response_length));
        if client.has_logged_in() || before.is_none() || shows_form && !are_similar(before, client.form_page)
        {
            self.in_web_payloads.end_series(&event);
        }
        let found = self.add(&event);
        found
            .guess
            .map(|_| WebRefusal::Guess)
            .or((found.is_outdated && is_denied).then_some(WebRefusal::Repetition))
    }

    /// Whether the catalogue has a request as the login of an application, whatever its path suggests.
    #[must_use]
    pub fn is_known_login(&self, http: &Http) -> bool {
        matches!(self.meaning_of(http), Some(Meaning::Refused | Meaning::RefusedOrExpired | Meaning::Pending))
    }

    fn meaning_of(&self, http: &Http) -> Option<Meaning> {
        self.catalogued.meaning(&LoggedRequest {
            method: http.method.bytes().into(),
            target: http.target.bytes().into(),
            status: http.status?,
            bytes: http.response_length,
            ..LoggedRequest::of(Ipv4Addr::UNSPECIFIED.into())
        })
    }

    /// Returns the number of entries about websites that were forgotten for lack of room since the last call.
    pub fn take_forgotten_web_clients(&mut self) -> u64 {
        std::mem::take(&mut self.in_web_payloads.forgotten)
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
        let mut logins = LoginHistory::new(7);
        let at = Timestamp::from_secs(1_700_000_000);
        requests
            .into_iter()
            .filter(|http| logins.on_http(&flow(), http, at) == Some(WebRefusal::Guess))
            .count()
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
    fn the_catalogue_says_which_responses_are_refusals() {
        let guesses = |target: &str| {
            let (mut logins, at) = (super::super::tests::history(), Timestamp::from_secs(1_700_000_000));
            let requests = (0..20).map(|n| Http {
                target: Text::new(target.as_bytes(), 64),
                response_content_type: Text::new(b"application/json", 64),
                ..response(Some(n), true, 200)
            });
            requests.filter(|http| logins.on_http(&flow(), http, at).is_some()).count()
        };
        assert_eq!(
            ["/refused", "/pending", "/accepted", "/ignored", "/other"].map(guesses),
            [18, 18, 0, 0, 0]
        );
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
        let mut logins = LoginHistory::new(7);
        for n in 0..10_000_u32 {
            let flow = FiveTuple { source: n.to_be_bytes().into(), ..flow() };
            logins.on_http(&flow, &response(Some(n), false, 401), Timestamp::from_secs(1_700_000_000));
        }
        assert_eq!(
            (logins.websites.len(), logins.take_forgotten_web_clients()),
            (8_192, 2 * (10_000 - 8_192))
        );
    }
}
