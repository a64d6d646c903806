//! Pairs SIP requests with their responses, and finds out whether a datagram proves its source.
//!
//! Only the receiver of a challenge knows its nonce. But some servers give all clients of one second the same nonce, so a
//! nonce proves nothing once it was seen with another client.

use super::message::Message;
use crate::{
    application::{ApplicationProtocol, Login, login::user_name},
    lanes::LaneTable,
    logins::Credential,
    packet::FiveTuple,
};
use netguard_core::net::Protocol;
use std::sync::{Arc, Mutex, PoisonError};

/// Nonces that are remembered, at some 50 bytes each, and requests that wait for a response, at some 200.
const MAX_NONCES: usize = 16_384;
const MAX_REQUESTS: usize = 2_048;
/// A server sends one challenge for each algorithm. More nonces in a message would only displace others.
const NONCES_PER_MESSAGE: usize = 4;
/// Shorter nonces can be guessed. Those of Asterisk's chan_sip have this length.
const MIN_NONCE: usize = 8;

/// The state that all capture threads share, since a challenge and its response may be in different flows.
#[derive(Debug, Clone)]
pub struct SipExchanges(Arc<Mutex<Tables>>);

#[derive(Debug)]
struct Tables {
    /// For the digest of a nonce: that of the only client and server that know it.
    nonces: LaneTable<u64, Option<u64>, 1>,
    requests: LaneTable<u64, Request, 1>,
    /// Whether clients can fetch nonces unseen.
    has_tls: bool,
}

#[derive(Debug)]
struct Request {
    flow: FiveTuple,
    login: Login,
    /// Servers accept other methods, such as OPTIONS, without a look at their credentials.
    needs_login: bool,
}

impl SipExchanges {
    /// The port of SIP over TLS.
    pub const TLS_PORT: u16 = 5061;

    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self(Arc::new(Mutex::new(Tables {
            nonces: LaneTable::new(seed),
            requests: LaneTable::new(seed),
            has_tls: false,
        })))
    }

    /// Notes that a monitored host accepts SIP over TLS.
    pub fn on_tls(&self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).has_tls = true;
    }

    /// Returns the login that a message ends, with the flow of its request. `flow` leads from the client to the server.
    pub(super) fn on_message(&self, message: &Message<'_>, flow: FiveTuple) -> Option<(FiveTuple, Login)> {
        let mut tables = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // A response over UDP goes to the port that the request names.
        let connection = (flow.protocol == Protocol::TCP).then_some(flow.source_port);
        let peers = tables.nonces.hash(&(flow.source, flow.destination, connection));
        let key = tables.nonces.hash(&(peers, message.call, message.sequence, message.branch));
        let is_proven = tables.add_nonces(message, peers) && connection.is_none();
        let Some(status) = message.status else {
            let login = tables.login_in(message, is_proven)?;
            let request =
                Request { flow, login, needs_login: matches!(message.method, b"REGISTER" | b"INVITE") };
            tables.requests.renew(key, MAX_REQUESTS, || request);
            return None;
        };
        let slot = tables.requests.find(&key).filter(|_| status >= 200)?;
        let (_, request) = tables.requests.remove(slot)?;
        let success = match status {
            200..=299 if request.needs_login => true,
            // The password was right, and only the nonce too old.
            _ if message.values("stale").any(|value| value.eq_ignore_ascii_case(b"true")) => return None,
            401 | 403 | 407 => false,
            _ => return None,
        };
        Some((request.flow, Login { success, ..request.login }))
    }
}

impl Tables {
    /// Notes the nonces of a message. Returns whether one of them was sent to this client alone.
    fn add_nonces(&mut self, message: &Message<'_>, peers: u64) -> bool {
        let mut is_proven = false;
        for nonce in message.values("nonce").take(NONCES_PER_MESSAGE) {
            let is_secret = nonce.len() >= MIN_NONCE && !(self.has_tls && depends_only_on_time(nonce));
            let first = || message.status.map(|_| peers);
            if let Some(owner) = self.nonces.renew(self.nonces.hash(nonce), MAX_NONCES, first) {
                owner.take_if(|owner| *owner != peers);
                is_proven |= is_secret && owner.is_some();
            }
        }
        is_proven
    }

    fn login_in(&self, request: &Message<'_>, is_proven_by_nonce: bool) -> Option<Login> {
        request.values("response").next()?;
        let inputs =
            request.authentication.iter().filter(|(name, _)| !name.eq_ignore_ascii_case(b"response"));
        let password = Credential::Response {
            digest: self.nonces.hash(&request.authentication),
            salt: self.nonces.hash(&(request.method, inputs.collect::<Vec<_>>())),
            call: self.nonces.hash(request.call),
            sequence: request.sequence,
        };
        let user = user_name(request.values("username").next()?);
        Some(Login { service: ApplicationProtocol::Sip, user, success: false, password, is_proven_by_nonce })
    }
}

/// Whether a nonce has Kamailio's default form: two times and their signature, as 24 bytes in Base64.
fn depends_only_on_time(nonce: &[u8]) -> bool {
    nonce.len() == 32 && !nonce.iter().all(u8::is_ascii_hexdigit)
}
