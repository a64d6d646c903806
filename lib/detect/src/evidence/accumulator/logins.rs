//! Makes events of the logins that packets show.

use super::*;
use crate::{
    application::{ApplicationProtocol, Login},
    evidence::{
        account_service,
        login::{WORKING_BYTES, interactive_login, interactive_service},
    },
    flow::FlowSummary,
    logins::{AccountName, LoginEvent, LoginService, Observer, Outcome},
    logs::Trust,
};
use netguard_core::{
    balance::{Class, Entry, NO_ACCOUNT},
    logs::AccountService,
    net::is_public,
};

impl Accumulator {
    /// Continues with the history of a sensor, whose capture threads each get some connections of a source.
    pub fn share_logins(&mut self, logins: SharedLogins) {
        self.logins = logins;
    }

    /// Counts a login that was read from the payload. Returns whether it is a refusal that is exempt.
    pub fn add_login(&mut self, flow: &FiveTuple, login: &Login, has_handshake: bool, at: Timestamp) -> bool {
        if !self.is_evidence(flow) || flow.protocol == Protocol::TCP && !has_handshake {
            return false;
        }
        let account = AccountName::of(login.user.bytes());
        let has_standing = self.logged_logins.is_some() && self.serves(flow);
        let service = match account_service(Some(login.service), flow.destination_port) {
            Some(service)
                if has_standing
                    && !login.success
                    && self.logins.lock().expect_session(flow.source, service, account, at) =>
            {
                return true;
            }
            Some(service) => LoginService::Account(service),
            None if login.service == ApplicationProtocol::Telnet => LoginService::Terminal,
            None => LoginService::Devices,
        };
        let outcome = if login.success { Outcome::Accepted } else { Outcome::Refused { logins: 1 } };
        // The right password needs no other proof.
        let trust = if has_handshake || login.is_proven_by_nonce || login.success {
            Trust::Proven
        } else {
            Trust::Limited
        };
        let event = LoginEvent::of_flow(flow, service, outcome, at);
        self.add_login_event(
            flow,
            &LoginEvent { account, credential: login.password, observer: Observer::Payload, trust, ..event },
            at,
        );
        false
    }

    /// Notes the login of a shell or a desktop that is still in use.
    pub fn observe_ongoing_login(&mut self, summary: &FlowSummary) {
        let FlowSummary { flow, end, .. } = summary;
        if let Some(service) = interactive_service(flow.destination_port)
            && summary.to_client.payload > WORKING_BYTES
            && self.is_evidence(flow)
        {
            self.add_login_event(flow, &LoginEvent::of_flow(flow, service, Outcome::Accepted, *end), *end);
        }
    }

    /// Notes how a session with a shell or a desktop ended.
    pub(super) fn follow_session(&mut self, observation: &Observation, session: &Session) {
        let Observation { flow, at, since, .. } = *observation;
        let Some((service, outcome)) = interactive_login(flow.destination_port, session) else { return };
        // Inventories of the own network visit hosts at any pace.
        if outcome != Outcome::Abandoned || is_public(flow.source) {
            let time = if outcome == Outcome::Accepted { at } else { since };
            self.add_login_event(&flow, &LoginEvent::of_flow(&flow, service, outcome, time), at);
        }
    }

    /// Adds to the balance a refusal of a database that only sizes show. A log may have named its account.
    pub(super) fn add_refused_session(&mut self, flow: &FiveTuple, service: AccountService, at: Timestamp) {
        let mut history = self.logins.lock();
        let account = history.refusals(flow.source, service, at).and_then(|refusals| refusals.account.take());
        let event = LoginEvent {
            account,
            ..LoginEvent::of_flow(flow, LoginService::Account(service), Outcome::Refused { logins: 1 }, at)
        };
        drop(history);
        self.add_login_event(flow, &event, at);
    }

    /// Adds a login at a website to the balance.
    pub fn add_web_login(&mut self, flow: &FiveTuple, class: Class, at: Timestamp) {
        let entry = Entry { class, port: flow.destination_port, object: NO_ACCOUNT, count: 1 };
        self.add_to_record(flow, at, |record| record.count_entry(entry));
    }

    fn add_login_event(&mut self, flow: &FiveTuple, event: &LoginEvent, now: Timestamp) {
        let mut history = self.logins.lock();
        let found = history.add(event);
        self.counts.forgotten_logins += history.take_forgotten();
        drop(history);
        if found.counts(event) {
            self.add_to_record(flow, now, |record| found.add_to(record, event));
        }
    }
}
