//! Files of a pack that its expressions use.

use super::Document;
use serde::Deserialize;
use std::{borrow::Cow, collections::BTreeMap, sync::Arc};

/// The data files of a pack, by the names that expressions use.
#[derive(Debug, Clone, Default)]
pub struct DataFiles(BTreeMap<String, Arc<DataFile>>);

/// A file with one entry on each line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataFile {
    lines: Vec<Arc<str>>,
}

/// The part of a document that declares its data files. Other keys are ignored.
#[derive(Debug, Deserialize)]
struct Declarations {
    data: Option<Vec<Declaration>>,
}

#[derive(Debug, Deserialize)]
struct Declaration {
    #[serde(default)]
    source_url: String,
    /// The name that expressions use.
    #[serde(default)]
    dest_file: String,
}

impl DataFiles {
    /// Adds a file. Its name is the one that `dest_file` has in the hub.
    pub fn insert(&mut self, name: &str, content: &[u8]) {
        self.0.insert(name.to_owned(), Arc::new(DataFile::read(content)));
    }

    /// Returns the files under the names that a document declares, and the declared names without a file. A file
    /// may also be named like the end of its URL, as two files of Debian's package are.
    pub(super) fn named_by(&self, document: &Document<'_>) -> (Cow<'_, Self>, Vec<String>) {
        let (mut files, mut missing) = (Cow::Borrowed(self), Vec::new());
        // Errors in the document are reported when it is parsed as a whole.
        let declared = if document.has_key("data") { document.read::<Declarations>().ok() } else { None };
        for Declaration { source_url, dest_file } in
            declared.and_then(|declared| declared.data).into_iter().flatten()
        {
            if self.0.contains_key(&dest_file) {
                continue;
            }
            match source_url.rsplit('/').next().and_then(|name| self.0.get(name)) {
                Some(file) => {
                    files.to_mut().0.insert(dest_file, file.clone());
                }
                None => missing.push(dest_file),
            }
        }
        (files, missing)
    }

    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Arc<DataFile>> {
        self.0.get(name)
    }
}

impl DataFile {
    /// Invalid UTF-8 is replaced. No text could match it anyway.
    fn read(content: &[u8]) -> Self {
        let text = String::from_utf8_lossy(content.strip_prefix(b"\xef\xbb\xbf").unwrap_or(content));
        let lines = text.split(['\n', '\r']).filter(|line| !line.is_empty() && !line.starts_with('#'));
        Self { lines: lines.map(Arc::from).collect() }
    }

    /// Returns the entries, without comments and empty lines.
    #[must_use]
    pub fn lines(&self) -> &[Arc<str>] {
        &self.lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_empty_lines_are_no_entries_whatever_the_line_ends() {
        let mut files = DataFiles::default();
        for (name, content) in [("unix", "a\n\n# no\n b \n"), ("windows", "\u{feff}a\r\n\r\n# no\r\n b \r\n")]
        {
            files.insert(name, content.as_bytes());
            let lines: Vec<&str> = files.get(name).unwrap().lines().iter().map(|line| &**line).collect();
            assert_eq!(lines, ["a", " b "], "{name}");
        }
        assert!(files.get("missing").is_none());
    }

    #[test]
    fn a_file_may_have_the_name_at_the_end_of_its_url() {
        let mut files = DataFiles::default();
        files.insert("bots.txt", b"x");
        let text = "data:
  - { source_url: 'https://hub.example/web/bots.txt', dest_file: web_bots.txt, type: string }
  - { source_url: 'https://hub.example/none.txt', dest_file: none.txt }
  - { source_url: 'https://hub.example/other.txt', dest_file: bots.txt }
";
        let documents = crate::logs::documents("a.yaml", text);
        let (named, missing) = files.named_by(&documents[0]);
        assert_eq!(named.get("web_bots.txt"), files.get("bots.txt"));
        assert_eq!((missing, named.0.len()), (vec!["none.txt".to_owned()], 2));
    }
}
