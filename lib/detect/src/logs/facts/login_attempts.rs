//! Counts the refused logins of each SSH connection. `sshd` and PAM write up to four lines about one wrong
//! password, and two logs may contain the same lines.
//!
//! A user who mistypes may still log in on the same connection, and then nothing counts. So a connection counts
//! when it ends without a login. It counts earlier if it is certainly an attack: after more wrong passwords than a
//! person types, or if the source was refused on another connection too. A connection of an existing user that only
//! offered keys does not count. A name that cannot log in is reported at once, since no later line names it before OpenSSH 7.5.

use super::{IpAddr, LineContext, LogFinding, Login, LoginMethod, Timestamp};
use crate::{
    lanes::LaneTable,
    logins::{Credential, FORGIVEN_PASSWORDS},
};
use netguard_core::logs::LoginMessage;
use std::time::Duration;

/// Most connections that are remembered, at some 100 bytes each. OpenSSH accepts 100 at a time that are not logged
/// in.
const MAX_CONNECTIONS: usize = 8_192;
/// After this time, a process with the same number is another process. OpenSSH ends a login after two minutes.
const FORGET_AFTER: Duration = Duration::from_secs(600);

/// A source, and the host that wrote the line if it is another one.
type Client = (IpAddr, Option<IpAddr>);
/// A connection of a client, identified by the process of `sshd` or else by the client's port.
type Key = (Client, u32);

/// What relates a line without the client's port to a connection, with the host that wrote it if it is another one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Relation {
    Process(Option<IpAddr>, u32),
    Source(Client),
}

#[derive(Debug, Default)]
struct Connection {
    /// The messages in two logs. From a third log, only attempts count that these two lack.
    logs: [AttemptsOfLog; 2],
    has_password: bool,
    /// Whether a line that was not counted may have been about a password.
    may_have_password: bool,
    /// Whether a login was accepted. Earlier refusals were typing errors then.
    is_accepted: bool,
    /// Whether a line about the connection was reported.
    is_reported: bool,
    /// Number of refused logins that were reported.
    counted: u8,
    at: Timestamp,
}

/// The last connection on which a client was refused, unless it has logged in since.
#[derive(Debug)]
struct Refusal {
    process: u32,
    at: Timestamp,
}

/// How often each message occurred in one log.
#[derive(Debug, Default)]
struct AttemptsOfLog {
    log: Option<usize>,
    results: u8,
    pam_answers: u8,
}

#[derive(Debug)]
pub(super) struct LoginAttempts {
    connections: LaneTable<Key, Connection, 1>,
    refusals: LaneTable<Client, Refusal, 1>,
    /// Numbers of lines that may have been about a password, and were not counted for a connection.
    passwords: LaneTable<Relation, u8, 1>,
    /// Whether sshd logs the end of a refused connection with its port, as it does since 7.5.
    logs_ends: bool,
}

impl LoginAttempts {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            connections: LaneTable::new(seed),
            refusals: LaneTable::new(seed),
            passwords: LaneTable::new(seed),
            logs_ends: false,
        }
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.connections.len().max(self.refusals.len())
    }

    /// Counts a line. Returns the refused logins of its connection if there is a new one, or if this is the first
    /// line about the connection.
    pub(super) fn on_refused(&mut self, login: &Login<'_>, context: LineContext) -> Option<LogFinding> {
        if login.port.is_none() && login.message != LoginMessage::Announcement {
            self.note_password(Some(login.source), context);
        }
        // A client cannot change its name within a connection. `User … not allowed` is the only line about an existing
        // user that has no port.
        let is_refused_name = !login.is_known_user || login.port.is_none();
        match login.message {
            LoginMessage::Announcement if is_refused_name => {}
            // The next module may accept a password that this one refuses.
            LoginMessage::PamModule | LoginMessage::Announcement => return None,
            // Clients offer all their keys first, and may then try a password. The end of the connection shows
            // whether they did.
            LoginMessage::Result if login.method != LoginMethod::Password => return None,
            _ => {}
        }
        let (key, at) = (key(login, context), context.at);
        let new = || Connection { at, ..Connection::default() };
        let connection = self.connections.renew(key, MAX_CONNECTIONS, new)?;
        if at.since(connection.at) >= FORGET_AFTER {
            *connection = Connection::default();
        }
        connection.at = connection.at.max(at);
        if connection.is_accepted {
            return None;
        }
        if login.message == LoginMessage::Announcement {
            // Only the name counts so far, since packets show the connection too.
            let name = LogFinding::RefusedLogin { total: 0, new: 0, credential: Credential::Absent };
            return (!std::mem::replace(&mut connection.is_reported, true)).then_some(name);
        }
        connection.count(login, context.log);
        if login.message == LoginMessage::End && login.is_known_user && !connection.has_password {
            connection.may_have_password = connection.may_have_password
                || take_password(&mut self.passwords, relation(Some(login.source), context));
            if !connection.may_have_password {
                return (!std::mem::replace(&mut connection.is_reported, true))
                    .then_some(LogFinding::RefusedLogin { total: 0, new: 0, credential: Credential::Key });
            }
        }
        let was_refused_before = was_refused_elsewhere(&mut self.refusals, key, at);
        self.logs_ends |= login.message == LoginMessage::End;
        // Only a line with the port can be matched with the packets of its connection.
        let awaits_port = login.port.is_none() && self.logs_ends && context.process.is_some();
        let is_certain = login.message == LoginMessage::End
            || !awaits_port && (connection.total() > 1 || was_refused_before);
        let total = if is_certain { connection.total() } else { connection.counted };
        let new = total.saturating_sub(connection.counted);
        let was_reported = std::mem::replace(&mut connection.is_reported, true);
        connection.counted = total;
        let credential = if connection.has_password || connection.may_have_password {
            Credential::Hidden
        } else {
            Credential::Absent
        };
        (new > 0 || !was_reported).then_some(LogFinding::RefusedLogin { total, new, credential })
    }

    /// Records a line that may be about a password, but does not name its connection. With keyboard-interactive
    /// logins, sshd often writes no other.
    pub(super) fn note_password(&mut self, source: Option<IpAddr>, context: LineContext) {
        let Some(relation) = relation(source, context) else { return };
        if let Some(lines) = self.passwords.renew(relation, MAX_CONNECTIONS, || 0) {
            *lines = lines.saturating_add(1);
        }
    }

    /// Records a successful login. Another log may show the refused attempts later.
    pub(super) fn on_accepted(&mut self, login: &Login<'_>, context: LineContext) {
        let key = key(login, context);
        let known = self.connections.find(&key).and_then(|slot| self.connections.get_mut(slot));
        if let Some(connection) = known {
            connection.is_accepted = true;
        }
        if let Some(slot) = self.refusals.find(&key.0) {
            self.refusals.discard(slot);
        }
    }
}

/// Returns whether the client was refused on another connection before, and remembers this connection.
fn was_refused_elsewhere(
    refusals: &mut LaneTable<Client, Refusal, 1>,
    (client, process): Key,
    at: Timestamp,
) -> bool {
    let Some(last) = refusals.renew(client, MAX_CONNECTIONS, || Refusal { process, at }) else {
        return false;
    };
    let is_elsewhere = last.process != process && at.since(last.at) < FORGET_AFTER;
    *last = Refusal { process, at: last.at.max(at) };
    is_elsewhere
}

fn relation(source: Option<IpAddr>, context: LineContext) -> Option<Relation> {
    let by_process = context.process.map(|process| Relation::Process(context.host, process));
    by_process.or(source.map(|source| Relation::Source((source, context.host))))
}

/// Takes one of the noted lines about passwords. Returns false if there is none.
fn take_password(passwords: &mut LaneTable<Relation, u8, 1>, relation: Option<Relation>) -> bool {
    let slot = relation.and_then(|relation| passwords.find(&relation));
    let Some(lines) = slot.and_then(|slot| passwords.get_mut(slot)) else { return false };
    let before = *lines;
    *lines = before.saturating_sub(1);
    before > 0
}

fn key(login: &Login<'_>, context: LineContext) -> Key {
    let process = context.process.or(login.port.map(u32::from));
    ((login.source, context.host), process.unwrap_or_default())
}

impl Connection {
    fn count(&mut self, login: &Login<'_>, log: usize) {
        let Some(own) = self.logs.iter_mut().find(|own| own.log.is_none_or(|known| known == log)) else {
            return;
        };
        own.log = Some(log);
        let attempts = u8::try_from(login.attempts).unwrap_or(u8::MAX);
        let counter = match login.message {
            LoginMessage::Result => &mut own.results,
            LoginMessage::PamAnswer => &mut own.pam_answers,
            _ => return,
        };
        *counter = counter.saturating_add(attempts);
        self.has_password = true;
    }

    /// Returns the number of refused logins for which the connection counts.
    fn total(&self) -> u8 {
        let passwords =
            self.logs.iter().map(|own| own.results.max(own.pam_answers)).max().unwrap_or_default();
        passwords.saturating_sub(FORGIVEN_PASSWORDS).saturating_add(1)
    }
}
