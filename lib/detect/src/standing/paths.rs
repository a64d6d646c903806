//! What makes the path of a request interesting to scanners.

use crate::web::{AttackDetector, HttpRequest, ListedWord, is_optional};
use memchr::memmem;

const SCRIPTS: [&[u8]; 7] = [b".php", b".php7", b".phtml", b".asp", b".aspx", b".jsp", b".cgi"];
const BACKUPS: [&[u8]; 6] = [b".sql", b".sql.gz", b".sql.zip", b".sql.bz2", b".bak", b".old"];
/// Mirrors lack many of these, so they count only at the top and in a directory of backups.
const ARCHIVES: [&[u8]; 7] = [b".zip", b".rar", b".7z", b".tar", b".tar.gz", b".tgz", b".tar.bz2"];

/// A file near the top of a site. Crawlers follow dead links to deeper ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum File {
    /// Or a dot file.
    Script,
    Archive,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct SoughtPath {
    pub(super) digest: u64,
    pub(super) word: Option<ListedWord>,
    /// The digest of a listed word with its directory, or without it in a deep path.
    pub(super) application: Option<u64>,
    pub(super) file: Option<File>,
}

pub(super) fn digest(path: &[u8]) -> u64 {
    AttackDetector::path_hash(&HttpRequest { target: path, ..HttpRequest::default() })
}

/// Whether a server takes the path as it is written. Otherwise its answer is that of another page.
pub(super) fn is_literal(path: &[u8]) -> bool {
    !path.iter().any(|byte| b"%;#".contains(byte))
        && [&b"/.."[..], b".php/"].iter().all(|part| memmem::find(path, part).is_none())
}

impl SoughtPath {
    pub(super) fn of(path: &[u8]) -> Self {
        let word = ListedWord::find(path).filter(|word| word.is_secret || !is_optional(path));
        let application = word.map(|word| {
            if word.is_deep && word.directories > 0 { !word.digest } else { digest(&path[..word.end]) }
        });
        let is_secret_of_api = word.is_some_and(|word| word.is_secret && word.directories <= 2);
        Self {
            digest: digest(path),
            word,
            application,
            file: if is_secret_of_api { Some(File::Script) } else { file(path) },
        }
    }

    pub(super) const fn is_ordinary(&self) -> bool {
        self.word.is_none() && self.file.is_none()
    }
}

fn file(path: &[u8]) -> Option<File> {
    let name = path.rsplit(|byte| *byte == b'/').find(|name| !name.is_empty())?;
    let is_one_of = |ends: &[&[u8]]| ends.iter().any(|end| name.ends_with(end));
    let depth = || path.split(|byte| *byte == b'/').filter(|name| !name.is_empty()).count();
    if name.starts_with(b".") || is_one_of(&SCRIPTS) {
        return (memmem::find(path, b"/wp-").is_some() || depth() <= 2).then_some(File::Script);
    }
    let is_archive = is_one_of(&BACKUPS) && depth() <= 2
        || is_one_of(&ARCHIVES) && (depth() == 1 || path.starts_with(b"/back"));
    is_archive.then_some(File::Archive)
}
