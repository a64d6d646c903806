//! Counts connections that ended: refused logins, connections without payload, and working ones.

use super::*;
use crate::{
    evidence::login::WORKING_BYTES,
    evidence::login::{account_session, login_port, refused_logins},
};

impl Accumulator {
    pub(super) fn record_session(&mut self, observation: &Observation, session: &Session) {
        let flow = observation.flow;
        if !self.is_evidence(&flow) {
            return;
        }
        self.record_exchanges_of(observation, session);

        let login = login_port(flow.destination_port, session);
        let account = account_session(flow.destination_port, session);
        let refused =
            account.map_or_else(|| refused_logins(flow.destination_port, session), |account| account.refused);
        let refused_logins = match (&self.logged_logins, account) {
            (Some(_), Some(account)) => {
                self.logins.lock().count_session(flow.source, account, observation.at)
            }
            (Some(logged), None) if refused > 0 => logged.count_session(&flow, refused),
            _ => refused,
        };
        if refused > 0 && refused_logins == 0 {
            // The log of the service has shown them. The session is no working one either.
            return;
        }
        let short = refused_logins > 0;
        let login = login.or(short.then_some(flow.destination_port));
        let empty = session.source_closed_first
            && session.source_bytes == 0
            && session.service_bytes <= MAX_BANNER_BYTES;
        // A scanner that only reads the banner of SSH has payload in both directions too.
        let has_worked = login.is_none() || account.is_some() || session.service_bytes > WORKING_BYTES;
        if empty {
            self.note_possible_check(&flow, observation.since);
        } else if !short && has_worked && session.source_bytes > 0 && session.service_bytes > 0 {
            self.note_working_session(&flow, observation.since, observation.at);
        }
        let known = self.sources.find(&address_to_number(flow.source)).is_some();
        // Only suspicious sessions make a source known. For known sources everything is counted.
        if !known && !short && !empty {
            if session.source_bytes > 0 && session.service_bytes > 0 {
                self.known_clients.add(flow.source, 1, observation.at);
                if session.service_bytes > WORKING_BYTES
                    && self.logged_logins.is_some()
                    && self.known_clients.completes_visit(flow.source)
                {
                    self.logins.lock().standings.add_working_client(flow.source, observation.at);
                }
            }
            return self.follow_session(observation, session);
        }
        let start = self.window_start;
        let retention = self.limits.retention;
        let slot = self.source_slot(flow.source, true, observation.at);
        let Some(source) = self.sources.get_mut(slot) else { return };
        source.forget_if_old(observation.at, retention);
        let mut hot = short;
        let mut proof = if short { Proof::Handshake } else { Proof::None };
        let (mut is_spare, mut is_check) = (false, false);
        if empty {
            let endpoint = (flow.destination, flow.destination_port);
            is_check = self.health_checks.repeats(flow.source, endpoint, observation.since);
            source.scan.add_handshake(endpoint, observation.since, is_check, session);
            let number = source.count_empty_session(observation.at);
            is_spare = self.spare_connections.excuses(observation, number, session.duration);
            if number >= PROVING_EMPTY_SESSIONS {
                proof = Proof::Handshake;
            }
        }
        let record = source.record(observation, start, &mut self.pool);
        if !known {
            record.counters.add(Fact::Attempt, 1);
            record.counters.add(Fact::Handshake, 1);
        }
        record.proof = record.proof.max(proof);
        if session.reset {
            record.counters.add(Fact::Reset, 1);
        }
        if empty {
            record.counters.add(Fact::EmptySession, u64::from(!is_spare));
            record.counters.add(Fact::UnrelatedHandshake, 1);
            if proof == Proof::Handshake {
                record.add_attacked(flow.protocol, flow.destination_port);
            }
            record.touched.insert_endpoint(flow.destination, flow.destination_port);
        } else if session.source_bytes > 0 && session.service_bytes > 0 {
            record.counters.add(Fact::PayloadSession, 1);
        }
        if short || empty {
            record.counters.add(Fact::Packet, observation.packets);
            record.counters.add(Fact::Byte, observation.bytes);
        }
        if refused_logins > 0 {
            record.objects_mut(Fact::RefusedLogin).insert_endpoint(flow.destination, flow.destination_port);
            record.counters.add(Fact::RefusedLogin, refused_logins);
        }
        if let Some(port) = login {
            let long = !short && session.source_bytes > 0 && session.service_bytes > 0;
            record.add_shape(LoginShape {
                port,
                sessions: refused_logins.max(1),
                short_sessions: refused_logins,
                long_sessions: u64::from(long),
            });
        }
        if empty && !is_check && source.scan.is_under_way(observation.since) {
            hot |= source.prove_scan(flow.source, &mut self.health_checks, &mut self.pool);
        }
        if short || empty {
            source.is_reportable = true;
            source.add_sample(&flow);
        }
        self.follow_session(observation, session);
        if let Some(account) =
            account.filter(|it| short && it.service.is_database() && session.activity.logins.is_none())
        {
            self.add_refused_session(&flow, account.service, observation.at);
        }
        if hot {
            self.make_hot(flow.source);
        }
    }
}
