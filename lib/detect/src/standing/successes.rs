//! The accounts at which each source has recently logged in.

use crate::lanes::LaneTable;
use netguard_core::{logs::AccountService, time::Timestamp};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::net::IpAddr;

/// A tablet in a drawer sends its old password for weeks.
const RETENTION_DAYS: u64 = 30;
/// Most sources, at 150 to 400 bytes each.
const MAX_SOURCES: usize = 32_768;
/// Most accounts of one source.
const MAX_ACCOUNTS: usize = 16;
/// Number of mail accounts from which a source is taken for webmail or an office.
const SHARED_FROM: usize = 3;
/// Number of refused users that are taken for those with which a client of a database has succeeded unseen.
const ASSUMED_USERS: usize = 2;

/// How a source is related to the account at which it was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Familiarity {
    /// It has succeeded at this account; or at any, if the refusal names none.
    Own,
    /// Several people log in from it, so it may only pass on the guesses of another.
    Shared,
    Foreign,
}

/// Services that have the same accounts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Realm {
    Ssh,
    Mail,
    Ftp,
    Mysql,
    Postgresql,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Success {
    /// A digest of the user, if that is known.
    user: Option<u32>,
    /// Days since 1970.
    day: u64,
}

/// The source with the oldest success is first.
pub(super) type Stored = Vec<((IpAddr, Realm), Vec<Success>)>;

#[derive(Debug)]
pub(super) struct Successes {
    sources: LaneTable<(IpAddr, Realm), Vec<Success>, 1>,
    pub(super) is_changed: bool,
}

impl Successes {
    pub(super) fn new(seed: u64) -> Self {
        Self { sources: LaneTable::new(seed), is_changed: false }
    }

    /// Records a success. The hits of a source that `is_guessing` do not make it a shared one.
    pub(super) fn add(
        &mut self,
        source: IpAddr,
        realm: Realm,
        user: &[u8],
        is_guessing: bool,
        at: Timestamp,
    ) {
        let new = Success { user: digest(user), day: day_of(at) };
        let Some(known) = self.sources.renew((source, realm), MAX_SOURCES, Vec::new) else { return };
        if known.iter().any(|old| old.user == new.user && old.day >= new.day) {
            return;
        }
        known.retain(|old| old.user != new.user && old.is_recent(at));
        if known.len() >= MAX_ACCOUNTS || is_guessing && known.len() + 1 == SHARED_FROM {
            known.remove(0);
        }
        known.push(new);
        self.is_changed = true;
    }

    pub(super) fn familiarity(
        &mut self,
        source: IpAddr,
        realm: Realm,
        user: &[u8],
        at: Timestamp,
    ) -> Familiarity {
        let slot = self.sources.find(&(source, realm));
        let Some(known) = slot.and_then(|slot| self.sources.get_mut(slot)) else {
            return Familiarity::Foreign;
        };
        known.retain(|success| success.is_recent(at));
        let user = digest(user);
        if known.iter().any(|success| user.is_none() || success.user == user) {
            return Familiarity::Own;
        }
        let unseen = known.iter().find(|success| success.user.is_none()).copied();
        if let Some(unseen) = unseen.filter(|_| known.len() <= ASSUMED_USERS) {
            known.push(Success { user, ..unseen });
            self.is_changed = true;
            return Familiarity::Own;
        }
        let is_shared = realm == Realm::Mail && known.len() >= SHARED_FROM;
        if is_shared { Familiarity::Shared } else { Familiarity::Foreign }
    }

    pub(super) fn restore(&mut self, stored: Stored) {
        for (key, mut successes) in stored {
            successes.truncate(MAX_ACCOUNTS);
            self.sources.renew(key, MAX_SOURCES, || successes);
        }
    }

    /// Whether a source has recently logged in anywhere. Everybody can do that at anonymous FTP.
    pub(super) fn has(&self, source: IpAddr, now: Timestamp) -> bool {
        [Realm::Ssh, Realm::Mail, Realm::Ftp, Realm::Mysql, Realm::Postgresql].into_iter().any(|realm| {
            let is_anonymous = |it: &Success| {
                realm == Realm::Ftp && [None, digest(b"anonymous"), digest(b"ftp")].contains(&it.user)
            };
            let known = self.sources.find(&(source, realm)).and_then(|slot| self.sources.get(slot));
            known.into_iter().flatten().any(|success| success.is_recent(now) && !is_anonymous(success))
        })
    }

    pub(super) fn len(&self) -> usize {
        self.sources.len()
    }

    /// Returns all recent successes.
    pub(super) fn stored(&self, now: Timestamp) -> Stored {
        let slots = std::iter::successors(self.sources.oldest(0), |slot| self.sources.next_in_lane(*slot));
        let entries =
            slots.filter_map(|slot| Some((*self.sources.key(slot)?, self.sources.get(slot)?.clone())));
        entries.filter(|(_, known)| known.iter().any(|success| success.is_recent(now))).collect()
    }
}

impl Success {
    fn is_recent(self, now: Timestamp) -> bool {
        day_of(now).saturating_sub(self.day) <= RETENTION_DAYS
    }
}

pub(super) fn day_of(at: Timestamp) -> u64 {
    at.as_secs() / 86_400
}

impl From<AccountService> for Realm {
    fn from(service: AccountService) -> Self {
        match service {
            AccountService::Smtp | AccountService::Mailbox => Self::Mail,
            AccountService::Ftp => Self::Ftp,
            AccountService::Mysql => Self::Mysql,
            AccountService::Postgresql => Self::Postgresql,
        }
    }
}

/// Returns a digest of a user without case and domain, which servers change between a refusal and a success.
fn digest(user: &[u8]) -> Option<u32> {
    let name = user.split(|byte| *byte == b'@').next().filter(|_| !user.is_empty())?;
    Sha256::digest(name.to_ascii_lowercase()).first_chunk().copied().map(u32::from_be_bytes)
}
