//! Finds the files of a directory with `CrowdSec`'s parsers and scenarios. Others, such as its credentials, are
//! never read.

use super::files::{collect, is_yaml, read_limited};
use netguard_core::content::MAX_CONTENT_BYTES;
use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

/// The directories whose YAML files sensors use.
const RULE_DIRECTORIES: [&str; 4] = ["parsers", "scenarios", "postoverflows", "collections"];
/// Where `CrowdSec`'s packages keep the data files of `/etc/crowdsec`.
const INSTALLED_DATA: &str = "/var/lib/crowdsec/data";
/// Largest data file that is read. Geographic databases are larger, and sensors have their own.
const MAX_DATA_BYTES: u64 = 8 << 20;

/// A hub: `CrowdSec`'s own, a part of it, or the one that a host uses.
#[derive(Debug)]
pub(super) struct Hub {
    /// Contains `parsers` or `scenarios`.
    rules: PathBuf,
    patterns: PathBuf,
    data: PathBuf,
}

impl Hub {
    /// Returns the hub in a directory: a copy of `CrowdSec`'s, `/etc/crowdsec` with its links, or
    /// `/usr/share/crowdsec`. `data` is the directory of the data files, if the caller names one.
    pub(super) fn find(directory: &Path, data: Option<&Path>) -> Option<Self> {
        let has_rules = |rules: &PathBuf| rules.join("parsers").is_dir() || rules.join("scenarios").is_dir();
        let rules = [directory.to_owned(), directory.join("hub")].into_iter().find(has_rules)?;
        let own = directory.join("data");
        let is_installed = !own.is_dir() && directory.join("config.yaml").is_file();
        let default = if is_installed { PathBuf::from(INSTALLED_DATA) } else { own };
        let data = data.map_or(default, Path::to_owned);
        Some(Self { rules, patterns: directory.join("patterns"), data })
    }

    /// Returns the files of the hub with their paths in the pack. Of the data files, those that the rules name.
    ///
    /// Errors: a directory or a file cannot be read.
    pub(super) fn files(&self) -> io::Result<Vec<(String, PathBuf)>> {
        let mut files = Vec::new();
        for directory in RULE_DIRECTORIES {
            files.extend(files_below(&self.rules.join(directory), directory, &is_yaml)?);
        }
        let (mut rules, mut left) = (String::new(), MAX_CONTENT_BYTES);
        for (_, file) in &files {
            let text = File::open(file).and_then(|opened| read_limited(opened, &mut left));
            let text = text.map_err(|error| named(file, &error))?;
            rules.push_str(&String::from_utf8_lossy(&text));
        }
        files.extend(files_below(&self.patterns, "patterns", &|_| true)?);
        let is_named = |file: &Path| {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            let size = fs::metadata(file).map_or(0, |metadata| metadata.len());
            size <= MAX_DATA_BYTES && rules.contains(&*name)
        };
        files.extend(files_below(&self.data, "data", &is_named)?);
        Ok(files)
    }
}

/// Returns the wanted files below a directory, which may be missing. `name` is its path in the pack.
fn files_below(
    directory: &Path,
    name: &str,
    is_wanted: &dyn Fn(&Path) -> bool,
) -> io::Result<Vec<(String, PathBuf)>> {
    let mut files = Vec::new();
    if directory.is_dir() {
        collect(directory, 0, is_wanted, &mut files).map_err(|error| named(directory, &error))?;
    }
    let in_pack = |file: &PathBuf| {
        let path = file.strip_prefix(directory).unwrap_or(file);
        Path::new(name).join(path).to_string_lossy().into_owned()
    };
    Ok(files.into_iter().map(|file| (in_pack(&file), file)).collect())
}

fn named(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::symlink;

    fn write(root: &Path, path: &str, text: &str) {
        let path = root.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn paths(hub: &Hub) -> Vec<String> {
        let mut paths: Vec<String> = hub.files().unwrap().into_iter().map(|(path, _)| path).collect();
        paths.sort();
        paths
    }

    #[test]
    fn the_links_of_an_installed_hub_are_followed_and_credentials_are_not_read() {
        let dir = tempfile::tempdir().unwrap();
        let (etc, lib) = (dir.path().join("etc/crowdsec"), dir.path().join("lib/crowdsec"));
        write(&lib, "hub/scenarios/acme/shop.YAML", "filter: any(File(\"bad.txt\"), {# == ''})\n");
        write(&lib, "data/bad.txt", "x\n");
        write(&lib, "data/crowdsec.db", "x\n");
        write(&etc, "patterns/shop", "SHOP x\n");
        write(&etc, "local_api_credentials.yaml", "password: secret\n");
        write(&etc, "config.yaml", "\n");
        fs::create_dir(etc.join("scenarios")).unwrap();
        symlink(lib.join("hub/scenarios/acme/shop.YAML"), etc.join("scenarios/shop.yaml")).unwrap();
        let hub = Hub::find(&etc, Some(&lib.join("data"))).unwrap();
        assert_eq!(paths(&hub), ["data/bad.txt", "patterns/shop", "scenarios/shop.yaml"]);
        let hub = Hub::find(&lib, None).unwrap();
        assert_eq!(paths(&hub), ["data/bad.txt", "scenarios/acme/shop.YAML"]);
        assert!(Hub::find(dir.path(), None).is_none());
        assert_eq!(Hub::find(&etc, None).unwrap().data, Path::new(INSTALLED_DATA));
    }

    #[test]
    fn a_link_that_leads_nowhere_is_named() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("parsers")).unwrap();
        symlink("/nowhere/gone.yaml", dir.path().join("parsers/gone.yaml")).unwrap();
        let error = Hub::find(dir.path(), None).unwrap().files().unwrap_err();
        assert!(error.to_string().contains("parsers/gone.yaml"), "{error}");
    }
}
