//! Reports a login at which many strangers fail, each too rarely for a block.

use crate::{Judge, JudgeOutput, RecordContext, Warning, balance::entries_of, subject::SubjectKey};
use netguard_core::{
    balance::{Class, Tries},
    decision::{Ports, Score},
    kind::Kind,
    standing::{Standing, holder},
    subject::{Subject, SubjectName},
    time::Timestamp,
};
use std::{collections::BTreeMap, net::IpAddr, time::Duration};

/// Number of strangers within [`WINDOW`] that are a botnet.
const MANY: usize = 100;
const WINDOW: Duration = Duration::from_secs(86_400);
/// They are reported unless one in this number was blocked or has logged in.
const FEW: usize = 5;
/// Time that the last of them gets to reach its limit, or to log in.
const GRACE: Duration = Duration::from_secs(900);
const REPEATED_AFTER: Duration = Duration::from_secs(7 * 86_400);
/// Most logins that are watched, at up to 4 KiB each.
const MAX_LOGINS: usize = 1_024;

/// By sensor and service. Probes stand for `xmlrpc.php`.
pub(crate) type GuessedLogins = BTreeMap<(String, Ports, Tries), Guessers>;

#[derive(Debug, Default)]
pub(crate) struct Guessers {
    /// Whether each source was blocked or has logged in.
    sources: BTreeMap<IpAddr, bool>,
    /// When the count begins anew.
    until: Timestamp,
    last_new_at: Timestamp,
    is_complete: bool,
}

impl Guessers {
    /// Returns the sources that remain unstopped, when there have been `many` in all.
    fn add(&mut self, source: IpAddr, is_settled: bool, many: usize, now: Timestamp) -> Option<Vec<IpAddr>> {
        if now >= self.until {
            *self = Self { until: now.saturating_add(WINDOW), ..Self::default() };
        }
        if self.is_complete {
            return None;
        }
        if let Some(known) = self.sources.get_mut(&source) {
            *known |= is_settled;
        } else if self.sources.len() < many {
            self.sources.insert(source, is_settled);
            self.last_new_at = now;
        }
        if self.sources.len() < many || now.since(self.last_new_at) < GRACE {
            return None;
        }
        let sources = std::mem::take(&mut self.sources);
        let open: Vec<IpAddr> =
            sources.into_iter().filter(|(_, is_settled)| !is_settled).map(|(source, _)| source).collect();
        if open.len() <= many - many / FEW {
            return None;
        }
        self.is_complete = true;
        self.until = now.saturating_add(REPEATED_AFTER);
        Some(open)
    }
}

fn describe(strangers: usize, ports: Ports, tries: Tries) -> String {
    let (login, remedy) = match (tries, ports) {
        (Tries::Probes, _) => ("xmlrpc.php".to_owned(), "close it in the web server, unless an app needs it"),
        (_, Ports::Web) => (
            "a website's login".to_owned(),
            "turn on the challenge for that site, or limit it by an access rule: see docs/reverse-proxies.md",
        ),
        _ => (
            format!("the login of {ports}"),
            "admit only your networks or countries by an access rule: see `netguard access --help`",
        ),
    };
    format!(
        "a botnet guesses passwords: at least {strangers} unknown clients failed at {login} within a day, each too rarely for a block; {remedy}"
    )
}

impl Judge {
    pub(super) fn report_spread_guessing(
        &mut self,
        source: IpAddr,
        is_blocked: bool,
        case: &RecordContext<'_>,
    ) {
        let RecordContext { record, arrival, .. } = case;
        let is_login = |class: Class| {
            matches!(
                class,
                Class::Call
                    | Class::Post
                    | Class::Name
                    | Class::SharedName
                    | Class::Program
                    | Class::FirstLogin
                    | Class::LikelyLogin
            )
        };
        let Some(entry) = entries_of(record).find(|entry| is_login(entry.class)) else { return };
        let rules = self.rulebook.rules(case.scope, &SubjectKey::Source(source));
        let Some(rule) = rules.iter().find(|rule| rule.row.kind == Kind::PasswordSpray) else { return };
        let ports = Ports::around(entry.port);
        let tries = entry.class.price().tries;
        let login = (arrival.sensor.to_owned(), ports, tries);
        if self.guessed_logins.len() >= MAX_LOGINS && !self.guessed_logins.contains_key(&login) {
            return;
        }
        let is_settled = is_blocked || !entry.class.is_failure() || Standing::of(record) > Standing::Stranger;
        // Each judge has its share of the sources.
        let many = MANY.div_ceil(case.fleet.judges.max(1));
        let guessers = self.guessed_logins.entry(login).or_default();
        let Some(mut sources) = guessers.add(holder(source), is_settled, many, arrival.now) else { return };
        let Ok(host) = SubjectName::new(arrival.sensor) else { return };
        let reason = describe(sources.len(), ports, tries);
        sources.truncate(netguard_core::evidence::EvidenceRecord::MAX_DESTINATIONS);
        let detection = Warning {
            subject: Subject::Host(host),
            kinds: vec![Kind::PasswordSpray],
            score: Score { total_milli: u64::from(rule.weight) * 1000, parts: Vec::new() },
            sensors: vec![arrival.sensor.to_owned()],
            sources,
            reason,
            trace: arrival.trace.clone(),
            first_packet_at: record.first_packet,
            pack_techniques: Vec::new(),
        };
        self.take_output(JudgeOutput { detection: Some(detection), ..JudgeOutput::default() });
    }

    pub(super) fn age_guessed_logins(&mut self, now: Timestamp) {
        self.guessed_logins.retain(|_, guessers| now < guessers.until);
    }
}
