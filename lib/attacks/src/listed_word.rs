//! Finds the word for which a path counts as a scanner's, such as `/phpmyadmin`.

use super::{
    AttackDetector, HttpRequest, path_of,
    patterns::{PATH, PatternGroup, SCAN, THRESHOLD},
};
use aho_corasick::{AhoCorasick, MatchKind};
use std::sync::LazyLock;

fn groups() -> impl Iterator<Item = &'static PatternGroup> {
    SCAN.iter().filter(|group| group.places & PATH != 0)
}

static WORDS: LazyLock<Option<AhoCorasick>> = LazyLock::new(|| {
    let words = groups().flat_map(|group| group.texts);
    AhoCorasick::builder()
        .ascii_case_insensitive(true)
        .match_kind(MatchKind::LeftmostLongest)
        .build(words)
        .ok()
});

/// The last listed word in a path.
#[derive(Debug, Clone, Copy)]
pub struct ListedWord {
    pub digest: u64,
    /// Whether the path is deeper than one directory. Repositories, wikis and APIs have many such paths with one word.
    pub is_deep: bool,
    /// Whether it names a secret or a hole, and not an application that has users.
    pub is_secret: bool,
    /// Number of directories before it, and the length of the path up to its end.
    pub directories: usize,
    pub end: usize,
}

impl ListedWord {
    #[must_use]
    pub fn find(path: &[u8]) -> Option<Self> {
        let found = WORDS.as_ref()?.find_iter(path).last()?;
        let word = path.get(found.range())?.to_ascii_lowercase();
        let depth = |text: &[u8]| text.split(|byte| *byte == b'/').filter(|name| !name.is_empty()).count();
        let is_last = found.end() == path.len() || word.ends_with(b".php") && path[found.end()] == b'/';
        // Nothing but a scanner tries one listed script in many directories.
        let is_file = is_last && (word.ends_with(b".php") || word.ends_with(b".xml"));
        let digest = AttackDetector::path_hash(&HttpRequest { target: &word, ..HttpRequest::default() });
        let weight = groups()
            .flat_map(|group| group.texts.iter().map(|_| group.weight))
            .nth(found.pattern().as_usize())?;
        Some(Self {
            digest,
            is_deep: !is_file && depth(path) > 2,
            is_secret: weight >= THRESHOLD,
            directories: depth(path.get(..found.start())?),
            end: found.end(),
        })
    }

    /// Whether it names a secret of the site itself. A deeper file may be that of a user.
    #[must_use]
    pub const fn is_secret_of_site(self) -> bool {
        self.is_secret && (self.directories <= 1 || !self.is_deep)
    }
}

impl AttackDetector {
    /// Returns a hash by which the requests of a scanner are distinguished: that of the path, or in a deep one of its listed word.
    #[must_use]
    pub fn page_hash(request: &HttpRequest<'_>) -> u64 {
        let word = ListedWord::find(path_of(request.target)).filter(|word| word.is_deep);
        word.map_or_else(|| Self::path_hash(request), |word| word.digest)
    }
}
