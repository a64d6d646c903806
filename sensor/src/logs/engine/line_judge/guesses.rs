//! Counts the guesses among the logins that logs show.

use super::*;
use netguard_core::{
    net::{Protocol, is_used_by_programs},
    subject::Service,
};
use netguard_detect::{
    guessing::{Attempt, Clients, Password, Visit},
    web::{AttackDetector, HttpRequest},
};
use std::net::Ipv4Addr;

/// Lines name no service, so all logins of a source at one host are compared, and those to websites apart from them.
fn visit(source: IpAddr, author: &Author, is_web: bool) -> Visit {
    (source, author.other_host().unwrap_or(Ipv4Addr::UNSPECIFIED.into()), is_web.into())
}

impl LineJudge {
    pub(super) fn note_accepted(&mut self, login: &logs::Login<'_>, author: &Author, at: Timestamp) {
        let visit = visit(login.source, author, false);
        // The same bits as in `LogFact::user`.
        let account =
            AttackDetector::path_hash(&HttpRequest { target: login.user, ..HttpRequest::default() }) & 0x3ff;
        let [_, excuse] = self.logins.each_mut().map(|history| history.on_accepted(visit, account, at));
        if let (Some(excuse), Some(address)) = (excuse, self.services.own_address(login.source)) {
            let record = self.collected.record(&Subject::Source(login.source), at);
            record.add_destination(address);
            excuse.add_to(record, Service { address, protocol: Protocol::TCP, port: 0 }, true);
        }
    }

    pub(super) fn count_guess(
        &mut self,
        finding: &Finding,
        trust: Trust,
        (address, port): (IpAddr, u16),
        at: Timestamp,
    ) {
        let Found::Fact(fact) = &finding.found else { return };
        let clients = match fact.finding {
            LogFinding::RefusedRequest { .. } => Clients::Web,
            // Packets may have counted a refusal of mail or FTP already, but not as a guess.
            LogFinding::RefusedLogin { new, has_password: true, .. } if new > 0 || fact.service.is_some() => {
                match port {
                    22 | 2222 => Clients::Interactive,
                    _ if is_used_by_programs(port) => Clients::Programs,
                    _ => Clients::Polling,
                }
            }
            _ => return,
        };
        let is_proven = match trust.min(fact.most) {
            Trust::Shown => return,
            trust => trust == Trust::Proven,
        };
        let attempt = Attempt { account: fact.user.unwrap_or_default(), password: Password::Hidden, clients };
        let visit = visit(fact.source, &finding.author, clients == Clients::Web);
        if let Some(found) = self.logins[usize::from(is_proven)].on_refused(visit, attempt, at) {
            let record = self.collected.record(&Subject::Source(fact.source), at);
            found.add_to(record, Service { address, protocol: Protocol::TCP, port }, is_proven);
        }
    }
}
