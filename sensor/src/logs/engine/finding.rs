//! What was found in a line about a source, and how far that source is proven.

use super::{
    attempt::{Attempt, NamedClient, Origin},
    line_time::LineTime,
};
use crate::logs::{Author, Log, Obstacle, Symbol};
use bytes::Bytes;
use netguard_core::{
    balance::{Class, Tries},
    evidence::Fact,
    kind::RuleId,
    logs::{AccountService, ApplicationLogin},
    subject::Service,
};
use netguard_detect::{
    honeytokens::Sighting,
    logins::{AccountName, Credential},
    logs::{LogFact, LogFinding, Trust},
};
use std::{
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

#[derive(Debug)]
pub(super) struct Finding {
    pub(super) found: Found,
    pub(super) at: LineTime,
    pub(super) log: Arc<Log>,
    pub(super) program: Symbol,
    pub(super) author: Author,
    pub(super) text: Bytes,
    pub(super) origin: Origin,
    pub(super) application: Option<ApplicationLogin>,
    /// Whether a client may have written the whole line.
    pub(super) is_forgeable: bool,
    /// Whether the program that wrote the line serves HTTP.
    pub(super) is_web: bool,
    /// Whether most visitors of the website come through addresses like the source.
    pub(super) is_of_gateway: bool,
    /// Whether the line is already listed for another finding.
    pub(super) is_listed: bool,
}

/// What was found in a line.
#[derive(Debug)]
pub(super) enum Found {
    /// Found by the reader of a known program.
    Fact(LogFact),
    /// A login at an application of the catalogue.
    Login { source: IpAddr, port: Option<u16>, account: Option<AccountName>, is_accepted: bool },
    /// Found by a rule of a pack. If the rule names no source, the finding is about this host.
    Match {
        source: Option<IpAddr>,
        port: Option<u16>,
        rule: RuleId,
        value: Option<u64>,
        sample: String,
        /// The ports of a jail whose service takes UDP.
        udp_ports: Option<Vec<u16>>,
    },
    /// A honeytoken. It is evidence only if it may block, and its source is proven.
    Honeytoken { sighting: Sighting, source: IpAddr, port: Option<u16>, may_block: bool },
}

/// What packets and the author of a line prove about the source of a finding.
#[derive(Debug, Clone, Copy)]
pub(super) struct SourceProof {
    pub(super) trust: Trust,
    /// The attacked service; `None` if this host has no address.
    pub(super) service: Option<Service>,
    /// Why the finding cannot lead to a block, unless it is not meant to.
    pub(super) obstacle: Option<Obstacle>,
}

impl Finding {
    pub(super) fn new(found: Found, attempt: &Attempt<'_>, client: NamedClient) -> Self {
        Self {
            found,
            at: client.at,
            log: attempt.log.clone(),
            program: attempt.line.program.clone(),
            author: attempt.author().clone(),
            text: attempt.line.text.clone(),
            origin: client.origin,
            application: attempt.application(),
            is_forgeable: attempt.forgeable.is_some(),
            is_web: attempt.is_web,
            is_of_gateway: false,
            is_listed: false,
        }
    }

    /// Returns the source; the unspecified address if there is none.
    pub(super) fn source(&self) -> IpAddr {
        match &self.found {
            Found::Fact(fact) => fact.source,
            Found::Login { source, .. } | Found::Honeytoken { source, .. } => *source,
            Found::Match { source, .. } => source.unwrap_or(Ipv4Addr::UNSPECIFIED.into()),
        }
    }

    /// Returns the port of the client, if the line names it.
    pub(super) fn port(&self) -> Option<u16> {
        match &self.found {
            Found::Fact(fact) => fact.port,
            Found::Login { port, .. } | Found::Match { port, .. } | Found::Honeytoken { port, .. } => *port,
        }
    }

    /// Returns the service of a refused login at a server for mail, files or databases.
    pub(super) fn account_service(&self) -> Option<AccountService> {
        match &self.found {
            Found::Fact(fact) => fact.service,
            _ => None,
        }
    }

    /// Returns the class of a request that changes the failure score.
    pub(super) const fn class(&self) -> Option<Class> {
        match self.found {
            Found::Fact(LogFact { finding: LogFinding::Entry { class, .. }, .. }) => Some(class),
            _ => None,
        }
    }

    /// Whether it is a request that an access log shows as a refused login.
    pub(super) fn is_refused_post(&self) -> bool {
        let is_post = |class: Class| class != Class::Retry && class.price().tries == Tries::Logins;
        self.class().is_some_and(|class| class.is_failure() && is_post(class))
    }

    pub(super) fn is_success(&self) -> bool {
        matches!(self.found, Found::Login { is_accepted: true, .. })
            || self.class().is_some_and(|class| !class.is_failure())
    }

    /// Whether it is left out unless its source is proven.
    pub(super) const fn needs_proof(&self) -> bool {
        matches!(
            self.found,
            Found::Login { is_accepted: true, .. }
                | Found::Fact(LogFact {
                    finding: LogFinding::Entry { .. }
                        | LogFinding::RefusedLogin { credential: Credential::Key, .. }
                        | LogFinding::RefusedLogin { credential: Credential::Absent, total: 0, .. }
                        | LogFinding::UnknownLogin,
                    ..
                })
        )
    }

    /// Returns the name of the fact or rule.
    pub(super) fn rule(&self) -> &'static str {
        match &self.found {
            Found::Fact(fact) => fact.rule(),
            Found::Login { is_accepted: true, .. } => Fact::AcceptedLogin.name(),
            Found::Login { .. } => Fact::RefusedLogin.name(),
            Found::Honeytoken { .. } => Fact::Honeytoken.name(),
            Found::Match { rule, .. } => rule.name(),
        }
    }

    /// Returns the fields that describe the line for people.
    pub(super) fn sample(&self) -> Option<String> {
        let sample = match &self.found {
            Found::Fact(fact) => fact.sample.clone(),
            Found::Login { .. } => self.application.map(|it| format!("application={}", it.name)),
            Found::Honeytoken { .. } => None,
            Found::Match { sample, .. } => Some(sample.clone()),
        };
        sample.filter(|sample| !sample.is_empty())
    }
}
