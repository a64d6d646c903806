//! Infers the outcome of logins at websites, which neither a response nor its line states.

mod catalogued;
mod lines;
mod login_answers;
mod old_credentials;
mod payloads;
mod posts;
mod redirects;
mod refused_users;
#[cfg(test)]
mod tests;

pub(crate) use catalogued::Catalogued;
pub(super) use old_credentials::Prompts;
pub use payloads::WebRefusal;

use super::LoginHistory;
use crate::lanes::LaneTable;
use netguard_core::time::Timestamp;
use std::{net::IpAddr, time::Duration};

/// Most clients that are remembered, at some 400 bytes each. The one that was inactive for longest is evicted first.
const MAX_CLIENTS: usize = 8_192;
const FORGET_AFTER: Duration = Duration::from_secs(3_600);
/// Number of pages between two refusals that shows a successful login. The form and a request for a token are fewer.
const MIN_OTHER_PAGES: u8 = 3;

/// A source, and its server if packets show it. Lines name none.
type Key = (IpAddr, Option<IpAddr>);
pub(super) type Table = LaneTable<Key, WebClient, 1>;

/// A client whose login may have been refused.
#[derive(Debug, Default)]
pub(super) struct WebClient {
    /// Number of pages since the last refusal.
    other_pages: u8,
    /// Status and length of that refusal, in payloads.
    form_page: Option<(u16, Option<u64>)>,
    logged: lines::LoggedRefusals,
    posts: posts::Posts,
    at: Timestamp,
}

impl WebClient {
    /// Whether it has used the website since the last call.
    fn has_logged_in(&mut self) -> bool {
        std::mem::take(&mut self.other_pages) >= MIN_OTHER_PAGES
    }
}

impl LoginHistory {
    fn web_client(&mut self, key: Key, at: Timestamp) -> Option<&mut WebClient> {
        let client = self.websites.renew(key, MAX_CLIENTS, WebClient::default)?;
        if at.since(client.at) >= FORGET_AFTER {
            *client = WebClient::default();
        }
        client.at = client.at.max(at);
        Some(client)
    }

    /// Counts a request that is no login. Returns its client if it succeeded after a refusal.
    fn on_other_request(&mut self, key: Key, status: u16, is_page: bool) -> Option<&mut WebClient> {
        let slot = self.websites.find(&key).filter(|_| matches!(status, 200..=299 | 304))?;
        let client = self.websites.get_mut(slot)?;
        client.other_pages = client.other_pages.saturating_add(is_page.into());
        Some(client)
    }
}
