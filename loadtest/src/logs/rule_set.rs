//! A set of rules of CrowdSec's hub, in a directory that both CrowdSec and NetGuard read.

use anyhow::Context;
use netguard_core::content::Bundle;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// Parsers that are not copied. The first one excludes private addresses, which most samples have. The others need
/// a geographic database, or resolve names.
const LEFT_OUT: &[&str] = &["whitelists.yaml", "geoip-enrich.yaml", "rdns.yaml"];
/// An author whose rules are only for Windows.
const WINDOWS_RULES: &str = "sigmahq";
/// The directories that have rules and what they refer to.
const DIRECTORIES: &[&str] = &["parsers", "scenarios", "patterns", "data"];

/// The files of the hub's collection `base-http-scenarios`, which have 13 scenarios, and the parsers that they need.
const WEB_RULES: &[&str] = &[
    "crowdsecurity-syslog-logs",
    "crowdsecurity-nginx-logs",
    "crowdsecurity-dateparse-enrich",
    "crowdsecurity-http-logs",
    "crowdsecurity-http-crawl-non_statics",
    "crowdsecurity-http-probing",
    "crowdsecurity-http-bad-user-agent",
    "crowdsecurity-http-path-traversal-probing",
    "crowdsecurity-http-sensitive-files",
    "crowdsecurity-http-sqli-probing",
    "crowdsecurity-http-xss-probing",
    "crowdsecurity-http-backdoors-attempts",
    "ltsich-http-w00tw00t",
    "crowdsecurity-http-generic-bf",
    "crowdsecurity-http-open-proxy",
];

/// Rules in the layout of `/etc/crowdsec`.
#[derive(Debug)]
pub(crate) struct RuleSet {
    directory: PathBuf,
    /// The files of parsers and scenarios.
    files: BTreeSet<PathBuf>,
}

impl RuleSet {
    /// Copies the parsers and scenarios of a hub into a new directory, with the patterns and data of Debian's package.
    pub(super) fn copy(hub: &Path, package: &Path, directory: PathBuf) -> anyhow::Result<Self> {
        let mut rules = Self { directory, files: BTreeSet::new() };
        for stage in list(&hub.join("parsers"))? {
            let name = file_name(&stage);
            rules.copy_authors(&stage, &Path::new("parsers").join(name))?;
        }
        rules.copy_authors(&hub.join("scenarios"), Path::new("scenarios"))?;
        for (from, to) in [("etc/crowdsec/patterns", "patterns"), ("usr/share/crowdsec/data", "data")] {
            let to = rules.directory.join(to);
            fs::create_dir_all(&to)?;
            for file in list(&package.join(from))? {
                fs::copy(&file, to.join(file_name(&file)))?;
            }
        }
        rules.provide_data()?;
        Ok(rules)
    }

    /// Copies all rules of Debian's package.
    pub(super) fn debian(package: &Path, directory: PathBuf) -> anyhow::Result<Self> {
        Self::copy(&package.join("usr/share/crowdsec/hub"), package, directory)
    }

    /// Copies the 13 scenarios of Debian's package for all websites.
    pub(crate) fn for_websites(package: &Path, directory: PathBuf) -> anyhow::Result<Self> {
        let mut rules = Self::debian(package, directory)?;
        rules.retain(|file, _| {
            file.file_stem().and_then(|stem| stem.to_str()).is_some_and(|stem| WEB_RULES.contains(&stem))
        })?;
        let (found, all) = (rules.len(), WEB_RULES.len());
        anyhow::ensure!(found == all, "CrowdSec's package has {found} of the {all} rules for websites");
        Ok(rules)
    }

    /// Copies the rules of Debian's package that `cscli collections install` would enable.
    pub(super) fn of_collections(
        package: &Path,
        directory: PathBuf,
        collections: &[&str],
    ) -> anyhow::Result<Self> {
        #[derive(Default, serde::Deserialize)]
        #[serde(default)]
        struct Collection {
            parsers: Vec<String>,
            scenarios: Vec<String>,
            collections: Vec<String>,
        }
        let (mut waiting, mut wanted) =
            (collections.iter().map(ToString::to_string).collect::<Vec<_>>(), BTreeSet::new());
        while let Some(name) = waiting.pop() {
            let text =
                fs::read_to_string(package.join(format!("usr/share/crowdsec/hub/collections/{name}.yaml")))?;
            let Collection { parsers, scenarios, collections } = serde_norway::from_str(&text)?;
            wanted.extend(parsers.iter().chain(&scenarios).map(|rule| rule.replace('/', "-")));
            waiting.extend(collections);
        }
        let mut rules = Self::debian(package, directory)?;
        rules.retain(|file, _| {
            file.file_stem().and_then(|stem| stem.to_str()).is_some_and(|stem| wanted.contains(stem))
        })?;
        Ok(rules)
    }

    #[must_use]
    pub(super) fn directory(&self) -> &Path {
        &self.directory
    }

    /// Returns the number of files with parsers or scenarios.
    #[must_use]
    pub(super) fn len(&self) -> usize {
        self.files.len()
    }

    /// Keeps only the parsers and scenarios for whose text `is_wanted` returns true.
    pub(super) fn retain(&mut self, is_wanted: impl Fn(&Path, &str) -> bool) -> anyhow::Result<()> {
        let mut removed = Vec::new();
        for file in &self.files {
            if !is_wanted(file, &fs::read_to_string(file)?) {
                fs::remove_file(file)?;
                removed.push(file.clone());
            }
        }
        self.files.retain(|file| !removed.contains(file));
        Ok(())
    }

    /// Gives the files of scenarios short names. CrowdSec 1.4.6 does not start if their names together have more than 4,095 characters.
    pub(super) fn shorten_names(&mut self) -> anyhow::Result<()> {
        let directory = self.directory.join("scenarios");
        for (number, file) in list(&directory)?.into_iter().enumerate() {
            let short = directory.join(format!("{number:03}.yaml"));
            fs::rename(&file, &short)?;
            self.files.remove(&file);
            self.files.insert(short);
        }
        Ok(())
    }

    /// Returns all files as NetGuard takes them.
    pub(super) fn bundle(&self) -> anyhow::Result<Bundle> {
        let mut bundle = Bundle::default();
        for directory in DIRECTORIES {
            add_files(&mut bundle, &self.directory, &self.directory.join(directory))?;
        }
        Ok(bundle)
    }

    /// Copies the files of all authors into one directory, as CrowdSec installs them.
    fn copy_authors(&mut self, from: &Path, to: &Path) -> anyhow::Result<()> {
        let to = self.directory.join(to);
        fs::create_dir_all(&to)?;
        for author in list(from)? {
            if file_name(&author) == WINDOWS_RULES {
                continue;
            }
            for file in list(&author)? {
                let name = file_name(&file);
                let is_rule =
                    file.extension().is_some_and(|extension| extension == "yaml" || extension == "yml");
                if !is_rule || LEFT_OUT.contains(&name.as_str()) {
                    continue;
                }
                let copy = to.join(format!("{}-{name}", file_name(&author)));
                fs::write(&copy, without_classification(&fs::read_to_string(&file)?))?;
                self.files.insert(copy);
            }
        }
        Ok(())
    }

    /// Gives each data file the name by which rules refer to it, and removes rules whose data the package lacks.
    fn provide_data(&mut self) -> anyhow::Result<()> {
        let data = self.directory.join("data");
        for file in &self.files {
            for (source, name) in data_files(&fs::read_to_string(file)?) {
                let (source, named) = (data.join(source), data.join(name));
                if source.exists() && !named.exists() {
                    fs::copy(&source, &named)?;
                }
            }
        }
        self.retain(|_, text| data_files(text).iter().all(|(_, name)| data.join(name).exists()))
    }
}

/// Adds all files below a directory, by their paths below `root`.
pub(super) fn add_files(bundle: &mut Bundle, root: &Path, directory: &Path) -> anyhow::Result<()> {
    for path in list(directory)? {
        if path.is_dir() {
            add_files(bundle, root, &path)?;
        } else {
            let name = path.strip_prefix(root)?.to_str().context("a name is not UTF-8")?;
            bundle.insert(name, fs::read(&path)?)?;
        }
    }
    Ok(())
}

/// Returns the entries of a directory in the order of their names, or none if it does not exist.
fn list(directory: &Path) -> anyhow::Result<Vec<PathBuf>> {
    if !directory.exists() {
        return Ok(Vec::new());
    }
    let entries = fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

fn file_name(path: &Path) -> String {
    path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default()
}

/// Leaves out the lists below `classification:`. They only describe an alert, and CrowdSec 1.4.6 refuses files that
/// have them.
fn without_classification(text: &str) -> String {
    let mut is_inside = false;
    let mut kept = String::new();
    for line in text.split_inclusive('\n') {
        let content = line.trim();
        is_inside = content == "classification:" || (is_inside && content.starts_with("- "));
        if !is_inside {
            kept.push_str(line);
        }
    }
    kept
}

/// Returns the data files of a rule: the name at their source, and the one that expressions use.
fn data_files(text: &str) -> Vec<(String, String)> {
    let value = |line: &str, key: &str| -> Option<String> {
        let line = line.trim().trim_start_matches("- ");
        Some(line.strip_prefix(key)?.trim().trim_matches(['"', '\'']).to_owned())
    };
    let sources = text.lines().filter_map(|line| value(line, "source_url:"));
    let names = text.lines().filter_map(|line| value(line, "dest_file:"));
    sources.map(|source| source.rsplit('/').next().unwrap_or_default().to_owned()).zip(names).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULE: &str = "type: trigger
name: example/bad-path
data:
  - source_url: https://data.example/lists/paths-1.txt
    dest_file: paths.txt
labels:
  confidence: 3
  classification:
    - attack.T1595
    - attack.T1190
  remediation: true
---
type: leaky
";

    #[test]
    fn lists_that_only_describe_an_alert_are_left_out() {
        let kept = without_classification(RULE);
        assert!(!kept.contains("classification") && !kept.contains("T1190"));
        assert!(kept.contains("confidence: 3\n  remediation: true\n---\ntype: leaky\n"), "{kept}");
    }

    #[test]
    fn data_files_have_two_names() {
        assert_eq!(data_files(RULE), [("paths-1.txt".to_owned(), "paths.txt".to_owned())]);
    }
}
