//! Reports the honeytokens in transactions, and decides whether they are evidence against their sender.

use super::loopback;
use crate::logs::KnownProxies;
use netguard_core::{
    evidence::Fact,
    honeytoken::{HoneytokenUse, Honeytokens},
};
use netguard_detect::{
    application::{Fields, Transaction},
    evidence::Accumulator,
    honeytokens::{HoneytokenUses, Sighting},
};
use std::{net::SocketAddr, sync::Arc};

#[derive(Debug, Default)]
pub(super) struct HoneytokenDetector {
    /// `None` while there are none.
    pub(super) known: Option<Arc<Honeytokens>>,
    pub(super) uses: HoneytokenUses,
}

impl HoneytokenDetector {
    /// Evaluates a transaction. `is_proven`: whether its sender completed the handshake.
    #[inline]
    pub(super) fn on_transaction(
        &mut self,
        Transaction { at, endpoints, fields, .. }: &Transaction,
        is_proven: bool,
        proxies: &KnownProxies,
        evidence: &mut Accumulator,
    ) {
        let (Some(known), Some(flow)) = (&self.known, endpoints) else { return };
        let Some(found) = Sighting::in_transaction(known, fields) else { return };
        let forwarded = match fields {
            Fields::Http(http) if http.is_forwarded => Some(http),
            _ => None,
        };
        if found.is_deliberate && is_proven {
            evidence.add_fact(flow, Fact::Honeytoken, *at);
        }
        let client = forwarded.and_then(|http| {
            if flow.source.is_loopback() || flow.source == flow.destination {
                return loopback::forwarded_client(http, flow.destination);
            }
            proxies.client_in(http.forwarded_for.bytes()).filter(|_| proxies.is_listed(flow.source))
        });
        let server = SocketAddr::new(flow.destination, flow.destination_port);
        let used = HoneytokenUse {
            digest: found.digest,
            source: client.or(Some(flow.source)),
            proven: is_proven && client.is_none(),
            seen_in: format!("{} sent to {server}", found.field),
            at: *at,
        };
        self.uses.add(used, *at);
    }
}
