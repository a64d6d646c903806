//! Distinguishes people who work with their own files from scanners that search for files of the same names.
//!
//! Web servers log a user name without checking it, and some sites answer every request with 200. So neither a
//! name nor a success suffices.

use super::{AttackDetector, HttpRequest, path_of};
use crate::logins::SharedLogins;
use netguard_attacks::{FILE_METHODS, is_optional, leaves_directory, segments, shows_repository};
use netguard_core::web::{Attack, AttackSet};
use std::net::IpAddr;

/// Number of directories from which a file that exists is taken for part of a repository or of somebody's storage.
/// Scanners begin at the top of a site.
const STORAGE_DEPTH: usize = 2;

/// The sender of a request, and the answer to it.
#[derive(Debug, Clone, Copy)]
pub struct AnsweredRequest {
    pub source: IpAddr,
    /// A digest of the user that the request names.
    pub user: Option<u64>,
    /// The status, or 0 if it is not known.
    pub status: u16,
}

impl AnsweredRequest {
    /// Returns the attacks in a request. The name of a client's own file is no scan.
    pub fn inspect(
        self,
        detector: &mut AttackDetector,
        request: &HttpRequest<'_>,
        history: &SharedLogins,
    ) -> AttackSet {
        let manages_files = FILE_METHODS.contains(&request.method);
        if manages_files {
            self.add_owner(path_of(request.target), history);
        }
        let is_missing = matches!(self.status, 404 | 410) && !is_optional(path_of(request.target));
        let attacks =
            if is_missing { detector.inspect_not_found(request) } else { detector.inspect(request) };
        if !attacks.has(Attack::Scan) || !self.is_own(request, manages_files, history) {
            return attacks;
        }
        // The user agent may still be that of a scanner.
        let mut others = detector.inspect(&HttpRequest { target: &[], ..*request });
        attacks.iter().filter(|attack| *attack != Attack::Scan).for_each(|attack| others.insert(attack));
        others
    }

    fn add_owner(self, path: &[u8], history: &SharedLogins) {
        let directory = match self.status {
            // Only a server that manages files answers like this.
            201 | 204 | 207 => None,
            200 if self.user.is_some() => segments(path).next(),
            _ => return,
        };
        history.lock().standings.add_owner((self.source, self.user, directory));
    }

    fn is_own(self, request: &HttpRequest<'_>, manages_files: bool, history: &SharedLogins) -> bool {
        let path = path_of(request.target);
        if leaves_directory(path) {
            return false;
        }
        let is_secret = |name: &[u8]| name.starts_with(b".") || name.starts_with(b"wp-config");
        let depth = segments(path).position(is_secret).unwrap_or_default();
        let is_in_directory = segments(path).nth(1).is_some();
        let is_success = matches!(self.status, 200..=299 | 304);
        // Many clients send their password only after a 401.
        let is_prompt = self.status == 401;
        let owns = |directory| history.lock().standings.is_owner((self.source, self.user, directory));
        let is_owner = owns(None) || depth > 0 && owns(segments(path).next());
        (is_success || is_prompt) && (depth >= STORAGE_DEPTH || shows_repository(path))
            || manages_files && (is_success && self.user.is_some() || is_prompt && depth > 0)
            // Before its first upload, a client finds none of its files.
            || request.method == b"PROPFIND" && self.user.is_some() && is_in_directory
            // Clients check whether a file exists before they write it.
            || is_owner && (is_success || manages_files || request.method == b"HEAD")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns which of the requests `METHOD PATH STATUS` of one client are scans.
    fn scans<const N: usize>(user: Option<u64>, agent: &str, requests: [&str; N]) -> [bool; N] {
        let (history, mut detector) = (SharedLogins::new(7), AttackDetector::new());
        requests.map(|request| {
            let words: Vec<_> = request.split(' ').collect();
            let (method, target) = (words[0].as_bytes(), words[1].as_bytes());
            let request = HttpRequest { method, target, host: b"shop", user_agent: agent.as_bytes() };
            let answered =
                AnsweredRequest { source: [203, 0, 113, 7].into(), user, status: words[2].parse().unwrap() };
            answered.inspect(&mut detector, &request, &history).has(Attack::Scan)
        })
    }

    #[test]
    fn the_owner_of_files_is_no_scanner() {
        let synced =
            ["PROPFIND / 207", "PROPFIND /.env 404", "HEAD /a/.npmrc 404", "PUT /.env 201", "GET /.env 200"];
        assert_eq!(scans(Some(1), "rclone", synced), [false; 5]);
        let uploaded =
            ["PUT /dav/.env 401", "PUT /dav/.env 200", "HEAD /dav/a/.env 404", "GET /dav/.env 200"];
        assert_eq!(scans(Some(1), "curl", uploaded), [false; 4]);
        let browsed = [
            "GET /ann/shop/src/main/.env 200",
            "GET /shop/.git/objects/ab/cdef 404",
            "GET /shop.git/HEAD 404",
            "GET /wp-admin/js/common.js.map 404",
            "GET /.well-known/appspecific/com.chrome.devtools.json 404",
        ];
        assert_eq!(scans(None, "browser", browsed), [false; 5]);
    }

    #[test]
    fn a_made_up_user_hides_no_scan() {
        let requests = [
            "GET /.env 200",
            "GET /api/.env 200",
            "GET /.git/config 401",
            "HEAD /a/b/.env 404",
            "PROPFIND /.env 404",
            "GET /a/b/.c/../../../.env 200",
            "GET /vendor/phpunit/phpunit/src/Util/PHP/eval-stdin.php 200",
        ];
        assert_eq!(scans(Some(1), "curl", requests), [true; 7]);
        assert_eq!(scans(Some(1), "curl", ["PUT /.env 200", "GET /.env 200"]), [false, true]);
        assert_eq!(scans(Some(1), "nikto", ["PUT /a/b/.env 201"]), [true]);
    }
}
