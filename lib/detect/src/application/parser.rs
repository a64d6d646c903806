//! The common interface of all parsers. A parser receives the next bytes of a direction, and returns how many
//! it consumed and what it needs next. Parsers store nothing but bounded fields.

use super::{
    Anomaly, ApplicationCounts, ApplicationProtocol, ApplicationSummary, Fields, Login, Text, Transaction,
    sip::exchanges::SipExchanges,
};
use crate::{flow::FlowId, logins::Credential, packet::FiveTuple, web::AttackDetector};
use foldhash::fast::FixedState;
use netguard_core::time::Timestamp;

/// The result of a parser's call.
#[derive(Debug)]
pub(super) struct ParseResult {
    pub(super) consumed: usize,
    pub(super) next: NextStep,
}

#[derive(Debug)]
pub(super) enum NextStep {
    /// Call again when this number of bytes follows the consumed ones, or at least one more than now.
    NeedMore(usize),
    /// Skip this number of bytes.
    Skip(u64),
    /// Ignore the rest of this direction.
    DirectionDone,
    /// Ignore the rest of the flow.
    FlowDone,
    /// Continue with the parser of this protocol, in this direction after the consumed bytes, in the other one
    /// with the pending bytes. If the protocol has no parser, ignore the rest of the flow.
    SwitchTo(ApplicationProtocol),
}

impl ParseResult {
    pub(super) const fn need_more(consumed: usize) -> Self {
        Self { consumed, next: NextStep::NeedMore(0) }
    }

    pub(super) const fn flow_done() -> Self {
        Self { consumed: 0, next: NextStep::FlowDone }
    }

    pub(super) const fn switch_to(consumed: usize, service: ApplicationProtocol) -> Self {
        Self { consumed, next: NextStep::SwitchTo(service) }
    }
}

/// Receives the results of a parser, and gives it access to shared state.
pub(super) struct ParserContext<'a> {
    pub(super) at: Timestamp,
    pub(super) flow: (FlowId, FiveTuple),
    pub(super) application: &'a mut ApplicationSummary,
    pub(super) counts: &'a mut ApplicationCounts,
    /// Keyed hash for values that are compared but must not be recoverable.
    pub(super) digests: &'a FixedState,
    /// Detects attacks in data that is not stored.
    pub(super) detector: &'a mut AttackDetector,
    pub(super) sip: &'a SipExchanges,
    /// The password of the login that the server may answer now.
    pub(super) password: Credential,
    /// Whether to compute TLS fingerprints.
    pub(super) fingerprints: bool,
    /// The kinds of anomalies that were already reported for this connection or datagram, one bit each.
    pub(super) reported: &'a mut u16,
    pub(super) sink: &'a mut dyn FnMut(Transaction),
}

impl ParserContext<'_> {
    #[inline]
    pub(super) fn emit(&mut self, fields: Fields) {
        self.count_transaction();
        self.send(fields);
    }

    fn send(&mut self, fields: Fields) {
        let (flow, endpoints) = self.flow;
        (self.sink)(Transaction { at: self.at, flow: Some(flow), endpoints: Some(endpoints), fields });
    }

    /// Counts a transaction, whether or not it is reported.
    #[inline]
    pub(super) fn count_transaction(&mut self) {
        self.application.transactions = self.application.transactions.saturating_add(1);
    }

    pub(super) fn emit_login(&mut self, service: ApplicationProtocol, user: &Text, success: bool) {
        let count = match success {
            true => &mut self.application.login_successes,
            false => &mut self.application.login_failures,
        };
        *count = count.saturating_add(1);
        let (user, password) = (user.clone(), std::mem::take(&mut self.password));
        self.emit(Fields::Login(Login { service, user, success, password, is_proven_by_nonce: false }));
    }

    /// Counts an anomaly each time, but reports each kind once per TCP connection, and for each datagram.
    pub(super) fn report_anomaly(&mut self, anomaly: Anomaly) {
        let counts = &mut self.counts;
        *match anomaly {
            Anomaly::OverlapConflict => &mut counts.overlap_conflict,
            Anomaly::DnsMalformed => &mut counts.dns_malformed,
            Anomaly::DnsPointerLoop => &mut counts.dns_pointer_loop,
            Anomaly::DnsLabelTooLong => &mut counts.dns_label_too_long,
            Anomaly::DnsNameTooLong => &mut counts.dns_name_too_long,
            Anomaly::HttpMalformed => &mut counts.http_malformed,
            Anomaly::TlsMalformed | Anomaly::TlsHelloTooLong => &mut counts.tls_malformed,
            Anomaly::DhcpMalformed => &mut counts.dhcp_malformed,
        } += 1;
        let bit = 1 << (anomaly as u16);
        if *self.reported & bit == 0 {
            *self.reported |= bit;
            self.send(Fields::Anomaly(anomaly));
        }
    }

    pub(super) fn set_service(&mut self, service: ApplicationProtocol) {
        self.application.service = Some(service);
    }

    pub(super) fn abandon(&mut self) {
        self.counts.given_up += 1;
        self.application.is_abandoned = true;
    }
}
