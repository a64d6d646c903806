//! Chooses the class of each login for the balance of its source.

use super::{AccountName, Credential, LoginEvent, LoginService, Observer, Outcome, service::Clients};
use crate::pace::Allowance;
use netguard_core::{
    balance::{Class, Entry, NO_ACCOUNT},
    time::Timestamp,
};
use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_secs(86_400);
/// Programs with an outdated password retry at most once in these times, and may be ahead by this many tries.
const RETRY: Duration = MINUTE;
const RETRY_OF_PROGRAMS: Duration = Duration::from_secs(10);
const RETRIES_AHEAD: u32 = 10;

/// What a source's entries at one service depend on.
#[derive(Debug, Default)]
pub(super) struct ClientTries {
    /// Refusals less logins. A login is reported only while there are some.
    unanswered: u8,
    /// The port of the last refusal. Logs name none for a login.
    port: u16,
    /// Whether more than sizes have shown its refusals.
    is_read: bool,
}

#[derive(Debug, Default)]
pub(super) struct AccountTries {
    was_refused: bool,
    /// Connections that were counted at their first password, and whose ends are still to come.
    undecided: u8,
    keys_at: Timestamp,
    first_login_at: Timestamp,
    retries: Allowance,
}

/// What the credentials and the pace of a refusal suggest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Attempt {
    Outdated,
    Guess,
    Unclear,
}

fn entry(class: Class, event: &LoginEvent, port: u16, count: u8) -> Entry {
    Entry { class, port, object: event.account.map_or(NO_ACCOUNT, AccountName::object), count: count.into() }
}

impl ClientTries {
    pub(super) fn on_accepted(&mut self, account: &mut AccountTries, event: &LoginEvent) -> Option<Entry> {
        if self.is_read && event.observer == Observer::Sizes {
            return None;
        }
        self.unanswered = self.unanswered.checked_sub(1)?;
        let class = match event.account {
            Some(_) if event.at.since(account.first_login_at) < DAY => Class::Login,
            // A client may have added the line, or have logged in to an account of its own.
            None if event.service.is_application() => Class::LikelyLogin,
            _ => Class::FirstLogin,
        };
        if class == Class::FirstLogin {
            account.first_login_at = event.at;
        }
        Some(entry(class, event, self.port, 1))
    }

    /// Returns the entry for the name, which judges count once, and that for further tries.
    pub(super) fn on_refused(
        &mut self,
        account: &mut AccountTries,
        attempt: Attempt,
        event: &LoginEvent,
    ) -> [Option<Entry>; 2] {
        self.unanswered = self.unanswered.saturating_add(1);
        self.port = event.endpoint.port;
        let is_read = event.observer != Observer::Sizes;
        self.is_read |= is_read;
        if attempt == Attempt::Outdated || self.is_read && !is_read {
            return [None, None];
        }
        if event.service.is_application() {
            return [Some(entry(Class::Password, event, self.port, 1)), None];
        }
        let name = match event.service.clients() {
            Clients::Interactive | Clients::Polling => is_read.then_some(Class::Name),
            Clients::Web | Clients::Programs => event.account.map(|_| Class::Program),
        };
        let tries = account.further_tries(event);
        let further = if tries > 0 { account.class(attempt, event) } else { None };
        [
            name.map(|class| entry(class, event, self.port, 1)),
            further.map(|class| entry(class, event, self.port, tries)),
        ]
    }
}

impl AccountTries {
    /// Returns the number of tries in a refusal, without the first one under its name.
    fn further_tries(&mut self, event: &LoginEvent) -> u8 {
        let tries = match event.outcome {
            _ if event.credential == Credential::Key => 1,
            Outcome::Refused { logins: logins @ 1.. } => {
                let counted = self.undecided.min(1);
                self.undecided -= counted;
                logins - counted
            }
            _ => {
                self.undecided = self.undecided.saturating_add(1);
                1
            }
        };
        if std::mem::replace(&mut self.was_refused, true) {
            return tries;
        }
        self.keys_at = event.at;
        tries.saturating_sub(1)
    }

    fn class(&mut self, attempt: Attempt, event: &LoginEvent) -> Option<Class> {
        // ssh-copy-id tries each key in a connection of its own.
        if event.credential == Credential::Key && event.at.since(self.keys_at) < MINUTE {
            return Some(if event.account == AccountName::of(b"root") {
                Class::RootKeys
            } else {
                Class::QuickKeys
            });
        }
        if !event.credential.is_password() {
            self.keys_at = event.at;
            return Some(Class::Keys);
        }
        let retry = match event.service.clients() {
            Clients::Interactive | Clients::Polling => RETRY,
            Clients::Web | Clients::Programs => RETRY_OF_PROGRAMS,
        };
        // Devices show whether their passwords change.
        let is_hasty = event.service != LoginService::Devices
            && self.retries.is_exceeded(retry, retry * RETRIES_AHEAD, event.at);
        if attempt == Attempt::Guess || is_hasty {
            return Some(Class::Password);
        }
        match (event.observer, event.service.clients()) {
            (Observer::Log, Clients::Interactive) => Some(Class::Job),
            (Observer::Log, Clients::Polling) => Some(Class::Retry),
            _ => None,
        }
    }
}
