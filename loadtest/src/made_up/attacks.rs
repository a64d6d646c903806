//! Who attacks which made-up host when, and the evidence that sensors would report about it.

use super::{
    DAY, HOUR,
    places::{BASTION, DATABASES, MAIL, NETWORKS, WEB, address_in, host_address},
};
use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact, LogSummary, LoginShape},
    net::Protocol,
    subject::{Service, Subject},
    time::Timestamp,
};
use netguard_testkit::random::SeededRandom;
use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

const SEED: u64 = 1;
/// The source that comes back most often. It guesses passwords.
pub(crate) const MOST_FREQUENT: Ipv4Addr = Ipv4Addr::new(198, 18, 4, 7);
/// At most one ordinary attack begins within this number of seconds. Chances are in ten-thousandths for such a slot.
const SLOT: usize = 10;
/// The chance of an attack in each two hours of the day in UTC: about 900 attacks a day.
const RHYTHM: [u64; 12] = [900, 780, 700, 760, 950, 1_150, 1_300, 1_380, 1_320, 1_220, 1_100, 1_000];
/// The seconds from the beginning of the wave of password guessing to its peak, and the chance that it adds there.
const WAVE_SECONDS: u64 = 6_600;
const WAVE_CHANCE: u64 = 3_400;
/// The hours before the end at which floods begin, and the number of web servers that each one hits.
const FLOODS: [(u32, usize); 2] = [(101, 18), (5, 12)];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Style {
    Guessing {
        port: u16,
    },
    Scan {
        proof: Proof,
    },
    /// Requests that count as this fact, and a sample of their lines.
    Web(Fact, &'static str),
    Flood,
}

/// The styles of sources, each with its share. The policy only simulates decisions about SQL and paths.
const STYLES: [(usize, Style); 8] = [
    (40, Style::Guessing { port: 22 }),
    (6, Style::Guessing { port: 143 }),
    (14, Style::Scan { proof: Proof::Handshake }),
    (14, Style::Scan { proof: Proof::None }),
    (13, Style::Web(Fact::WebScan, "path=/.env status=404")),
    (5, Style::Web(Fact::LoggedAttack, "path=/cgi-bin/status status=400")),
    (5, Style::Web(Fact::WebSqli, "path=/products status=500")),
    (3, Style::Web(Fact::WebPathTraversal, "path=/static/../../etc/passwd status=400")),
];

/// One visit of an attacker.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Attack {
    pub(super) at: Timestamp,
    pub(super) source: IpAddr,
    style: Style,
    /// The number of the attacked host.
    host: usize,
    /// The number of logins, ports or requests.
    strength: u16,
}

impl Attack {
    pub(crate) fn of_the_most_frequent(at: Timestamp) -> Self {
        Self {
            at,
            source: MOST_FREQUENT.into(),
            style: Style::Guessing { port: 22 },
            host: BASTION,
            strength: 31,
        }
    }

    /// Returns the same attack by another source.
    pub(crate) const fn by(self, source: IpAddr) -> Self {
        Self { source, ..self }
    }

    /// Returns the attacked port, if there is one, and the number of connections to it.
    pub(super) const fn connections(&self) -> Option<(usize, u16, u64)> {
        match self.style {
            Style::Guessing { port } => Some((self.host, port, self.strength as u64)),
            Style::Web(..) => Some((self.host, 443, self.strength as u64)),
            Style::Scan { .. } | Style::Flood => None,
        }
    }

    /// Returns the evidence at this time, with the number of the host that reports each record.
    pub(super) fn evidence(&self, at: Timestamp) -> Vec<(usize, EvidenceRecord)> {
        // Some guess a password on other hosts first, which only the fleet as a whole notices.
        let is_spread = self.style == Style::Guessing { port: 22 } && self.strength % 4 == 3;
        let others = if is_spread { 1..usize::from(2 + self.strength % 3) } else { 0..0 };
        let others = others.map(|other| ((self.host + other * 5) % DATABASES.start, 1));
        others
            .chain([(self.host, self.strength)])
            .map(|(host, count)| (host, self.record(host, count, at)))
            .collect()
    }

    fn record(&self, host: usize, strength: u16, at: Timestamp) -> EvidenceRecord {
        let (address, count) = (IpAddr::from(host_address(host)), u64::from(strength));
        let start = at.saturating_sub(Duration::from_secs(1));
        let mut record = EvidenceRecord::new(Subject::Source(self.source), start, at);
        (record.last_packet, record.proof) = (at, Proof::Handshake);
        record.add_destination(address);
        let log = |log: &str, fact: Fact, sample: &str| LogSummary {
            log: log.into(),
            workload: Box::default(),
            served_by: None,
            rule: fact.name().into(),
            lines: count,
            last: at,
            samples: vec![sample.into()],
        };
        let facts = match self.style {
            Style::Guessing { port } => {
                record.add_shape(LoginShape {
                    port,
                    sessions: count,
                    short_sessions: count,
                    long_sessions: 0,
                });
                if port == 22 {
                    record.add_log(log("journal", Fact::RefusedLogin, "user=root method=password"));
                }
                vec![Fact::Attempt, Fact::Handshake, Fact::PayloadSession]
            }
            Style::Scan { proof } => {
                record.proof = proof;
                (0..strength).for_each(|port| record.failed_ports.insert_port(1_000 + port));
                record.failed_hosts.insert_address(address);
                vec![Fact::Attempt, Fact::Refused]
            }
            Style::Web(fact, sample) => {
                if Fact::COUNTED_BY_OBJECT.contains(&fact) {
                    (0..strength).for_each(|page| record.objects_mut(fact).insert_port(page));
                }
                record.add_attacked(Protocol::TCP, 443);
                record.add_log(log("/var/log/nginx/access.log", fact, sample));
                vec![fact]
            }
            Style::Flood => {
                let service = Service { address, protocol: Protocol::TCP, port: 443 };
                record = EvidenceRecord::new(Subject::Service(service), start, at);
                (0..strength).step_by(20).for_each(|source| record.sources.insert_port(source));
                vec![Fact::ServiceSyn, Fact::ServiceSynAck]
            }
        };
        for fact in facts {
            record.counters.add(fact, count);
        }
        record
    }
}

/// Draws attacks from a fixed seed.
#[derive(Debug)]
pub(crate) struct Schedule {
    random: SeededRandom,
    end: Timestamp,
    /// The peak of the wave of password guessing.
    pub(crate) wave: Timestamp,
}

impl Schedule {
    /// Returns a schedule whose wave is in the night before `end`, and completely within the day before it.
    pub(crate) fn ending_at(end: Timestamp) -> Self {
        let latest = end.saturating_sub(HOUR * 3).as_secs();
        let night = Timestamp::from_secs(latest - (latest - 5_400) % DAY.as_secs());
        Self { random: SeededRandom::new(SEED), end, wave: night.max(end.saturating_sub(HOUR * 22)) }
    }

    /// Returns the attacks of a period, in their order.
    pub(super) fn between(&mut self, since: Timestamp, until: Timestamp) -> Vec<Attack> {
        let mut attacks = Vec::new();
        for second in (since.as_secs() + 1..until.as_secs()).step_by(SLOT) {
            let at = Timestamp::from_secs(second);
            let usual =
                usize::try_from(second / 7_200 % 12).ok().and_then(|hours| RHYTHM.get(hours).copied());
            let percent_of_day =
                70 + SeededRandom::new(self.end.since(at).as_secs() / DAY.as_secs()).number() % 35;
            if self.random.number() % 10_000 < usual.unwrap_or_default() * percent_of_day / 100 {
                attacks.push(self.ordinary(at));
            }
            let height = WAVE_SECONDS.saturating_sub(second.abs_diff(self.wave.as_secs()));
            if self.random.number() % 10_000 < WAVE_CHANCE * height / WAVE_SECONDS {
                let source = address_in(2 + self.random.below(2), self.random.number(), false);
                attacks.push(self.attack(at, source, Style::Guessing { port: 22 }));
            }
        }
        for (hours, hosts) in FLOODS {
            let begins = self.end.saturating_sub(HOUR * hours);
            // It moves on to the next host after two minutes.
            let hosts = WEB.take(hosts).zip((0..).step_by(120));
            let seconds = hosts
                .flat_map(|(host, first): (_, u64)| (first..first + 3).map(move |second| (host, second)));
            let floods = seconds.map(|(host, second)| Attack {
                at: begins.saturating_add(Duration::from_secs(second)),
                source: Ipv4Addr::UNSPECIFIED.into(),
                style: Style::Flood,
                host,
                strength: 40_000,
            });
            attacks.extend(floods.filter(|flood| (since..until).contains(&flood.at)));
        }
        attacks.sort_by_key(|attack| attack.at);
        attacks
    }

    /// Returns an attack at this time. A few sources come back every hour, more of them now and then, and most never.
    pub(crate) fn ordinary(&mut self, at: Timestamp) -> Attack {
        let number = match self.random.below(100) {
            0..18 => {
                let regulars = skewed(&mut self.random, 60) + 1;
                self.random.below(regulars) as u64
            }
            18..40 => skewed(&mut self.random, 2_000) as u64,
            _ => self.random.number(),
        };
        if number == 0 {
            return self.attack(at, MOST_FREQUENT.into(), Style::Guessing { port: 22 });
        }
        let mut own = SeededRandom::new(number);
        let source = address_in(skewed(&mut own, NETWORKS.len()), own.number(), own.below(12) == 0);
        self.attack(at, source, own.weighted(&STYLES).unwrap_or(Style::Guessing { port: 22 }))
    }

    fn attack(&mut self, at: Timestamp, source: IpAddr, style: Style) -> Attack {
        let random = &mut self.random;
        let (host, least, range) = match style {
            Style::Guessing { port: 22 } if random.below(5) < 2 => (BASTION, 12, 60),
            Style::Guessing { port: 22 } => (skewed(random, DATABASES.start), 12, 60),
            Style::Guessing { .. } => (MAIL, 12, 40),
            Style::Scan { .. } => (random.below(DATABASES.start), 30, 140),
            Style::Web(..) | Style::Flood => (WEB.start + skewed(random, 12), 8, 24),
        };
        let strength = u16::try_from(least + skewed(random, range)).unwrap_or_default();
        Attack { at, source, style, host, strength }
    }
}

/// Returns a number below `bound`, and small ones more often.
fn skewed(random: &mut SeededRandom, bound: usize) -> usize {
    let bound = random.below(bound) + 1;
    random.below(bound)
}
