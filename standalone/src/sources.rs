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
/// The name of that file up to 0.4.0, on hosts that were alone.
const FORMER_FILE: &str = "standalone.yaml";

/// Each source takes precedence over those before it. Files may be missing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sources {
    pub(crate) former_file: Option<PathBuf>,
    pub(crate) file: PathBuf,
    /// The options of `netguard run`.
    pub(crate) options: Written,
}

impl Sources {
    pub(crate) fn of_file(file: PathBuf) -> Self {
        Self { former_file: None, file, options: Written::new() }
    }

    pub(crate) fn in_directory(directory: &Path) -> Self {
        Self { former_file: Some(directory.join(FORMER_FILE)), ..Self::of_file(directory.join(FILE)) }
    }

    /// Returns the files for these options of `netguard run`.
    ///
    /// Errors: the named file is missing.
    pub(crate) fn choose(config: Option<PathBuf>, data_dir: Option<&Path>) -> anyhow::Result<Self> {
        if let Some(file) = config {
            if !file.exists() {
                config::load::<Written>(&file)?;
            }
            return Ok(Self::of_file(file));
        }
        let system = Self::in_directory(Path::new(SETTINGS_DIR));
        let own = data_dir.map(|directory| Self::of_file(directory.join(FILE)));
        Ok(own.filter(|own| own.file.exists() || system.files().next().is_none()).unwrap_or(system))
    }

    /// Iterates over the files that exist, beginning with the one that takes precedence.
    pub(crate) fn files(&self) -> impl Iterator<Item = &PathBuf> {
        [&self.file].into_iter().chain(&self.former_file).filter(|file| file.exists())
    }

    pub(crate) fn read(&self) -> anyhow::Result<Written> {
        self.over(self.read_former()?)
    }

    /// Leaves out the defaults that the package has written into the former file, which must not hide the files of single roles.
    pub(crate) fn read_choices(&self) -> anyhow::Result<Written> {
        let installed = json!({ "backend": "auto", "interfaces": ["auto"] });
        let mut former = self.read_former()?;
        former.retain(|key, value| installed.get(key) != Some(value));
        self.over(former)
    }

    fn read_former(&self) -> anyhow::Result<Written> {
        let former = self.former_file.as_deref().map(layers::read::<StandaloneConfig>);
        Ok(with_decoys_as_section(former.transpose()?.unwrap_or_default()))
    }

    fn over(&self, mut written: Written) -> anyhow::Result<Written> {
        layers::merge(&mut written, with_decoys_as_section(layers::read::<StandaloneConfig>(&self.file)?));
        layers::merge(&mut written, self.options.clone());
        Ok(written)
    }

    pub(crate) fn load(&self) -> anyhow::Result<StandaloneConfig> {
        Ok(layers::typed(&self.file, self.read()?)?)
    }
}

fn with_decoys_as_section(mut written: Written) -> Written {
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
