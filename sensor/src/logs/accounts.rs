//! Decides which refused logins at mail, FTP and database servers count. Capture threads and the log engine share it.
//!
//! Invariants: a login counts once, whether packets, a log or two logs show it; a source that repeats an account at
//! which it has succeeded is spared; refusals never displace successes; the lock is not held while a file is written.

mod tally;

pub(super) use netguard_detect::standing::Familiarity;
pub(super) use tally::Tally;

use netguard_core::{evidence::EvidenceRecord, logs::AccountService, standing::holder, time::Timestamp};
use netguard_daemon::replace;
use netguard_detect::{
    application::Login,
    evidence::{AccountSession, LoginOutcome, account_service},
    lanes::LaneTable,
    packet::FiveTuple,
    standing::{Standings, StoredStandings},
};
use std::{
    fs, io,
    net::IpAddr,
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// The name of the file in the data directory.
const FILE_NAME: &str = "standing.json";
/// That of 0.3.0, which is read until the other one exists.
const FORMER_FILE_NAME: &str = "accepted-logins.json";
/// Most pairs of source and service whose refusals are remembered, at some 200 bytes each.
const MAX_TALLIES: usize = 8_192;

/// The successes and recent refusals of each source.
#[derive(Debug)]
pub(crate) struct Accounts {
    standings: Mutex<Standings>,
    tallies: Mutex<LaneTable<(IpAddr, AccountService), Tally, 1>>,
}

impl Accounts {
    pub(super) fn new(seed: u64) -> Self {
        Self { standings: Mutex::new(Standings::new(seed)), tallies: Mutex::new(LaneTable::new(seed)) }
    }

    /// Records a login that packets show without encryption. Returns whether it is a refusal that is spared.
    pub(crate) fn on_login(&self, flow: &FiveTuple, login: &Login, at: Timestamp) -> bool {
        let Some(service) = account_service(Some(login.service), flow.destination_port) else { return false };
        if login.success {
            self.on_accepted(flow.source, service, login.user.bytes(), at);
        }
        !login.success && self.on_refused(flow.source, service, login.user.bytes(), at)
    }

    /// Records an accepted login. The user is empty if it is not known.
    pub(super) fn on_accepted(&self, source: IpAddr, service: AccountService, user: &[u8], at: Timestamp) {
        let is_guessing = self.with_tally(source, service, at, |tally| tally.is_guessing());
        self.standings().add_login(source, service.into(), user, is_guessing, at);
    }

    /// Records the user of a refused login that counts when packets show the end of its session. Returns whether it
    /// is spared.
    pub(super) fn on_refused(
        &self,
        source: IpAddr,
        service: AccountService,
        user: &[u8],
        at: Timestamp,
    ) -> bool {
        let is_spared = self.familiarity(source, service, user, at) != Familiarity::Foreign;
        if !is_spared {
            self.with_tally(source, service, at, Tally::add_foreign_user);
        }
        is_spared
    }

    /// Returns the number of refused logins for which a session counts.
    pub(super) fn count_session(&self, source: IpAddr, session: AccountSession, at: Timestamp) -> u64 {
        match session.outcome {
            LoginOutcome::Accepted => self.on_accepted(source, session.service, &[], at),
            LoginOutcome::Unknown => {}
            LoginOutcome::Refused { .. } | LoginOutcome::PerhapsRefused => {
                let is_known = self.familiarity(source, session.service, &[], at) != Familiarity::Foreign;
                return self.with_tally(source, session.service, at, |tally| {
                    tally.count_session(session, is_known, at)
                });
            }
        }
        0
    }

    pub(super) fn familiarity(
        &self,
        source: IpAddr,
        service: AccountService,
        user: &[u8],
        at: Timestamp,
    ) -> Familiarity {
        self.standings().familiarity(source, service.into(), user, at)
    }

    pub(super) fn with_tally<T: Default>(
        &self,
        source: IpAddr,
        service: AccountService,
        at: Timestamp,
        change: impl FnOnce(&mut Tally) -> T,
    ) -> T {
        let mut tallies = self.tallies.lock().unwrap_or_else(PoisonError::into_inner);
        let tally = tallies.renew((holder(source), service), MAX_TALLIES, Tally::default);
        tally.map(|tally| change(tally.renewed(at))).unwrap_or_default()
    }

    /// Reads the successes in a data directory. An error is logged.
    pub(super) fn load(&self, data_dir: &Path) {
        let file = Some(data_dir.join(FILE_NAME))
            .filter(|file| file.exists())
            .unwrap_or(data_dir.join(FORMER_FILE_NAME));
        match fs::read(&file).and_then(|bytes| Ok(StoredStandings::read(&bytes)?)) {
            Ok(stored) => self.standings().restore(stored, netguard_evidence::now()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => tracing::warn!(
                file = %file.display(), %error,
                "cannot read the standing of users and visitors: they count as strangers until it is learnt again"
            ),
        }
    }

    /// Writes the successes if they have changed and that is due at `now`, or at once without a time.
    pub(super) fn store(&self, data_dir: &Path, now: Option<Timestamp>) {
        let Some(stored) =
            self.standings().take_changed(now.unwrap_or_else(netguard_evidence::now), now.is_none())
        else {
            return;
        };
        let file = data_dir.join(FILE_NAME);
        let encoded = serde_json::to_vec(&stored).map_err(io::Error::from);
        if let Err(error) = encoded.and_then(|bytes| replace::file(&file, &bytes, 0o600)) {
            tracing::warn!(
                file = %file.display(), %error,
                "cannot store accepted logins: after a restart, clients with an old password may be blocked; check the disk"
            );
        }
    }

    /// Adds the standing of their sources to records.
    pub(crate) fn stamp(&self, records: &mut [EvidenceRecord]) {
        if !records.is_empty() {
            let mut standings = self.standings();
            records.iter_mut().for_each(|record| standings.stamp(record));
        }
    }

    pub(super) fn standings(&self) -> MutexGuard<'_, Standings> {
        self.standings.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_successes_of_0_3_0_are_read_and_stored_again() {
        let text = include_str!("../../tests/fixtures/0.3.0/accepted-logins.json");
        let stored = serde_json::to_string(&StoredStandings::read(text.as_bytes()).unwrap()).unwrap();
        assert_eq!(stored, format!(r#"{{"first_day":null,"logins":{text},"visitors":[]}}"#));
        assert_eq!(
            serde_json::to_string(&StoredStandings::read(stored.as_bytes()).unwrap()).unwrap(),
            stored
        );
    }
}
