//! Makes events of the logins that logs show.

use super::{Finding, Found, LineJudge};
use crate::logs::{Author, Line};
use netguard_core::{
    logs::{Login, LoginMethod},
    net::Protocol,
    subject::{Service, Subject},
    time::Timestamp,
};
use netguard_detect::{
    logins::{AccountName, Credential, LoginEvent, LoginService, Observer, Outcome},
    logs::{LogFact, LogFinding, Trust},
};
use std::net::IpAddr;

pub(super) const fn service_of(login: &Login<'_>) -> LoginService {
    match login.method {
        LoginMethod::Account(service) => LoginService::Account(service),
        LoginMethod::Http => LoginService::Web,
        LoginMethod::Password | LoginMethod::PublicKey | LoginMethod::Other => LoginService::Ssh,
    }
}

impl LineJudge {
    pub(super) fn add_accepted(&mut self, login: &Login<'_>, line: &Line, at: Timestamp) {
        let (source, service) = (login.source, service_of(login));
        let trust = match line.author {
            Author::Datagram => return,
            // An old password must be spared even if the sensor has missed the connection of the success.
            Author::Anybody
                if service == LoginService::Ssh && !self.witness.has_connected(source, line.read_at) =>
            {
                Trust::Limited
            }
            _ => Trust::Proven,
        };
        // The refusals before a first success decide what it earns.
        let precedes = |it: &Finding| {
            matches!(it.found, Found::Fact(LogFact { service: Some(_), .. })) && it.source() == source
        };
        while !self.is_user(source)
            && let Some(refusal) = self.waiting.take_early(precedes)
        {
            self.attribute(refusal, None);
        }
        let connections = self.witness.connections(source, line.read_at).filter(|it| !it.is_web());
        let known =
            line.author.other_host().or(connections.min_by_key(|it| it.age).and_then(|it| it.address));
        let Some(address) = known.or_else(|| self.services.own_address(source)) else { return };
        let credential = if matches!(login.method, LoginMethod::PublicKey | LoginMethod::Other) {
            Credential::Key
        } else {
            Credential::Hidden
        };
        let (endpoint, account) =
            (Service { address, protocol: Protocol::TCP, port: 0 }, AccountName::of(login.user));
        self.add_login_event(&LoginEvent {
            source,
            service,
            endpoint,
            account,
            credential,
            outcome: Outcome::Accepted,
            observer: Observer::Log,
            trust,
            at,
        });
    }

    pub(super) fn add_refused(
        &mut self,
        finding: &Finding,
        trust: Trust,
        (address, port): (IpAddr, u16),
        at: Timestamp,
    ) {
        let Found::Fact(fact) = &finding.found else { return };
        let (service, credential, logins) = match fact.finding {
            LogFinding::RefusedRequest { .. } => (LoginService::Web, Credential::Hidden, 1),
            LogFinding::RefusedLogin { credential, new, .. } => match fact.service {
                // Packets may have counted this refusal already, but not for its account.
                Some(service) => (LoginService::Account(service), credential, new.max(1)),
                None => (LoginService::Ssh, credential, new),
            },
            _ => return,
        };
        let endpoint = Service { address, protocol: Protocol::TCP, port };
        self.add_login_event(&LoginEvent {
            source: fact.source,
            service,
            endpoint,
            account: fact.user,
            credential,
            outcome: Outcome::Refused { logins },
            observer: Observer::Log,
            trust: trust.min(fact.most),
            at,
        });
    }

    fn add_login_event(&mut self, event: &LoginEvent) {
        let found = self.witness.logins.lock().add(event);
        if found.counts(event) {
            let record = self.collected.record(&Subject::Source(event.source), event.at);
            record.add_destination(event.endpoint.address);
            found.add_to(record, event);
        }
    }
}
