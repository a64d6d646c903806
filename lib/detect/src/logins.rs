//! Judges each login by the earlier ones of its source, whether packets or logs show it.
//!
//! Invariants: a login counts once, however many observers show it; unproven logins never change how proven ones are
//! judged; refusals never displace successes.

mod account;
mod entries;
mod event;
mod evidence;
mod guesses;
mod refusals;
mod service;
#[cfg(test)]
mod tests;
mod websites;

pub use crate::{account_name::AccountName, observer::Observer};
pub use event::{Credential, LoginEvent, Outcome};
pub use evidence::LoginEvidence;
pub use refusals::Refusals;
pub use service::LoginService;
pub(crate) use websites::Catalogued;
pub use websites::WebRefusal;

use crate::{
    lanes::LaneTable,
    logs::Trust,
    standing::{GUESSING_FROM, Standings, is_anonymous},
};
use guesses::Guesses;
use netguard_core::{
    logs::{AccountService, KnownLogins},
    standing::{Standing, holder},
    time::Timestamp,
};
use std::{
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// Number of accepted accounts that make an address that of an office, a gateway or webmail.
pub(crate) const SHARED_FROM: u8 = 3;
/// Passwords on one connection that count as one login: OpenSSH prompts three times, and mail clients have three mechanisms.
pub(crate) const FORGIVEN_PASSWORDS: u8 = 3;
/// Most pairs of source and service whose refusals are merged, at some 100 bytes each.
const MAX_REFUSED: usize = 8_192;

/// What one sensor knows of the logins and the standing of its clients.
#[derive(Debug)]
pub struct LoginHistory {
    pub standings: Standings,
    proven: Guesses,
    unproven: Guesses,
    /// Any client can pretend a success at a website, so those in payloads are kept apart.
    in_web_payloads: Guesses,
    refusals: LaneTable<(IpAddr, AccountService), Refusals, 1>,
    websites: websites::Table,
    catalogued: Catalogued,
    prompts: websites::Prompts,
}

/// The history, for capture threads and the log engine. Nobody holds the lock while a file is read or written.
#[derive(Debug, Clone)]
pub struct SharedLogins(Arc<Mutex<LoginHistory>>);

impl SharedLogins {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self(Arc::new(Mutex::new(LoginHistory::new(seed))))
    }

    pub fn lock(&self) -> MutexGuard<'_, LoginHistory> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl LoginHistory {
    fn new(seed: u64) -> Self {
        Self {
            standings: Standings::new(seed),
            proven: Guesses::new(seed),
            unproven: Guesses::new(seed),
            in_web_payloads: Guesses::new(seed),
            refusals: LaneTable::new(seed),
            websites: LaneTable::new(seed),
            catalogued: Catalogued::default(),
            prompts: LaneTable::new(seed),
        }
    }

    /// Supplies the logins of applications. Without them, only the general rule for websites applies.
    pub fn set_known_logins(&mut self, known: &'static dyn KnownLogins) {
        self.catalogued = Catalogued(Some(known));
        self.standings.catalogued = self.catalogued;
    }

    /// Records a login, and returns what it adds to the evidence about its source.
    pub fn add(&mut self, event: &LoginEvent) -> LoginEvidence {
        let guesses = match event.trust {
            Trust::Shown => return LoginEvidence::default(),
            Trust::Limited => &mut self.unproven,
            Trust::Proven if (event.service, event.observer) == (LoginService::Web, Observer::Payload) => {
                return self.in_web_payloads.add(event);
            }
            Trust::Proven => &mut self.proven,
        };
        let found = guesses.add(event);
        match event.outcome {
            // A client can shape the sizes of a session, so they earn no standing and raise no alert.
            _ if event.trust < Trust::Proven || event.observer == Observer::Sizes => {
                LoginEvidence { is_guessed: false, ..found }
            }
            Outcome::Accepted => {
                self.unproven.add(event);
                let is_guessed = self.add_success(event, found.is_guessed);
                let has_broken_in = is_guessed || self.standings.is_guesser(event.source, event.at);
                let user = event.account.map(|name| name.stored);
                let is_open =
                    user.is_some() && event.service.realm().is_some_and(|realm| is_anonymous(realm, user));
                let entries = if has_broken_in || is_open { [None, None] } else { found.entries };
                LoginEvidence { is_guessed, entries, ..found }
            }
            Outcome::Refused { logins } => {
                if event.service.is_application() {
                    self.standings.add_refusal(event.source);
                }
                self.add_guesses(event, logins);
                self.with_standing(found, event)
            }
            Outcome::Abandoned => found,
        }
    }

    /// Gives the source its standing. Returns whether it has guessed the password instead.
    fn add_success(&mut self, event: &LoginEvent, was_account_guessed: bool) -> bool {
        let LoginEvent { source, service, account, observer, at, .. } = *event;
        let Some(realm) = service.realm() else { return was_account_guessed };
        if was_account_guessed {
            self.standings.add_guesses(source, None, GUESSING_FROM, at);
        }
        let is_guessed = self.standings.breaks_in(source, event.credential.is_password(), at);
        self.standings.add_login((source, realm), account, observer, at);
        is_guessed
    }

    /// Adds what the logins of the last month say about a refusal. They outlast a restart.
    fn with_standing(&mut self, found: LoginEvidence, event: &LoginEvent) -> LoginEvidence {
        let LoginEvent { source, service, account, at, .. } = *event;
        let Some(realm) = service.realm() else {
            // The posts to a website's login are classified with its other requests.
            let is_post = service == LoginService::Web && account.is_none();
            return LoginEvidence { entries: if is_post { [None, None] } else { found.entries }, ..found };
        };
        let is_old =
            service == LoginService::Ssh && self.standings.has_old_password(source, realm, account, at);
        LoginEvidence {
            entries: if is_old { [None, None] } else { found.entries },
            accounts: self.standings.accounts(source, realm, at),
            ..found
        }
    }

    /// Counts the refusals after which a success is a break-in. Only logs show who is a user, so only their lines count.
    fn add_guesses(&mut self, event: &LoginEvent, logins: u8) {
        let LoginEvent { source, service, at, .. } = *event;
        if event.observer != Observer::Log
            || !service.is_strict()
            || self.standings.of(source, at) == Standing::User
        {
            return;
        }
        if service == LoginService::Ssh {
            self.standings.add_guesses(
                source,
                None,
                if event.credential.is_password() { logins } else { 0 },
                at,
            );
        } else if let Some(account) = event.account {
            self.standings.add_guesses(source, Some(account.few_bits()), 1, at);
        }
    }

    /// Whether the source has logged in to this account, or to any if the refusal names none.
    pub fn has_old_password(
        &mut self,
        source: IpAddr,
        service: AccountService,
        account: Option<AccountName>,
        at: Timestamp,
    ) -> bool {
        self.standings.has_old_password(source, service.into(), account, at)
    }

    /// Returns the recent refusals of a source at a service.
    pub fn refusals(
        &mut self,
        source: IpAddr,
        service: AccountService,
        at: Timestamp,
    ) -> Option<&mut Refusals> {
        Some(self.refusals.renew((holder(source), service), MAX_REFUSED, Refusals::default)?.renewed(at))
    }

    /// Returns the number of entries that were forgotten for lack of room since the last call.
    pub fn take_forgotten(&mut self) -> u64 {
        std::mem::take(&mut self.proven.forgotten) + std::mem::take(&mut self.unproven.forgotten)
    }
}
