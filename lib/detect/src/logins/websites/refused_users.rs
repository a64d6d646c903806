//! Distinguishes a guesser from a program with an old password, in refused requests that name a user.
//!
//! A log does not show whether the password changes. A guesser repeats one path or changes the user, and a program
//! requests many paths as one user. A guesser can imitate that, so only a limited number of refusals is tolerated.

use super::Timestamp;
use memchr::memmem;
use std::time::Duration;

/// Numbers of the latest paths and users that are remembered.
const PATHS: usize = 16;
const USERS: usize = 4;
/// Time for which repetitions of a path are counted: the window of `brute_force`.
const REPEATS_WITHIN: Duration = Duration::from_secs(60);
/// Refusals of different paths that are tolerated in [`TOLERATED_WITHIN`]: thirty calendars that are polled each minute.
const MAX_TOLERATED: u16 = 300;
/// Repetitions of a path that are tolerated in that time from one of the [`POLLING_AGENTS`].
const MAX_RETRIES: u16 = 30;
const TOLERATED_WITHIN: Duration = Duration::from_secs(600);
/// Parts of the user agents of programs that store a password and retry with it, in lower case.
const POLLING_AGENTS: [&str; 14] = [
    "git/",
    "git-lfs/",
    "rclone/",
    "dav",
    "mirall/",
    "nextcloud",
    "thunderbird/",
    "dataaccessd/",
    "calendaragent/",
    "gvfs/",
    "svn/",
    "rss",
    "feed",
    "newsboat/",
];

/// The latest refusals of one client.
#[derive(Debug, Default)]
pub(super) struct RefusedUsers {
    /// Digests of paths, each with its number of refusals. The latest is first.
    paths: [(u16, u16); PATHS],
    /// The largest number of refusals of one path.
    most_repeats: u16,
    paths_since: Timestamp,
    users: [Option<u16>; USERS],
    tolerated: u16,
    retries: u16,
    tolerated_since: Timestamp,
}

impl RefusedUsers {
    /// Counts a refusal by the digests of its user and its path. Returns whether it counts as a guess.
    pub(super) fn is_guess(&mut self, (user, path): (u16, u16), agent: &[u8], at: Timestamp) -> bool {
        if at.since(self.paths_since) >= REPEATS_WITHIN {
            (self.paths, self.most_repeats, self.paths_since) = ([(0, 0); PATHS], 0, at);
        }
        if at.since(self.tolerated_since) >= TOLERATED_WITHIN {
            (self.tolerated, self.retries, self.tolerated_since) = (0, 0, at);
        }
        let repeats = self.add_path(path);
        let is_most_repeated = repeats > self.most_repeats;
        self.most_repeats = self.most_repeats.max(repeats);
        if !self.users.contains(&Some(user)) {
            self.users.rotate_right(1);
            self.users[0] = Some(user);
            return true;
        }
        if is_most_repeated {
            self.retries = self.retries.saturating_add(1);
            return self.retries > MAX_RETRIES || !is_polling(agent);
        }
        self.tolerated = self.tolerated.saturating_add(1);
        self.tolerated > MAX_TOLERATED
    }

    /// Returns the number of refusals of a path, including this one.
    fn add_path(&mut self, path: u16) -> u16 {
        let place = self.paths.iter().position(|(known, _)| *known == path).unwrap_or(PATHS - 1);
        self.paths[..=place].rotate_right(1);
        let (known, repeats) = self.paths[0];
        let repeats = if known == path { repeats.saturating_add(1) } else { 1 };
        self.paths[0] = (path, repeats);
        repeats
    }
}

fn is_polling(agent: &[u8]) -> bool {
    let agent = agent.to_ascii_lowercase();
    POLLING_AGENTS.iter().any(|part| memmem::find(&agent, part.as_bytes()).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn guesses(agent: &str, refusals: impl Iterator<Item = (u16, u16)>) -> usize {
        let (mut users, at) = (RefusedUsers::default(), Timestamp::from_secs(1_800_000_000));
        refusals.filter(|refusal| users.is_guess(*refusal, agent.as_bytes(), at)).count()
    }

    #[test]
    fn a_guesser_repeats_a_path_or_changes_the_user() {
        assert_eq!(guesses("curl/8", (0..10).map(|_| (1, 1))), 10);
        assert_eq!(guesses("git/2.39", (0..10).map(|number| (number, number))), 10);
        assert_eq!(
            guesses("curl/8", (0..36).map(|number| (1, number % 12))),
            3,
            "twelve calendars, three times"
        );
        assert_eq!(guesses("git/2.39", (0..20).map(|_| (1, 1))), 1);
    }

    #[test]
    fn a_guesser_that_imitates_a_program_is_tolerated_only_at_first() {
        assert_eq!(guesses("git/2.39", (0..40).map(|_| (1, 1))), 10);
        assert_eq!(guesses("curl/8", (0..310).map(|number| (1, number))), 10);
    }
}
