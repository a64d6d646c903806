//! Counts the recent refusals of one source at one service, as packets and logs show them.

use super::{AccountName, FORGIVEN_PASSWORDS, LoginHistory, Observer};
use crate::evidence::{AccountSession, LoginOutcome};
use netguard_core::{logs::AccountService, time::Timestamp};
use std::{net::IpAddr, time::Duration};

/// Packets and a log show the same login within this time: a server ends an idle connection earlier.
const FORGET_AFTER: Duration = Duration::from_secs(600);
/// Most lines that are expected from parallel connections.
const MAX_EXPECTED: u8 = 16;
/// Most targets of one source that are remembered: the recipients that a message may have (RFC 5321 section 4.5.3.1.8).
const MAX_RELAY_TARGETS: usize = 100;
/// PostgreSQL's library repeats a refused login without TLS within this time.
const FALLBACK_WITHIN: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub struct Refusals {
    at: Timestamp,
    by_packets: u64,
    by_log: u64,
    /// The log whose lines count, and whether only the service writes to it.
    log: Option<(usize, bool)>,
    /// Number of lines that may still follow on the connections that were counted.
    forgiven: u8,
    /// Number of refusals at accounts of others whose sessions were not counted yet.
    foreign_users: u8,
    /// The last of these accounts.
    pub(crate) account: Option<AccountName>,
    /// Digests of the latest targets of mail that was not relayed.
    relay_targets: Vec<u32>,
    /// The last session that counted: whether it had TLS, and its end.
    last_session: Option<(bool, Timestamp)>,
}

impl LoginHistory {
    /// Records the account of a refusal that counts when packets show the end of its session. Returns whether it is exempt.
    pub fn expect_session(
        &mut self,
        source: IpAddr,
        service: AccountService,
        account: Option<AccountName>,
        at: Timestamp,
    ) -> bool {
        let is_exempt = self.has_old_password(source, service, account, at);
        if !is_exempt && let Some(refusals) = self.refusals(source, service, at) {
            refusals.account = account;
            refusals.foreign_users = (refusals.foreign_users + 1).min(MAX_EXPECTED);
        }
        is_exempt
    }

    /// Returns the number of refused logins for which a session counts.
    pub fn count_session(&mut self, source: IpAddr, session: AccountSession, at: Timestamp) -> u64 {
        match session.outcome {
            LoginOutcome::Accepted => {
                self.standings.add_login((source, session.service.into()), None, Observer::Sizes, at)
            }
            LoginOutcome::Unknown => {}
            LoginOutcome::Refused { .. } | LoginOutcome::PerhapsRefused => {
                let is_known = self.has_old_password(source, session.service, None, at);
                return self
                    .refusals(source, session.service, at)
                    .map_or(0, |it| it.count_session(session, is_known, at));
            }
        }
        0
    }
}

impl Refusals {
    /// Whether mail for this target is refused for the first time. A sender with wrong settings retries for days.
    pub(crate) fn is_new_relay_target(&mut self, target: &[u8]) -> bool {
        let digest = crate::account_name::stored_digest(&target.to_ascii_lowercase());
        let is_new = !self.relay_targets.contains(&digest);
        if is_new {
            self.relay_targets.truncate(MAX_RELAY_TARGETS - 1);
            self.relay_targets.insert(0, digest);
        }
        is_new
    }

    pub(super) fn renewed(&mut self, at: Timestamp) -> &mut Self {
        if at.since(self.at) >= FORGET_AFTER {
            *self = Self { relay_targets: std::mem::take(&mut self.relay_targets), ..Self::default() };
        }
        self.at = self.at.max(at);
        self
    }

    #[must_use]
    pub fn total(&self) -> u64 {
        self.by_packets.max(self.by_log)
    }

    /// Returns the number of logins that a session adds. `is_known` says that its source has succeeded before.
    fn count_session(&mut self, session: AccountSession, is_known: bool, at: Timestamp) -> u64 {
        let is_foreign = self.foreign_users > 0;
        self.foreign_users = self.foreign_users.saturating_sub(1);
        let is_tls = match session.outcome {
            LoginOutcome::Refused { is_tls } if is_foreign || !is_known => is_tls,
            LoginOutcome::PerhapsRefused if is_foreign && !is_known => true,
            _ => return 0,
        };
        let is_twin = |(had_tls, then)| had_tls != is_tls && at.since(then) < FALLBACK_WITHIN;
        if session.service == AccountService::Postgresql && self.last_session.take().is_some_and(is_twin) {
            return 0;
        }
        self.last_session = Some((is_tls, at));
        let before = self.total();
        self.by_packets = self.by_packets.saturating_add(session.refused.max(1));
        self.total() - before
    }

    /// Whether the lines of a log count. Another one may have the same lines; the more reliable one is preferred.
    pub fn follows(&mut self, log: usize, is_protected: bool, exists: impl Fn(usize) -> bool) -> bool {
        if self.log.is_none_or(|(known, was_protected)| is_protected && !was_protected || !exists(known)) {
            self.log = Some((log, is_protected));
        }
        self.log == Some((log, is_protected))
    }

    /// Whether a line is one of the further attempts on a connection that was counted.
    pub fn forgives(&mut self, is_new_connection: bool) -> bool {
        let is_forgiven = !is_new_connection && self.forgiven > 0;
        let granted = if is_new_connection { FORGIVEN_PASSWORDS - 1 } else { 0 };
        self.forgiven = (self.forgiven + granted - u8::from(is_forgiven)).min(MAX_EXPECTED);
        is_forgiven
    }

    /// Returns the number of logins in a line that packets have not shown.
    pub fn count_logged(&mut self, logins: u8) -> u8 {
        let before = self.total();
        self.by_log = self.by_log.saturating_add(logins.into());
        u8::try_from(self.total() - before).unwrap_or(logins)
    }
}
