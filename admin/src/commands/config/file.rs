//! The file that declares a fleet. Comments on its fields are the descriptions in its JSON Schema.

use super::short_forms::{self, NameOr, Named};
use crate::{Failure, commands::import::read_up_to};
use netguard_client::yaml;
use netguard_core::policy::{Labels, Policy};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fmt::Display,
    path::{Path, PathBuf},
};

/// Enough for an export with all parsers and scenarios of a hub.
const MAX_BYTES: usize = 32 << 20;

/// The settings of a fleet. A section that is missing stays as it is, also with `--prune`.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct FleetFile {
    /// The whole policy. Missing settings have their defaults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) policy: Option<Policy>,
    /// The addresses that are never blocked. Entries with an end are not managed here.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "short_forms::list")]
    #[schemars(with = "Option<Vec<NameOr<Allowed>>>")]
    pub(super) allowlist: Option<Vec<Allowed>>,
    /// Lists of addresses and names that others know to be bad.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "short_forms::list")]
    #[schemars(with = "Option<Vec<NameOr<Feed>>>")]
    pub(super) feeds: Option<Vec<Feed>>,
    /// Rule packs for sensors.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) packs: Option<Vec<Pack>>,
    /// The users who sign in to the console with a password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) people: Option<Vec<Person>>,
    /// The programs that read decisions with an API key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) bouncers: Option<Vec<Bouncer>>,
    /// The labels of each host, which need not have joined yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) labels: Option<BTreeMap<String, Labels>>,
}

/// An entry of the allowlist.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Allowed {
    /// An IP address, a network or a DNS name.
    pub(super) prefix: String,
    /// Why it is allowed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) reason: String,
    /// Accept it although it covers a large share of all addresses.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) wide: bool,
}

impl Named for Allowed {
    fn named(prefix: String) -> Self {
        Self { prefix, ..Self::default() }
    }
}

/// A feed. Without a URL or a file, it keeps its source, or has that of the catalogue.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Feed {
    /// Its name.
    pub(super) name: String,
    /// Where it is fetched.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) url: Vec<String>,
    /// A file with the URL, if that contains a key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) url_file: Option<PathBuf>,
    /// A list of up to 3 MiB to upload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) file: Option<PathBuf>,
    /// The name of a file in /etc/netguard/feeds on the coordinators.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) secret: Option<String>,
    /// `url`, `taxii`, `misp`, `misp-feed` or `otx`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) provider: Option<String>,
    /// As for `feeds add --format`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) format: Option<String>,
    /// The interval of fetches, such as `1h`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) every: Option<String>,
    /// The confidence of entries that have none, 0 to 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) confidence: Option<u32>,
    /// The percentage of each confidence that counts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) reliability: Option<u32>,
    /// `alert`, `block`, `block-both` or `list`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) action: Option<String>,
    /// Whether it may be fetched from an inside address.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) allow_private: bool,
    /// Whether it may list private and test ranges.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) allow_reserved: bool,
    /// The columns or fields with the entries, if they are not recognised.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) column: Option<String>,
    /// The age in days at which an entry has no confidence left.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) lifetime_days: Option<u32>,
    /// Addresses, networks, names and URLs that neither match nor are blocked.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) except: Vec<String>,
    /// Whether it is switched off.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) disabled: bool,
}

impl Named for Feed {
    fn named(name: String) -> Self {
        Self { name, ..Self::default() }
    }
}

/// A rule pack. Without `source` and `files`, it has to exist.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Pack {
    /// Its name.
    pub(super) name: String,
    /// `web-patterns` or `log-rules`. By default its files show that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) r#type: Option<String>,
    /// A file or a directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) source: Option<PathBuf>,
    /// Instead of `source`: the text of each file, by its name.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) files: BTreeMap<String, String>,
}

/// A person. `people link NAME` prints the link for a first sign-in.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Person {
    /// The name for signing in.
    pub(super) name: String,
    /// `viewer`, `operator` or `owner`.
    pub(super) role: String,
    /// Whether signing in is refused.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) disabled: bool,
}

/// A bouncer. A new one without a key gets one, which `apply` prints.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Bouncer {
    /// Its name.
    pub(super) name: String,
    /// It gets only the blocks that close these: `all`, `web`, `mail`, `ssh`, or a number.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) ports: String,
    /// A file with its API key, of 32 to 128 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) key_file: Option<PathBuf>,
    /// Instead of that: an environment variable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) key_env: Option<String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// The text of a file, for messages with its lines and for the paths in it.
pub(super) struct Source {
    path: PathBuf,
    text: String,
}

impl Source {
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let bad = |why: &str| Failure::usage(format!("{}: {why}; nothing was changed", path.display()));
        let bytes = Some(read_up_to(path, MAX_BYTES)?)
            .filter(|bytes| bytes.len() <= MAX_BYTES)
            .ok_or_else(|| bad("it has more than 32 MiB"))?;
        let text = String::from_utf8(bytes).map_err(|_| bad("it is not UTF-8 text"))?;
        Ok(Self { path: path.to_owned(), text: text.trim_start_matches('\u{feff}').to_owned() })
    }

    pub(super) fn parse(&self) -> Result<FleetFile, Failure> {
        let mut file: FleetFile =
            yaml::parse(&self.text).map_err(|fault| self.fault_in(fault.line, fault.problem))?;
        if let Some(Err(error)) = file.policy.as_ref().map(Policy::validate) {
            return Err(self.fault(&format!("policy.{}", error.setting), error));
        }
        // A heading whose last entry was deleted stands for an empty section.
        self.fill("allowlist", &mut file.allowlist);
        self.fill("feeds", &mut file.feeds);
        self.fill("packs", &mut file.packs);
        self.fill("people", &mut file.people);
        self.fill("bouncers", &mut file.bouncers);
        self.fill("labels", &mut file.labels);
        Ok(file)
    }

    fn fill<T: Default>(&self, heading: &str, section: &mut Option<T>) {
        if section.is_none() && yaml::line_of(&self.text, heading).is_some() {
            *section = Some(T::default());
        }
    }

    /// Returns a mistake at a place such as `feeds[2]`.
    pub(super) fn fault(&self, place: &str, problem: impl Display) -> Failure {
        self.fault_in(yaml::line_of(&self.text, place), problem)
    }

    fn fault_in(&self, line: Option<usize>, problem: impl Display) -> Failure {
        let line = line.map(|line| format!(":{line}")).unwrap_or_default();
        Failure::usage(format!("{}{line}: {problem}; nothing was changed", self.path.display()))
    }

    /// Resolves a path against the directory of the file.
    pub(super) fn beside(&self, path: &Path) -> PathBuf {
        self.path.parent().unwrap_or(Path::new(".")).join(path)
    }

    pub(super) fn read_secret(&self, path: &Path) -> Result<String, Failure> {
        Ok(String::from_utf8_lossy(&read_up_to(&self.beside(path), 4_096)?)
            .trim_start_matches('\u{feff}')
            .trim()
            .to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A former setting in the file of 0.4.0, which is read and ignored.
    const IGNORED: &str = "  breaker_responders: 2\n";

    #[test]
    fn the_fleet_file_of_0_4_0_keeps_its_meaning() {
        let file =
            std::path::Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/0.4.0/fleet.yaml"));
        let source = Source::read(file).unwrap();
        assert_eq!(
            serde_norway::to_string(&source.parse().unwrap()).unwrap(),
            source.text.replace(IGNORED, "")
        );
    }

    fn read(text: &str) -> Result<String, String> {
        let parsed = Source { path: "fleet.yaml".into(), text: text.to_owned() }
            .parse()
            .map_err(|why| why.to_string())?;
        Ok(serde_norway::to_string(&parsed).unwrap())
    }

    #[test]
    fn short_forms_mean_the_same_as_long_ones() {
        let short = read(
            "{allowlist: [192.0.2.77], feeds: spamhaus-drop, policy: {ttl_ladder_seconds: [10m, 1h30m]}}",
        );
        let long = read(
            "{allowlist: [prefix: 192.0.2.77], feeds: [name: spamhaus-drop], policy: {ttl_ladder_seconds: [600, 5400]}}",
        );
        assert_eq!(short.unwrap(), long.unwrap());
        for mistake in
            ["allowlist:\n- prefx: a", "policy:\n  act_score: 1m", "policy:\n  max_ttl_seconds: 1M"]
        {
            assert!(read(mistake).unwrap_err().starts_with("fleet.yaml:2:"), "{mistake}");
        }
    }

    #[test]
    fn the_fleet_file_of_0_5_0_is_exported_alike() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/0.5.0/fleet.yaml");
        let source = Source::read(std::path::Path::new(file)).unwrap();
        let exported = super::super::defaults::shortened(&source.parse().unwrap()).unwrap();
        assert_eq!(serde_norway::to_string(&exported).unwrap(), source.text);
    }

    #[test]
    fn an_export_leaves_out_the_defaults_of_the_policy_and_nothing_else() {
        let export = |text: &str| {
            let parsed = Source { path: PathBuf::new(), text: text.to_owned() }.parse().unwrap();
            serde_norway::to_string(&super::super::defaults::shortened(&parsed).unwrap()).unwrap()
        };
        assert_eq!(
            export("policy: {act_score: 80, canary: {percent: 50}}"),
            "policy:\n  mode: simulate\n  canary:\n    percent: 50\n"
        );
        let whole = include_str!("../../../tests/fixtures/0.4.0/fleet.yaml");
        assert_eq!(read(&export(whole)).unwrap(), whole.replace(IGNORED, ""));
        assert!(!export(whole).contains(": null"));
    }
}
