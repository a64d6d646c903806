//! The channels of a fleet by their names, as a relay stores them.

use crate::{alert::ChannelConfig, backup::paths_in, config::RelayConfig};
use netguard_core::{alert::ChannelKind, content::ContentDigest};
use netguard_daemon::{config::layers, ownership, replace};
use netguard_proto::v1::{ChannelBackup, SetChannelRequest};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::{collections::BTreeMap, fs, io, path::Path};

const FILE: &str = "known.json";

/// A channel whose settings name files by their digests, since two hosts may have different files at one path.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Channel {
    settings: Value,
    files: BTreeMap<String, Vec<u8>>,
}

impl Channel {
    fn config(&self, directory: &Path) -> Option<ChannelConfig> {
        let mut settings = self.settings.clone();
        for path in paths_in(&mut settings).into_iter().filter(|path| self.files.contains_key(*path)) {
            *path = directory.join(&path).display().to_string();
        }
        layers::typed(directory, settings.as_object()?.clone()).ok()
    }
}

impl From<SetChannelRequest> for Channel {
    /// Writes the channel as the setting `alerts` would have it, with its credentials in files.
    fn from(added: SetChannelRequest) -> Self {
        let mut files = BTreeMap::new();
        let mut in_file = |secret: String| {
            let digest = ContentDigest::of(secret.as_bytes()).to_string();
            (!secret.is_empty()).then(|| {
                files.insert(digest.clone(), secret.into_bytes());
                digest
            })
        };
        let mut settings = match ChannelKind::named(&added.to) {
            Some(ChannelKind::Email) => json!({
                "server": added.address,
                "recipients": added.recipients,
                "from": added.from,
                "user": added.user,
                "password_file": in_file(added.secret),
                "starttls": !added.without_tls,
            }),
            Some(ChannelKind::PagerDuty) => {
                json!({ "url": added.address, "key_file": in_file(added.secret) })
            }
            _ => json!({ "url_file": in_file(added.address), "token_file": in_file(added.secret) }),
        };
        if let Some(fields) = settings.as_object_mut() {
            let common = [("name", added.name), ("to", added.to), ("severity", added.severity)];
            fields.extend(common.map(|(key, value)| (key.to_owned(), value.into())));
            fields.retain(|_, value| !value.is_null() && value != "");
        }
        Self { settings, files }
    }
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ChannelSet(BTreeMap<String, Channel>);

impl From<ChannelBackup> for ChannelSet {
    fn from(wire: ChannelBackup) -> Self {
        let named = |mut settings: Value| {
            let name =
                settings.get("name").or(settings.get("to"))?.to_string().trim_matches('"').to_lowercase();
            let mut files = BTreeMap::new();
            for path in paths_in(&mut settings) {
                if let Some(content) = wire.files.get(path) {
                    *path = ContentDigest::of(content).to_string();
                    files.insert(path.clone(), content.clone());
                }
            }
            Some((name, Channel { settings, files }))
        };
        Self(
            layers::entries(serde_json::from_str(&wire.alerts).unwrap_or_default())
                .into_iter()
                .filter_map(named)
                .collect(),
        )
    }
}

impl ChannelSet {
    pub(super) fn to_wire(&self) -> ChannelBackup {
        ChannelBackup {
            alerts: Value::from_iter(self.0.values().map(|channel| channel.settings.clone())).to_string(),
            files: self.0.values().flat_map(|channel| channel.files.clone()).collect(),
            received_at: 0,
            is_shared: true,
        }
    }
}

impl FromIterator<SetChannelRequest> for ChannelSet {
    fn from_iter<T: IntoIterator<Item = SetChannelRequest>>(added: T) -> Self {
        Self(added.into_iter().map(|added| (added.name.clone(), added.into())).collect())
    }
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Known {
    pub(super) fleet: ChannelSet,
    /// The channels in the settings of this host, when the fleet last got them.
    own: ChannelSet,
    /// The channels that people have added, and the version of the newest.
    #[serde(default)]
    pub(super) added: ChannelSet,
    #[serde(default)]
    pub(super) added_version: u64,
}

impl Known {
    pub(super) fn load(directory: &Path) -> Self {
        fs::read(directory.join(FILE))
            .ok()
            .and_then(|bytes| serde_json::from_slice(&bytes).ok())
            .unwrap_or_default()
    }

    /// Writes the channels and their files, and deletes the credentials of former ones.
    pub(super) fn store(&self, directory: &Path) -> io::Result<()> {
        ownership::create_private_dir(directory)?;
        let mut files = self.fleet.to_wire().files;
        files.extend(self.added.to_wire().files);
        for (digest, content) in &files {
            replace::file(&directory.join(digest), content, 0o600)?;
        }
        replace::file(&directory.join(FILE), &serde_json::to_vec(self)?, 0o600)?;
        let is_stale = |name: &str| name != FILE && !files.contains_key(name);
        let entries = fs::read_dir(directory)?.flatten();
        entries
            .filter(|entry| is_stale(&entry.file_name().to_string_lossy()))
            .try_for_each(|entry| fs::remove_file(entry.path()))
    }

    /// Applies the changes of this host to the `stored` channels. A host that never had a channel removes none.
    pub(super) fn updated(&self, stored: Option<ChannelSet>, own: ChannelSet, removed: &[String]) -> Self {
        let mut fleet = stored.unwrap_or_else(|| self.fleet.clone());
        fleet.0.retain(|name, _| !removed.contains(name) && self.own.0.get(name) == own.0.get(name));
        for (name, channel) in &own.0 {
            fleet.0.entry(name.clone()).or_insert_with(|| channel.clone());
        }
        Self { fleet, own, ..self.clone() }
    }

    /// Returns the added channels whose names no file has.
    fn added_in_use(&self, config: &RelayConfig) -> impl Iterator<Item = (&String, &Channel)> {
        self.added.0.iter().filter(|(name, _)| {
            let is_shared = config.shares_channels() && self.fleet.0.contains_key(*name);
            !is_shared && config.alerts.iter().all(|own| own.name() != *name)
        })
    }

    pub(super) fn added_names(&self, config: &RelayConfig) -> Vec<String> {
        self.added_in_use(config).map(|(name, _)| name.clone()).collect()
    }

    /// Returns the channels of other hosts and the added ones. A name in a file comes first.
    pub(super) fn further(&self, config: &RelayConfig, directory: &Path) -> Vec<ChannelConfig> {
        let is_shared = |name: &String| config.shares_channels() && self.fleet.0.contains_key(name);
        let others =
            self.fleet.0.iter().filter(|(name, _)| is_shared(name) && !self.own.0.contains_key(*name));
        let channels =
            others.chain(self.added_in_use(config)).filter_map(|(_, channel)| channel.config(directory));
        channels.filter(|channel| config.alerts.iter().all(|own| own.name() != channel.name())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(name: &str, secret: &str) -> ChannelSet {
        let alerts = json!([{ "to": "slack", "name": name, "url_file": "/secret" }]).to_string();
        ChannelBackup {
            alerts,
            files: [("/secret".to_owned(), secret.into())].into(),
            ..ChannelBackup::default()
        }
        .into()
    }

    fn names(known: &Known) -> Vec<&str> {
        known.fleet.0.keys().map(String::as_str).collect()
    }

    #[test]
    fn the_channels_of_all_hosts_add_up_and_end_only_on_request() {
        let first = Known::default().updated(None, set("day", "one"), &[]);
        let second = Known::default().updated(Some(first.fleet.clone()), set("night", "two"), &[]);
        let stored = || Some(second.fleet.to_wire().into());
        let replacement = Known::default().updated(stored(), ChannelSet::default(), &[]);
        assert_eq!(names(&replacement), ["day", "night"]);
        assert_eq!(names(&first.updated(stored(), ChannelSet::default(), &[])), ["night"]);

        let directory = tempfile::tempdir().unwrap();
        replacement.store(directory.path()).unwrap();
        assert!(Known::load(directory.path()) == replacement);
        let ended = replacement.updated(stored(), ChannelSet::default(), &["day".to_owned()]);
        ended.store(directory.path()).unwrap();
        let is_stored = ["one", "two"]
            .map(|secret| directory.path().join(ContentDigest::of(secret.as_bytes()).to_string()).exists());
        assert_eq!((names(&ended), is_stored), (vec!["night"], [false, true]));
    }

    #[test]
    fn each_kind_of_added_channel_is_valid_with_its_stored_credentials() {
        let added = |to: &str, address: &str, secret: &str| SetChannelRequest {
            name: to.to_owned(),
            to: to.to_owned(),
            address: address.to_owned(),
            secret: secret.to_owned(),
            ..SetChannelRequest::default()
        };
        let mail = SetChannelRequest {
            recipients: vec!["ops@example.org".to_owned()],
            user: "ops".to_owned(),
            severity: "notice".to_owned(),
            ..added("email", "smtps://mail.example", "password")
        };
        let all = [
            mail,
            added("pagerduty", "", "key"),
            added("slack", "https://hooks.example/a", ""),
            added("teams", "https://hooks.example/b", ""),
            added("webhook", "https://hooks.example/c", "token"),
        ];
        let known = Known { added: all.into_iter().collect(), ..Known::default() };
        let directory = tempfile::tempdir().unwrap();
        known.store(directory.path()).unwrap();

        let channels = Known::load(directory.path()).further(&RelayConfig::default(), directory.path());
        assert_eq!(
            channels.iter().map(ChannelConfig::name).collect::<Vec<_>>(),
            ["email", "pagerduty", "slack", "teams", "webhook"]
        );
        assert!(crate::alert::validate(&channels, None).unwrap().is_empty());
    }

    #[test]
    fn the_channels_of_0_5_0_are_read_with_their_credentials() {
        let released = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/0.5.0/channels"));
        let known = Known::load(released);
        assert_eq!(serde_json::to_string(&known).unwrap(), fs::read_to_string(released.join(FILE)).unwrap());

        // A checkout does not keep the modes of the files with credentials.
        let directory = tempfile::tempdir().unwrap();
        known.store(directory.path()).unwrap();
        for file in fs::read_dir(released).unwrap().map(Result::unwrap) {
            assert_eq!(
                fs::read(directory.path().join(file.file_name())).unwrap(),
                fs::read(file.path()).unwrap()
            );
        }
        let channels = known.further(&RelayConfig::default(), directory.path());
        assert_eq!(channels.iter().map(ChannelConfig::name).collect::<Vec<_>>(), ["mail", "tickets"]);
        assert!(crate::alert::validate(&channels, None).unwrap().is_empty());
    }
}
