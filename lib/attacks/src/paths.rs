//! What makes the path of a request interesting to scanners.

use crate::{AttackDetector, HttpRequest, ListedWord};
use memchr::memmem;

const SCRIPTS: [&[u8]; 7] = [b".php", b".php7", b".phtml", b".asp", b".aspx", b".jsp", b".cgi"];
const BACKUPS: [&[u8]; 6] = [b".sql", b".sql.gz", b".sql.zip", b".sql.bz2", b".bak", b".old"];
/// Mirrors lack many of these, so they count only at the top and in a directory of backups.
const ARCHIVES: [&[u8]; 7] = [b".zip", b".rar", b".7z", b".tar", b".tar.gz", b".tgz", b".tar.bz2"];

/// Methods that manage files (RFC 4918). None of them returns the content of one.
pub const FILE_METHODS: [&[u8]; 9] =
    [b"PUT", b"DELETE", b"PROPFIND", b"PROPPATCH", b"MKCOL", b"MOVE", b"COPY", b"LOCK", b"UNLOCK"];
/// What Git requests without knowing whether it exists (gitprotocol-http(5)).
const GIT_PATHS: [&[u8]; 2] = [b"/.git/objects/", b"/.git/info/refs"];
/// Ends of the names of files that a browser loads for a page, and that are often missing.
pub const PAGE_PARTS: [&[u8]; 11] =
    [b".css", b".js", b".map", b".png", b".jpg", b".gif", b".svg", b".ico", b".woff", b".woff2", b".ttf"];
/// Parts of the listed paths that give away secrets or run commands where they exist. No monitor, feed reader or open
/// tab waits for them while they are missing.
const DANGEROUS: [&str; 20] = [
    "/.git/",
    "/.svn/",
    "/.hg/",
    "/.ssh/",
    "/.aws/",
    "/actuator/gateway",
    "/actuator/env",
    "/actuator/heapdump",
    "/hnap1",
    "/manager/html",
    "/_ignition/",
    "/telescope/",
    "/setup.cgi",
    "/cgi-bin/luci",
    "/remote/fgt_lang",
    "/+cscoe+/",
    "/wp-config",
    "/vendor/phpunit/",
    "/boaform/",
    "/gponform/",
];

/// A file near the top of a site. Crawlers follow dead links to deeper ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum File {
    /// Or a dot file.
    Script,
    Archive,
}

/// A path, and what scanners may want there.
#[derive(Debug, Clone, Copy)]
pub struct SoughtPath {
    pub digest: u64,
    pub word: Option<ListedWord>,
    /// The digest of a listed word with its directory, or without it in a deep path.
    pub application: Option<u64>,
    pub file: Option<File>,
}

/// Returns a digest of a path that is the same on every host.
#[must_use]
#[inline]
pub fn digest(path: &[u8]) -> u64 {
    AttackDetector::path_hash(&HttpRequest { target: path, ..HttpRequest::default() })
}

/// Whether a server takes the path as it is written. Otherwise its answer is that of another page.
#[must_use]
pub fn is_literal(path: &[u8]) -> bool {
    !path.iter().any(|byte| b"%;#".contains(byte))
        && [&b"/.."[..], b".php/"].iter().all(|part| memmem::find(path, part).is_none())
}

impl SoughtPath {
    #[must_use]
    pub fn of(path: &[u8]) -> Self {
        let word = ListedWord::find(path).filter(|word| word.is_secret || !is_optional(path));
        let application = word.map(|word| {
            if word.is_deep && word.directories > 0 { !word.digest } else { directory_digest(path, word) }
        });
        let is_secret_of_api = word.is_some_and(|word| word.is_secret && word.directories <= 2);
        Self {
            digest: digest(path),
            word,
            application,
            file: if is_secret_of_api { Some(File::Script) } else { file(path) },
        }
    }

    #[must_use]
    pub const fn is_ordinary(&self) -> bool {
        self.word.is_none() && self.file.is_none()
    }

    /// Returns the digest of the section of a site to which a path belongs: its first directory, or else a script itself.
    #[must_use]
    pub fn section(path: &[u8]) -> u64 {
        let is_whole = segments(path).any(is_script) || leaves_directory(path);
        digest(if is_whole { path } else { segments(path).next().unwrap_or_default() })
    }

    /// Returns the digest of a path up to the end of the name that has its listed word.
    #[must_use]
    pub fn directory(&self, path: &[u8]) -> Option<u64> {
        self.word.map(|word| directory_digest(path, word))
    }

    /// Whether only scanners request a path where it is missing, such as `/actuator/gateway/routes`.
    #[must_use]
    pub fn is_dangerous(&self, path: &[u8]) -> bool {
        if self.word.is_none() {
            return false;
        }
        // Deeper in a path, these may be the names of repositories or of users' files.
        let slashes = path.iter().take_while(|byte| **byte == b'/').count();
        let path = path[slashes.saturating_sub(1)..].to_ascii_lowercase();
        DANGEROUS.iter().any(|part| path.starts_with(part.as_bytes()))
    }
}

/// Each version in `/phpMyAdmin-4.9/` is another application.
fn directory_digest(path: &[u8], word: ListedWord) -> u64 {
    let rest = path.get(word.end - 1..).unwrap_or_default();
    let length = word.end - 1 + rest.iter().take_while(|byte| **byte != b'/').count();
    digest(path.get(..length).unwrap_or(path))
}

/// Whether a name in a path is that of a script or a dot file.
pub(super) fn is_script(name: &[u8]) -> bool {
    name.starts_with(b".") || SCRIPTS.iter().any(|end| name.ends_with(end))
}

fn file(path: &[u8]) -> Option<File> {
    let name = path.rsplit(|byte| *byte == b'/').find(|name| !name.is_empty())?;
    let is_one_of = |ends: &[&[u8]]| ends.iter().any(|end| name.ends_with(end));
    let depth = || segments(path).count();
    if is_script(name) {
        return (memmem::find(path, b"/wp-").is_some() || depth() <= 2).then_some(File::Script);
    }
    // Scanners of WordPress read the versions of plugins.
    if name == b"readme.txt" && memmem::find(path, b"/wp-content/").is_some() {
        return Some(File::Script);
    }
    let is_archive = is_one_of(&BACKUPS) && depth() <= 2
        || is_one_of(&ARCHIVES) && (depth() == 1 || path.starts_with(b"/back"));
    is_archive.then_some(File::Archive)
}

/// Iterates over the names in a path.
pub fn segments(path: &[u8]) -> impl Iterator<Item = &[u8]> {
    path.split(|byte| *byte == b'/').filter(|segment| !segment.is_empty())
}

/// Whether a path may lead elsewhere than its directories say.
#[must_use]
pub fn leaves_directory(path: &[u8]) -> bool {
    [b"/..", b"%2e", b"%2E", b"%2f", b"%2F"].iter().any(|part| memmem::find(path, *part).is_some())
}

/// Whether ordinary programs request this path although it may be missing.
#[must_use]
pub fn is_optional(path: &[u8]) -> bool {
    PAGE_PARTS.iter().any(|end| path.ends_with(end))
        || GIT_PATHS.iter().any(|part| memmem::find(path, part).is_some()) && !leaves_directory(path)
}
