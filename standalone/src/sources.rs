//! Where the settings of a host come from.

use crate::config::StandaloneConfig;
use netguard_daemon::config::{
    self,
    layers::{self, Written},
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

pub(crate) const SETTINGS_DIR: &str = "/etc/netguard";
pub(crate) const HOME: &str = "/var/lib/netguard";
pub(crate) const DATA_DIR: &str = "/var/lib/netguard/standalone";
pub(crate) const FILE: &str = "netguard.yaml";

/// The options take precedence over the file, which may be missing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sources {
    /// Set only in the records of 0.5.0, if `standalone.yaml` counted for this host.
    pub(crate) former_file: Option<PathBuf>,
    pub(crate) file: PathBuf,
    /// The options of `netguard run`.
    pub(crate) options: Written,
}

impl Sources {
    pub(crate) fn of_file(file: PathBuf) -> Self {
        Self { former_file: None, file, options: Written::new() }
    }

    /// Returns the file for these options of `netguard run`.
    ///
    /// Errors: the named file is missing.
    pub(crate) fn choose(config: Option<PathBuf>, data_dir: Option<&Path>) -> anyhow::Result<Self> {
        if let Some(file) = config {
            if !file.exists() {
                config::load::<Written>(&file)?;
            }
            return Ok(Self::of_file(file));
        }
        let system = Self::of_file(Path::new(SETTINGS_DIR).join(FILE));
        let own = data_dir.map(|directory| Self::of_file(directory.join(FILE)));
        Ok(own.filter(|own| own.file.exists() || !system.file.exists()).unwrap_or(system))
    }

    pub(crate) fn read(&self) -> anyhow::Result<Written> {
        let mut written = with_decoys_as_section(layers::read::<StandaloneConfig>(&self.file)?);
        layers::merge(&mut written, self.options.clone());
        Ok(written)
    }

    pub(crate) fn load(&self) -> anyhow::Result<StandaloneConfig> {
        Ok(layers::typed(&self.file, self.read()?)?)
    }
}

pub(crate) fn with_decoys_as_section(mut written: Written) -> Written {
    if let Some(list) = written.get_mut("decoys").filter(|decoys| !decoys.is_object() && !decoys.is_null()) {
        *list = json!({ "listen": list });
    }
    written
}

/// Adds a setting with a name such as `listen.agents`, unless its value is `null`.
pub(crate) fn insert(written: &mut Written, name: &str, value: Value) {
    if !value.is_null()
        && let Value::Object(setting) = name.rsplit('.').fold(value, |inner, key| json!({ key: inner }))
    {
        layers::merge(written, setting);
    }
}

/// Returns the setting with such a name, or `null`.
pub(crate) fn get(written: &Written, name: &str) -> Value {
    let found =
        name.split_once('.').map_or(written.get(name), |(section, key)| written.get(section)?.get(key));
    found.cloned().unwrap_or_default()
}
