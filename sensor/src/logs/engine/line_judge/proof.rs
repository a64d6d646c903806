//! Adds findings to the evidence, as far as packets prove their sources.

use super::{Attribution, Finding, Found, LineJudge, LineTime, Origin, first_requests, precedes};
use crate::logs::{
    Author, Connection, engine::addresses::addresses_in, kept_lines::KeptLine, witness::TLS_PORTS,
};
use netguard_core::{decision::Proof, evidence::LogSummary, subject::Subject, time::Timestamp};
use netguard_detect::{
    logins::{Credential, Observer},
    logs::{LogFact, LogFinding, Trust, upstream_of},
};
use std::{net::IpAddr, sync::atomic::Ordering, time::Instant};

/// Returns the end of a log's name if the whole name is too long for evidence.
fn shortened(name: &str) -> &str {
    let cut = name.len().saturating_sub(LogSummary::MAX_LOG_BYTES);
    // A character has at most four bytes.
    (cut..cut + 4).find_map(|start| name.get(start..)).unwrap_or_default()
}

/// Returns the address of the pod that served a request in the log of a pod.
fn served_by(finding: &Finding) -> Option<IpAddr> {
    let pod = finding.log.container().filter(|container| container.is_pod)?;
    let upstream = finding.is_web.then(|| upstream_of(&finding.text)).flatten();
    upstream.or(pod.addresses.first().copied())
}

impl LineJudge {
    /// Adds a finding to the evidence. If `batch` is given, the finding may wait until the packets of its source
    /// have been processed.
    pub(super) fn attribute(&mut self, finding: Finding, batch: Option<u64>) {
        let (source, now) = (finding.source(), self.now());
        if netguard_core::net::test_clients::contains(source) {
            return;
        }
        self.logs.has_findings.store(true, Ordering::Relaxed);
        if let Found::Fact(LogFact { service: Some(service), .. }) = finding.found {
            let Some(batch) = batch else { return self.attribute_refusal(finding, service, now) };
            if let Some(oldest) = self.waiting.add(finding, batch, Instant::now()) {
                self.attribute(oldest, None);
            }
            return;
        }
        let mut attribution = Attribution::of(&finding.author, (source, finding.port()), &self.witness, now);
        attribution = first_requests::confirm(&finding, &self.witness, now).unwrap_or(attribution);
        let container = finding.log.container().filter(|_| finding.author == Author::Service);
        let port = container.and_then(|container| self.client_port(container, source));
        if let Some(port) = port {
            // Its age is not known, so it must not make an old line look new.
            let age = now.since(Timestamp::default());
            let connection = Connection { address: None, port, age, is_accepted: false, is_ssh: false };
            attribution = Attribution { trust: Trust::Proven, connection: Some(connection) };
        } else if container.is_some() && self.untrusted(&finding.log).is_some() {
            return self.collect(&finding, Attribution::SHOWN, now);
        }
        if port.is_none() && self.is_named_by_proxy(&finding, now) {
            attribution = Attribution { trust: Trust::Proven, connection: None };
            if !matches!(finding.found, Found::Honeytoken { may_block: false, .. }) && !finding.needs_proof()
            {
                self.witness.proxies().report_attacker(Some(&finding.log));
            }
        } else if (attribution.trust == Trust::Shown
            || self.may_be_repetition(&finding, now)
            || self.services.may_be_mistaken(&finding, attribution, now))
            && matches!(finding.author, Author::Service | Author::Anybody)
            && let Some(batch) = batch
        {
            if let Some(oldest) = self.waiting.add(finding, batch, Instant::now()) {
                self.attribute(oldest, None);
            }
            return;
        } else if attribution.trust > Trust::Shown && self.is_doubtful(&finding, now) {
            attribution.trust = Trust::Shown;
        }
        self.collect(&finding, attribution, now);
    }

    /// Whether packets may show that a refused request had the same credentials as an earlier one.
    fn may_be_repetition(&self, finding: &Finding, now: Timestamp) -> bool {
        matches!(finding.found, Found::Fact(LogFact { finding: LogFinding::RefusedRequest { .. }, .. }))
            && self.witness.connections(finding.source(), now).any(|known| !TLS_PORTS.contains(&known.port))
    }

    /// Whether the web server wrote the source of a request that came through a listed proxy. It either logs the
    /// proxy's header, or replaces the proxy's address by that of the client. Packets show only the proxy then.
    fn is_named_by_proxy(&self, finding: &Finding, now: Timestamp) -> bool {
        let is_replaced = || {
            finding.is_web
                && finding.origin == Origin::Named
                && !self.witness.has_connected(finding.source(), now)
                && self.witness.proxies().has_listed_connected(now)
        };
        finding.author == Author::Service && (finding.origin == Origin::Proxy || is_replaced())
    }

    /// Whether the real source may be another one, although this address was connected: the line contains several
    /// addresses, or other sources contributed to the finding.
    fn is_doubtful(&self, finding: &Finding, now: Timestamp) -> bool {
        let source = finding.source();
        if matches!(finding.origin, Origin::Unreliable | Origin::Shared) {
            return true;
        }
        let was_there = |address: IpAddr| address != source && self.witness.has_connected(address, now);
        finding.origin == Origin::Pattern && addresses_in(&finding.text).any(was_there)
    }

    pub(super) fn collect(&mut self, finding: &Finding, attribution: Attribution, now: Timestamp) {
        let Finding { log, text, .. } = finding;
        let is_proven = attribution.trust == Trust::Proven;
        if let Found::Fact(LogFact {
            finding: LogFinding::RefusedLogin { credential: Credential::Key, .. },
            source,
            port: Some(port),
            ..
        }) = finding.found
            && is_proven
        {
            self.witness.on_only_keys(source, port);
        }
        if finding.needs_proof() && !is_proven {
            return;
        }
        // The packets of the connection may have been processed only after the line.
        let named = attribution.connection.filter(|_| finding.port().is_some());
        let is_new = named.is_some_and(|connection| precedes(finding.at.timestamp(), &connection, now));
        let at = if is_new { LineTime::At(now) } else { finding.at };
        if let Found::Honeytoken { sighting, source, may_block, .. } = finding.found {
            let is_proven = attribution.trust == Trust::Proven
                && finding.author == Author::Service
                && matches!(at, LineTime::At(_));
            self.report_use(sighting, (source, is_proven), (log, &finding.author), at.timestamp());
            if !(may_block && is_proven) {
                return;
            }
        }
        let Some(target) = self.services.attacked(finding, attribution, now) else { return };
        let (source, rule) = (finding.source(), finding.rule());
        let subject = match (&finding.found, &self.host) {
            (Found::Match { source: None, .. }, Some(host)) => Subject::Host(host.clone()),
            (Found::Match { source: None, .. }, None) => return,
            _ => Subject::Source(source),
        };
        // Judges do not evaluate old evidence, and only show it.
        let (judged_at, is_old) = match at {
            LineTime::At(at) => (at, false),
            LineTime::Old(_) => (now, true),
        };
        // A line that is not judged must leave its attempt to the packets.
        let count = if is_old { 0 } else { self.uncounted(finding, attribution.trust, judged_at) };
        if !is_old {
            self.check_interfaces(finding, now);
            self.add_refused(finding, attribution.trust, target, judged_at);
        }
        let record = if finding.is_of_gateway {
            self.collected.record_of_gateway(&subject, judged_at)
        } else {
            self.collected.record(&subject, judged_at)
        };
        record.add_destination(target.0);
        if !finding.is_listed {
            if let Some(kept) = &self.kept {
                kept.add(&KeptLine::new(at.timestamp(), source, log.name(), rule, text));
            }
            record.add_log(LogSummary {
                log: shortened(log.name()).into(),
                rule: rule.into(),
                lines: 1,
                workload: log.container().map(|container| container.workload.clone()).unwrap_or_default(),
                served_by: served_by(finding),
                last: at.timestamp(),
                samples: finding.sample().map(Into::into).into_iter().collect(),
            });
        }
        if !is_old {
            finding.add_to(record, target, count, attribution.trust, judged_at);
        }
        if finding.origin == Origin::Proxy && record.proof == Proof::Handshake {
            record.proof = Proof::Application;
        }
    }

    /// Returns the number of refused logins or requests in a finding that packets have not shown.
    fn uncounted(&self, finding: &Finding, trust: Trust, at: Timestamp) -> u64 {
        let Found::Fact(fact) = &finding.found else { return 1 };
        match (fact.finding, fact.port) {
            (LogFinding::RefusedLogin { total, new, .. }, Some(port)) if trust == Trust::Proven => {
                self.witness.count_logged(fact.source, port, total).min(new).into()
            }
            (LogFinding::RefusedLogin { new, .. }, _) => new.into(),

            (LogFinding::Entry { .. } | LogFinding::UnknownLogin, _) => 1,
            // A line without proof must not take the place of packets that have one.
            _ if trust < Trust::Proven => 1,
            (LogFinding::Attacks { page, .. }, _) => {
                self.witness.count_attack(fact.source, page, Observer::Log, at).into()
            }
            (LogFinding::Rule { page, .. }, _) => {
                self.witness.count_rules(fact.source, page, Observer::Log, at).into()
            }
            (LogFinding::RefusedRequest { .. }, _) if fact.most < Trust::Proven => 1,
            (LogFinding::RefusedRequest { .. }, _) => (!self.witness.take_repetition(fact.source, at)).into(),
        }
    }
}
