//! Adds the line for nginx without Lua to the files of sites, and takes it out again.

use super::{BLOCKS_PATTERN, Configuration, statements::starts_of_servers};
use std::{collections::BTreeMap, path::PathBuf};

/// A file that has blocks `server` of websites.
#[derive(Debug)]
pub struct SiteFile {
    pub path: PathBuf,
    /// The lines on which those begin that lack NetGuard's line.
    unconnected: Vec<usize>,
    addition: String,
}

impl Configuration {
    #[must_use]
    pub fn site_files(&self) -> Vec<SiteFile> {
        let addition = format!("\n    include {};", self.directory.join(BLOCKS_PATTERN).display());
        let mut files: BTreeMap<PathBuf, Vec<usize>> = BTreeMap::new();
        for server in self.http().into_iter().flat_map(|http| &http.blocks) {
            let Some((file, line)) = server.place.rsplit_once(':') else { continue };
            // A change of a link in `sites-enabled` has to go to its target.
            let path = std::fs::canonicalize(file).unwrap_or_else(|_| file.into());
            let is_connected = server.blocks_include().is_some() || server.reads_block_files();
            files.entry(path).or_default().extend(line.parse::<usize>().ok().filter(|_| !is_connected));
        }
        files
            .into_iter()
            .map(|(path, unconnected)| SiteFile { path, unconnected, addition: addition.clone() })
            .collect()
    }
}

impl SiteFile {
    /// Returns its text with the line at the start of each `server`.
    #[must_use]
    pub fn connected(&self, text: &str) -> String {
        let mut changed = text.to_owned();
        for (line, offset) in starts_of_servers(text).into_iter().rev() {
            if self.unconnected.contains(&line) {
                changed.insert_str(offset, &self.addition);
            }
        }
        changed
    }

    /// Returns its text as it was before [`Self::connected`].
    #[must_use]
    pub fn disconnected(&self, text: &str) -> String {
        text.replace(&self.addition, "")
    }
}
