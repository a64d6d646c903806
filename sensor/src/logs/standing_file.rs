//! Keeps the standing of users and visitors across restarts.

use netguard_core::time::Timestamp;
use netguard_daemon::replace;
use netguard_detect::{logins::SharedLogins, standing::StoredStandings};
use std::{fs, io, path::Path};

/// The name of the file in the data directory.
const FILE_NAME: &str = "standing.json";
/// That of 0.3.0, which is read until the other one exists.
const FORMER_FILE_NAME: &str = "accepted-logins.json";

/// Reads the successes in a data directory. An error is logged.
pub(super) fn load(history: &SharedLogins, data_dir: &Path) {
    let file = Some(data_dir.join(FILE_NAME))
        .filter(|file| file.exists())
        .unwrap_or(data_dir.join(FORMER_FILE_NAME));
    match fs::read(&file).and_then(|bytes| Ok(StoredStandings::read(&bytes)?)) {
        Ok(stored) => history.lock().standings.restore(stored, netguard_evidence::now()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => tracing::warn!(
            file = %file.display(), %error,
            "cannot read the reputation of users and known clients: they count as unknown until it is learnt again"
        ),
    }
}

/// Writes the successes if they have changed and that is due at `now`, or at once without a time.
pub(super) fn store(history: &SharedLogins, data_dir: &Path, now: Option<Timestamp>) {
    let Some(stored) =
        history.lock().standings.take_changed(now.unwrap_or_else(netguard_evidence::now), now.is_none())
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

    #[test]
    fn the_standing_of_each_release_is_read() {
        for release in ["0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let file = &std::path::Path::new(&fixtures).join("standing.json");
            let stored = std::fs::read(file).unwrap();
            let read = StoredStandings::read(&stored).unwrap();
            assert_eq!(serde_json::to_vec(&read).unwrap(), stored);
        }
    }
}
