//! The evidence in a line.

use super::{IpAddr, Timestamp, Trust};
use crate::{
    logins::{AccountName, Credential},
    standing::Sender,
    web::path_of,
};
use netguard_core::{
    balance::{Class, Entry, NO_ACCOUNT, Tries},
    decision::Proof,
    escape,
    evidence::{EvidenceRecord, Fact, LogSummary, LoginShape},
    kind::RuleId,
    logs::{AccountService, LoggedRequest},
    net::Protocol,
    web::{Attack, AttackSet},
};

/// The evidence that a line adds for its source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogFact {
    pub source: IpAddr,
    /// The port of the client, which identifies its connection.
    pub port: Option<u16>,
    pub at: Timestamp,
    pub finding: LogFinding,
    /// The highest trust that the line can have, no matter which program wrote it.
    pub most: Trust,
    /// Named fields that describe the line for people, such as `path=/login status=401`. They contain neither
    /// queries nor user names that may be passwords.
    pub sample: Option<String>,
    pub user: Option<AccountName>,
    /// The service of a refused login, unless it is SSH.
    pub service: Option<AccountService>,
    /// Number of passwords in such a refusal that count as no login, since clients try several mechanisms.
    pub further_passwords: u8,
    /// Who can have wanted a request.
    pub sender: Sender,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogFinding {
    /// A login over SSH or to an account was refused, or mail that needs one.
    RefusedLogin {
        /// Number of refused logins on this connection that count so far. Up to three passwords count as one login,
        /// and each further password as one more. Sessions in packets are counted in the same way.
        total: u8,
        /// Number of refused logins that this line adds. It is 0 while a user who mistyped may still log in.
        new: u8,
        credential: Credential,
    },
    /// A login to a website was refused. Logs do not show whether the credentials were different each time. So ten
    /// refusals count as six logins, and `as_logins` is the number of logins that this refusal completes.
    RefusedRequest { as_logins: u8 },
    /// A request with attacks, and digests of its page and of the whole request.
    Attacks { attacks: AttackSet, page: u64, request: u64 },
    /// A request that matches a rule of a pack.
    Rule { rule: RuleId, page: u64 },
    /// A request that changes the balance.
    Entry { class: Class, object: u32 },
    /// A stranger only posts to this path.
    UnknownLogin,
}

impl LogFact {
    #[must_use]
    pub const fn new(source: IpAddr, at: Timestamp, finding: LogFinding) -> Self {
        Self {
            source,
            port: None,
            at,
            finding,
            most: Trust::Proven,
            sample: None,
            user: None,
            service: None,
            further_passwords: 0,
            sender: Sender::Program,
        }
    }

    /// Returns a finding in a request.
    #[must_use]
    pub fn of_request(request: &LoggedRequest<'_>, at: Timestamp, finding: LogFinding) -> Self {
        let status = request.status.to_string();
        let fields =
            [("path", path_of(&request.target)), ("status", status.as_bytes()), ("agent", &*request.agent)];
        Self { port: request.port, sample: Some(sample(&fields)), ..Self::new(request.source, at, finding) }
    }

    /// Returns the name of the finding.
    #[must_use]
    pub fn rule(&self) -> &'static str {
        match self.finding {
            LogFinding::RefusedLogin { credential: Credential::Absent, .. } if self.service.is_some() => {
                "refused_relay"
            }
            LogFinding::RefusedLogin { credential: Credential::Key, .. } => "keys_without_password",
            LogFinding::RefusedLogin { .. } => Fact::RefusedLogin.name(),
            LogFinding::UnknownLogin => Fact::UnknownLogin.name(),

            LogFinding::RefusedRequest { .. } => Fact::RefusedRequest.name(),
            LogFinding::Attacks { attacks, .. } => {
                attacks.iter().next().map_or("", |attack| fact_of(attack).name())
            }
            LogFinding::Rule { rule, .. } => rule.name(),
            LogFinding::Entry { class, .. } => match class {
                Class::Script | Class::DeadLink => Fact::MissingScript.name(),
                _ if !class.is_failure() => Fact::AcceptedLogin.name(),
                _ if class.price().tries == Tries::Logins => Fact::RefusedRequest.name(),
                _ => Fact::StrangerProbe.name(),
            },
        }
    }

    /// Adds the fact to the record about its source. `service` is the address and port of this host. `count` is the
    /// number of refused logins or requests that packets have not shown. [`Fact::LoggedAttack`] is only counted
    /// from logs, whatever packets have shown.
    pub fn add_to(&self, record: &mut EvidenceRecord, service: (IpAddr, u16), count: u64, trust: Trust) {
        // Packets may have shown the login already, but not its user.
        if let Some(user) = self.user.filter(|_| trust == Trust::Proven) {
            record.objects_mut(Fact::LoggedUser).insert(user.few_bits().into());
        }
        if self.further_passwords > 0 && trust == Trust::Proven {
            let object = self.user.map_or(NO_ACCOUNT, AccountName::object);
            let count = self.further_passwords.into();
            record.count_entry(Entry { class: Class::Retry, port: service.1, object, count });
        }
        if count == 0 && !matches!(self.finding, LogFinding::Attacks { .. }) {
            return;
        }
        let trust = trust.min(self.most);
        if trust == Trust::Proven {
            record.proof = record.proof.max(Proof::Handshake);
        }
        if self.sender != Sender::Program {
            record.counters.add(Fact::PageRequest, 1);
        }
        // Proven logins name their port in a shape.
        if trust != Trust::Proven || !matches!(self.finding, LogFinding::RefusedLogin { .. }) {
            record.add_attacked(Protocol::TCP, service.1);
        }
        match self.finding {
            LogFinding::RefusedLogin { credential, .. } if trust == Trust::Proven => {
                add_refused_logins(record, service, count, credential.is_password());
            }
            LogFinding::RefusedRequest { .. } if trust == Trust::Proven => {
                record.counters.add(Fact::RefusedRequest, 1);
                add_refusing_endpoint(record, service, 1);
            }
            LogFinding::Attacks { attacks, page, request } => {
                let new = if count > 0 { self.sender.counted(attacks) } else { AttackSet::default() };
                add_attacks(record, new, page, trust == Trust::Proven);
                // A supposed scan is often just a request for a page that does not exist here.
                let is_exploit = attacks.iter().any(|attack| attack != Attack::Scan);
                if trust == Trust::Proven && is_exploit && self.sender != Sender::Reader {
                    record.counters.add(Fact::LoggedAttack, 1);
                    record.objects_mut(Fact::LoggedAttack).insert(request);
                }
            }
            LogFinding::Rule { rule, page } => {
                // Even without proof, a rule can lead to a throttle. So a match that may only be shown is not
                // counted.
                if trust > Trust::Shown {
                    record.add_rule_match(rule.name(), trust == Trust::Proven, Some(page));
                }
            }

            LogFinding::UnknownLogin => record.counters.add(Fact::UnknownLogin, 1),
            LogFinding::Entry { class, object } => {
                record.count_entry(Entry { class, port: service.1, object, count: 1 })
            }
            LogFinding::RefusedLogin { .. } => add_logins_without_proof(record, count, trust),
            LogFinding::RefusedRequest { as_logins, .. } => {
                add_logins_without_proof(record, as_logins.into(), trust);
            }
        }
    }
}

/// Adds refused logins in the same form as sessions of a login service, so that hosts with and without logs are
/// counted together.
fn add_refused_logins(record: &mut EvidenceRecord, service: (IpAddr, u16), count: u64, has_password: bool) {
    record.counters.add(Fact::PayloadSession, count);
    record.add_shape(LoginShape {
        port: service.1,
        sessions: count,
        short_sessions: count,
        long_sessions: 0,
    });
    if has_password {
        add_refusing_endpoint(record, service, count);
    }
}

fn add_refusing_endpoint(record: &mut EvidenceRecord, (address, port): (IpAddr, u16), count: u64) {
    record.counters.add(Fact::RefusedLogin, count);
    record.objects_mut(Fact::RefusedLogin).insert_endpoint(address, port);
}

fn add_logins_without_proof(record: &mut EvidenceRecord, count: u64, trust: Trust) {
    let fact = if trust == Trust::Limited { Fact::LoggedLogin } else { Fact::UnprovenLogin };
    record.counters.add(fact, count);
}

fn add_attacks(record: &mut EvidenceRecord, attacks: AttackSet, page: u64, is_proven: bool) {
    for attack in attacks.iter() {
        let fact = fact_of(attack);
        let Some(fact) = (if is_proven { Some(fact) } else { fact.as_unproven() }) else { continue };
        record.counters.add(fact, 1);
        if attack == Attack::Scan {
            record.objects_mut(fact).insert(page);
        }
    }
}

const fn fact_of(attack: Attack) -> Fact {
    match attack {
        Attack::Sqli => Fact::WebSqli,
        Attack::Xss => Fact::WebXss,
        Attack::PathTraversal => Fact::WebPathTraversal,
        Attack::Rce => Fact::WebRce,
        Attack::Scan => Fact::WebScan,
    }
}

/// Writes fields as `name=value name=value`. Special characters are escaped for a terminal, and the text is
/// truncated to the length of a sample.
pub(super) fn sample(fields: &[(&str, &[u8])]) -> String {
    let texts = fields.iter().filter(|(_, value)| !value.is_empty()).map(|(name, value)| {
        let value = value.get(..LogSummary::MAX_SAMPLE_BYTES / 2).unwrap_or(value);
        format!("{name}={}", escape::one_line(&String::from_utf8_lossy(value)))
    });
    let mut text = texts.collect::<Vec<_>>().join(" ");
    let end = (0..=LogSummary::MAX_SAMPLE_BYTES).rev().find(|end| text.is_char_boundary(*end));
    text.truncate(end.unwrap_or_default());
    text
}
