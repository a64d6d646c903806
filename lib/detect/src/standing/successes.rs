//! The accounts at which each source has recently logged in.

use super::{MAX_STRANGERS, Realm, Standings, Stranger};
use crate::{
    account_name::{AccountName, stored_digest},
    observer::Observer,
};
use netguard_core::{balance::CommonName, standing::holder, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::{net::IpAddr, time::Duration};

/// A tablet in a drawer sends its old password for weeks.
pub const RETENTION_DAYS: u64 = 30;
/// Most sources, at 150 to 400 bytes each.
const MAX_SOURCES: usize = 32_768;
/// Most accounts of one source.
const MAX_ACCOUNTS: usize = 16;
/// Number of refused users that are taken for those with which a client of a database has succeeded unseen.
const ASSUMED_USERS: usize = 2;
/// The pace at which a client of FTP fails at offered ports, and the number by which it may be ahead. A scanner that logs
/// in anonymously needs 18 hours for all ports at that pace.
const TRANSFER: Duration = Duration::from_secs(1);
const TRANSFERS_AHEAD: u32 = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Success {
    /// A digest of the user, if that is known.
    user: Option<u32>,
    /// Days since 1970.
    day: u32,
    /// Whether only packets showed it. Decoys accept passwords too, so it makes no user.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    by_packets: bool,
}

/// The source with the oldest success is first.
pub(super) type Stored = Vec<((IpAddr, Realm), Vec<Success>)>;

/// Most new users that wait for their announcement. Others are announced within an hour.
const MAX_NEW_USERS: usize = 256;
pub(super) const REALMS: [Realm; 5] = [Realm::Ssh, Realm::Mail, Realm::Ftp, Realm::Mysql, Realm::Postgresql];

impl Standings {
    /// Records an accepted login, unless it follows guesses.
    pub fn add_login(
        &mut self,
        (source, realm): (IpAddr, Realm),
        account: Option<AccountName>,
        observer: Observer,
        at: Timestamp,
    ) {
        let (address, source) = (source, holder(source));
        let was_user = self.is_user(source, at);
        if !was_user && (self.guesser(source, at).is_some() || self.is_forgotten(source, at)) {
            return;
        }
        // Sizes can mistake a refusal for a success.
        if observer != Observer::Sizes {
            self.inside.add_success(address, at);
        }
        let new = Success {
            user: account.map(|name| name.stored),
            day: u32::try_from(day_of(at)).unwrap_or(u32::MAX),
            by_packets: observer != Observer::Log,
        };
        let Some(known) = self.logins.renew((source, realm), MAX_SOURCES, Vec::new) else { return };
        if known
            .iter()
            .any(|old| old.user == new.user && old.day >= new.day && old.by_packets <= new.by_packets)
        {
            return;
        }
        let by_packets = new.by_packets && known.iter().all(|old| old.user != new.user || old.by_packets);
        let is_new_account = realm != Realm::Web && known.iter().all(|old| old.user != new.user);
        known.retain(|old| old.user != new.user && old.is_recent(at));
        if known.len() >= MAX_ACCOUNTS {
            known.remove(0);
        }
        known.reserve_exact(1);
        known.push(Success { by_packets, ..new });
        self.is_changed = true;
        if self.is_user(source, at) {
            self.add_neighbour(source, day_of(at));
            let is_news = !was_user || is_new_account;
            self.new_users.extend((is_news && self.new_users.len() < MAX_NEW_USERS).then_some(source));
        }
    }

    /// Returns the number of accounts to which a source has recently logged in.
    pub(crate) fn accounts(&self, source: IpAddr, realm: Realm, now: Timestamp) -> u8 {
        self.successes(holder(source), realm, now).map(|_| 1).sum()
    }

    /// Returns the names of the accounts to which logs show that a source has recently logged in.
    #[must_use]
    pub fn names_in_use(&self, source: IpAddr, now: Timestamp) -> Vec<CommonName> {
        let successes = REALMS.into_iter().flat_map(|realm| self.successes(holder(source), realm, now));
        successes.filter(|it| !it.by_packets).filter_map(|it| it.user.map(CommonName::of_digest)).collect()
    }

    /// Whether a failed connection may be one to a port that a server of FTP has offered, and the host's firewall refuses.
    pub(crate) fn may_be_at_passive_port(&mut self, source: IpAddr, at: Timestamp) -> bool {
        let source = holder(source);
        let known = self.logins.find(&(source, Realm::Ftp)).and_then(|slot| self.logins.get(slot));
        let has_logged_in =
            known.into_iter().flatten().any(|success| day_of(at) <= u64::from(success.day) + 1);
        has_logged_in
            && (self.strangers.renew(source, MAX_STRANGERS, Stranger::default)).is_some_and(|client| {
                !client.passive_ports.is_exceeded(TRANSFER, TRANSFER * TRANSFERS_AHEAD, at)
            })
    }

    /// Iterates over the recent successes of a source that took a password or a key.
    fn successes(&self, source: IpAddr, realm: Realm, now: Timestamp) -> impl Iterator<Item = &Success> {
        let known = self.logins.find(&(source, realm)).and_then(|slot| self.logins.get(slot));
        known.into_iter().flatten().filter(move |it| it.is_recent(now) && !is_anonymous(realm, it.user))
    }

    pub(crate) fn has_old_password(
        &mut self,
        source: IpAddr,
        realm: Realm,
        account: Option<AccountName>,
        at: Timestamp,
    ) -> bool {
        let Some(known) =
            self.logins.find(&(holder(source), realm)).and_then(|slot| self.logins.get_mut(slot))
        else {
            return false;
        };
        known.retain(|success| success.is_recent(at));
        let user = account.map(|name| name.stored);
        if known.iter().any(|success| user.is_none() || success.user == user) {
            return true;
        }
        let unseen = known.iter().find(|success| success.user.is_none()).copied();
        if let Some(unseen) = unseen.filter(|_| known.len() <= ASSUMED_USERS) {
            known.push(Success { user, ..unseen });
            self.is_changed = true;
            return true;
        }
        false
    }

    pub(super) fn restore_logins(&mut self, stored: Stored) {
        for (key, mut successes) in stored {
            successes.truncate(MAX_ACCOUNTS);
            self.logins.renew(key, MAX_SOURCES, || successes);
        }
    }

    /// Whether a source has recently logged in anywhere.
    pub(super) fn is_user(&self, source: IpAddr, now: Timestamp) -> bool {
        REALMS.into_iter().any(|realm| self.successes(source, realm, now).any(|success| !success.by_packets))
    }

    /// Returns all recent successes.
    pub(super) fn stored_logins(&self, now: Timestamp) -> Stored {
        let slots = std::iter::successors(self.logins.oldest(0), |slot| self.logins.next_in_lane(*slot));
        let entries =
            slots.filter_map(|slot| Some((*self.logins.key(slot)?, self.logins.get(slot)?.clone())));
        entries.filter(|(_, known)| known.iter().any(|success| success.is_recent(now))).collect()
    }
}

impl Success {
    fn is_recent(self, now: Timestamp) -> bool {
        day_of(now).saturating_sub(self.day.into()) <= RETENTION_DAYS
    }
}

/// Whether everybody can log in as the user with this digest.
pub(crate) fn is_anonymous(realm: Realm, user: Option<u32>) -> bool {
    realm == Realm::Ftp
        && [None, Some(stored_digest(b"anonymous")), Some(stored_digest(b"ftp"))].contains(&user)
}

pub(super) fn day_of(at: Timestamp) -> u64 {
    at.as_secs() / 86_400
}
