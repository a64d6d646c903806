//! Turns lines into evidence.

mod accounts;
mod containers;
mod earlier_logins;
mod guesses;
mod honeytokens;
mod outcomes;
mod rows;
mod standing;

use super::{
    EngineSettings,
    addresses::addresses_in,
    attacked_services::AttackedServices,
    attribution::Attribution,
    collected::CollectedEvidence,
    finding::{Finding, Found, Origin},
    first_requests::{self, FirstRequests},
    line_time::{LineTime, LogClock, precedes},
    named_source::NamedSource,
    waiting::Waiting,
    zeek::ZeekJudge,
};
use crate::{
    content::LoadedContent,
    logs::{
        Author, Connection, HiddenClients, Line, Log, LogFault, LogId, Logs, Observer, Witness,
        accounts::Familiarity,
        geoip,
        kept_lines::{KeptLine, KeptLines},
        proxies::Proxies,
        readers::LogReaders,
        unlogged::TLS_PORTS,
    },
};
use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, LogSummary},
    honeytoken::Honeytokens,
    kind::RuleId,
    logs::{self, KnownLine, LoggedRequest, LoginMethod, Program},
    subject::{Subject, SubjectName},
    time::Timestamp,
};
use netguard_daemon::metrics::DropCounters;
use netguard_detect::guessing::LoginHistory;
use netguard_detect::honeytokens::HoneytokenUses;
use netguard_detect::logs::{LineContext, LogFact, LogFacts, LogFinding, Trust};
use netguard_evidence::{MAX_LOG_HOSTS, WatchedInterfaces, now};
use netguard_rules::logs::{LineInput, LogMatch, LogRuleEngine};
use netguard_zeek::RowReader;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// Longest lag of a request for whose source a connection is expected.
const NEW_FOR: Duration = Duration::from_secs(60);

/// Judges lines, and collects the evidence in them.
#[derive(Debug)]
pub(super) struct LineJudge {
    logs: Logs,
    witness: Arc<Witness>,
    watched: watch::Receiver<WatchedInterfaces>,
    /// Whether packets were captured at the last batch.
    has_packets: bool,
    /// Number of the latest findings whose sources no packet has shown.
    unseen_sources: u8,
    zeek: Option<ZeekJudge>,
    services: AttackedServices,
    proxies: Proxies,
    first_requests: FirstRequests,
    geoip: geoip::Databases,
    /// `None` in a replay.
    kept: Option<KeptLines>,
    /// The time of a replay, in place of the clock.
    replayed_at: Option<Timestamp>,
    announcements: standing::Announcements,
    /// The states by log, and by the host that sent the lines if it is another one.
    states: BTreeMap<(LogId, Option<IpAddr>), LogState>,
    facts: LogFacts,
    /// The earlier logins in lines without proof, and with it.
    logins: [LoginHistory; 2],
    /// The logs whose earlier successes were read.
    sampled_logs: BTreeSet<LogId>,
    honeytokens: Option<Arc<Honeytokens>>,
    pub(super) uses: HoneytokenUses,
    content: watch::Receiver<LoadedContent>,
    /// The rules of all packs, if there are any.
    rules: Option<LogRuleEngine>,
    /// Buffers for the findings in one line.
    found: (Vec<LogFact>, Vec<LogMatch>),
    waiting: Waiting<Finding>,
    /// Sources of requests that had not connected when their lines were read.
    unconnected: Waiting<(Arc<Log>, IpAddr)>,
    collected: CollectedEvidence,
    /// Other hosts whose logs were received, and whether the cluster was informed about each.
    log_hosts: BTreeMap<IpAddr, bool>,
    dropped: DropCounters,
    /// The name of this host.
    host: Option<SubjectName>,
}

/// What earlier lines of a log have shown.
#[derive(Debug, Default)]
struct LogState {
    clock: LogClock,
    readers: LogReaders,
    rows: RowReader,
}

/// Returns the end of a log's name if the whole name is too long for evidence.
fn shortened(name: &str) -> &str {
    let cut = name.len().saturating_sub(LogSummary::MAX_LOG_BYTES);
    // A character has at most four bytes.
    (cut..cut + 4).find_map(|start| name.get(start..)).unwrap_or_default()
}

impl LineJudge {
    pub(super) fn new(settings: EngineSettings) -> Self {
        let EngineSettings {
            logs, witness, watched, geoip, data_dir, mut content, host, dropped, zeek, ..
        } = settings;
        // Makes the first batch load the content.
        content.mark_changed();
        witness.report_clients_to(logs.unlogged.clone());
        Self {
            logs,
            zeek: zeek.map(|settings| ZeekJudge::new(settings, watched.clone(), dropped.clone())),
            watched: watched.clone(),
            has_packets: true,
            unseen_sources: 0,
            services: AttackedServices::new(witness.clone(), watched),
            proxies: Proxies::new(witness.clone()),
            witness,
            geoip: geoip::Databases::new(geoip),
            kept: Some(KeptLines::in_directory(&data_dir)),
            replayed_at: None,
            announcements: standing::Announcements::new(),
            first_requests: FirstRequests::default(),
            states: BTreeMap::new(),
            sampled_logs: BTreeSet::new(),
            logins: [rand::random(); 2].map(LoginHistory::new),
            facts: LogFacts::new(rand::random()),
            content,
            rules: None,
            honeytokens: None,
            uses: HoneytokenUses::default(),
            found: Default::default(),
            waiting: Waiting::default(),
            unconnected: Waiting::default(),
            collected: CollectedEvidence::default(),
            log_hosts: BTreeMap::new(),
            dropped,
            host,
        }
    }

    /// Takes the time from the caller from now on, and writes no file.
    pub(super) fn replay_at(&mut self, at: Timestamp) {
        (self.replayed_at, self.kept) = (Some(at), None);
    }

    fn now(&self) -> Timestamp {
        self.replayed_at.unwrap_or_else(now)
    }

    /// Judges the lines of one batch. They are all from one log and one host.
    pub(super) fn judge(&mut self, lines: &[Line], batch: u64) {
        let Some(first) = lines.first() else { return };
        let Some(log) = self.logs.get(first.log) else { return };
        let host = first.author.other_host();
        if host.is_some_and(|host| !self.can_name(host)) {
            return self.dropped.count_many("logs", "too_many_hosts", lines.len() as u64);
        }
        if self.content.has_changed().unwrap_or(false) {
            let (content, files) = (self.content.borrow_and_update().clone(), &mut self.geoip);
            // The engine keeps its counters if only other content has changed.
            let known = self.rules.take();
            self.rules = content.log_rules.as_ref().map(|rules| match known {
                Some(engine) if engine.runs(rules) => engine,
                _ => rules.engine(rand::random()).with_places(files.read()),
            });
            self.zeek.iter_mut().for_each(|zeek| zeek.set_content(content.clone()));
            self.facts.set_added_patterns(content.web_patterns);
            self.honeytokens = content.honeytokens;
        }
        let had_packets =
            std::mem::replace(&mut self.has_packets, !self.watched.borrow().interfaces.is_empty());
        if self.has_packets && !had_packets {
            self.witness.add_open_connections(now());
        }
        if self.geoip.has_returned() {
            let places = self.geoip.read();
            self.rules = self.rules.take().map(|engine| engine.with_places(places));
        }
        let (mut understood, mut not_understood) = (0, Vec::new());
        if !self.states.contains_key(&(log.id(), host)) {
            // A new container often replaces one that has ended.
            self.states.retain(|(id, _), _| self.logs.get(*id).is_some());
            self.proxies.retain(|id| self.logs.get(id).is_some());
        }
        if log.container().is_some() {
            self.witness.containers.update(now());
        }
        let untrusted = self.untrusted(&log);
        let mut state = self.states.remove(&(log.id(), host)).unwrap_or_default();
        for line in lines {
            let program = Program::from_name(line.program.as_bytes());
            let mut reader = program.map(|program| state.readers.of(program, log.format()));
            let known = reader.as_mut().map(|reader| reader.read(&line.text));
            match known {
                Some(KnownLine::NotUnderstood) => not_understood.push(line),
                Some(_) => understood += 1,
                None => {}
            }
            if untrusted.is_some_and(|container| !self.admits(container, line, known.as_ref(), &log)) {
                self.report_unjudged_use(line, known.as_ref(), &log);
            } else if let Some(remedy) = reader.and_then(|reader| reader.forgeable())
                && !line.has_own_source
            {
                let why = "clients can write whole lines into it, so attacks may only be reported".to_owned();
                log.set_notice(logs::LogState::NotUnderstood, LogFault { why, remedy: remedy.to_owned() });
                // Such a line proves as little as one from any stranger.
                let line = Line { author: Author::Datagram, ..line.clone() };
                self.judge_line(&line, known, (&log, &mut state.clock), batch);
            } else {
                self.judge_line(line, known, (&log, &mut state.clock), batch);
            }
        }
        if untrusted.is_none() {
            self.judge_rows(lines, &log, &mut state.rows);
        }
        self.states.insert((log.id(), host), state);
        if let Some(rules) = &mut self.rules {
            log.count_sources(rules.take_source_counts());
        }
        let sample = not_understood.first().map(|line| &*line.text);
        if untrusted.is_none_or(|container| self.is_exposed(container)) {
            log.count_understood(understood, not_understood.len() as u64, sample);
        }
    }

    /// Whether evidence from the logs of another host can be sent. The cluster knows a limited number of such
    /// hosts.
    fn can_name(&mut self, host: IpAddr) -> bool {
        let is_new = !self.log_hosts.contains_key(&host);
        if is_new && self.log_hosts.len() >= MAX_LOG_HOSTS {
            return false;
        }
        self.log_hosts.entry(host).or_default();
        true
    }

    /// Judges a line. `known` is the result of the reader for its program.
    fn judge_line(
        &mut self,
        line: &Line,
        mut known: Option<KnownLine<'_>>,
        (log, clock): (&Arc<Log>, &mut LogClock),
        batch: u64,
    ) {
        let context =
            |at| LineContext { log: log.id().0, host: line.author.other_host(), process: line.process, at };
        if let Some(KnownLine::Request(request)) = &mut known {
            request.at = self.replayed_at.or(request.at);
            self.first_requests.claim(request, line, log);
            self.logs.unlogged.on_line();
        }
        let Some(named) = NamedSource::find(line, known.as_mut(), log, &mut self.proxies, &self.witness)
        else {
            if let Some(KnownLine::RefusedLogin(login)) = &known
                && login.method != LoginMethod::Http
            {
                self.facts.on_skipped_login(login, context(line.at));
            }
            return self.report_unjudged_use(line, known.as_ref(), log);
        };
        if self.names_newer_connection(line, known.as_ref(), named.at) {
            clock.set_wrong(named.at, line.read_at);
        }
        let at = clock.time_of(named.at, line.read_at);
        if let (Some(KnownLine::AcceptedLogin(login)), false) = (&known, line.author == Author::Datagram) {
            self.note_accepted(login, &line.author, at.timestamp());
        }
        if let Some(KnownLine::AcceptedLogin(login) | KnownLine::RefusedLogin(login)) = &known {
            self.learn_earlier_logins(login, line, log);
        }
        if let Some(KnownLine::AcceptedLogin(login)) = &known {
            self.note_user(login, line, at);
        }
        let (mut facts, mut matches) = std::mem::take(&mut self.found);
        let familiarity = known.as_ref().and_then(|known| self.note_account(line, known, at));
        if let Some(known) = known.as_ref().filter(|_| familiarity != Some(Familiarity::Own)) {
            self.facts.on_line(known, context(at.timestamp()), &mut facts);
        }
        if let Some(KnownLine::Request(request)) = &known
            && named.origin == Origin::Named
            && (line.author.is_known() || first_requests::applies_to(log, &line.author))
        {
            if facts.is_empty() {
                self.proxies.add_ordinary(log, request, named.client, at.timestamp());
            }
            self.check_connected(line, request, log, at);
        }
        if let Some(rules) = &mut self.rules {
            let (text, program, log_path) = (&*line.text, &*line.program, &**log.name());
            let input = LineInput { text, at: at.timestamp(), program, log_path, known: known.as_ref() };
            rules.on_line(&input, &mut matches);
        }
        let finding = |found, at| Finding {
            found,
            at,
            log: log.clone(),
            author: line.author.clone(),
            text: line.text.clone(),
            origin: named.origin,
            is_web: named.is_web,
            is_spared: familiarity == Some(Familiarity::Shared),
            is_listed: false,
            is_answered: matches!(&known, Some(KnownLine::Request(it)) if outcomes::is_answer(it.status)),
        };
        let strict = match &known {
            Some(KnownLine::Request(request)) => self.note_request(request, (line, log), &mut facts, at),
            _ => None,
        };
        if let Some(fact) = strict {
            let strict = Finding { is_listed: !facts.is_empty(), ..finding(Found::Fact(fact), at) };
            self.attribute(self.with_sparing(strict, named), Some(batch));
        }
        let used = known.as_ref().and_then(|known| self.find_honeytoken(line, known, named));
        for found in facts.drain(..).map(Found::Fact).chain(used) {
            self.attribute(self.with_sparing(finding(found, at), named), Some(batch));
        }
        let mut listed: Vec<(Option<IpAddr>, RuleId)> = Vec::new();
        for LogMatch { source, rule, value, sample, at: matched_at, is_shared, .. } in matches.drain(..) {
            // An error log names the proxy instead of its client.
            if named.is_web && source.is_some_and(|source| self.proxies.is_listed(source)) {
                continue;
            }
            let found = Found::Match { source, port: named.port, rule, value, sample };
            let mut by_rule = finding(found, at.with(matched_at));
            if is_shared {
                by_rule.origin = Origin::Shared;
            }
            // Two packs may have the same scenario. Each counts, but the line is listed once.
            by_rule.is_listed = listed.iter().any(|(known_source, known)| {
                *known_source == source && *known != rule && known.name_in_pack() == rule.name_in_pack()
            });
            listed.push((source, rule));
            self.attribute(self.with_sparing(by_rule, named), Some(batch));
        }
        self.found = (facts, matches);
    }

    /// Whether a line names a connection that began after the time in the line.
    fn names_newer_connection(&self, line: &Line, known: Option<&KnownLine<'_>>, at: Timestamp) -> bool {
        let (source, port) = match known {
            Some(KnownLine::RefusedLogin(login) | KnownLine::AcceptedLogin(login)) => {
                (login.source, login.port)
            }
            Some(KnownLine::Request(request)) => (request.source, request.port),
            _ => return false,
        };
        let port = port.filter(|_| matches!(line.author, Author::Service | Author::Anybody));
        let connection = port.and_then(|port| self.witness.connection(source, port, line.read_at));
        connection.is_some_and(|connection| precedes(at, &connection, line.read_at))
    }

    /// Begins to check a log whose latest sources have not connected. Their packets may still be on their way.
    fn check_connected(&mut self, line: &Line, request: &LoggedRequest<'_>, log: &Arc<Log>, at: LineTime) {
        if line.author == Author::Service
            && self.has_packets
            && log.container().is_none_or(|container| self.client_port(container, request.source).is_none())
            && line.read_at.since(at.timestamp()) < NEW_FOR
            && self.proxies.count_source(log, request.source, line.read_at)
        {
            self.unconnected.add((log.clone(), request.source), 0, Instant::now());
        }
    }

    /// Notes whether a finding is about one of the many clients of a proxy. Only earlier lines decide that.
    fn with_sparing(&self, finding: Finding, named: NamedSource) -> Finding {
        // Scenarios count ordinary requests too.
        let is_attack =
            matches!(finding.found, Found::Fact(_)) && !finding.is_strict() && finding.author.is_known();
        let sender = (finding.source(), named.client);
        let is_spared = named.is_web
            && named.origin != Origin::Proxy
            && self.proxies.spares(&finding.log, sender, is_attack, finding.at.timestamp());
        Finding { is_spared: is_spared || finding.is_spared, ..finding }
    }

    /// Judges findings again that waited for packets: those that are due at `now`, or all of them without a time.
    pub(super) fn judge_waiting(&mut self, now: Option<Instant>) {
        if let (Some(zeek), Some(now)) = (&mut self.zeek, now) {
            zeek.flush_if_idle(now, &mut self.collected);
        }
        if let Some(now) = now {
            self.announce_users(now);
        }
        while let Some(finding) = self.waiting.take_due(now) {
            self.attribute(finding, None);
        }
        while let Some((log, source)) = self.unconnected.take_due(now) {
            if !self.proxies.is_connected(source, self.now()) {
                log.set_proxy(HiddenClients::Unconnected);
            }
        }
    }

    /// Adds a finding to the evidence. If `batch` is given, the finding may wait until the packets of its source
    /// have been processed.
    fn attribute(&mut self, finding: Finding, batch: Option<u64>) {
        let (source, now) = (finding.source(), self.now());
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
            let connection = Connection { address: None, port, age, is_accepted: false };
            attribution = Attribution { trust: Trust::Proven, connection: Some(connection) };
        } else if container.is_some() && self.untrusted(&finding.log).is_some() {
            return self.collect(&finding, Attribution::SHOWN, now);
        }
        if port.is_none() && self.is_named_by_proxy(&finding, now) {
            attribution = Attribution { trust: Trust::Proven, connection: None };
            if !matches!(finding.found, Found::Honeytoken { may_block: false, .. }) && !finding.is_strict() {
                self.witness.proxies().report_attacker(Some(&finding.log));
                self.note_answer_behind_proxy(&finding);
            }
        } else if (attribution.trust == Trust::Shown || self.may_be_repetition(&finding, now))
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

    /// Whether the real source may be another one, although this address was connected: it may be a proxy that
    /// hides its clients, the line contains several addresses, or other sources contributed to the finding.
    fn is_doubtful(&self, finding: &Finding, now: Timestamp) -> bool {
        let source = finding.source();
        if finding.is_spared || matches!(finding.origin, Origin::Unreliable | Origin::Shared) {
            return true;
        }
        let was_there = |address: IpAddr| address != source && self.witness.has_connected(address, now);
        finding.origin == Origin::Pattern && addresses_in(&finding.text).any(was_there)
    }

    fn collect(&mut self, finding: &Finding, attribution: Attribution, now: Timestamp) {
        let Finding { log, text, .. } = finding;
        let is_proven = attribution.trust == Trust::Proven;
        if let Found::Fact(LogFact { finding: LogFinding::OnlyKeys, source, port: Some(port), .. }) =
            finding.found
            && is_proven
        {
            self.witness.on_only_keys(source, port);
        }
        if finding.is_strict() && (!is_proven || self.is_user(finding.source())) {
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
            self.count_guess(finding, attribution.trust, target, judged_at);
            if is_proven {
                self.count_strangers_login(finding, target.1, judged_at);
            }
        }
        let record = self.collected.record(&subject, judged_at);
        record.add_destination(target.0);
        if !finding.is_listed {
            if let Some(kept) = &mut self.kept {
                kept.add(&KeptLine::new(at.timestamp(), source, log.name(), rule, text));
            }
            record.add_log(LogSummary {
                log: shortened(log.name()).into(),
                rule: rule.into(),
                lines: 1,
                workload: log.container().map(|container| container.workload.clone()).unwrap_or_default(),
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
            (LogFinding::OnlyKeys, _) => 0,
            (LogFinding::Strict { .. } | LogFinding::UnknownLogin, _) => 1,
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

    /// Returns the other hosts whose logs were received for the first time since the last call.
    pub(super) fn take_new_hosts(&mut self) -> Vec<IpAddr> {
        let new = self.log_hosts.iter_mut().filter(|(_, is_known)| !**is_known);
        new.map(|(host, is_known)| {
            *is_known = true;
            *host
        })
        .collect()
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        let idle = self.zeek.as_ref().and_then(|zeek| zeek.idle_at);
        self.waiting
            .next_due()
            .into_iter()
            .chain(self.unconnected.next_due())
            .chain(idle)
            .chain([self.announcements.due])
            .min()
    }

    /// Returns the first batch with findings that still wait for packets.
    pub(super) fn first_incomplete_batch(&self) -> Option<u64> {
        self.waiting.first_batch()
    }

    pub(super) fn has_evidence(&self) -> bool {
        !self.collected.is_empty() || !self.uses.is_empty()
    }

    /// Whether evidence has to be sent before further lines are judged.
    pub(super) fn is_full(&self) -> bool {
        self.collected.is_full()
    }

    /// Returns the evidence since the last call, see [`CollectedEvidence::take`].
    pub(super) fn take_evidence(&mut self) -> Vec<Vec<EvidenceRecord>> {
        self.kept.iter_mut().for_each(KeptLines::flush);
        let mut groups = self.collected.take();
        groups.iter_mut().for_each(|records| self.witness.stamp(records));
        groups
    }
}
