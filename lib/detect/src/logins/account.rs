//! Compares a refused login with the earlier ones of the same source and account.

use super::{Credential, LoginEvent, Observer, Outcome, service::Clients};
use crate::{
    pace::{Allowance, Timer},
    standing::GUESSING_FROM,
};
use netguard_core::time::Timestamp;
use std::time::Duration;

/// Retries within this time are one round.
const ROUND: Duration = Duration::from_secs(60);
/// Programs that poll do so every two minutes at most. A source may be ahead of that by ten minutes.
const POLLING: Duration = Duration::from_secs(110);
const POLLING_LEAD: Duration = Duration::from_secs(600);

/// Hidden passwords that follow each other faster than this are from a program, and not from a person who corrects one.
const HIDDEN_RUN: Duration = Duration::from_secs(8);
/// The pause that ends a run of visibly different passwords.
const VISIBLE_RUN: Duration = Duration::from_secs(3_600);

#[derive(Debug, Clone, Copy)]
pub(super) enum Repetition {
    NewAccount,
    /// The same password again, or a hidden one for an account to which the source has logged in.
    Outdated,
    Guess,
    /// A hidden password at the pace of a program.
    Unclear,
    /// A response that cannot be compared. Phones renew their last request (RFC 3261 section 10.2).
    Response {
        is_renewal: bool,
    },
}

#[derive(Debug, Default)]
pub(super) struct Account {
    pub(super) was_accepted: bool,
    pub(super) tries: super::entries::AccountTries,
    last: Option<Credential>,
    /// Digests of the latest passwords: several devices may each have another outdated one.
    refused: [Option<u64>; 8],
    attempts: Timer,
    rounds: Timer,
    allowance: Allowance,
    /// Number of the latest refusals that suggest guessing, and the end of the time in which another one continues them.
    run: (u8, Timestamp),
}

impl Account {
    /// Counts a refusal for the run that may end with the right password.
    pub(super) fn extend_run(&mut self, event: &LoginEvent, is_guess: bool) {
        let (count, pause) = match (event.credential, event.outcome) {
            (Credential::Hidden, Outcome::Refused { logins }) if event.service.is_strict() => {
                (logins, HIDDEN_RUN)
            }
            (Credential::Plain(_) | Credential::Response { .. }, _) if is_guess => (1, VISIBLE_RUN),
            _ => return,
        };
        let before = if event.at < self.run.1 { self.run.0 } else { 0 };
        self.run = (before.saturating_add(count), event.at.saturating_add(pause));
    }

    /// Whether a first success at this time ends a run of guesses.
    pub(super) fn is_guessed(&self, at: Timestamp) -> bool {
        !self.was_accepted && self.run.0 >= GUESSING_FROM && at < self.run.1
    }

    pub(super) fn on_refused(&mut self, event: &LoginEvent) -> Repetition {
        if let Credential::Plain(digest) | Credential::Response { digest, .. } = event.credential {
            if self.refused.contains(&Some(digest)) {
                return Repetition::Outdated;
            }
            self.refused.rotate_right(1);
            self.refused[0] = Some(digest);
        }
        let is_unusual = self.has_unusual_pace(event);
        match (self.last.replace(event.credential), event.credential) {
            (Some(_), Credential::Plain(_)) if self.refused[1].is_some() => Repetition::Guess,
            _ if self.was_accepted => Repetition::Outdated,
            (None, _) => Repetition::NewAccount,
            (Some(Credential::Response { salt: last, .. }), Credential::Response { salt, .. })
                if salt == last =>
            {
                Repetition::Guess
            }
            (
                Some(Credential::Response { call: last_call, sequence: last, .. }),
                Credential::Response { call, sequence, .. },
            ) => Repetition::Response { is_renewal: call == last_call && sequence > last },
            _ if is_unusual => Repetition::Guess,
            _ => Repetition::Unclear,
        }
    }

    fn has_unusual_pace(&mut self, event: &LoginEvent) -> bool {
        let at = event.at;
        let is_regular_attempt = self.attempts.is_regular(at);
        if at.since(self.rounds.last) < ROUND {
            return false;
        }
        let is_regular = self.rounds.is_regular(at) || is_regular_attempt;
        let is_frequent = self.allowance.is_exceeded(POLLING, POLLING_LEAD, at);
        match event.service.clients() {
            Clients::Interactive => is_frequent || !is_regular,
            // The retries in a log have a daily allowance instead.
            Clients::Polling => is_frequent && event.observer != Observer::Log,
            Clients::Web => is_frequent && !is_regular,
            Clients::Programs => false,
        }
    }
}
