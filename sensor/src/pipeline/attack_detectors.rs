//! Derives evidence of attacks from application transactions.

use super::{honeytokens::HoneytokenDetector, loopback, proxied::ProxiedRequests};
use crate::logs::{GuessObserver, Witness};
use netguard_core::{
    balance::Class,
    evidence::{Distinct, Fact},
    time::Timestamp,
    web::{Attack, AttackSet, RequestPatterns},
};
use netguard_detect::{
    application::{ApplicationProtocol, ApplicationSummary, Fields, Http, HttpFlags, Tls, Transaction},
    evidence::{Accumulator, RuleMatch},
    flow::{FlowEndReason, FlowSummary},
    logins::{Observer, SharedLogins, WebRefusal},
    logs::is_login_page,
    packet::{FiveTuple, martian_reason},
    web::{AnsweredRequest, AttackDetector, HttpRequest},
};
use std::{net::IpAddr, sync::Arc};

/// How certain it is who sent a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SenderProof {
    /// The sender completed the handshake.
    Proven,
    /// Only the sender's own packets are seen: the responses leave by another path, or the capture excludes them.
    OneWay,
    Unknown,
}

impl SenderProof {
    pub(super) fn of(is_proven: bool, is_one_way: impl FnOnce() -> bool) -> Self {
        match is_proven {
            true => Self::Proven,
            false if is_one_way() => Self::OneWay,
            false => Self::Unknown,
        }
    }
}

#[derive(Debug)]
pub(super) struct AttackDetectors {
    web: AttackDetector,

    proxied: ProxiedRequests,
    logins: SharedLogins,
    forgotten_clients: u64,

    pub(super) honeytokens: HoneytokenDetector,
    /// Knows the requests that an access log of this host shows as well.
    witness: Option<Arc<Witness>>,
}

impl AttackDetectors {
    pub(super) fn new(witness: Option<Arc<Witness>>, logins: SharedLogins, seed: u64) -> Self {
        Self {
            proxied: ProxiedRequests::new(witness.clone(), logins.clone(), seed),
            witness,

            web: AttackDetector::new(),
            logins,
            forgotten_clients: 0,

            honeytokens: HoneytokenDetector::default(),
        }
    }

    pub(super) fn set_added_patterns(&mut self, added: Option<Arc<dyn RequestPatterns>>) {
        self.web.set_added(added);
    }

    /// Evaluates a flow that ended or was reported in between, with what is known of its application.
    pub(super) fn on_flow_report(
        &mut self,
        summary: &FlowSummary,
        application: Option<&ApplicationSummary>,
        evidence: &mut Accumulator,
    ) {
        if let Some(probe) = application.and_then(|application| application.probe_number)
            && summary.is_proven()
            && summary.reason != FlowEndReason::Active
        {
            // The same probe to the same port of another host does not count again.
            let object = u64::from(probe) << 16 | u64::from(summary.flow.destination_port);
            evidence.add_fact_about(&summary.flow, Fact::ServiceProbe, object, summary.end);
        }
    }

    /// Adds what a transaction attempts to the evidence about the source of its flow, if the source is proven. On a
    /// connection of which only one direction is seen, requests become unproven facts.
    pub(super) fn on_transaction(
        &mut self,
        transaction: &Transaction,
        sender: SenderProof,
        evidence: &mut Accumulator,
    ) {
        let Some(flow) = &transaction.endpoints else { return };
        let is_proven = sender == SenderProof::Proven;
        self.honeytokens.on_transaction(transaction, is_proven, &self.proxied.proxies, evidence);

        if let Fields::Login(login) = &transaction.fields {
            super::exchanges::add_login(self.witness.as_deref(), (flow, login), evidence, transaction.at);
            if evidence.add_login(flow, login, is_proven, transaction.at) {
                return;
            }
        }
        match &transaction.fields {
            Fields::Http(http) if sender != SenderProof::Unknown => {
                self.on_request(flow, http, is_proven, transaction.at, evidence);
            }
            // The handshake was not seen, but the answer shows that there is a connection.
            Fields::Http(http) if http.status.is_some() && !self.proxied.proxies.is_listed(flow.source) => {
                for sign in unproven_facts(self.attacks(flow.source, http), http) {
                    add_sign(evidence, flow, sign, transaction.at);
                }
            }
            _ if sender != SenderProof::Proven => {}
            Fields::Ssh(ssh) => evidence.add_client(flow.source, ssh.client.bytes()),
            Fields::Tls(Tls { ja4: Some(ja4), .. }) => {
                evidence.add_client(flow.source, ja4.as_str().as_bytes())
            }
            // Many devices behind one address are refused now and then.
            Fields::Login(login)
                if matches!(login.service, ApplicationProtocol::Sip | ApplicationProtocol::Mqtt) => {}
            Fields::Login(login) if !login.success && !login.user.is_empty() => {
                let user = HttpRequest { target: login.user.bytes(), ..HttpRequest::default() };
                evidence.add_fact_about(
                    flow,
                    Fact::RefusedUser,
                    AttackDetector::path_hash(&user),
                    transaction.at,
                );
            }
            Fields::FtpBounce(bounce) => {
                // Another host counts once, whatever port it gave for a file transfer.
                let port = if bounce.targets_service() { bounce.port } else { 0 };
                let object = Distinct::value_of_endpoint(bounce.address, port);
                evidence.add_fact_about(flow, Fact::FtpBounce, object, transaction.at);
            }
            _ => {}
        }
    }

    /// Adds what a request attempts to the evidence about its sender, or about the client of a listed proxy.
    fn on_request(
        &mut self,
        flow: &FiveTuple,
        http: &Http,
        is_proven: bool,
        at: Timestamp,
        evidence: &mut Accumulator,
    ) {
        if self.proxied.proxies.is_listed(flow.source) {
            let client = self.proxied.proxies.client_in(http.forwarded_for.bytes());
            if let Some(client) = client.filter(|client| martian_reason(*client, flow.destination).is_none())
            {
                self.on_client_request(client, flow, http, at, evidence);
            }
            return;
        }
        let refusal = is_proven.then(|| self.logins.lock()).and_then(|mut history| {
            let refusal = history.on_http(flow, http, at);
            self.forgotten_clients += history.take_forgotten_web_clients();
            refusal
        });
        if let (Some(witness), Some(WebRefusal::Repetition)) = (&self.witness, refusal) {
            witness.add_repetition(flow.source, at);
        }
        if refusal == Some(WebRefusal::Corrected) {
            evidence.add_web_login(flow, Class::LikelyLogin, at);
        }
        let attacks = self.attacks(flow.source, http);
        let matches: Vec<_> = self.rule_matches(http, is_proven).collect();
        let is_guess = refusal == Some(WebRefusal::Guess);
        // The server prepares each of the ranges.
        let is_costly = is_proven && http.flags.has(HttpFlags::MANY_RANGES);
        if attacks.is_empty() && matches.is_empty() && !is_guess && !is_costly {
            if is_proven {
                self.proxied.add_ordinary(flow, http, at, evidence);
            }
            return;
        }
        if is_proven {
            self.proxied.add_attack(flow, at, evidence);
        } else {
            for sign in unproven_facts(attacks, http) {
                add_sign(evidence, flow, sign, at);
            }
        }
        if !matches.is_empty()
            && !self.is_logged(http, |witness, request| {
                witness.count_rules(flow.source, AttackDetector::path_hash(request), Observer::Payload, at)
            })
        {
            matches.into_iter().for_each(|found| evidence.add_rule_match(flow, found, at));
        }
        if is_proven
            && !attacks.is_empty()
            && !self.is_logged(http, |witness, request| {
                witness.count_attack(flow.source, AttackDetector::page_hash(request), Observer::Payload, at)
            })
        {
            let sender = self.logins.lock().standings.sender(flow.source, &web_request(http), true, at);
            facts(sender.counted(attacks), http).for_each(|sign| add_sign(evidence, flow, sign, at));
        }
        if is_costly {
            evidence.add_fact(flow, Fact::SlowConnection, at);
        }
        if is_guess {
            evidence.add_fact(flow, Fact::WebLogin, at);
            // Over a day, other forms with a field like `passenger` would add up.
            let path = http.target.bytes().split(|byte| *byte == b'?').next().unwrap_or_default();
            let is_login = http.credentials.is_some_and(|credentials| {
                !credentials.in_form || is_login_page(path) || self.logins.lock().is_known_login(http)
            });
            // The log of the application, or an access log, may have shown the same guess.
            let is_new = |witness: &Witness| witness.guesses.count(flow.source, GuessObserver::Packets, at);
            if is_login && self.witness.as_deref().is_none_or(is_new) {
                evidence.add_web_login(flow, Class::Post, at);
            }
        }
    }

    /// Whether an access log of this host has shown a request already. `count` counts it by the digest of its page.
    fn is_logged(&self, http: &Http, count: impl FnOnce(&Witness, &HttpRequest<'_>) -> bool) -> bool {
        self.witness.as_ref().is_some_and(|witness| !count(witness, &web_request(http)))
    }

    /// Adds what a request attempts that a proxy on this host forwards to the evidence about the client that the proxy
    /// names.
    pub(super) fn on_forwarded_transaction(&mut self, transaction: &Transaction, evidence: &mut Accumulator) {
        self.honeytokens.on_transaction(transaction, false, &self.proxied.proxies, evidence);
        let (Some(flow), Fields::Http(http)) = (&transaction.endpoints, &transaction.fields) else { return };
        let Some(client) = loopback::forwarded_client(http, flow.destination) else { return };
        self.on_client_request(client, flow, http, transaction.at, evidence);
    }

    /// Adds what a request attempts to the evidence about a client that only a proxy names.
    fn on_client_request(
        &mut self,
        client: IpAddr,
        flow: &FiveTuple,
        http: &Http,
        at: Timestamp,
        evidence: &mut Accumulator,
    ) {
        for sign in unproven_facts(self.attacks(client, http), http) {
            evidence.add_client_fact(client, flow, sign, at);
            self.proxied.proxies.report_attacker(None);
        }
        for found in self.rule_matches(http, false) {
            evidence.add_client_rule_match(client, flow, found, at);
        }
    }

    /// Returns the number of clients of websites that were forgotten for lack of capacity while their requests were
    /// refused.
    pub(super) fn forgotten_clients(&self) -> u64 {
        self.forgotten_clients
    }

    /// Returns the packs' rules that a request matches. Those about distinct values count pages.
    fn rule_matches(&self, http: &Http, is_proven: bool) -> impl Iterator<Item = RuleMatch> + use<> {
        let rules = self.web.matched_rules(&http.met_conditions);
        let page = (!rules.is_empty()).then(|| AttackDetector::path_hash(&web_request(http)));
        rules.into_iter().map(move |rule| RuleMatch { rule, is_proven, value: page })
    }

    fn attacks(&mut self, source: IpAddr, http: &Http) -> AttackSet {
        let user = http.credentials.filter(|credentials| !credentials.in_form);
        let user = user.map(|credentials| credentials.digest.into());
        let answered = AnsweredRequest { source, user, status: http.status.unwrap_or_default() };
        let attacks = answered.inspect(&mut self.web, &web_request(http), &self.logins);
        attacks.union(http.attacks).union(self.web.added_attacks(&http.met_conditions))
    }
}

/// Returns the attacks in a request as facts. Facts of which distinct pages count come with the page.
fn facts(attacks: AttackSet, http: &Http) -> impl Iterator<Item = (Fact, Option<u64>)> {
    attacks.iter().map(move |attack| match attack {
        Attack::Sqli => (Fact::WebSqli, None),
        Attack::Xss => (Fact::WebXss, None),
        Attack::PathTraversal => (Fact::WebPathTraversal, None),
        Attack::Rce => (Fact::WebRce, None),
        Attack::Scan => (Fact::WebScan, Some(AttackDetector::page_hash(&web_request(http)))),
    })
}

/// Returns the attacks in a request as facts that need no proof of its sender.
fn unproven_facts(attacks: AttackSet, http: &Http) -> impl Iterator<Item = (Fact, Option<u64>)> {
    facts(attacks, http).filter_map(|(fact, page)| Some((fact.as_unproven()?, page)))
}

fn add_sign(
    evidence: &mut Accumulator,
    flow: &FiveTuple,
    (fact, object): (Fact, Option<u64>),
    at: Timestamp,
) {
    match object {
        Some(object) => evidence.add_fact_about(flow, fact, object, at),
        None => evidence.add_fact(flow, fact, at),
    }
}

fn web_request(http: &Http) -> HttpRequest<'_> {
    HttpRequest {
        method: http.method.bytes(),
        target: http.target.bytes(),
        host: http.host.bytes(),
        user_agent: http.user_agent.bytes(),
    }
}
