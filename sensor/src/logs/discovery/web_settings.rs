//! Finds the access logs that the settings of nginx and Apache name.

use crate::logs::path_pattern::matching_paths;
use std::{
    collections::BTreeSet,
    fs::File,
    io::Read as _,
    path::{Path, PathBuf},
};

/// Most files of settings that are read for one web server. A host has a few hundred websites at most.
const MAX_FILES: usize = 4_096;
/// Most bytes that are read of each. Longer files are generated lists of addresses.
const MAX_BYTES: u64 = 256 << 10;
/// Most logs and includes that one file can name.
const MAX_NAMED: usize = 1_024;

/// The paths that a file of settings names, as patterns.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct NamedFiles {
    pub access_logs: Vec<String>,
    pub includes: Vec<String>,
}

impl NamedFiles {
    /// Parses settings of nginx or Apache, whatever their content.
    #[must_use]
    pub fn parse(settings: &str) -> Self {
        let settings = settings.replace("${APACHE_LOG_DIR}", "/var/log/apache2");
        let lines = settings.lines().filter_map(|line| line.split('#').next());
        let mut named = Self::default();
        for statement in lines.flat_map(|line| line.split(';')) {
            // A block of nginx may begin or end in front of a directive.
            let mut words = statement.split_ascii_whitespace().peekable();
            let mut is_first = true;
            while let Some(word) = words.next() {
                let list = match word.to_ascii_lowercase().as_str() {
                    "access_log" | "customlog" | "transferlog" if is_first => Some(&mut named.access_logs),
                    "include" | "includeoptional" if is_first => Some(&mut named.includes),
                    _ => None,
                };
                if let (Some(list), Some(path)) = (list, words.peek())
                    && list.len() < MAX_NAMED
                {
                    list.push(with_stars(path.trim_matches(['"', '\''])));
                }
                is_first = word.ends_with(['{', '}']);
            }
        }
        named
    }
}

/// Replaces the variables of nginx in a path, such as `$host`, by `*`.
fn with_stars(path: &str) -> String {
    let is_name = |character: char| character.is_ascii_alphanumeric() || matches!(character, '_' | '{' | '}');
    let mut pieces = path.split('$');
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |path, piece| format!("{path}*{}", piece.trim_start_matches(is_name)))
}

/// Returns the beginning of a file of settings. One that cannot be read is empty, and names no logs.
pub(super) fn read_settings(file: &Path) -> String {
    let mut bytes = Vec::new();
    let _ = File::open(file).and_then(|file| file.take(MAX_BYTES).read_to_end(&mut bytes));
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Returns the access logs that the file `main` and the files that it includes name by absolute paths. Relative
/// includes begin in `directory`. `root` stands for `/`.
pub(super) fn access_logs(root: &Path, directory: &str, main: &str) -> Vec<PathBuf> {
    let below_root = |path: &str| root.join(path.trim_start_matches('/'));
    let directory = below_root(directory);
    let (mut waiting, mut read, mut logs) = (vec![directory.join(main)], BTreeSet::new(), Vec::new());
    while let Some(file) = waiting.pop().filter(|_| read.len() < MAX_FILES) {
        if !file.is_file() || !read.insert(file.clone()) {
            continue;
        }
        let named = NamedFiles::parse(&read_settings(&file));
        for include in &named.includes {
            let pattern =
                if include.starts_with('/') { below_root(include) } else { directory.join(include) };
            waiting.extend(matching_paths(&if pattern.is_dir() { pattern.join("*") } else { pattern }));
            waiting.truncate(MAX_FILES);
        }
        // What is in /dev is the standard output of the web server, which would be the sensor's own here.
        let paths = named.access_logs.iter().filter(|path| path.starts_with('/'));
        for path in paths.filter(|path| !path.starts_with("/dev/") && !path.starts_with("/proc/")) {
            logs.extend(matching_paths(&below_root(path)));
            logs.truncate(super::MAX_LOGS);
        }
    }
    logs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directives_of_both_servers_are_found_and_comments_are_not() {
        let named = NamedFiles::parse(
            "http { include sites/*; server { access_log /srv/$host/a.log main; } }\n\
             # access_log /old.log;\nerror_log /srv/error.log;\nreturn 200 access_log /no;\n\
             \tCustomLog \"${APACHE_LOG_DIR}/wiki\" combined\nIncludeOptional conf.d/*.conf\n",
        );
        assert_eq!(named.access_logs, ["/srv/*/a.log", "/var/log/apache2/wiki"]);
        assert_eq!(named.includes, ["sites/*", "conf.d/*.conf"]);
    }
}
