//! Remembers the passwords of HTTP Basic and the tokens that were valid at a client, since programs repeat outdated ones.

use super::{LoginHistory, posts::has_user};
use crate::{account_name::AccountName, lanes::LaneTable, logins::Observer, standing::Realm, web::path_of};
use netguard_attacks::segments;
use netguard_core::{
    logs::{KnownLogin, LoggedRequest, Meaning},
    time::Timestamp,
};

/// Most requests that are known to require a password, at some 30 bytes each.
const MAX_PROMPTS: usize = 8_192;

/// Digests of the requests that sites have answered with 401.
pub(in crate::logins) type Prompts = LaneTable<u64, (), 1>;

impl LoginHistory {
    /// Learns from a request whether its password of HTTP Basic was valid.
    pub fn learn_password(&mut self, request: &LoggedRequest<'_>, at: Timestamp) {
        if request.status != 401 && !has_user(request) {
            return;
        }
        let prompt = self.prompts.hash(&(&request.method, &request.host, &request.target));
        if request.status == 401 {
            self.prompts.renew(prompt, MAX_PROMPTS, || ());
            return;
        }
        // Servers log the user of any request without checking it. Only WebDAV answers with 207, but a share may be public.
        if matches!(request.status, 200..=299 | 304) && self.prompts.find(&prompt).is_some() {
            self.add_web_account(request, &request.user, at);
        } else if request.status == 207 {
            self.add_web_account(request, &user_of_share(request), at);
        }
    }

    /// Whether a client has logged in before as the user that a request names.
    pub(super) fn has_old_web_password(&mut self, request: &LoggedRequest<'_>, at: Timestamp) -> bool {
        self.had_web_account(request, &request.user, at)
            || has_user(request) && self.had_web_account(request, &user_of_share(request), at)
    }

    /// Returns what a request means to its application, given the tokens that its client has had.
    pub(super) fn known_login(&mut self, request: &LoggedRequest<'_>, at: Timestamp) -> Option<KnownLogin> {
        let known = self.catalogued.find(request)?;
        // HTTP Basic has no user with a colon.
        let token = || [":", known.application].concat();
        let meaning = match known.meaning {
            Meaning::Accepted if *request.method == *b"POST" => {
                self.add_web_account(request, token().as_bytes(), at);
                Meaning::Accepted
            }
            Meaning::RefusedOrExpired if self.had_web_account(request, token().as_bytes(), at) => {
                Meaning::Ignored
            }
            Meaning::RefusedOrExpired => Meaning::Refused,
            meaning => meaning,
        };
        Some(KnownLogin { meaning, ..known })
    }

    fn add_web_account(&mut self, request: &LoggedRequest<'_>, name: &[u8], at: Timestamp) {
        self.standings.add_login((request.source, Realm::Web), AccountName::of(name), Observer::Log, at);
    }

    fn had_web_account(&mut self, request: &LoggedRequest<'_>, name: &[u8], at: Timestamp) -> bool {
        let account = AccountName::of(name);
        account.is_some() && self.standings.has_old_password(request.source, Realm::Web, account, at)
    }
}

/// Returns a name for a request's user within its first directory.
fn user_of_share(request: &LoggedRequest<'_>) -> Vec<u8> {
    let share = segments(path_of(&request.target)).next().unwrap_or_default();
    [share, b":", &request.user].concat()
}
