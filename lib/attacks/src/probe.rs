//! Finds the requests that are attacks whatever a site answers, so that a web server can refuse them beforehand.

use super::{
    AttackDetector, HttpRequest, ListedWord, browser, path_of,
    paths::{is_script, leaves_directory, segments},
    patterns::AGENT,
    prose::is_free_text,
};
use netguard_core::web::{Attack, AttackSet};

/// Segments after which code hosts and registries of packages have the path of a file, whose name can be any.
const REPOSITORY_VIEWS: [&[u8]; 12] = [
    b"blob",
    b"raw",
    b"tree",
    b"blame",
    b"plain",
    b"branch",
    b"commit",
    b"commits",
    b"tag",
    b"browse",
    b"contents",
    b"-",
];

/// What a request is after.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Probe {
    /// A file with passwords or keys, a web shell, or a page that only scanners know.
    Secret,
    Exploit,
}

impl AttackDetector {
    /// Returns the attack in a request, unless it is in a search, in other text of a user, or in the name of a file in a
    /// repository.
    pub fn probe(&mut self, request: &HttpRequest<'_>) -> Option<Probe> {
        // Most requests end here, without a copy of their target.
        if self.inspect(request).is_empty() {
            return None;
        }
        let path = path_of(request.target);
        let query = request.target.get(path.len() + 1..).unwrap_or_default();
        let mut target = if shows_repository(path) { b"/".to_vec() } else { path.to_vec() };
        // An escape hides the word from this search, but not from the patterns.
        let is_of_site =
            ListedWord::find(&target).map_or(segments(path).count() <= 2, ListedWord::is_secret_of_site);
        target.push(b'?');
        for parameter in query.split(|byte| *byte == b'&').filter(|parameter| !is_free_text(parameter)) {
            target.extend_from_slice(parameter);
            target.push(b'&');
        }
        let mut attacks = self.inspect(&HttpRequest { target: &target, user_agent: &[], ..*request });
        if attacks.has(Attack::Scan) && is_of_site {
            return Some(Probe::Secret);
        }
        self.inspect_cached_piece(request.user_agent, AGENT, &mut attacks);
        attacks.iter().any(|attack| attack != Attack::Scan).then_some(Probe::Exploit)
    }

    /// Whether a page of another site can have made a browser send a request. `has_agent` is false if the user agent was
    /// not recorded.
    pub fn may_be_from_page(&mut self, request: &HttpRequest<'_>, has_agent: bool) -> bool {
        let mut in_agent = AttackSet::default();
        self.inspect_cached_piece(request.user_agent, AGENT, &mut in_agent);
        in_agent.is_empty() && browser::can_send(request, has_agent)
    }
}

/// Whether a path names a file in a repository.
#[must_use]
pub fn shows_repository(path: &[u8]) -> bool {
    // Servers run a script whatever follows its name.
    let directories = segments(path).take_while(|name| !is_script(name));
    directories.skip(1).any(|name| REPOSITORY_VIEWS.contains(&name)) && !leaves_directory(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn probe(target: &str) -> Option<Probe> {
        AttackDetector::new().probe(&HttpRequest {
            method: b"GET",
            target: target.as_bytes(),
            ..Default::default()
        })
    }

    #[test]
    fn secrets_and_exploits_are_probes() {
        for target in [
            "/.env",
            "/api/.env?q=a",
            "/%2eenv",
            "/shop/.git/config",
            "/vendor/phpunit/phpunit/src/Util/PHP/eval-stdin.php",
        ] {
            assert_eq!(probe(target), Some(Probe::Secret), "{target}");
        }
        for target in [
            "/get.php?file=../../../etc/passwd",
            "/cgi-bin/.%2e/.%2e/.%2e/bin/sh",
            "/a?q=b&id=1%20and%20sleep(5)",
        ] {
            assert_eq!(probe(target), Some(Probe::Exploit), "{target}");
        }
    }

    #[test]
    fn searches_and_the_files_of_repositories_are_none() {
        for target in [
            "/search?q=%3Cscript%3Ealert(1)%3C/script%3E",
            "/issues/new?body=../../../etc/passwd",
            "/ann/shop/src/branch/main/.env",
            "/ann/socket.io/blob/main/scripts/setup.php",
            "/team/tools/-/raw/main/webshell.php",
            "/api/v4/projects/7/repository/files/%2Eenv/raw",
            "/wp-login.php",
        ] {
            assert_eq!(probe(target), None, "{target}");
        }
    }

    #[test]
    fn a_scanner_hides_no_probe_behind_the_path_of_a_repository() {
        for target in [
            "/a/raw/../../../../etc/passwd",
            "/vendor/phpunit/phpunit/src/Util/PHP/eval-stdin.php/raw/a",
            "/wso.php/raw/a",
            "/a/raw/b?file=../../../etc/passwd",
        ] {
            assert!(probe(target).is_some(), "{target}");
        }
    }
}
