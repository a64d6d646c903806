//! Finds the access logs that the settings of nginx and Apache name.

use crate::logs::path_pattern::matching_paths;
use netguard_access::nginx;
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
    /// Parses settings of nginx, whatever their content.
    #[must_use]
    pub fn of_nginx(settings: &str) -> Self {
        let mut named = Self::default();
        for statement in nginx::statements(settings) {
            match statement.directive() {
                Some(("access_log", path)) => add(&mut named.access_logs, path),
                Some(("include", path)) => add(&mut named.includes, path),
                _ => {}
            }
        }
        named
    }

    /// Parses settings of Apache, whatever their content.
    #[must_use]
    pub fn of_apache(settings: &str) -> Self {
        let mut named = Self::default();
        for line in settings.replace("${APACHE_LOG_DIR}", "/var/log/apache2").lines() {
            let mut words = line.split_ascii_whitespace().map(|word| word.trim_matches(['"', '\'']));
            let (Some(name), Some(path)) = (words.next(), words.next()) else { continue };
            match name.to_ascii_lowercase().as_str() {
                "customlog" | "transferlog" => add(&mut named.access_logs, path),
                "include" | "includeoptional" => add(&mut named.includes, path),
                _ => {}
            }
        }
        named
    }
}

fn add(patterns: &mut Vec<String>, path: &str) {
    if patterns.len() < MAX_NAMED {
        patterns.push(with_stars(path));
    }
}

/// Replaces the variables in a path, such as `$host`, by `*`.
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
pub(super) fn access_logs(root: &Path, directory: &str, main: &str, program: &str) -> Vec<PathBuf> {
    let parse = if program == "nginx" { NamedFiles::of_nginx } else { NamedFiles::of_apache };
    let below_root = |path: &str| root.join(path.trim_start_matches('/'));
    let directory = below_root(directory);
    let (mut waiting, mut read, mut logs) = (vec![directory.join(main)], BTreeSet::new(), Vec::new());
    while let Some(file) = waiting.pop().filter(|_| read.len() < MAX_FILES) {
        if !file.is_file() || !read.insert(file.clone()) {
            continue;
        }
        let named = parse(&read_settings(&file));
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
    fn directives_of_nginx_are_found_but_not_in_comments_or_strings() {
        let named = NamedFiles::of_nginx(
            "http { include sites/*; server { access_log /srv/${host}/a.log main; } }\n\
             # access_log /old.log;\nerror_log /srv/error.log;\nreturn 200 'a; access_log /no';\n\
             access_log\n  \"/srv/my shop/#1.log\";\n",
        );
        assert_eq!(named.access_logs, ["/srv/*/a.log", "/srv/my shop/#1.log"]);
        assert_eq!(named.includes, ["sites/*"]);
    }

    #[test]
    fn directives_of_apache_are_found_but_not_in_comments() {
        let named = NamedFiles::of_apache(
            "# CustomLog /old.log\n\tCustomLog \"${APACHE_LOG_DIR}/wiki\" combined\nIncludeOptional conf.d/*.conf\n",
        );
        assert_eq!(named.access_logs, ["/var/log/apache2/wiki"]);
        assert_eq!(named.includes, ["conf.d/*.conf"]);
    }
}
