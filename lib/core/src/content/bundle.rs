//! The files of a pack in a single sequence of bytes.

use std::collections::BTreeMap;

/// Every bundle begins with these bytes.
const MAGIC: &[u8] = b"netguard bundle 1\n";

/// The files of a pack by their paths. The same files always have the same bytes, and so the same digest.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Bundle(BTreeMap<String, Vec<u8>>);

/// Why files cannot be bundled, or bytes are no bundle.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BundleError {
    #[error("this is not a bundle of files, or it is damaged")]
    Malformed,
    #[error("there are more than {} files", Bundle::MAX_FILES)]
    TooManyFiles,
    #[error("{:?} is not a relative path of at most {} bytes without control characters", .0, Bundle::MAX_PATH)]
    Path(String),
}

impl Bundle {
    pub const MAX_FILES: usize = 4_096;
    /// Longest path of a file, in bytes.
    pub const MAX_PATH: usize = 255;

    /// Adds a file, or replaces the one with the same path.
    ///
    /// Errors: [`BundleError::Path`], [`BundleError::TooManyFiles`].
    pub fn insert(&mut self, path: &str, content: Vec<u8>) -> Result<(), BundleError> {
        if !is_relative_path(path) {
            return Err(BundleError::Path(path.chars().take(Self::MAX_PATH).collect()));
        }
        if self.0.len() >= Self::MAX_FILES && !self.0.contains_key(path) {
            return Err(BundleError::TooManyFiles);
        }
        self.0.insert(path.to_owned(), content);
        Ok(())
    }

    /// Iterates over the files, sorted by path.
    pub fn files(&self) -> impl Iterator<Item = (&str, &[u8])> {
        self.0.iter().map(|(path, content)| (path.as_str(), content.as_slice()))
    }

    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        for (path, content) in self.files() {
            for part in [path.as_bytes(), content] {
                bytes.extend((part.len() as u64).to_be_bytes());
                bytes.extend(part);
            }
        }
        bytes
    }

    /// Parses the output of [`Self::to_bytes`]. Uses no more memory than `bytes`.
    ///
    /// Errors: see [`BundleError`].
    pub fn parse(bytes: &[u8]) -> Result<Self, BundleError> {
        let mut rest = bytes.strip_prefix(MAGIC).ok_or(BundleError::Malformed)?;
        let mut bundle = Self::default();
        while !rest.is_empty() {
            let (path, after) = split_part(rest)?;
            let (content, after) = split_part(after)?;
            let path = std::str::from_utf8(path).map_err(|_| BundleError::Malformed)?;
            // The files have to be sorted, so that a set of files has only one valid form.
            if bundle.0.last_key_value().is_some_and(|(last, _)| last.as_str() >= path) {
                return Err(BundleError::Malformed);
            }
            bundle.insert(path, content.to_vec())?;
            rest = after;
        }
        Ok(bundle)
    }
}

/// Splits off a part that is preceded by its length.
fn split_part(bytes: &[u8]) -> Result<(&[u8], &[u8]), BundleError> {
    let (length, rest) = bytes.split_first_chunk::<8>().ok_or(BundleError::Malformed)?;
    let length = usize::try_from(u64::from_be_bytes(*length)).map_err(|_| BundleError::Malformed)?;
    rest.split_at_checked(length).ok_or(BundleError::Malformed)
}

fn is_relative_path(path: &str) -> bool {
    (1..=Bundle::MAX_PATH).contains(&path.len())
        && !path.chars().any(char::is_control)
        && path.split('/').all(|part| !matches!(part, "" | "." | ".."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn bundle(files: &[(&str, &[u8])]) -> Bundle {
        let mut bundle = Bundle::default();
        files.iter().for_each(|(path, content)| bundle.insert(path, content.to_vec()).unwrap());
        bundle
    }

    #[test]
    fn the_order_of_files_does_not_change_the_bytes() {
        let (one, other) = (("a.yaml", &b"1"[..]), ("data/b.txt", &b""[..]));
        let bytes = bundle(&[one, other]).to_bytes();
        assert_eq!(bytes, bundle(&[other, one]).to_bytes());
        assert_eq!(Bundle::parse(&bytes), Ok(bundle(&[one, other])));
    }

    #[test]
    fn paths_that_lead_elsewhere_and_too_many_files_are_refused() {
        let mut full = Bundle::default();
        for path in ["", "/etc/passwd", "../a", "a/../b", "a//b", "./a", "a\nb", &"a".repeat(256)] {
            assert!(matches!(full.insert(path, vec![]), Err(BundleError::Path(_))), "{path:?}");
        }
        (0..Bundle::MAX_FILES).for_each(|n| full.insert(&n.to_string(), vec![]).unwrap());
        assert_eq!(full.insert("one-more", vec![]), Err(BundleError::TooManyFiles));
        assert_eq!(full.insert("0", b"replaced".to_vec()), Ok(()));
    }

    #[test]
    fn a_truncated_bundle_is_refused_or_has_fewer_files() {
        let whole = bundle(&[("a", b"12345"), ("b", b"6")]);
        let bytes = whole.to_bytes();
        for len in 0..bytes.len() {
            assert_ne!(Bundle::parse(&bytes[..len]).as_ref(), Ok(&whole), "cut at {len}");
        }
        let huge = [MAGIC, &u64::MAX.to_be_bytes()].concat();
        assert_eq!(Bundle::parse(&huge), Err(BundleError::Malformed));
    }

    proptest! {
        #[test]
        fn a_bundle_that_can_be_read_is_written_as_the_same_bytes(bytes: Vec<u8>) {
            let bytes = [MAGIC, &bytes].concat();
            if let Ok(bundle) = Bundle::parse(&bytes) {
                prop_assert_eq!(bundle.to_bytes(), bytes);
            }
        }
    }
}
